import { type Namespace, nextBackoffDelay, type ObjectMeta, resources, type Stored } from '@berth/api';
import type { ExtensionContent, ExtensionRemainder } from '@berth/controllers';
import type { ObjectCache, Registry } from '@berth/registry';
import { messageOf, type World } from '@berth/world';
import {
  aggregator,
  type ExtensionApi,
  type ExtensionApis,
  type ExtensionResource,
  storesObjects,
} from './extension-apis.ts';
import { documentOf } from './extension-server.ts';

export interface NamespaceSweepsOptions {
  readonly extensions: Pick<ExtensionApis, 'all' | 'ask'>;
  readonly cache: Pick<ObjectCache, 'of' | 'onChange'>;
  readonly registry: Pick<Registry, 'read'>;
  readonly world: World;
}

const { namespaces, pods } = resources;
/** The delay between sweeps of a namespace. It doubles while objects remain. */
const pauseMsMin = 500;
const pauseMsMax = 8_000;
/** The timeout for one kind in one namespace. After a timeout, the next sweep continues the work. */
const kindMs = 60_000;

const nothing: ExtensionContent = { remaining: [], unavailable: [], failures: [] };
const metadataOnly = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json';

interface Sweep {
  readonly cancellation: AbortController;
  content: ExtensionContent | undefined;
}

/**
 * Deletes aggregated objects in terminating namespaces once their pods are gone, and tracks what remains. Lives for one
 * leadership term.
 */
export class NamespaceSweeps implements Disposable {
  readonly #options: NamespaceSweepsOptions;
  /** By the uid of the namespace. */
  readonly #sweeps = new Map<string, Sweep>();
  readonly #listening: Disposable;

  constructor(options: NamespaceSweepsOptions) {
    this.#options = options;
    const { cache } = options;
    this.#listening = cache.onChange(
      ({ after, before, key }) => {
        if (before !== undefined && before.metadata.uid !== after?.metadata.uid) this.#end(before.metadata.uid);
        const namespace = cache.of(namespaces).get(key);
        if (namespace !== undefined) this.#begin(namespace);
      },
      { resources: [namespaces.resource] },
    );
    for (const namespace of cache.of(namespaces).list()) this.#begin(namespace);
  }

  [Symbol.dispose](): void {
    this.#listening[Symbol.dispose]();
    for (const uid of this.#sweeps.keys()) this.#end(uid);
  }

  /** The objects that remained after the last sweep, or undefined before the first. */
  contentOf({ metadata }: Stored<Namespace>): ExtensionContent | undefined {
    return this.#apis.length === 0 ? nothing : this.#sweeps.get(metadata.uid)?.content;
  }

  get #apis(): readonly ExtensionApi[] {
    return this.#options.extensions.all.filter(storesObjects);
  }

  #begin(namespace: Stored<Namespace>): void {
    const { deletionTimestamp, uid } = namespace.metadata;
    if (deletionTimestamp === undefined || this.#sweeps.has(uid)) return;
    const sweep: Sweep = { cancellation: new AbortController(), content: undefined };
    this.#sweeps.set(uid, sweep);
    void this.#run(namespace, sweep);
  }

  #end(uid: string): void {
    this.#sweeps.get(uid)?.cancellation.abort(new Error('the namespace cleanup was canceled'));
    this.#sweeps.delete(uid);
  }

  async #run(namespace: Stored<Namespace>, sweep: Sweep): Promise<void> {
    const { signal } = sweep.cancellation;
    let pauseMs = pauseMsMin;
    while (!signal.aborted) {
      if (await this.#isDue(namespace)) {
        sweep.content = await this.#sweep(namespace.metadata.name, signal);
        if (Object.values(sweep.content).every(({ length }) => length === 0)) return;
        pauseMs = nextBackoffDelay(pauseMs, pauseMsMax);
      }
      await this.#options.world.timers.sleep(pauseMs, signal).catch(() => undefined);
    }
  }

  async #isDue({ metadata: { name, uid } }: Stored<Namespace>): Promise<boolean> {
    const { cache, registry } = this.#options;
    const apis = this.#apis;
    if (apis.length === 0 || apis.some(({ availability }) => availability === undefined)) return false;
    if (cache.of(pods).list(name).length > 0) return false;
    // Deletions on extension API servers are not fenced, and a stale cache may hold a namespace that has since been
    // recreated.
    const newest = await registry.read(namespaces, { name }, { kind: 'linearizable' }).catch(() => undefined);
    return newest?.object().metadata.uid === uid;
  }

  async #sweep(namespace: string, signal: AbortSignal): Promise<ExtensionContent> {
    const remaining: ExtensionRemainder[] = [];
    const unavailable: string[] = [];
    const failures: string[] = [];
    const seen = new Set<string>();
    for (const api of this.#apis) {
      if (api.availability?.status !== 'True') {
        unavailable.push(
          `${api.group}/${api.version}: ${api.availability?.message ?? 'the server has not responded yet'}`,
        );
        continue;
      }
      for (const kind of api.resources.filter(isDeletable)) {
        const resource = `${kind.name}.${api.group}`;
        // All versions of a kind expose the same objects.
        if (seen.has(resource) || signal.aborted) continue;
        seen.add(resource);
        try {
          const left = await this.#empty(api, kind, namespace, signal);
          const finalizers = left.flatMap(({ finalizers: own = [] }) => own);
          if (left.length > 0) remaining.push({ resource, count: left.length, finalizers });
        } catch (error) {
          failures.push(`${resource}: ${messageOf(error)}`);
        }
      }
    }
    return { remaining, unavailable, failures };
  }

  /** Resolves to the objects that are still there. */
  async #empty(
    api: ExtensionApi,
    { name, verbs }: ExtensionResource,
    namespace: string,
    ended: AbortSignal,
  ): Promise<readonly ObjectMeta[]> {
    const { extensions, world } = this.#options;
    const cancellation = new AbortController();
    using closing = new DisposableStack();
    closing.defer(() => cancellation.abort());
    closing.use(world.timers.after(kindMs, () => cancellation.abort(new Error(`timed out after ${kindMs / 1000} s`))));
    const signal = AbortSignal.any([cancellation.signal, ended]);
    const collection = `/apis/${api.group}/${api.version}/namespaces/${namespace}/${encodeURIComponent(name)}`;
    const ask = (method: string, path: string, accept: string) =>
      extensions.ask(api, aggregator, { method, path, headers: { accept }, body: undefined }, signal);
    const remove = async (path: string): Promise<void> => {
      const response = await ask('DELETE', `${path}?propagationPolicy=Background`, 'application/json');
      if ([200, 202, 204, 404].includes(response.message.statusCode ?? 0)) response.message.resume();
      else await documentOf(response);
    };
    const list = async (): Promise<readonly ObjectMeta[]> => {
      if (!verbs.includes('list')) return [];
      const { items } = (await documentOf(await ask('GET', collection, metadataOnly))) as ObjectList;
      return (items ?? []).map(({ metadata }) => metadata);
    };
    if (verbs.includes('deletecollection')) await remove(collection);
    else
      for (const { deletionTimestamp, name: object = '' } of await list())
        if (deletionTimestamp === undefined) await remove(`${collection}/${encodeURIComponent(object)}`);
    return await list();
  }
}

interface ObjectList {
  readonly items?: readonly { readonly metadata: ObjectMeta }[] | null;
}

function isDeletable({ name, namespaced, verbs }: ExtensionResource): boolean {
  return namespaced && !name.includes('/') && verbs.includes('delete');
}
