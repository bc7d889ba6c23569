import { type Access, ApiError, type Kind, resources } from '@berth/api';
import {
  parseStorageKey,
  type Requester,
  type Selection,
  type SelectionRequest,
  selectionOf,
  storageKey,
  storageRange,
} from '@berth/registry';
import { type Revision, revision } from '@berth/store';
import type { Decision } from '../authz/access.ts';
import type { HandlerDependencies } from './handler-dependencies.ts';

/** Every user who may read a Secret may read the values that it had for this long, so that watches and paged lists can resume. */
export const recentSecretsMs = 300_000;

export type ScopeDependencies = Pick<HandlerDependencies, 'authorize' | 'cache' | 'store' | 'world'>;

/** A request that authorization has allowed. */
export interface AllowedAccess {
  readonly requester: Requester;
  readonly kind: Kind;
  readonly access: Access;
  readonly decision: Decision;
}

/** The oldest revision that a user may read, and the error for a request for an older one. */
export interface PastLimit {
  readonly revision: Revision;
  readonly error: ApiError;
}

/**
 * What an allowed request may read: which objects, and how far back. Every handler that reads more than the present state of one named
 * object takes both from here, never from the path or the query.
 */
export class ReadScope {
  readonly #parts: ScopeDependencies;
  readonly #allowed: AllowedAccess;
  #firstRevision: Promise<Revision> | undefined;

  constructor(parts: ScopeDependencies, allowed: AllowedAccess) {
    this.#parts = parts;
    this.#allowed = allowed;
  }

  /** The one namespace of the authorized objects, if there is one. */
  get namespace(): string | undefined {
    return this.#allowed.kind.namespaced ? this.#allowed.access.resource?.namespace : undefined;
  }

  /** Whether a storage key is that of an authorized object. */
  contains(key: string): boolean {
    const { access, kind } = this.#allowed;
    const name = access.resource?.name;
    const isInRange = key.startsWith(storageRange(kind, this.namespace).from);
    return isInRange && (name === undefined || parseStorageKey(key)?.name === name);
  }

  /** The authorized objects that also match the client's selectors. */
  select(selectors: Pick<SelectionRequest, 'fieldSelector' | 'labelSelector'> = {}): Selection {
    const { access, kind } = this.#allowed;
    const [name, namespace] = [access.resource?.name, this.namespace];
    const selection = selectionOf(kind, {
      ...selectors,
      ...(name === undefined ? {} : { name }),
      ...(namespace === undefined ? {} : { namespace }),
    });
    return { ...selection, isReadableAt: async (at) => (await this.limitAfter(at)) === undefined };
  }

  /**
   * The first revision whose changes are visible. For a permission from a RoleBinding, it is the creation of the
   * current namespace.
   */
  firstRevision(): Promise<Revision> {
    this.#firstRevision ??= this.#beginningFor(this.#allowed.decision);
    return this.#firstRevision;
  }

  /** Undefined when whole objects may be read as they were at `at`, and at every later revision. */
  async limitAfter(at: Revision): Promise<PastLimit | undefined> {
    const ofNamespace = this.#namespaceLimitAfter(at, await this.firstRevision());
    return (await this.#secretsLimitAfter(ofNamespace?.revision ?? at)) ?? ofNamespace;
  }

  #namespaceLimitAfter(at: Revision, first: Revision): PastLimit | undefined {
    if (at >= first) return undefined;
    const namespace = JSON.stringify(this.#allowed.access.resource?.namespace);
    const message = `revision ${at} is before the creation of the namespace ${namespace}: its history begins at revision ${first}`;
    return { revision: first, error: new ApiError('Expired', message) };
  }

  async #beginningFor({ isNamespaced }: Decision): Promise<Revision> {
    if (isNamespaced !== true) return revision(0);
    const { cache, store } = this.#parts;
    const from = storageKey(resources.namespaces, { name: this.#allowed.access.resource?.namespace ?? '' });
    // At least as new as the RoleBinding that allowed the request.
    const found = await store.range({ from, consistency: { kind: 'atLeast', revision: cache.revision } });
    return found.kvs[0]?.createRevision ?? found.revision;
  }

  async #secretsLimitAfter(at: Revision): Promise<PastLimit | undefined> {
    const { access, kind, requester } = this.#allowed;
    if (kind.resource !== resources.secrets.resource || access.resource === undefined) return undefined;
    const { authorize, store, world } = this.#parts;
    const recent = await store.revisionAt(world.clock.wallMs() - recentSecretsMs);
    if (recent === undefined || at >= recent) return undefined;
    const verb = access.verb === 'deletecollection' ? 'list' : access.verb;
    const resource = { ...access.resource, subresource: 'history' };
    const decision = await authorize(requester, { ...access, verb, resource });
    if (decision.allowed) return this.#namespaceLimitAfter(at, await this.#beginningFor(decision));
    const message =
      `User ${JSON.stringify(requester.user)} cannot read Secrets as they were more than ${recentSecretsMs / 60_000} minutes ago: ` +
      `that needs the permission to ${verb} the resource "secrets/history"`;
    return { revision: recent, error: new ApiError('Forbidden', message) };
  }
}
