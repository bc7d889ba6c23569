import { formatTime, type Kind, type Node, type Pod, resources, type Stored } from '@berth/api';
import { SessionDirectory, startCoreLoops, UsageDirectory } from '@berth/control-plane';
import { mergedNodeStatus, newNode } from '../../packages/control-plane/src/gateway/node-description.ts';
import { mergedPodStatus } from '../../packages/control-plane/src/gateway/pod-status-merge.ts';
import type { Host } from '../../packages/simulation/src/cluster/machine/host.ts';
import { readyStatus } from '../support/node-agent/hollow-node.ts';
import { describeNode } from './model-nodes.ts';
import type { ModelServers } from './model-servers.ts';

type Core = ReturnType<ModelServers['openCore']>;

export interface Content {
  readonly podsPerNode: number;
  /** Each namespace has a network policy. */
  readonly hasPolicies: boolean;
}

const context = { requester: { user: 'admin', groups: ['system:masters'] }, cause: 'user:admin' };
const perNamespace = 10;
const loadBalancers = 5;

/**
 * Stores a cluster at rest: for each node a Deployment and its Service, and for every ten a namespace.
 * The pods are stored directly, because starting them would take most of the run's time.
 */
export async function storeInitialState(
  servers: ModelServers,
  hosts: readonly Host[],
  content: Content,
): Promise<void> {
  const { store, virtual } = servers;
  const core = servers.openCore(store, virtual, servers.all[0].member);
  await virtual.run(createObjects(core, hosts, content));
  await runControllers(servers, core, ['deployment', 'service-account', 'root-ca', 'system-namespaces']);
  await virtual.run(storePods(core, content.podsPerNode));
  await runControllers(servers, core, ['deployment', 'replica-set', 'endpoints', 'endpoint-slice']);
  await virtual.run(Promise.resolve(core[Symbol.asyncDispose]()));
}

async function createObjects(
  { registry, world }: Core,
  hosts: readonly Host[],
  { hasPolicies, podsPerNode: replicas }: Content,
): Promise<void> {
  const create = (kind: unknown, namespace: string | undefined, name: string, spec: object) =>
    registry.create(kind as Kind, namespace, { metadata: { name }, spec }, context);
  for (const at of hosts.keys()) {
    const [namespace, app] = [`team-${Math.floor(at / perNamespace)}`, `app-${at}`];
    if (at % perNamespace === 0) {
      await create(resources.namespaces, undefined, namespace, {});
      if (hasPolicies)
        await create(resources.networkPolicies, namespace, 'own', {
          podSelector: {},
          ingress: [{ from: [{ podSelector: {} }] }],
        });
    }
    const containers = [{ name: 'main', image: 'app:1', resources: { requests: { cpu: '200m', memory: '256Mi' } } }];
    const template = { metadata: { labels: { app } }, spec: { containers } };
    await create(resources.deployments, namespace, app, { replicas, selector: { matchLabels: { app } }, template });
    const [type, port] = at < loadBalancers ? ['LoadBalancer', 9_000 + at] : ['ClusterIP', 80];
    await create(resources.services, namespace, app, { type, selector: { app }, ports: [{ port, targetPort: 8080 }] });
  }
  const now = formatTime(world.clock.wallMs());
  for (const host of hosts) {
    const [{ name }, report] = [host, { node: describeNode(host), status: {} }];
    await registry.create(resources.nodes, undefined, newNode(name, report), context);
    await registry.modify(resources.nodes, { name }, 'status', (node) => mergedNodeStatus(node, report, now), context);
  }
}

async function storePods({ cache, registry, store, world }: Core, replicas: number): Promise<void> {
  const nodes = cache.of(resources.nodes).list();
  const now = formatTime(world.clock.wallMs());
  for (const [at, { apiVersion, kind, metadata, spec }] of cache.of(resources.replicaSets).list().entries()) {
    const { name, namespace, uid } = metadata;
    const ownerReferences = [{ apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true }];
    const draft = { ...spec.template, metadata: { ...spec.template?.metadata, name, ownerReferences } };
    const admitted = (await registry.create(resources.pods, namespace, draft, { ...context, dryRun: true })).object();
    const success = Array.from({ length: replicas }, (_, replica) => {
      const node = nodes[(at + replica * 167) % nodes.length] as Stored<Node>;
      const pod: Pod = {
        ...admitted,
        metadata: { ...admitted.metadata, name: `${name}-${replica}`, uid: world.random.uuid() },
        spec: { ...admitted.spec, nodeName: node.metadata.name },
      };
      const status = readyStatus(pod.spec, `${node.spec.podCIDR}`.replace(/0\/24$/, `${2 + replica}`), now);
      const value = Buffer.from(JSON.stringify(mergedPodStatus(pod, status)));
      return { kind: 'put', key: `/registry/pods/${namespace}/${pod.metadata.name}`, value } as const;
    });
    await store.txn({ compare: [], success });
  }
}

/** Runs these controllers until they write nothing. */
async function runControllers({ store, virtual }: ModelServers, core: Core, names: readonly string[]): Promise<void> {
  using usage = new UsageDirectory(virtual);
  const loops = startCoreLoops(core, {
    sessions: new SessionDirectory(virtual.clock),
    usage,
    adapt: (each) => (names.includes(each.name) ? each : { ...each, watches: [], initialKeys: [] }),
  });
  for (let revision = 0; revision < store.status().revision; await virtual.runFor(2_000))
    revision = store.status().revision;
  await virtual.run(Promise.resolve(loops[Symbol.asyncDispose]()));
}
