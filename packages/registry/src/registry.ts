import type { ApiObject, Disruption, Eviction, Int64, Kind, Scale, Stored } from '@berth/api';
import type { Consistency, Fence } from '@berth/store';
import type { Past } from './history/past.ts';
import type { KindDirectory } from './kind-directory.ts';
import type { ObjectPage } from './read/list-objects.ts';
import type { ListOptions } from './read/list-options.ts';
import type { Selection } from './read/object-selection.ts';
import type { Written } from './stored/written.ts';
import type { AppliedObject, ApplyPatch } from './write/apply-object.ts';
import type { LargeSteps } from './write/large-steps.ts';
import type { ObjectPatch } from './write/patch-object.ts';
import type { PostedRequest } from './write/request-hearing.ts';

/** Any object as it is stored and answered. */
export interface StoredObject extends Stored<ApiObject> {
  readonly [field: string]: unknown;
}

/** Who asks, as authentication established it. */
export interface Requester {
  readonly user: string;
  readonly groups: readonly string[];
  /** Tells somebody from another one who had the name before. */
  readonly uid?: string;
  /** What else authentication knows of him, e.g. the pod that asks. */
  readonly extra?: Readonly<Record<string, readonly string[]>>;
}

/** Keys that stood twice in one map of a text, in Kubernetes' words. */
export interface RepeatedKeys {
  /** A sentence for each. */
  readonly each: readonly string[];
  /** All in one, as a strict request is refused. */
  readonly together: string;
}

/** What a write carries besides the object. */
export interface WriteContext {
  readonly requester: Requester;
  /** Kept with the revision, e.g. `user:berth-admin` or `controller:deployment`. */
  readonly cause: string;
  /** The client whose name the fields get that this write changes, and through which sub-resource; absent: nobody's. */
  readonly fieldManager?: { readonly name: string; readonly subresource: string };
  readonly fence?: Fence;
  readonly dryRun?: boolean;
  /** What happens with fields that the schema does not know. Default `Ignore` (dropped). */
  readonly fieldValidation?: 'Strict' | 'Warn' | 'Ignore';
  /** Keys that stood twice in one map of the text that was sent: treated like unknown fields. */
  readonly repeatedKeys?: RepeatedKeys | undefined;
  /** The object was made of a patch: what it may not say is a fault of that. */
  readonly isPatched?: true;
  /** Length of the text that was sent: the steps of a large object's way are taken one at a time, with others in between. */
  readonly sentBytes?: number;
  /** Called with the size of an object just before it is stored. May refuse the write by throwing an `ApiError`. */
  beforeStoring?(bytes: number): void;
  /** Called with each warning for the client. */
  warn?(message: string): void;
  /** Called with notes that webhooks and policies leave in the log of requests. */
  annotate?(key: string, value: string): void;
  /** Called after each wait for an admission webhook, with times of the monotonic clock. */
  onWebhookWait?(fromMs: number, toMs: number): void;
}

/** Names an object of a kind. */
export interface ObjectName {
  /** Absent for cluster-scoped kinds. */
  readonly namespace?: string;
  readonly name: string;
}

export interface DeleteRequest {
  readonly gracePeriodSeconds?: Int64;
  readonly propagation?: 'Orphan' | 'Background' | 'Foreground';
  /** Applies when neither `propagation` nor a finalizer of the object names a policy. */
  readonly defaultPropagation?: 'Orphan';
  readonly preconditions?: { readonly uid?: string; readonly resourceVersion?: string };
  /** A pod that ends for the cluster's sake says so in its condition `DisruptionTarget`. */
  readonly disruption?: Disruption;
}

export interface PodBinding {
  readonly namespace: string;
  readonly pod: string;
  /** Of the pod that was decided on; absent: whichever has the name. */
  readonly uid?: string;
  readonly nodeName: string;
  /** Added to those of the pod. */
  readonly annotations?: Readonly<Record<string, string>>;
}

/**
 * Which part of an object a change may touch. `status` alone is for the loops and agents; through the `/status` path
 * clients may also set labels and annotations, as with Kubernetes. Others are parts of the specification, see `Kind.specParts`.
 */
export type ChangedPart = 'object' | 'status' | 'status-and-labels' | 'ephemeralcontainers' | 'resize';

/** How a change ended. */
export interface Outcome<T extends ApiObject = ApiObject> {
  /** `deleted`: the object is gone, since its last finalizer went or nothing had to be waited for. */
  readonly kind: 'stored' | 'unchanged' | 'deleted';
  /** The object as it is now; of a deleted one the last state, at the revision of the deletion. */
  readonly written: Written<T>;
}

/**
 * The API without HTTP: defaulting, validation, admission, optimistic concurrency and storage of every kind. The HTTP edge,
 * the node gateway and the control loops all write through it, so that one set of rules holds for everybody. Values are what a
 * client may send: they are decoded by the kind's schema, whatever their type. Every method rejects with an `ApiError` (a metav1.Status).
 */
export interface Registry {
  /** What is served, now. */
  readonly kinds: KindDirectory;
  /** What was. */
  readonly past: Past;
  /** Taken by every long step over what somebody sent, also by the one that parses it. */
  readonly steps: Pick<LargeSteps, 'next'>;
  read<T extends ApiObject>(kind: Kind<T>, name: ObjectName, freshness: Consistency): Promise<Written<T>>;
  /** `fresh` is how new the state must be when the options do not say. */
  list<T extends ApiObject>(
    kind: Kind<T>,
    selection: Selection,
    options: ListOptions,
    fresh: Consistency,
  ): Promise<ObjectPage>;
  create<T extends ApiObject>(
    kind: Kind<T>,
    namespace: string | undefined,
    value: unknown,
    context: WriteContext,
  ): Promise<Written<T>>;
  /** `metadata.resourceVersion` and `metadata.uid`, when given, must be those stored. Of the other parts nothing is taken. */
  replace<T extends ApiObject>(
    kind: Kind<T>,
    name: ObjectName,
    part: ChangedPart,
    value: unknown,
    context: WriteContext,
  ): Promise<Outcome<T>>;
  /**
   * Reads, lets `change` make the next object, writes on condition that nothing came between, again on conflict. `change` may be
   * called several times; it returns undefined when nothing is to be done.
   */
  modify<T extends ApiObject>(
    kind: Kind<T>,
    name: ObjectName,
    part: ChangedPart,
    change: (current: Stored<T>) => unknown,
    context: WriteContext,
  ): Promise<Outcome<T>>;
  patch<T extends ApiObject>(
    kind: Kind<T>,
    name: ObjectName,
    part: ChangedPart,
    patch: ObjectPatch,
    context: WriteContext,
  ): Promise<Outcome<T>>;
  /** Server-side apply: the object as one manager wants it, made where there is none. */
  apply<T extends ApiObject>(
    kind: Kind<T>,
    name: ObjectName,
    part: ChangedPart,
    patch: ApplyPatch,
    context: WriteContext,
  ): Promise<AppliedObject<T>>;
  /** Removes at once, or marks for deletion what takes time or is kept by finalizers. */
  delete<T extends ApiObject>(
    kind: Kind<T>,
    name: ObjectName,
    request: DeleteRequest,
    context: WriteContext,
  ): Promise<Outcome<T>>;
  /** Answers what was selected, as it was before. */
  deleteAll<T extends ApiObject>(
    kind: Kind<T>,
    selection: Selection,
    options: ListOptions,
    request: DeleteRequest,
    context: WriteContext,
  ): Promise<ObjectPage>;
  /** Sets the number of replicas to what `make` makes of the present scale; may be called several times. */
  scale<T extends ApiObject>(
    kind: Kind<T>,
    name: ObjectName,
    make: (current: Scale) => Scale,
    context: WriteContext,
  ): Promise<Scale>;
  /** Server-side apply of a `Scale`: the manager owns the number of replicas of the workload. */
  applyScale(kind: Kind, name: ObjectName, patch: ApplyPatch, context: WriteContext): Promise<Scale>;
  /** Sets `spec.nodeName` of an unassigned pod and its PodScheduled condition, as POST …/pods/NAME/binding does. */
  bind(binding: PodBinding, context: WriteContext): Promise<void>;
  /** Deletes a pod unless a disruption budget forbids it. */
  evict(pod: ObjectName, eviction: Partial<Eviction>, context: WriteContext): Promise<void>;
  /** Asks webhooks and policies whether a client may be connected, as for `exec`: nothing is written. Rejects when one is against it. */
  confirmConnection(request: Omit<PostedRequest, 'context' | 'operation'>, context: WriteContext): Promise<void>;
  /** Replaces the finalizers of a namespace's spec; a marked namespace that loses the last one is gone. */
  finalizeNamespace(name: string, value: unknown, context: WriteContext): Promise<Outcome>;
}
