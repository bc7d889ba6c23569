import { ApiError, type ConfigMap, resources } from '@berth/api';
import type { Registry, WriteContext } from '@berth/registry';
import { SeededRandom } from '@berth/world';
import type { Cluster } from './hosts/cluster.ts';
import type { Observer } from './invariants/observer.ts';

const { configMaps } = resources;
const context: WriteContext = { requester: { user: 'counter', groups: ['system:masters'] }, cause: 'user:counter' };
const name = { namespace: 'open', name: 'counter' };
const intervalMs = 700;

/**
 * Clients increment a number in a ConfigMap through any server, also through one that is cut off. No read may miss an
 * acknowledged write, and no increment may overwrite another.
 */
export function startCounterClients(cluster: Cluster, observer: Observer): Disposable {
  const { scenario, virtual } = cluster.environment;
  const random = new SeededRandom(scenario.seed, 'counter');
  const running = new DisposableStack();
  let acknowledged = 0;
  const increment = async (
    server: string,
    registry: Registry,
    { writes }: { readonly writes: boolean },
  ): Promise<void> => {
    const expected = acknowledged;
    const stored = await registry.read(configMaps, name, { kind: 'linearizable' }).then(
      (written) => written.object(),
      (error: unknown) => (error instanceof ApiError && error.code === 404 ? undefined : Promise.reject(error)),
    );
    const count = countOf(stored);
    if (count < expected) observer.fail(1, `a read on ${server} returned ${count} after ${expected} was acknowledged`);
    acknowledged = Math.max(acknowledged, count);
    if (!writes) return;
    const value = {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: stored?.metadata ?? name,
      data: { count: String(count + 1), server },
    };
    if (stored === undefined) await registry.create(configMaps, name.namespace, value, context);
    else await registry.replace(configMaps, name, 'object', value, context);
    acknowledged = Math.max(acknowledged, count + 1);
    send({ mayWrite: false });
  };
  const send = ({ mayWrite }: { readonly mayWrite: boolean }): void => {
    for (const { host, process, running: server } of cluster.servers) {
      if (server?.core.cache.synced !== true) continue;
      const writes = mayWrite && random.chance(1 / (cluster.servers.length + 1));
      process
        ?.later(mayWrite ? random.between(0, 40) : 0, () => increment(host.name, server.core.registry, { writes }))
        .catch((error: unknown) => {
          if (!(error instanceof ApiError)) observer.crashed('a client', error);
        });
    }
  };
  running.use(virtual.timers.every(intervalMs, () => send({ mayWrite: true })));
  running.use(
    observer.onCommit((changes) => {
      for (const { after, before, key, resource } of changes) {
        if (resource !== configMaps.resource || key !== `${name.namespace}/${name.name}`) continue;
        const [was, is] = [countOf(before as ConfigMap | undefined), countOf(after as ConfigMap | undefined)];
        if (is !== was + 1) observer.fail(1, `an update that was based on ${is - 1} overwrote ${was}`);
      }
    }),
  );
  return running;
}

/** Creates objects through all servers at once, which races with their quota or with the deletion of their namespace. */
export function createConcurrently({ servers }: Cluster, observer: Observer, namespace: string): void {
  const template = { spec: { containers: [{ name: 'main', image: 'app:1' }] } };
  const value = { apiVersion: 'v1', kind: 'PodTemplate', metadata: { generateName: 'template-' }, template };
  for (const { process, running } of servers)
    if (running !== undefined)
      process
        ?.later(2, () => running.core.registry.create(resources.podTemplates, namespace, value, context))
        .catch((error: unknown) => {
          if (!(error instanceof ApiError) || error.code === 422) observer.crashed('a client', error);
        });
}

function countOf(counter: ConfigMap | undefined): number {
  return Number(counter?.data?.['count'] ?? 0);
}
