import type { Node, Pod } from '@berth/api';
import { type ControlPlane, ownCheckout, startBerth } from './control-planes.ts';
import type { LoadClient } from './load-client.ts';
import { berthPodCidr, image, importImage, run, startAgent, startKubelet } from './real-nodes.ts';
import { pause, until } from './waiting.ts';
import type { Report } from './workloads.ts';

const singleStarts = 9;
const burstSize = 30;
/** Long enough for the previous start to finish its work, and for an agent to replace its spare sandbox. */
const pauseMs = 2000;

/** Something that starts containers. */
interface Starter {
  /** Resolves when all of them run. */
  start(count: number): Promise<void>;
  /** Removes all that it has started. */
  clear(): Promise<void>;
}

function dockerRun(): Starter {
  const ids: string[] = [];
  const startOne = async () => ids.push(await run('docker', 'run', '--detach', '--pull=never', image));
  return {
    start: async (count) => void (await Promise.all(Array.from({ length: count }, startOne))),
    async clear() {
      if (ids.length > 0) await run('docker', 'rm', '--force', ...ids.splice(0));
    },
  };
}

/** Pods on one node, in a namespace with the node's name. The scheduler binds them. */
async function podsOn(client: LoadClient, node: string): Promise<Starter> {
  const root = `/api/v1/namespaces/${node}`;
  await client.send('POST', '/api/v1/namespaces', { metadata: { name: node } });
  await until(() => client.get(`${root}/serviceaccounts/default`).then(Boolean, () => false), 100);
  const isReady = ({ spec, status }: Node): boolean =>
    (spec.taints ?? []).length === 0 &&
    status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true;
  await until(() => client.get<Node>(`/api/v1/nodes/${node}`).then(isReady, () => false), 200);
  const pods = await client.follow<Pod>(`${root}/pods`);
  const running = () => [...pods.values()].filter(({ status }) => status?.phase === 'Running').length;
  const spec = {
    containers: [{ name: 'main', image }],
    nodeSelector: { 'kubernetes.io/hostname': node },
    terminationGracePeriodSeconds: 1,
  };
  const create = () => client.send('POST', `${root}/pods`, { metadata: { generateName: 'bench-' }, spec });
  return {
    async start(count) {
      const wanted = running() + count;
      await Promise.all(Array.from({ length: count }, create));
      await until(() => running() >= wanted, 2);
    },
    async clear() {
      await client.send('DELETE', `${root}/pods`);
      await until(() => pods.size === 0);
    },
  };
}

interface KubernetesPeer {
  readonly controlPlane: ControlPlane;
  readonly programs: string;
  readonly report: Report;
}

/** The time until one pod and 30 pods run. All systems take turns with `docker run`, so the ratios hold under load. */
export async function measureRealPods(rounds: number, report: Report, peer: KubernetesPeer | undefined): Promise<void> {
  await using stack = new AsyncDisposableStack();
  stack.use(await importImage());
  const server = stack.use(await startBerth('Berth', ownCheckout, berthPodCidr));
  stack.use(await startAgent(server, ownCheckout, { name: 'bench-pool', ip: '198.19.1.1' }));
  stack.use(await startAgent(server, ownCheckout, { name: 'bench-plain', ip: '198.19.1.2', spareSandboxes: 0 }));
  const client = stack.use(server.connect());
  const systems = [
    { starter: await podsOn(client, 'bench-pool'), report, variant: '' },
    { starter: await podsOn(client, 'bench-plain'), report, variant: ' without spare sandboxes' },
  ];
  if (peer !== undefined) {
    stack.use(await startKubelet(peer.controlPlane, peer.programs, 'bench-kubelet'));
    const starter = await podsOn(stack.use(peer.controlPlane.connect()), 'bench-kubelet');
    systems.push({ starter, report: peer.report, variant: '' });
  }
  const docker = dockerRun();
  stack.defer(() => docker.clear());
  const starters = [docker, ...systems.map(({ starter }) => starter)];

  let turn = 0;
  const measure = async (count: number): Promise<void> => {
    const times = new Map<Starter, number>();
    for (const starter of turn++ % 2 === 0 ? starters : starters.toReversed()) {
      await pause(pauseMs);
      const beginMs = performance.now();
      await starter.start(count);
      times.set(starter, performance.now() - beginMs);
      if (count > 1) await starter.clear();
    }
    const [what, dockerMs] = [count === 1 ? 'one pod' : `${count} pods`, times.get(docker) ?? 0];
    for (const system of systems) {
      const ms = times.get(system.starter) ?? 0;
      system.report(`${what} to Running${system.variant}, ms`, ms);
      system.report(`${what} to Running${system.variant} / docker run`, ms / dockerMs);
    }
    report(`${count} x docker run, ms`, dockerMs);
  };
  // The first start includes work that a node does only once.
  for (const starter of starters) await starter.start(1);
  for (let at = 0; at < rounds * singleStarts; at++) await measure(1);
  for (let round = 0; round < rounds; round++) await measure(burstSize);
}
