import { rmSync } from 'node:fs';
import { berthProgram } from '../installation.ts';
import { removeEmptyDirectory } from '../machine/empty-directory.ts';
import { launch } from '../machine/launched-process.ts';
import { run } from '../machine/machine-command.ts';
import type { Steps } from '../terminal/steps.ts';
import { type ClusterPlan, type HostPlan, nodesOf } from './cluster-plan.ts';
import { type DevDirectory, devDirectory, removeState } from './cluster-state.ts';
import { machinePid } from './container/own-container.ts';
import { clusterIdOf } from './data-directory.ts';
import type { Fleet } from './fleet.ts';
import { eachContainer, hostEngineSocket, removeImages } from './host-engine.ts';
import { bridgeOwner, footprintOf, plainClusters } from './machine-footprint.ts';

/** The parent of the agents' runtime directories. */
const runtimeRoot = '/run/berth';
const needsIsolation = 'requires isolated hosts: start the cluster with `berth dev up --isolated`';

/** All hosts are names and addresses on this machine: they share its kernel, its Docker Engine and its network. */
export function localFleet(plan: ClusterPlan, directory: DevDirectory): Fleet {
  const socket = hostEngineSocket();
  const { bridge } = footprintOf(plan);
  const onContainers = async (host: HostPlan, action: 'kill' | 'pause' | 'unpause'): Promise<void> => {
    const clusterId = host.role === 'node' ? clusterIdOf(directory.dataOf(host.name)) : undefined;
    if (clusterId !== undefined) await eachContainer(socket, { clusterId, name: host.name }, action);
  };
  return {
    async claim() {
      await machinePid(socket);
      await claimBridge(bridge, directory.path);
    },
    async prepare(steps: Steps) {
      await steps.run(`addresses ${plan.network}.x.y on ${bridge}`, async () => {
        await run('ip', 'link', 'set', bridge, 'up');
        const addresses = plan.hosts.map(({ address }) => address);
        if (plan.doorAddress !== undefined) addresses.push(plan.doorAddress);
        for (const address of addresses) await run('ip', 'address', 'replace', `${address}/32`, 'dev', bridge);
      });
    },
    async launch(host, args) {
      const pid = host.role === 'node' ? await machinePid(socket) : undefined;
      const hostAccess = pid === undefined ? [] : ['--machine-pid', String(pid)];
      return launch({ program: berthProgram, args: [...args, ...hostAccess], logFile: directory.logOf(host.name) });
    },
    engineSocket: () => socket,
    kubeletDir: () => undefined,
    engines: () => [socket],
    kill: (host) => onContainers(host, 'kill'),
    boot: async () => {},
    freeze: (host) => onContainers(host, 'pause'),
    thaw: (host) => onContainers(host, 'unpause'),
    link: () => Promise.reject(new Error(`a link between data centers ${needsIsolation}`)),
    router: () => Promise.reject(new Error(`a router between data centers ${needsIsolation}`)),
    nodesKnown: async () => {},
    async remove({ keepData }) {
      // Load the large package lazily, so that other commands start faster.
      const { cleanup } = await import('@berth/node-agent');
      const { releaseVolumes } = await import('@berth/node-agent');
      const pid = await machinePid(socket);
      const hostAccess = pid === undefined ? {} : { machinePid: pid };
      await Promise.all(
        nodesOf(plan).map(async ({ name }) => {
          const node = { dataDir: directory.dataOf(name), ...hostAccess };
          await cleanup({ nodeName: name, ...node });
          await releaseVolumes(node);
        }),
      );
      if (bridgeOwner(bridge) === directory.path) await run('ip', 'link', 'delete', bridge);
      // Another cluster's agents may still have directories in it.
      removeEmptyDirectory(`${pid === undefined ? '' : `/proc/${pid}/root`}${runtimeRoot}`);
      if (keepData) return;
      // The images are rebuilt when missing, but another cluster may be about to use them.
      if (plainClusters().length === 0) await removeImages(socket, ['demo', 'elevation', 'sandbox']);
      for (const host of plan.hosts) rmSync(directory.dataOf(host.name), { recursive: true, force: true });
      // A containerized agent has created its directories on the host.
      if (pid !== undefined) removeState(devDirectory(`/proc/${pid}/root${directory.path}`), { keepData: false });
    },
  };
}

async function claimBridge(bridge: string, owner: string): Promise<void> {
  const present = bridgeOwner(bridge);
  if (present !== undefined && present !== owner) {
    throw new Error(
      `the bridge ${bridge} already exists and belongs to the local cluster in ${present || 'an unknown directory'}: remove that cluster first (BERTH_DEV_DIR=${present || 'DIRECTORY'} berth dev down), or delete the leftover bridge (ip link delete ${bridge})`,
    );
  }
  if (present === undefined) await run('ip', 'link', 'add', bridge, 'type', 'bridge');
  await run('ip', 'link', 'set', bridge, 'alias', owner).catch(async (error: unknown) => {
    // Without the alias, the owner of the bridge could not be identified.
    if (present === undefined) await run('ip', 'link', 'delete', bridge);
    throw error;
  });
}
