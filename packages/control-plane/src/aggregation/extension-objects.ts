import { ApiError, deepEqual, type Kind } from '@berth/api';
import type { AnyObject, OwnerKind, Plan, Resource, View } from '@berth/controllers';
import type { DeleteRequest, ObjectName } from '@berth/registry';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import type { ExtensionChange, LoopExtensions, UnconfirmedPlan } from '../loops/loop-ports.ts';
import { type ExtensionApi, type ExtensionApis, storesObjects } from './extension-apis.ts';
import { type ExtensionKind, type KindClient, outageOf } from './kind-client.ts';
import { type LiveSources, verifyPlan } from './live-verification.ts';
import { MetadataInformer } from './metadata-informer.ts';

export interface ExtensionObjectsOptions extends Pick<LiveSources, 'cache' | 'registry'> {
  readonly apis: Pick<ExtensionApis, 'all' | 'at' | 'ask' | 'onChange'>;
  readonly world: World;
  readonly log: Logger;
}

/** Each kind needs a watch. Above this limit, the kinds with the lowest priority are skipped. */
const kindsMax = 200;
const neededVerbs = ['list', 'watch', 'delete'];

/** Exposes the objects of extension API servers to the garbage collector, for one leadership term. */
export class ExtensionObjects implements LoopExtensions, Disposable {
  readonly #options: ExtensionObjectsOptions;
  readonly #informers = new Map<Resource, MetadataInformer>();
  readonly #changeListeners = new Set<(change: ExtensionChange) => void>();
  readonly #listedListeners = new Set<() => void>();
  readonly #listening = new DisposableStack();
  #ownerKinds: { readonly own: readonly Kind[]; readonly all: readonly OwnerKind[] } | undefined;

  constructor(options: ExtensionObjectsOptions) {
    this.#options = options;
    this.#listening.use(options.apis.onChange(() => this.#follow()));
    this.#listening.use(options.registry.kinds.onChange(() => this.#follow()));
    this.#follow();
  }

  [Symbol.dispose](): void {
    this.#listening.dispose();
    for (const informer of this.#informers.values()) informer[Symbol.dispose]();
  }

  get resources(): readonly Resource[] {
    return [...this.#informers.keys()];
  }

  has(resource: Resource): boolean {
    return this.#informers.has(resource);
  }

  widen(view: View): View {
    const of = (kind: Kind | Resource) => {
      const resource = typeof kind === 'string' ? kind : kind.resource;
      return this.#informers.get(resource)?.index ?? view.of(resource);
    };
    return {
      ...view,
      of: of as View['of'],
      ownerKinds: () => this.#withListed(view.kinds()),
      dependents: (uid) => {
        if (this.#informers.size === 0) return view.dependents(uid);
        const foreign = [...this.#informers].flatMap(([resource, { index }]) =>
          index.withOwner(uid).map((object) => ({ resource, object })),
        );
        return [...view.dependents(uid), ...foreign].sort(
          (left, right) => Number(left.resource > right.resource) - Number(left.resource < right.resource),
        );
      },
    };
  }

  onChange(listener: (change: ExtensionChange) => void): Disposable {
    this.#changeListeners.add(listener);
    return { [Symbol.dispose]: () => void this.#changeListeners.delete(listener) };
  }

  onListed(listener: () => void): Disposable {
    this.#listedListeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listedListeners.delete(listener) };
  }

  async doubt(plan: Plan, catchUp: () => Promise<void>): Promise<UnconfirmedPlan | undefined> {
    const { cache, registry } = this.#options;
    const apis = this.#options.apis.all.filter(storesObjects);
    if (apis.length === 0) return undefined;
    const clients = new Map([...this.#informers].map(([resource, { client }]) => [resource, client]));
    return await verifyPlan(plan, { apis, cache, catchUp, clients, registry });
  }

  async update(resource: Resource, object: AnyObject): Promise<string> {
    return await this.#clientOf(resource).update(object);
  }

  async delete(resource: Resource, place: ObjectName, request: DeleteRequest): Promise<void> {
    await this.#clientOf(resource).delete(place, request);
  }

  #clientOf(resource: Resource): KindClient {
    const informer = this.#informers.get(resource);
    if (informer === undefined) throw new ApiError('Gone', `${resource} is no longer served`);
    return informer.client;
  }

  /** Owners of a kind that has not been listed yet are assumed to exist, like owners of unknown kinds. */
  #withListed(own: readonly Kind[]): readonly OwnerKind[] {
    if (this.#ownerKinds?.own !== own) {
      const listed = [...this.#informers.values()].filter(({ isListed }) => isListed).map(({ client }) => client.kind);
      this.#ownerKinds = { own, all: [...listed, ...own] };
    }
    return this.#ownerKinds.all;
  }

  #follow(): void {
    const { apis, registry } = this.#options;
    const wanted = collectedKinds(apis.all, registry.kinds.all);
    for (const [resource, informer] of this.#informers) {
      const { kind } = informer.client;
      const api = apis.at(kind.group, kind.version);
      const outage = api && outageOf(api);
      if (outage !== undefined) informer.abortWatch(outage);
      if (deepEqual(wanted.get(resource), kind)) continue;
      informer[Symbol.dispose]();
      informer.forget();
      this.#informers.delete(resource);
    }
    for (const [resource, kind] of wanted) if (!this.has(resource)) this.#informers.set(resource, this.#informer(kind));
  }

  #informer(kind: ExtensionKind): MetadataInformer {
    const informer: MetadataInformer = new MetadataInformer(kind, {
      ...this.#options,
      changed: (change) => {
        for (const listener of this.#changeListeners) listener(change);
      },
      listedChanged: () => {
        this.#ownerKinds = undefined;
        if (informer.isListed) for (const listener of this.#listedListeners) listener();
      },
    });
    return informer;
  }
}

/** All versions of a kind expose the same objects, so only the one with the highest priority is used. */
function collectedKinds(apis: readonly ExtensionApi[], own: readonly Kind[]): ReadonlyMap<Resource, ExtensionKind> {
  const kinds = new Map<Resource, ExtensionKind>();
  for (const { group, resources, version } of apis.filter(storesObjects))
    for (const { kind, name: plural, namespaced, verbs } of resources) {
      const resource = `${plural}.${group}`;
      if (plural.includes('/') || !neededVerbs.every((verb) => verbs.includes(verb))) continue;
      if (kinds.has(resource) || kinds.size >= kindsMax || own.some((each) => each.resource === resource)) continue;
      kinds.set(resource, { apiVersion: `${group}/${version}`, group, version, kind, plural, namespaced, resource });
    }
  return kinds;
}
