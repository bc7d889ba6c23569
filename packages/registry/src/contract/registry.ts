import type { ApiObject, Disruption, Eviction, Int64, Kind, Scale, Stored } from '@berth/api';
import type { Consistency, Fence } from '@berth/store';
import type { ObjectHistory } from './history.ts';
import type { KindDirectory } from './kind-directory.ts';
import type { ListOptions, ObjectPage, Selection } from './list.ts';
import type { ObjectName, Written } from './stored-object.ts';

/** The authenticated user of a request. */
export interface Requester {
  readonly user: string;
  readonly groups: readonly string[];
  /** Distinguishes the user from an earlier one with the same name. */
  readonly uid?: string;
  /** Further attributes from authentication, e.g. the pod that a token is bound to. */
  readonly extra?: Readonly<Record<string, readonly string[]>>;
  /** In constrained impersonation, each access also needs the impersonator's verb `impersonate-on:MODE:VERB`. */
  readonly constraint?: { readonly impersonator: Requester; readonly mode: 'serviceaccount' | 'user-info' };
  /** The leader acts for this user, and its writes must end with its term. */
  readonly fence?: Fence;
}

/** Duplicate keys in a request body, reported in Kubernetes' wording. */
export interface RepeatedKeys {
  /** One message per key. */
  readonly each: readonly string[];
  /** One combined message, for rejecting a request with strict field validation. */
  readonly together: string;
  /** The body, if it is JSON. It gives the order of these keys among the unknown fields. */
  readonly json?: string;
}

/** The options and callbacks of a write. */
export interface WriteContext {
  readonly requester: Requester;
  /** Stored with the revision, e.g. `user:berth-admin` or `controller:deployment`. */
  readonly cause: string;
  /**
   * The manager that owns the fields this write changes, and the subresource it uses. Absent for an apply, and for
   * Berth's own writes, whose cause is not a user.
   */
  readonly fieldManager?: { readonly name: string; readonly subresource: string };
  readonly fence?: Fence;
  readonly dryRun?: boolean;
  /** A restore keeps the field managers of the sent object. The caller has checked the other values. */
  readonly restore?: {
    /** For a new object. */
    readonly uid?: string | undefined;
    /** If set, the sent status is stored, and this is the generation that the object had with it. */
    readonly statusGeneration?: number;
    /** An object that is marked for deletion stays. */
    readonly cancelsDeletion?: boolean;
  };
  /** For the dry run of a creation: quotas count as if these objects of the same kind had been deleted. */
  readonly replaces?: ApiObject | readonly ApiObject[] | undefined;
  /** Shared by the creations of equal pods that differ only in their generated names. */
  readonly siblings?: SiblingGroup;
  /** How unknown fields are handled. Default `Ignore`, which drops them. */
  readonly fieldValidation?: 'Strict' | 'Warn' | 'Ignore';
  /** Duplicate keys in the request body. They are treated like unknown fields. */
  readonly repeatedKeys?: RepeatedKeys | undefined;
  /** The object is the result of a patch, so errors in it are attributed to the patch. */
  readonly isPatched?: true;
  /** The size of the request body. Large objects are processed in steps that yield to the event loop. */
  readonly sentBytes?: number;
  /** Called with the size of an object just before it is stored. May reject the write by throwing an `ApiError`. */
  beforeStoring?(bytes: number): void;
  /** Called with each warning for the client. */
  warn?(message: string): void;
  /** Called with each audit annotation that a webhook or policy adds. */
  annotate?(key: string, value: string): void;
  /** Called after each wait for an admission webhook, with times of the monotonic clock. */
  onWebhookWait?(fromMs: number, toMs: number): void;
}

/**
 * Pods of one template. The first one that is created passes decoding, defaulting, validation and admission, and later
 * ones are copies of it. A group begins as `{}`, and must not outlive one plan, because admission rules may change.
 */
export interface SiblingGroup {
  /** Set by the registry. */
  first?: ApiObject;
}

export interface DeleteRequest {
  readonly gracePeriodSeconds?: Int64;
  readonly propagation?: 'Orphan' | 'Background' | 'Foreground';
  /** Applies when neither `propagation` nor a finalizer of the object names a policy. */
  readonly defaultPropagation?: 'Orphan';
  readonly preconditions?: { readonly uid?: string; readonly resourceVersion?: string };
  /** Recorded in the `DisruptionTarget` condition of a pod that the cluster terminates. */
  readonly disruption?: Disruption;
}

export interface PodBinding {
  readonly namespace: string;
  readonly pod: string;
  /** The UID of the scheduled pod. If absent, any pod with that name is bound. */
  readonly uid?: string;
  readonly nodeName: string;
  /** Added to the pod's annotations. */
  readonly annotations?: Readonly<Record<string, string>>;
}

/**
 * Which part of an object an update may change. Controllers and agents use `status`. As in Kubernetes, clients of the
 * `/status` subresource may also set labels and annotations. For parts of the spec, see `Kind.specParts`.
 */
export type ChangedPart = 'object' | 'status' | 'status-and-labels' | 'ephemeralcontainers' | 'resize';

/** A CONNECT request such as `exec`. It passes dynamic admission, but stores nothing. */
export interface ConnectRequest {
  /** In the version that the client used. */
  readonly kind: Kind;
  readonly subresource: string;
  readonly name: ObjectName;
  /** The options of the request, e.g. a PodExecOptions. */
  readonly posted: Readonly<Record<string, unknown>> & { readonly apiVersion: string; readonly kind: string };
}

/** The result of an update or deletion. */
export interface Outcome<T extends ApiObject = ApiObject> {
  /** `deleted`: the object was removed, because its last finalizer was removed or it had nothing to wait for. */
  readonly kind: 'stored' | 'unchanged' | 'deleted';
  /** The current object; for a deleted one, its last state with the revision of the deletion. */
  readonly written: Written<T>;
}

/**
 * The API without HTTP: defaulting, validation, admission, optimistic concurrency and storage for every kind. The HTTP
 * server, the node gateway and the controllers all write through it, so the same rules apply to all of them. Values are
 * untrusted and are decoded with the kind's schema. Every method rejects with an `ApiError` (a metav1.Status).
 */
export interface Registry {
  /** The kinds that are currently served. */
  readonly kinds: KindDirectory;
  /** The retained history of all objects. */
  readonly history: ObjectHistory;
  /** Await `next` before each expensive step over a request body, including parsing. It yields if the body is large. */
  readonly steps: { next(bytes: number | undefined): Promise<void> };
  /** Whether writes of controllers and nodes are waiting because the store is behind. */
  isCongested(): boolean;
  read<T extends ApiObject>(kind: Kind<T>, name: ObjectName, freshness: Consistency): Promise<Written<T>>;
  /** `fresh` is the consistency to use if the options specify none. */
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
  /** `metadata.resourceVersion` and `metadata.uid`, if set, must match the stored object. Only `part` is updated. */
  replace<T extends ApiObject>(
    kind: Kind<T>,
    name: ObjectName,
    part: ChangedPart,
    value: unknown,
    context: WriteContext,
  ): Promise<Outcome<T>>;
  /**
   * Read-modify-write with a retry on conflict. `change` may be called several times; it returns undefined to leave the
   * object unchanged.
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
  /** Server-side apply. Creates the object if it does not exist. */
  apply<T extends ApiObject>(
    kind: Kind<T>,
    name: ObjectName,
    part: ChangedPart,
    patch: ApplyPatch,
    context: WriteContext,
  ): Promise<AppliedObject<T>>;
  /** Deletes an object immediately, or marks it for deletion if it has a grace period or finalizers. */
  delete<T extends ApiObject>(
    kind: Kind<T>,
    name: ObjectName,
    request: DeleteRequest,
    context: WriteContext,
  ): Promise<Outcome<T>>;
  /** Returns the selected objects as they were before the deletion. */
  deleteAll<T extends ApiObject>(
    kind: Kind<T>,
    selection: Selection,
    options: ListOptions,
    request: DeleteRequest,
    context: WriteContext,
  ): Promise<ObjectPage>;
  /** Sets the replica count to that of the Scale that `make` returns. `make` may be called several times. */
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
  /** Runs dynamic admission for a CONNECT request such as `exec`, and rejects if it is denied. Nothing is written. */
  admitConnection(request: ConnectRequest, context: WriteContext): Promise<void>;
  /** Replaces `spec.finalizers` of a namespace. A terminating namespace is deleted when the last one is removed. */
  finalizeNamespace(name: string, value: unknown, context: WriteContext): Promise<Outcome>;
}

/** JSON Patch (RFC 6902), JSON Merge Patch (RFC 7396) or Kubernetes' strategic merge patch. */
export type PatchType = 'json' | 'merge' | 'strategic';

export interface ObjectPatch {
  readonly type: PatchType;
  /** Parsed, but not validated yet. */
  readonly value: unknown;
}

/** A server-side apply request: the complete intent of one field manager. */
export interface ApplyPatch {
  /** Parsed, but not validated yet. */
  readonly value: unknown;
  readonly manager: string;
  /** Takes ownership of conflicting fields from other managers. */
  readonly force: boolean;
  /** Called when the object does not exist; rejects if the sender may not create it. */
  permitCreation?(): Promise<void>;
}

export interface AppliedObject<T extends ApiObject> {
  readonly written: Written<T>;
  readonly isNew: boolean;
}
