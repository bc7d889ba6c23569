import type { ApiObject, Pod, ServerEntry, Stored } from '@berth/api';
import { type Observation, observedResources } from '@berth/scenario';
import type { World } from '@berth/world';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import { lines } from '../client/lines.ts';

interface ObjectList {
  readonly kind: string;
  readonly metadata: { readonly resourceVersion: string };
  readonly items: readonly Stored<ApiObject>[];
}

interface ServerList {
  readonly leader: string;
  readonly items: readonly ServerEntry[];
}

/** A watch is renewed this often, so that it does not stay on a server that is cut off. */
const watchSeconds = 5;
const retryMs = 250;
/** A server that takes longer to name the leader counts as having none. */
const serverTimeoutMs = 5_000;

/** Follows the observed resources and the quorum through the API, across failures of servers. */
export class WatchedCluster implements Disposable {
  readonly #client: ApiClient;
  readonly #world: World;
  readonly #listener: (observation: Observation) => void;
  /** By resource and UID. */
  readonly #objects = new Map(observedResources.map((resource) => [resource, new Map<string, Stored<ApiObject>>()]));
  readonly #stop = new AbortController();

  constructor(client: ApiClient, world: World, listener: (observation: Observation) => void) {
    this.#client = client;
    this.#world = world;
    this.#listener = listener;
  }

  /** Resolves when all existing objects have been reported. */
  async start(): Promise<void> {
    for (const resource of observedResources) void this.#follow(resource, await this.#list(resource));
    const { items } = await this.#client.json<ServerList>({ path: '/berth/v1/servers' });
    void this.#followQuorum(await Promise.all(items.map((server) => this.#client.atServer(server))));
  }

  [Symbol.dispose](): void {
    this.#stop.abort();
  }

  of<T extends ApiObject>(resource: string): readonly Stored<T>[] {
    return [...(this.#objects.get(resource)?.values() ?? [])] as Stored<T>[];
  }

  podsOn(nodeNames: readonly string[]): readonly Stored<Pod>[] {
    return this.of<Pod>('pods').filter(({ spec }) => nodeNames.includes(spec.nodeName ?? ''));
  }

  async #list(resource: string): Promise<string> {
    const { items, kind, metadata } = await this.#client.json<ObjectList>({
      path: collectionPath(resource),
      signal: this.#within(30_000),
    });
    const listed = new Set(items.map((item) => item.metadata.uid));
    for (const known of this.of(resource)) if (!listed.has(known.metadata.uid)) this.#take(resource, known, 'deleted');
    for (const item of items) this.#take(resource, { ...item, kind: kind.replace(/List$/, '') }, 'put');
    return metadata.resourceVersion;
  }

  async #follow(resource: string, from: string): Promise<void> {
    let resourceVersion: string | undefined = from;
    while (!this.#stop.signal.aborted) {
      try {
        resourceVersion ??= await this.#list(resource);
        const query = { watch: true, allowWatchBookmarks: true, timeoutSeconds: watchSeconds, resourceVersion };
        const signal = this.#within(3_000 * watchSeconds);
        for await (const line of lines(await this.#client.open({ path: collectionPath(resource), query, signal }))) {
          const { object, type } = JSON.parse(line) as { readonly type: string; readonly object: Stored<ApiObject> };
          if (type === 'ERROR') throw new ApiFailure(410, 'Expired', 'the watch failed');
          resourceVersion = object.metadata.resourceVersion;
          if (type !== 'BOOKMARK') this.#take(resource, object, type === 'DELETED' ? 'deleted' : 'put');
        }
      } catch (error) {
        if (error instanceof ApiFailure && error.code === 410) resourceVersion = undefined;
        await this.#pause();
      }
    }
  }

  async #followQuorum(servers: readonly ApiClient[]): Promise<void> {
    while (!this.#stop.signal.aborted) {
      const asked = servers.map(async (server) => {
        const signal = this.#within(serverTimeoutMs);
        if (!(await server.json<ServerList>({ path: '/berth/v1/servers', signal })).leader)
          throw new Error('no leader');
      });
      const hasLeader = await Promise.any(asked).then(
        () => true,
        () => false,
      );
      if (!this.#stop.signal.aborted) this.#listener({ kind: 'quorum', hasLeader });
      await this.#pause();
    }
  }

  #take(resource: string, object: Stored<ApiObject>, kind: 'put' | 'deleted'): void {
    const known = this.#objects.get(resource);
    if (kind === 'put') known?.set(object.metadata.uid, object);
    else known?.delete(object.metadata.uid);
    this.#listener({ kind, resource, object });
  }

  #within(limitMs: number): AbortSignal {
    return AbortSignal.any([this.#stop.signal, AbortSignal.timeout(limitMs)]);
  }

  #pause(): Promise<void> {
    return this.#world.timers.sleep(retryMs, this.#stop.signal).catch(() => undefined);
  }
}

function collectionPath(resource: string): string {
  const [plural, ...group] = resource.split('.');
  return group.length === 0 ? `/api/v1/${plural}` : `/apis/${group.join('.')}/v1/${plural}`;
}
