import { type ApiObject, BoundedMap, type Stored } from '@berth/api';
import { noNamespace } from '../model/api-kind.ts';
import type { UserRules } from '../model/permission.ts';
import { ApiError, apiRequest } from './api-request.ts';
import { LiveObjects } from './live-objects.ts';
import type { Selection } from './object-pages.ts';
import type { ObjectSource } from './object-source.ts';
import { PastObjects } from './past-objects.ts';
import { SharedQuery } from './shared-query.ts';

/** The present, or a time in the retained history. */
export type Moment = { readonly kind: 'now' } | { readonly kind: 'past'; readonly atMs: number };

type AnyObject = Stored<ApiObject>;

/** The number of past states cached for each kind, so that dragging the time slider back and forth is fast. */
const pastMax = 12;
/** Beyond this number of cached selections, the oldest ones without subscribers are dropped. */
const selectionsMax = 100;
const rulesRefreshMs = 60_000;

/** The cached objects of one selection. */
class KnownObjects {
  readonly live: LiveObjects<AnyObject>;
  readonly #selection: Selection;
  readonly #past = new BoundedMap<number, PastObjects<AnyObject>>(pastMax);
  #latest: ObjectSource<AnyObject>;

  constructor(selection: Selection) {
    this.#selection = selection;
    this.live = new LiveObjects(selection);
    this.#latest = this.live;
  }

  /** The previous objects stay visible until a past state has loaded. */
  at(moment: Moment): ObjectSource<AnyObject> {
    this.#latest = moment.kind === 'now' ? this.live : this.#pastAt(moment.atMs);
    return this.#latest;
  }

  #pastAt(atMs: number): PastObjects<AnyObject> {
    const known = this.#past.get(atMs);
    if (known !== undefined) return known;
    const past = new PastObjects<AnyObject>(this.#selection, atMs, this.#latest.read());
    this.#past.set(atMs, past);
    return past;
  }
}

/** The page's cache of what the signed-in user sees and may do. */
export class Cluster {
  readonly #known = new Map<string, KnownObjects>();
  readonly #rules = new Map<string, SharedQuery<UserRules>>();

  source(selection: Selection, moment: Moment): ObjectSource<AnyObject> {
    const { detail = 'whole', fieldSelector = '', labelSelector = '', path } = selection;
    const key = JSON.stringify([path, detail, labelSelector, fieldSelector]);
    const known = this.#known.get(key) ?? new KnownObjects(selection);
    // A Map keeps the order of insertion, so the selections that were used last come last.
    this.#known.delete(key);
    for (const [other, { live }] of this.#known) {
      if (this.#known.size < selectionsMax) break;
      if (!live.isFollowing) this.#known.delete(other);
    }
    this.#known.set(key, known);
    return known.at(moment);
  }

  /** The user's rules in a namespace, or those of their ClusterRoleBindings alone. */
  rules(namespace: string = noNamespace): SharedQuery<UserRules> {
    const query = this.#rules.get(namespace) ?? new SharedQuery(() => reviewRules(namespace), rulesRefreshMs);
    this.#rules.set(namespace, query);
    return query;
  }

  stop(): void {
    for (const { live } of this.#known.values()) live.stop();
  }
}

async function reviewRules(namespace: string): Promise<UserRules> {
  const path = '/apis/authorization.k8s.io/v1/selfsubjectrulesreviews';
  const body = { apiVersion: 'authorization.k8s.io/v1', kind: 'SelfSubjectRulesReview', spec: { namespace } };
  try {
    return (await apiRequest<{ readonly status: UserRules }>(path, { method: 'POST', body })).status;
  } catch (error) {
    if (!(error instanceof ApiError) || (error.code !== 403 && error.code !== 404)) throw error;
    // A user who cannot review their own rules may still have permissions, so the page offers everything.
    return { resourceRules: [], nonResourceRules: [], incomplete: true };
  }
}
