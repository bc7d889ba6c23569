import { hasDigest, imageNamespace, parseCidr, repositoryOf } from '@berth/api';
import { messageOf, realWorld } from '@berth/world';
import { HostPodCgroups } from './cgroup/pod-cgroups.ts';
import { LogDirectory } from './container-logs/log-directory.ts';
import { LogRecords } from './container-logs/log-records.ts';
import { DockerEngine } from './engine/docker-engine.ts';
import { EngineError } from './engine/engine-error.ts';
import { HostCommands } from './host/host-commands.ts';
import { processesOfPods } from './host/pod-processes.ts';
import { IdentityFiles } from './identity/node-identity.ts';
import { HaproxyProcess } from './ingress/haproxy-process.ts';
import { proxyDirectory } from './ingress/proxy-network.ts';
import { removeIpv6Ingress } from './ipv6/ipv6-ingress.ts';
import { proxyLink } from './ipv6/proxy-link.ts';
import { attachedVeths } from './network/bridge-veths.ts';
import { publicDnsOpenings } from './network/firewall-openings.ts';
import { leaveFirewalld } from './network/firewalld.ts';
import { withdrawForwarding, withdrawOpenings } from './network/forward-rules.ts';
import {
  bridgeName,
  nodeTableName,
  policyTableName,
  routeProtocol,
  sealTableName,
  serviceTableName,
} from './network/interface-names.ts';
import { hasNetworkOwner } from './network/network-ownership.ts';
import { leaveNetworkd } from './network/networkd.ts';
import { NftTool } from './network/nft-tool.ts';
import { closeLoopback } from './network/node-routes.ts';
import { SharedDirectory } from './network/shared-directory.ts';
import { readNodeRecord } from './node-record.ts';
import { generationFile } from './offline/generation-file.ts';
import { removeOverlay } from './overlay/overlay-removal.ts';
import { label, type NodeScope, scopeLabels, spareRole } from './pod-model/container-identity.ts';
import { deleteAddresses, listPoolAddresses, removePoolRules } from './pool/pool-kernel.ts';
import { requestLogPath } from './request-log/request-log.ts';
import { claimsDirectory } from './sandbox/sandbox-claims.ts';
import { sandboxRepository } from './sandbox/sandbox-image.ts';
import { listNames, removeFile } from './volume/files/agent-files.ts';
import { removeTree } from './volume/files/remove-tree.ts';
import { removeKubeletPod } from './volume/kubelet-pods.ts';
import { MountTool } from './volume/mount-tool.ts';
import { PodDirectories } from './volume/pod-directories.ts';

export interface CleanupOptions {
  readonly nodeName: string;
  readonly dataDir: string;
  /**
   * For a cleanup inside a container: a process that sees the host's files. The PID that the agent used may no longer
   * exist.
   */
  readonly machinePid?: number;
}

/**
 * Removes everything that this node's agent created on the host: containers, cgroups, bridge, rules, mounts, log files and pod
 * directories. The agent must be stopped. The node identity is kept so that the node can rejoin; delete the data
 * directory to remove it. Idempotent. If the containers cannot be listed or removed, it rejects and only erases the
 * state for an offline start, because they may still be running. Otherwise it tries every step, and rejects if one failed.
 */
export async function cleanup({ nodeName, dataDir, machinePid }: CleanupOptions): Promise<void> {
  const record = await readNodeRecord(dataDir);
  if (record === undefined || record.nodeName !== nodeName) return;
  // First, so that no boot starts the pods again, even if the rest fails.
  await generationFile(dataDir).erase();
  const { clusterId, kubeletDir, runtimeDir, engineSocket } = record;
  const identity = await new IdentityFiles(dataDir).load();
  const scope = { clusterId, nodeName };
  const commands = new HostCommands(machinePid ?? record.machinePid);
  const directories = new PodDirectories({ root: commands.filePrefix, dataDir, runtimeDir });
  const mounts = new MountTool(commands);
  await removeContainers(engineSocket, scopeLabels(scope)).catch((cause: unknown) => {
    const advice =
      'Its containers may still be running, so their files and network were kept. Start the container engine and try again';
    throw new Error(`node ${nodeName} was not cleaned up: ${messageOf(cause)}. ${advice}`, { cause });
  });
  const uids = await listNames(directories.own(directories.onDisk));
  const pids = await processesOfPods(uids);
  if (pids.length > 0) {
    const advice = 'Their files and network were kept. Stop these processes and try again';
    throw new Error(
      `node ${nodeName} was not cleaned up: the processes ${pids.join(', ')} of its pods still run, although the container engine does not list them. ${advice}`,
    );
  }
  const failures: unknown[] = [];
  const attempt = async (step: () => Promise<unknown>) => {
    try {
      await step();
    } catch (error) {
      failures.push(error);
    }
  };
  await attempt(() =>
    new HaproxyProcess({ commands, directory: proxyDirectory(commands, scope), world: realWorld }).remove(),
  );
  await attempt(async () => {
    const engine = new DockerEngine({ socketPath: engineSocket, world: realWorld });
    const groups = new HostPodCgroups(commands, await engine.info());
    for (const uid of uids) await groups.remove(uid);
    await groups.removeParent();
  });
  await attempt(() => removeNetwork(commands, directories.own(runtimeDir), scope, identity?.settings.podCidr));
  await attempt(async () => {
    await new LogRecords(directories, dataDir).removeAll();
    if (record.containerLogDir !== undefined)
      await new LogDirectory(record.containerLogDir, directories.root).removeIfEmpty();
  });
  if (kubeletDir !== undefined)
    for (const uid of uids) await attempt(() => removeKubeletPod(directories.own(kubeletDir), uid));
  for (const path of [runtimeDir, directories.onDisk, directories.imageVolumes, directories.retainedLogs]) {
    await attempt(async () => {
      // Unmount first, so that files mounted from elsewhere are never deleted.
      await mounts.unmountBelow(path);
      await removeTree(directories.own(path));
    });
  }
  await attempt(() => removeTree(directories.own(requestLogPath(dataDir))));
  await attempt(() => removeTree(`${dataDir}/${claimsDirectory}`));
  if (failures.length > 0)
    throw new AggregateError(failures, `node ${nodeName} could not be removed completely: ${failures.join('; ')}`);
  await removeFile(`${dataDir}/node.json`);
}

/**
 * Removes the sandbox image, and the names of the images that were loaded for namespaces. It does nothing while the
 * engine has containers of a node, because several nodes may share it.
 */
export async function removeOwnImages(socketPath: string): Promise<void> {
  const engine = new DockerEngine({ socketPath, world: realWorld });
  if ((await engine.list({})).some(({ labels }) => labels[label.node] !== undefined)) return;
  const isOwn = (name: string) => imageNamespace(name) !== undefined || repositoryOf(name) === sandboxRepository;
  for (const name of (await engine.listImages()).flatMap(({ names }) => names)) {
    if (hasDigest(name) || !isOwn(name)) continue;
    await engine.removeImageName(name).catch((error: unknown) => {
      // A container of another program uses the image.
      if (!(error instanceof EngineError) || error.code !== 'conflict') throw error;
    });
  }
}

async function removeContainers(socketPath: string, labels: Readonly<Record<string, string>>): Promise<void> {
  const engine = new DockerEngine({ socketPath, world: realWorld });
  const found = await engine.list(labels);
  // Sandboxes last: containers use their namespaces.
  const [sandboxes, others] = [true, false].map((wanted) =>
    found.filter((record) => ['sandbox', spareRole].includes(record.labels[label.role] ?? '') === wanted),
  );
  for (const group of [others ?? [], sandboxes ?? []]) {
    await Promise.all(group.map(({ id }) => engine.remove(id)));
  }
  // `remove` also succeeds while another client is still removing the container, and that may fail.
  const running = (await engine.list(labels)).filter(({ state }) => state.kind === 'running');
  if (running.length > 0) throw new Error(`the engine has not stopped ${running.map(({ name }) => name).join(', ')}`);
}

async function removeNetwork(
  commands: HostCommands,
  directory: string,
  scope: NodeScope,
  podCidr: string | undefined,
): Promise<void> {
  const bridge = bridgeName(scope);
  const nft = new NftTool(commands, directory);
  await removeIpv6Ingress({ commands, nft, scope, runtimeDir: directory });
  // Unlike the rest of the IPv6 state, this entry survives a reboot.
  await leaveFirewalld(commands, proxyLink(scope).device);
  await withdrawForwarding(commands, bridge);
  await leaveFirewalld(commands, bridge);
  await leaveNetworkd(commands, bridge);
  // Unclosed TCP connections keep the namespace of a dead process, and thus its veth pair, alive for minutes.
  const veths = await attachedVeths(commands, bridge).catch(() => []);
  for (const link of [...veths, bridge])
    await commands.run('ip', ['link', 'delete', 'dev', link]).catch(() => undefined);
  await removeOverlay(commands, nft, scope);
  await removePoolRules(commands, nft, scope);
  // An opening in firewalld has no owner, and port 53 may be open for another program.
  await withdrawOpenings(commands, publicDnsOpenings(scope));
  await nft.deleteTable(nodeTableName(scope));
  for (const table of [policyTableName(scope), sealTableName(scope)]) {
    await nft.deleteTable(table);
    // Some kernels lack the bridge family.
    await nft.deleteTable(table, 'bridge').catch(() => undefined);
  }
  // The last node of the cluster on this host removes the shared state.
  const shared = SharedDirectory.of(scope.clusterId, commands.filePrefix);
  if (await hasNetworkOwner(shared)) return;
  await deleteAddresses(commands, await listPoolAddresses(commands, scope.clusterId));
  await closeLoopback(commands, podCidr === undefined ? undefined : parseCidr(podCidr));
  await nft.deleteTable(serviceTableName(scope.clusterId));
  await shared.remove();
  if (podCidr === undefined) return;
  const ours = ['root', podCidr, 'proto', String(routeProtocol)];
  await commands.run('ip', ['-4', 'route', 'flush', ...ours]).catch(() => undefined);
}
