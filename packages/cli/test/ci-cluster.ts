import type { Pod } from '@berth/api';
import { eventually } from '@berth/testing';
import { realWorld, type World } from '@berth/world';
import { VirtualCluster } from '../../../test/support/commands/virtual-cluster.ts';
import { type ApplyOptions, apply } from '../src/commands/apply.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';
import { type NodeAccess, type PodState, statusOf } from './fake-nodes.ts';

interface CiCommands {
  /** Runs `berth apply` in a namespace, which is created first. `lines` has both output streams. */
  apply(
    namespace: string,
    objects: readonly object[],
    options?: Partial<ApplyOptions>,
    client?: ClusterFixture['client'],
  ): Promise<{ readonly code: number; readonly lines: readonly string[] }>;
  create(path: string, body: object): Promise<unknown>;
  names(path: string): Promise<readonly string[]>;
}

export type CiCluster = ClusterFixture & CiCommands;

/** A real server with a node in each of two zones. The tag of an image, such as `web:crashing`, is the state of its pods. */
export async function openCiCluster(): Promise<CiCluster> {
  // The nodes have no agents, and stay ready during the grace period. A plan waits that long for quiet.
  const cluster = await openCluster({ moreFlags: ['--new-leader-grace', '6m'] });
  const commands = await ciCommands(cluster, realWorld, (attempt) => eventually(attempt, 10));
  const nodes = runPods(cluster);
  return {
    ...cluster,
    ...commands,
    async [Symbol.asyncDispose]() {
      nodes[Symbol.dispose]();
      await cluster[Symbol.asyncDispose]();
    },
  };
}

/** The same nodes in virtual time. They stop with the world. */
export async function openVirtualCiCluster(): Promise<VirtualCluster & CiCommands> {
  const cluster = await VirtualCluster.open();
  runPods(cluster.background);
  const { world } = cluster.contextOf();
  return Object.assign(cluster, await ciCommands(cluster, world, (attempt) => cluster.eventually(attempt)));
}

const patch = { method: 'PATCH', contentType: 'application/merge-patch+json' } as const;

function runPods({ client, timers = realWorld.timers }: NodeAccess): Disposable {
  const run = async (): Promise<void> => {
    for (const pod of (await client.json<{ items: Pod[] }>({ path: '/api/v1/pods' })).items) {
      const path = `/api/v1/namespaces/${pod.metadata.namespace}/pods/${pod.metadata.name}`;
      const state = /:([a-z]+)$/.exec(pod.spec.containers[0]?.image ?? '')?.[1] ?? 'healthy';
      if (pod.metadata.deletionTimestamp !== undefined)
        await client.json({ method: 'DELETE', path, body: { gracePeriodSeconds: 0 } });
      else if (pod.spec.nodeName !== undefined && pod.status?.containerStatuses === undefined)
        await client.json({
          ...patch,
          path: `${path}/status`,
          body: { status: statusOf(pod, state as PodState, String) },
        });
    }
  };
  return timers.every(50, () => void run().catch(() => undefined));
}

async function ciCommands(
  cluster: Pick<ClusterFixture, 'client' | 'file'>,
  world: World,
  until: (attempt: () => Promise<unknown>) => Promise<unknown>,
): Promise<CiCommands> {
  const { client } = cluster;
  const create = (path: string, body: object) => client.json({ method: 'POST', path, body });
  for (const zone of ['a', 'b']) {
    const capacity = { cpu: '4', memory: '8Gi', pods: '110' };
    await create('/api/v1/nodes', { metadata: { name: zone, labels: { 'topology.kubernetes.io/zone': zone } } });
    const status = { capacity, allocatable: capacity, conditions: [{ type: 'Ready', status: 'True' }] };
    await client.json({ ...patch, path: `/api/v1/nodes/${zone}/status`, body: { status } });
  }
  const namespaces = new Set<string>();
  let files = 0;
  return {
    create,
    async apply(namespace, objects, options = {}, user = client) {
      if (!namespaces.has(namespace)) {
        await create('/api/v1/namespaces', { metadata: { name: namespace } });
        await until(() => client.json({ path: `/api/v1/namespaces/${namespace}/serviceaccounts/default` }));
      }
      namespaces.add(namespace);
      const terminal = recordingTerminal();
      const file = await cluster.file(
        `${files++}.json`,
        JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects }),
      );
      const code = await apply(user, terminal, world, { filename: [file], namespace, dryRun: false, ...options });
      const { err, out } = terminal.take();
      return { code, lines: [...out, ...err] };
    },
    names: async (path) =>
      (await client.json<{ items: Pod[] }>({ path })).items.map(({ metadata }) => metadata.name ?? ''),
  };
}

interface WorkloadParts {
  readonly annotations?: Readonly<Record<string, string>>;
  readonly spec?: object;
  readonly container?: object;
}

export function workload(kind: string, name: string, image: string, parts: WorkloadParts = {}): object {
  const { annotations = {}, container, spec } = parts;
  const labels = { app: name };
  const isJob = kind === 'Job';
  const template = {
    metadata: { labels },
    spec: { containers: [{ name, image, ...container }], restartPolicy: isJob ? 'Never' : 'Always' },
  };
  return {
    apiVersion: isJob ? 'batch/v1' : 'apps/v1',
    kind,
    metadata: { name, annotations },
    spec: { template, ...(!isJob && { selector: { matchLabels: labels } }), ...spec },
  };
}

export function object(kind: string, name: string, rest: object = {}, apiVersion = 'v1'): object {
  return { apiVersion, kind, metadata: { name }, ...rest };
}

export function configMap(name: string, metadata: object = {}, data?: object): object {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, ...metadata }, data };
}
