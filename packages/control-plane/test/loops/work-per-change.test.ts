import { buildVersionAnnotation, formatTime, localVolumeDriver, resources, zoneLabel } from '@berth/api';
import { proxyStatusAnnotation } from '@berth/api/ingress';
import { allControllers, type Controller, everyKind, type Now, type View } from '@berth/controllers';
import { afterAll, expect, test } from 'vitest';
import { settings } from '../../../../test/support/controllers/fixtures.ts';
import { admin, LoopCluster, node, webDeployment } from './loop-cluster.ts';

/** Runs all controllers, and counts the objects that each takes from the view. */
class CountedCluster {
  readonly cluster: LoopCluster;
  readonly #controllers = allControllers(settings);
  /** The same value always gets the same proxy, because controllers keep results by identity. */
  readonly #proxies = new WeakMap<object, object>();
  #reads: Record<string, number> = {};
  #reader = '';
  #last: { readonly view: View; readonly now: Now } | undefined;

  constructor() {
    const controllers = this.#controllers.map((controller): Controller => {
      const { isReady, name, reconcile, watches } = controller;
      const counted = (view: View): View => {
        this.#reader = name;
        return this.#counted(view);
      };
      return {
        ...controller,
        ...(isReady && { isReady: (view, onReady) => isReady(counted(view), onReady) }),
        watches: watches.map((watch) => ({
          ...watch,
          keys: (object, view, ...rest) => watch.keys(object, counted(view), ...rest),
        })),
        reconcile: (view, key, now) => {
          this.#last = { view, now };
          return reconcile(counted(view), key, now);
        },
      };
    });
    this.cluster = new LoopCluster({ controllers });
    this.cluster.start();
  }

  async readsOf(change: (cluster: LoopCluster) => Promise<unknown>): Promise<Record<string, number>> {
    this.#reads = {};
    await change(this.cluster);
    await this.cluster.settle();
    return this.#reads;
  }

  /** The oracle: the work that the controllers of a new leader would find, which reconcile every key. */
  missedWork(): readonly string[] {
    if (this.#last === undefined) throw new Error('no controller has run');
    const { now, view } = this.#last;
    return allControllers(settings).flatMap(({ name, reconcile, watches }) => {
      const keys = watches.flatMap((watch) =>
        (watch.resource === everyKind ? [...this.cluster.cache.counts().keys()] : [watch.resource]).flatMap(
          (resource) =>
            view
              .of(resource)
              .list()
              .flatMap((object) => watch.keys(object, view, resource)),
        ),
      );
      return [...new Set(keys)]
        .filter((key) => reconcile(view, key, now).writes.length > 0)
        .map((key) => `${name} ${key}`);
    });
  }

  #counted<T extends object>(value: T): T {
    const get = (target: T, name: string | symbol): unknown => {
      const found: unknown = Reflect.get(target, name);
      if (Array.isArray(target)) {
        if (typeof found === 'object') this.#count();
        return found;
      }
      if (typeof found !== 'function') return found;
      if (name === 'get') this.#count();
      const returnsObjects = ['of', 'list', 'by', 'ownedBy', 'labelled', 'dependents'].includes(String(name));
      return returnsObjects ? (...given: unknown[]) => this.#counted(found.apply(target, given)) : found.bind(target);
    };
    const proxy = this.#proxies.get(value) ?? new Proxy(value, { get });
    this.#proxies.set(value, proxy);
    return proxy as T;
  }

  #count(): void {
    this.#reads[this.#reader] = (this.#reads[this.#reader] ?? 0) + 1;
  }
}

const containers = [{ name: 'main', image: 'app:1' }];
const proxyStatus = (ports: readonly number[]): string =>
  JSON.stringify({ state: 'ready', ports, challenges: [], faults: {} });

async function addNode(cluster: LoopCluster, at: number): Promise<void> {
  const name = `n${at}`;
  const annotations = { [proxyStatusAnnotation]: proxyStatus([10000, 10001]), [buildVersionAnnotation]: '9.0.0' };
  const { status } = node(name) as { readonly status: object };
  await cluster.create('nodes', undefined, {
    metadata: { name, annotations },
    status: { ...status, addresses: [{ type: 'InternalIP', address: `192.0.2.${at}` }] },
  });
  cluster.sessions.set(name, true);
}

function addEvent(cluster: LoopCluster, name: string, ageMs = 0): Promise<unknown> {
  return cluster.create('events', 'default', {
    metadata: { name },
    involvedObject: { kind: 'Pod', namespace: 'default', name: 'web' },
    lastTimestamp: formatTime(cluster.world.clock.wallMs() - ageMs),
  });
}

/** Replaces some fields of the metadata, the spec or the status. */
function edit(
  cluster: LoopCluster,
  path: string,
  part: 'metadata' | 'spec' | 'status',
  fields: object,
): Promise<unknown> {
  const [resource = '', name = '', namespace] = path.split('/');
  const ref = { resource, name, ...(namespace && { namespace }) };
  const merged = (object: Record<string, unknown>): object => ({
    ...object,
    [part]: { ...(object[part] as object), ...fields },
  });
  return cluster.registry.modify(ref, part === 'status' ? 'status' : 'object', merged, admin);
}

/** Each node has a daemon pod, another pod, a local volume and Events. The Deployment behind the Ingress does not grow. */
async function clusterOf(size: number): Promise<CountedCluster> {
  const counted = new CountedCluster();
  const { cluster } = counted;
  await cluster.settle();
  for (let at = 1; at <= size; at++) {
    await addNode(cluster, at);
    await cluster.create('pods', 'default', { metadata: { name: `p${at}` }, spec: { containers, nodeName: `n${at}` } });
    const csi = { driver: localVolumeDriver, volumeHandle: `v${at}`, volumeAttributes: { node: `n${at}` } };
    await cluster.create('persistentvolumes', undefined, {
      metadata: { name: `v${at}` },
      spec: { csi, capacity: { storage: '1Gi' }, accessModes: ['ReadWriteOnce'] },
    });
    for (let nth = 0; nth < 20; nth++) await addEvent(cluster, `e${at}-${nth}`, nth * 1_000);
  }
  for (const [app, nodeSelector] of Object.entries({ logs: {}, gpu: { gpu: 'yes' } }))
    await cluster.create('daemonsets.apps', 'default', {
      metadata: { name: app },
      spec: {
        selector: { matchLabels: { app } },
        template: { metadata: { labels: { app } }, spec: { containers, nodeSelector } },
      },
    });
  for (const app of ['web', 'logs'])
    await cluster.create('services', 'default', {
      metadata: { name: app },
      spec: { selector: { app }, ports: [{ port: 80 }] },
    });
  await cluster.create('deployments.apps', 'default', webDeployment(2));
  const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name: 'web', port: { number: 80 } } } }];
  await cluster.create(resources.ingresses.resource, 'default', {
    metadata: { name: 'web' },
    spec: { rules: [{ host: 'web.example.com', http: { paths } }] },
  });
  await cluster.settle();
  for (const pod of cluster.pods.filter(({ spec }) => spec.nodeName === undefined))
    await cluster.makeReady(pod, /"(n\d+)"/.exec(JSON.stringify(pod.spec.affinity))?.[1]);
  await cluster.create('resourcequotas', 'default', { metadata: { name: 'all' }, spec: { hard: { pods: '1000' } } });
  await cluster.settle(5_000);
  return counted;
}

const [small, large] = [await clusterOf(4), await clusterOf(20)];
afterAll(() => Promise.all([small, large].map(({ cluster }) => cluster[Symbol.asyncDispose]())));

type Change = [name: string, change: (cluster: LoopCluster) => Promise<unknown>, ...growing: string[]];
const webPod = ({ pods }: LoopCluster): string => `pods/${pods.at(-1)?.metadata.name}/default`;

test.each<Change>([
  ['a pod behind an Ingress stops being ready', (c) => edit(c, webPod(c), 'status', { conditions: [] })],
  ['a pod gets an annotation', (c) => edit(c, 'pods/p1/default', 'metadata', { annotations: { a: 'b' } })],
  // A changed usage makes a quota count its namespace again.
  ['a pod finishes', (c) => edit(c, 'pods/p1/default', 'status', { phase: 'Succeeded' }), 'resource-quota'],
  ['a pod is created', (c) => c.create('pods', 'kube-public', { metadata: { name: 'new' }, spec: { containers } })],
  ['a pod is deleted', (c) => c.registry.delete({ resource: 'pods', namespace: 'default', name: 'p1' }, {}, admin)],
  ['an Event is recorded', (c) => addEvent(c, 'new')],
  ['a node reports its images', (c) => edit(c, 'nodes/n1', 'status', { images: [{ names: ['a:1'] }] })],
  // An address pool may select nodes by any label.
  ['a node gets a label', (c) => edit(c, 'nodes/n1', 'metadata', { labels: { rack: '7' } }), 'load-balancer'],
  ['a node is cordoned', (c) => edit(c, 'nodes/n1', 'spec', { unschedulable: true })],
])('when %s, the controllers read no more objects in a larger cluster', async (_name, change, ...growing) => {
  const [few, many] = [await small.readsOf(change), await large.readsOf(change)];
  // A periodic check may add a few reads. A pass over the nodes or their objects would add at least 16.
  const grown = Object.entries(many).filter(([name, reads]) => reads > (few[name] ?? 0) + 4 && !growing.includes(name));
  expect(grown).toEqual([]);
  expect(small.missedWork()).toEqual([]);
});

test('expiring 100 of 500 Events reads at most 200', async () => {
  for (let at = 0; at < 100; at++) await addEvent(large.cluster, `old-${at}`, 3_600_000 + at * 300);
  const names = (): string[] =>
    large.cluster.cache
      .of('events')
      .list()
      .map(({ metadata }) => metadata.name);
  const young = names().filter((name) => !name.startsWith('old-'));
  const reads = await large.readsOf((cluster) => cluster.settle(60_000));
  expect(names()).toEqual(young);
  expect(reads['event-expiry']).toBeLessThanOrEqual(200);
});

test.each<Change>([
  ['a selected label', (c) => edit(c, 'nodes/n2', 'metadata', { labels: { gpu: 'yes' } })],
  ['the removal of that label', (c) => edit(c, 'nodes/n2', 'metadata', { labels: {} })],
  ['a zone', (c) => edit(c, 'nodes/n1', 'metadata', { labels: { [zoneLabel]: 'b' } })],
  ['a NoSchedule taint', (c) => edit(c, 'nodes/n2', 'spec', { taints: [{ key: 'a', effect: 'NoSchedule' }] })],
  ['a NoExecute taint', (c) => edit(c, 'nodes/n2', 'spec', { taints: [{ key: 'a', effect: 'NoExecute' }] })],
  ['an address', (c) => edit(c, 'nodes/n1', 'status', { addresses: [{ type: 'InternalIP', address: '192.0.2.99' }] })],
  ['the label of proxies', (c) => edit(c, 'nodes/n2', 'metadata', { labels: { 'berth.dev/ingress': 'false' } })],
  [
    'the ports of a proxy',
    (c) =>
      edit(c, 'nodes/n3', 'metadata', {
        annotations: { [proxyStatusAnnotation]: proxyStatus([]), [buildVersionAnnotation]: '9.0.0' },
      }),
  ],
  ['readiness', (c) => edit(c, 'nodes/n4', 'status', { conditions: [{ type: 'Ready', status: 'False' }] })],
  ['a join', (c) => addNode(c, 5)],
  ['a removal', (c) => c.registry.delete({ resource: 'nodes', name: 'n5' }, {}, admin)],
])('the watches of nodes do not miss %s', async (_name, change) => {
  const before = small.cluster.cache.revision;
  await small.readsOf(change);
  expect(small.cluster.cache.revision, 'the controllers react').toBeGreaterThan(before + 1);
  expect(small.missedWork()).toEqual([]);
});
