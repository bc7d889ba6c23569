import type {
  ApiObject,
  CrossVersionObjectReference,
  Kind,
  LabelRequirements,
  MetricIdentifier,
  Namespace,
  ObjectMeta,
  Pod,
  Stored,
} from '@berth/api';

/** Any object of the API, as the loops see it. */
export type AnyObject = Stored<ApiObject>;

/** Plural and group as in URLs: `pods`, `deployments.apps`. */
export type Resource = string;

/** In place of a resource that is watched. */
export const everyKind = '*';

/** `namespace/name`, or `name` for cluster-scoped kinds. */
export type ObjectKey = string;

/** What a loop is asked to look at: mostly the key of an object; opaque to everyone but the controller that named it. */
export type ReconcileKey = string;

/** All objects of one kind, frozen; lists are in the order of their keys. */
export interface KindView<T extends ApiObject> {
  get(key: ObjectKey): Stored<T> | undefined;
  list(namespace?: string): readonly Stored<T>[];
  /** Whose controlling owner reference has this uid. */
  ownedBy(uid: string): readonly Stored<T>[];
  /** Objects of a namespace that carry all these labels; cheaper than filtering `list`. All of them when `labels` is empty. */
  labelled(namespace: string, labels: Readonly<Record<string, string>>): readonly Stored<T>[];
  /** Pods by the node they are bound to, by a volume claim that they use (its key), or by their `dependentKeys`. */
  by(index: 'claim' | 'dependent' | 'node', value: string): readonly Stored<T>[];
}

/**
 * A consistent, read-only view of the cluster at one revision, indexed. The runner guarantees
 * that the view already contains every write this controller made before, so no expectations are needed.
 */
export interface View {
  of<T extends ApiObject>(kind: Kind<T>): KindView<T>;
  /** Where the type does not matter. */
  of(resource: Resource): KindView<ApiObject>;
  /** Every kind that is served now; another array after each change. */
  kinds(): readonly Kind[];
  /** With those of servers of other APIs, for a controller that `seesExtensions`; another array after each change. Default: `kinds`. */
  ownerKinds?(): readonly OwnerKind[];
  /** Objects of every kind that name this uid in any owner reference, sorted by resource, then key. */
  dependents(uid: string): readonly Dependent[];
  /** When the servers last heard of a node's agent, on the same clock as `now`; undefined: not since this leader reigns. */
  nodeSession(nodeName: string): NodeSession | undefined;
  /** Since when at least one agent has been connected at any time, on the clock of `now.monotonicMs`; undefined while none is. */
  agentsHeardSinceMs(): number | undefined;
  /** Where the servers of this cluster answer HTTPS, as pods can reach them. */
  apiServers(): readonly ApiServerAddress[];
  /** What a pod uses, as its agent has measured last; undefined while nobody knows. */
  podUsage(pod: Stored<Pod>): PodUsage | undefined;
  readonly metrics: MetricReadings;
  /** Of a namespace that is being deleted; undefined while nobody knows. No watch tells when it changes. */
  extensionContent(namespace: Stored<Namespace>): ExtensionContent | undefined;
}

/** What it takes to find an owner. */
export type OwnerKind = Pick<Kind, 'apiVersion' | 'kind' | 'namespaced' | 'resource'>;

/** What servers of other APIs still have of a namespace, or may have, after they were asked to delete it all. */
export interface ExtensionContent {
  readonly remaining: readonly ExtensionRemainder[];
  /** APIs whose kinds are not known, each with the reason. */
  readonly unavailable: readonly string[];
  /** Kinds that could not be deleted or listed, each with the reason. */
  readonly failures: readonly string[];
}

export interface ExtensionRemainder {
  readonly resource: Resource;
  readonly count: number;
  /** Each as often as objects have it. */
  readonly finalizers: readonly string[];
}

/** Whatever is measured besides processor time and memory, as it was last heard of. */
export interface MetricReadings {
  /** `selector` is that of the pod's workload: an adapter is asked once for all its pods. */
  ofPod(pod: Stored<Pod>, metric: MetricIdentifier, selector: LabelRequirements): number | undefined;
  ofObject(namespace: string, object: CrossVersionObjectReference, metric: MetricIdentifier): number | undefined;
  /** One value for each series; none while nobody tells them. */
  external(namespace: string, metric: MetricIdentifier): readonly number[];
  /** Why the adapter that was asked for a metric gives no figure; undefined where no adapter is asked. */
  whyUntold?(namespace: string, subject: MetricSubject, metric: MetricIdentifier): string | undefined;
}

/** What a metric is about. */
export type MetricSubject =
  | { readonly kind: 'pods'; readonly selector: LabelRequirements }
  | { readonly kind: 'object'; readonly object: CrossVersionObjectReference }
  | { readonly kind: 'external' };

export interface PodUsage {
  /** By the clock of the node. */
  readonly takenAtMs: number;
  /** Time before it over which the processor was watched. */
  readonly windowMs: number;
  /** Every container that runs. */
  readonly containers: readonly ContainerUsage[];
}

export interface ContainerUsage {
  readonly name: string;
  readonly cpuNanocores: number;
  /** Working set. */
  readonly memoryBytes: number;
  /** Absent without a probe, and with agents of earlier releases. */
  readonly probe?: ProbeTimes;
}

/** Of the last few good answers of a container to its readiness probe, or without one to its liveness probe. */
export interface ProbeTimes {
  readonly answers: number;
  readonly fastestMs: number;
  readonly slowestMs: number;
  /** At any time since the first of them. */
  readonly nodeWasBusy: boolean;
}

export interface Dependent {
  readonly resource: Resource;
  readonly object: AnyObject;
}

export interface NodeSession {
  readonly connected: boolean;
  /** Of the change to `connected`, in milliseconds on the clock of `now.monotonicMs`. */
  readonly sinceMonotonicMs: number;
  /** The latest periods without a session from which the node has returned, oldest first. */
  readonly absences?: readonly NodeAbsence[];
  /** No server reports a session, but one set the node to `Ready` at `sinceMonotonicMs`: its reports may not reach the leader. */
  readonly isUnreported?: true;
}

export interface NodeAbsence {
  readonly durationMs: number;
  readonly endMonotonicMs: number;
  /** Another agent process returned: the agent or its machine was restarted. */
  readonly isRestart: boolean;
}

export interface ApiServerAddress {
  /** An IP address, never a name. */
  readonly ip: string;
  readonly port: number;
}

/** The time of a reconciliation, taken once by the runner. */
export interface Now {
  readonly wallMs: number;
  readonly monotonicMs: number;
  /** Since when this leader hears of agents: since its reign began, or since it last woke from a standstill; on the monotonic clock. */
  readonly hearingSinceMonotonicMs: number;
}

/** An object as a controller proposes it; the registry names, identifies and defaults it. */
export type NewObject = Omit<AnyObject, 'metadata'> & { readonly metadata: ObjectMeta };

/** Something to tell the owner of `about`. */
export interface EventDraft {
  readonly about: AnyObject;
  readonly type: 'Normal' | 'Warning';
  /** One word in CamelCase, e.g. `SuccessfulCreate`. */
  readonly reason: string;
  /** In the event of a `create`, `{name}` stands for the name that the registry gave. */
  readonly message: string;
}

/**
 * What a controller wants done. Every write is conditional: `create` fails if the name exists, all others carry
 * the uid and resourceVersion of the object they were decided on. A conflict ends the plan; the key is reconciled again.
 *
 * Writes are carried out in order. Neighbours of one `kind` and `resource` do not depend on each other and may go side by
 * side, 1, 2, 4 … at a time; the first that fails ends the plan. Several writes of one plan to one object build on
 * each other. The `event` of a write is recorded once the write has succeeded.
 */
export type Write =
  | {
      readonly kind: 'create';
      readonly resource: Resource;
      readonly object: NewObject;
      readonly event?: EventDraft;
    }
  | {
      readonly kind: 'update';
      readonly resource: Resource;
      readonly object: AnyObject;
      readonly event?: EventDraft;
    }
  | {
      readonly kind: 'updateStatus';
      readonly resource: Resource;
      readonly object: AnyObject;
      /** Writes labels and annotations too, as `/status` of Kubernetes does; neither raises the generation. */
      readonly alsoAnnotations?: true;
      readonly event?: EventDraft;
    }
  /** Replaces `spec.finalizers` of a namespace that is being deleted; the last one gone, the namespace goes. */
  | { readonly kind: 'finalizeNamespace'; readonly object: AnyObject }
  | {
      readonly kind: 'delete';
      readonly resource: Resource;
      readonly key: ObjectKey;
      readonly uid: string;
      readonly resourceVersion?: string;
      readonly gracePeriodSeconds?: number;
      /** What becomes of the dependents; default `Background`. */
      readonly propagation?: 'Orphan' | 'Background' | 'Foreground';
      /** Of a pod that has to go for the cluster's sake: its condition `DisruptionTarget`. */
      readonly disruption?: { readonly reason: string; readonly message: string };
      readonly event?: EventDraft;
    }
  | ({ readonly kind: 'event' } & EventDraft);

/** What a plan has concluded from objects that no precondition of its writes guards. */
export type Premise = OwnerIsOver | NobodyHolds;

/** An owner is gone, or waits for its dependents to go. */
export interface OwnerIsOver {
  readonly kind: 'ownerIsOver';
  readonly dependent: Resource;
  readonly resource: Resource;
  readonly place: { readonly namespace?: string; readonly name: string };
  readonly uid: string;
}

/** No dependent is left that an owner which is being deleted has to wait for. */
export interface NobodyHolds {
  readonly kind: 'nobodyHolds';
  readonly owner: Dependent;
  readonly propagation: 'Orphan' | 'Foreground';
}

export interface Plan {
  readonly writes: readonly Write[];
  /** Where they reach across servers, whose watches lag each by itself, nothing is written before live reads have confirmed them. */
  readonly premises?: readonly Premise[];
  /** The owner whose dependents these writes free: it is told when they wait for another server. */
  readonly orphaning?: AnyObject;
  /** Look at this key again after so long, even if nothing changes. */
  readonly requeueAfterMs?: number;
}

/** A write that the registry refused for good: not for a conflict, and not for want of a quorum. */
export interface Refusal {
  readonly write: Write;
  /** `reason` of the metav1.Status, e.g. `Forbidden`. */
  readonly reason: string;
  readonly message: string;
}

/**
 * One control loop. Pure: same view, key and now, same plan; an empty plan when there is nothing to do.
 * It never sees another controller; they meet in the store.
 */
export interface Controller {
  /** e.g. `deployment`; used in metrics, logs and as the cause of its writes. */
  readonly name: string;
  /** Which changes concern which keys. Called with the new state of an object, and with the old one when it changes or goes. */
  readonly watches: readonly {
    /** `everyKind` for all of them, also those that are served later. */
    readonly resource: Resource | typeof everyKind;
    keys(object: AnyObject, view: View, resource: Resource): readonly ReconcileKey[];
  }[];
  /** Its view and watches include the metadata of objects of servers of other APIs. It may update that and delete them, and names its `premises`. */
  readonly seesExtensions?: true;
  /** How many times as long as a look at a key took it rests before the next; ten, unless nobody waits for this loop. */
  readonly restPerPlan?: number;
  /** Reconciled at the start whatever exists. */
  readonly standingKeys?: readonly ReconcileKey[];
  /** Also woken for these keys when a node's session changes. */
  nodeSessionKeys?(nodeName: string): readonly ReconcileKey[];
  reconcile(view: View, key: ReconcileKey, now: Now): Plan;
  /**
   * What to write down after a refusal ended a plan, so that users see why nothing happens. The key is reconciled again
   * with growing delays in any case.
   */
  refused?(view: View, key: ReconcileKey, now: Now, refusal: Refusal): Plan;
}
