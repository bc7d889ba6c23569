import type { Kind } from '@berth/api';
import { type KindDirectory, type ObjectName, parseStorageKey, type Requester } from '@berth/registry';
import { ReadScope, type ScopeDependencies } from './read-scope.ts';

type VisibilityDependencies = ScopeDependencies & { readonly registry: { readonly kinds: KindDirectory } };

/**
 * Authorizes the other objects that a response mentions: by name for `get`, by kind and namespace for `list`. An
 * instance serves one request and caches its decisions.
 */
export class Visibility {
  readonly #parts: VisibilityDependencies;
  readonly #requester: Requester;
  readonly #verb: 'get' | 'list';
  readonly #scopes = new Map<string, Promise<ReadScope | undefined>>();
  /** The first denial has brought the roles up to date, so further ones need no quorum read. */
  #freshness: 'cached' | undefined;

  constructor(parts: VisibilityDependencies, requester: Requester, verb: 'get' | 'list') {
    this.#parts = parts;
    this.#requester = requester;
    this.#verb = verb;
  }

  /** Whether the user may see the change of a storage key at a revision. */
  async isChangeVisible(key: string, at: number): Promise<boolean> {
    const place = parseStorageKey(key);
    const scope = place === undefined ? undefined : await this.scopeOf(place.resource, place);
    return scope !== undefined && at >= (await scope.firstRevision());
  }

  /** Undefined when the user may not read there, or the resource is not served. */
  scopeOf(resource: string, { name, namespace }: Partial<ObjectName>): Promise<ReadScope | undefined> {
    const place = {
      ...(namespace === undefined ? {} : { namespace }),
      ...(this.#verb === 'list' || name === undefined ? {} : { name }),
    };
    const key = `${resource}/${namespace ?? ''}/${place.name ?? ''}`;
    let scope = this.#scopes.get(key);
    if (scope === undefined) {
      const kind = this.#parts.registry.kinds.all.find((each) => each.resource === resource);
      scope = kind === undefined ? Promise.resolve(undefined) : this.#authorize(kind, place);
      this.#scopes.set(key, scope);
    }
    return scope;
  }

  async #authorize(kind: Kind, place: Partial<ObjectName>): Promise<ReadScope | undefined> {
    const { group, plural, version } = kind;
    // As in requests, a role in a namespace covers the Namespace object itself.
    const own = kind.resource === 'namespaces' && place.name !== undefined ? { namespace: place.name } : {};
    const access = { verb: this.#verb, path: '', resource: { group, version, plural, ...place, ...own } };
    const requester = this.#requester;
    const decision = await this.#parts.authorize(requester, access, this.#freshness);
    if (decision.allowed) return new ReadScope(this.#parts, { requester, kind, access, decision });
    this.#freshness = 'cached';
    return undefined;
  }
}
