import type { Pod } from '@berth/api';
import { realWorld as world } from '@berth/world';
import { ScriptedAgent } from '../../../test/support/control-plane/scripted-agent.ts';
import { joinCluster } from '../../control-plane/src/join/join-client.ts';
import { silentLog as log } from '../../node-agent/src/logging/log.ts';
import { agentEndpoints } from '../../node-agent/src/metrics/metrics-server.ts';
import { TunnelHandler } from '../../node-agent/src/tunnel/tunnel-handler.ts';
import { volumeInventory } from '../../node-agent/src/volume/copy/volume-inventory.ts';
import { VolumeWorker } from '../../node-agent/src/volume/files/volume-worker.ts';
import { LocalVolumes } from '../../node-agent/src/volume/local-volumes.ts';
import { PodDirectories } from '../../node-agent/src/volume/pod-directories.ts';
import { VolumeDisk } from '../../node-agent/src/volume/volume-disk.ts';
import type { ClusterFixture } from './cluster-fixture.ts';

export interface KeepingNode extends Disposable {
  readonly volumes: LocalVolumes;
  isResponding: boolean;
}

/** The node `n1`, with the agent's local volumes and their endpoints. Its pods stop at once. */
export async function openKeepingNode({
  client,
  dataDir,
  gatewayAddress,
  server,
}: ClusterFixture): Promise<KeepingNode> {
  const stack = new DisposableStack();
  const { token } = await client.json<{ token: string }>({
    method: 'POST',
    path: '/berth/v1/tokens',
    body: { role: 'agent' },
  });
  const identity = await joinCluster({ url: server.url, token, name: 'n1' });
  const agent = stack.use(new ScriptedAgent(gatewayAddress, 'n1', identity));
  const directories = new PodDirectories({ root: '', dataDir: `${dataDir}-n1`, runtimeDir: `${dataDir}-n1` });
  const disk = new VolumeDisk(directories, world.timers);
  const volumes = new LocalVolumes({
    ...{ directories, disk, world, log },
    access: stack.use(new VolumeWorker({ world })),
    quota: { limit: async () => undefined },
    report: (value) => agent.send({ $case: 'folder', value }),
  });
  const node = Object.assign(stack, { volumes: stack.use(volumes), isResponding: true });
  const render = async (query: URLSearchParams): Promise<string> => {
    if (!node.isResponding) throw new Error('the disk is not responding');
    const only = query.get('directory') ?? undefined;
    return JSON.stringify(await volumeInventory({ runOnHost: async () => '' }, directories, { only }));
  };
  const kubelet = new Map([['/volumes', { type: 'application/json', render }]]);
  const pages = agentEndpoints({ kubelet, eraseDirectory: (name: string) => volumes.erase(name) } as never);
  const tunnels = new TunnelHandler({ pages, identity: () => identity, find: () => undefined, world, log } as never);
  const capacity = { cpu: '4', memory: '8Gi', pods: '110' };
  agent.hello(
    {},
    { metadata: { annotations: { 'berth.dev/version': '0.6.0' } }, status: { capacity, allocatable: capacity } },
  );
  agent.keepAlive();
  const stop = ({ metadata: { deletionTimestamp, name = '', namespace = '', uid = '' } }: Pod): void => {
    if (deletionTimestamp !== undefined)
      agent.send({ $case: 'podStatus', value: { name, namespace, uid, status: Buffer.from('{}'), gone: true } });
  };
  stack.use(
    world.timers.every(10, () => {
      for (const { $case, value } of agent.received.splice(0)) {
        if ($case === 'volumes') disk.learn(value);
        if ($case === 'removeFolder') void volumes.remove(value);
        if ($case === 'openTunnel') tunnels.open(value);
        if ($case === 'pod') stop(JSON.parse(String(value.pod)));
      }
    }),
  );
  return node;
}
