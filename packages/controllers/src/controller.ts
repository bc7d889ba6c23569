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
import type { ServiceDemand } from '@berth/api/ingress';
import type { RequestCounts } from '@berth/api/rollout';

/** Any stored API object. */
export type AnyObject = Stored<ApiObject>;

/** Plural and group as in URLs: `pods`, `deployments.apps`. */
export type Resource = string;

/** Use in place of a resource name to watch all resources. */
export const everyKind = '*';

/** `namespace/name`, or `name` for cluster-scoped kinds. */
export type ObjectKey = string;

/** A work queue key, usually an object key. Only the controller that produced it interprets it. */
export type ReconcileKey = string;

/** All objects of one kind, frozen; lists are in the order of their keys. */
export interface KindView<T extends ApiObject> {
  get(key: ObjectKey): Stored<T> | undefined;
  list(namespace?: string): readonly Stored<T>[];
  /** The objects whose controller reference has this uid. */
  ownedBy(uid: string): readonly Stored<T>[];
  /** Objects of a namespace that carry all these labels; cheaper than filtering `list`. All of them when `labels` is empty. */
  labelled(namespace: string, labels: Readonly<Record<string, string>>): readonly Stored<T>[];
  /**
   * Pods, local volumes and maintenances by their node; pods by a volume claim that they use (its key), or by their
   * `dependentKeys`; Services by their `selectorKeys`. `time` is in milliseconds since 1970: Events outside timelines by the second of their
   * last occurrence, and finished pods by the minute of their creation, both without the objects that only a finalizer keeps.
   * `address` has nodes by their pod CIDR, and EndpointSlices by the addresses that they record.
   */
  by(
    index: 'address' | 'claim' | 'dependent' | 'node' | 'selector' | 'time' | 'timeline',
    value: string,
  ): readonly Stored<T>[];
  /** The values that the index has, in no order, with the number of objects for each. */
  groups(index: 'time' | 'timeline'): ReadonlyMap<string, { readonly size: number }>;
}

/**
 * A consistent, read-only view of the cluster at one revision, indexed. The runner guarantees
 * that the view already contains every write this controller made before, so no expectations are needed.
 */
export interface View {
  of<T extends ApiObject>(kind: Kind<T>): KindView<T>;
  /** Where the type does not matter. */
  of(resource: Resource): KindView<ApiObject>;
  /** Every kind that is currently served. Returns a new array after each change. */
  kinds(): readonly Kind[];
  /** As `kinds`, which is its default, but with those of extension API servers if the controller `seesExtensions`. */
  ownerKinds?(): readonly OwnerKind[];
  /** Objects of every kind that name this uid in any owner reference, sorted by resource, then key. */
  dependents(uid: string): readonly Dependent[];
  /**
   * The session state of a node's agent, on the same clock as `now`. Undefined if it has not connected in this
   * leadership term.
   */
  nodeSession(nodeName: string): NodeSession | undefined;
  /** Changes whenever `connected` or `sinceMonotonicMs` of a session does. Without it, nothing about sessions is cached. */
  nodeSessionsVersion?(): number | undefined;
  /**
   * Since when at least one agent has been connected without interruption, on the clock of `now.monotonicMs`. Undefined
   * while none is connected.
   */
  agentsConnectedSinceMs(): number | undefined;
  /** The HTTPS addresses at which pods can reach the servers of this cluster. */
  apiServers(): readonly ApiServerAddress[];
  /** The names of the servers, and the hosts that they advertise. Changes trigger no watch. Default: none. */
  serverNames?(): readonly string[];
  /** The latest resource usage that the pod's agent measured, if any. */
  podUsage(pod: Stored<Pod>): PodUsage | undefined;
  /**
   * The requests to a ReplicaSet during a canary, of about the last two minutes. Each request is listed once, and only
   * by one leader. Changes trigger no watch. Default: none.
   */
  revisionTraffic?(replicaSet: ObjectKey): readonly RevisionTraffic[];
  /** As in a fork. Modelled nodes have no directories, so nothing waits for their checks or copies of one. */
  readonly hasModelledNodes?: boolean;
  /** Of the node's volumes. Undefined until its agent has reported it to this leader. Changes trigger no watch. */
  hasReflinks?(nodeName: string): boolean | undefined;
  readonly metrics: MetricReadings;
  /** Default: no proxy reports. */
  readonly proxyDemand?: DemandReadings | undefined;
  /**
   * What extension API servers still hold in a terminating namespace, or undefined if not known yet. Changes trigger no
   * watch.
   */
  extensionContent(namespace: Stored<Namespace>): ExtensionContent | undefined;
}

/** The information needed to look up an owner. */
export type OwnerKind = Pick<Kind, 'apiVersion' | 'kind' | 'namespaced' | 'resource'>;

/** The objects that extension API servers still have, or may have, in a namespace after the request to delete them. */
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
  /** Contains a finalizer once for each object that has it. */
  readonly finalizers: readonly string[];
}

/** The latest values of custom and external metrics. */
export interface MetricReadings {
  /** `selector` is that of the pod's workload: an adapter is asked once for all its pods. */
  ofPod(pod: Stored<Pod>, metric: MetricIdentifier, selector: LabelRequirements): number | undefined;
  ofObject(namespace: string, object: CrossVersionObjectReference, metric: MetricIdentifier): number | undefined;
  /** One value for each series. Empty if the metric is not reported. */
  external(namespace: string, metric: MetricIdentifier): readonly number[];
  /** Why the metrics adapter returned no value. Undefined if no adapter serves the metric. */
  adapterError?(namespace: string, subject: MetricSubject, metric: MetricIdentifier): string | undefined;
  /** Whether the first query to the metrics adapter has neither returned nor timed out. */
  isPending?(namespace: string, subject: MetricSubject, metric: MetricIdentifier): boolean;
}

/** The requests for the Services that can be woken. Only a newly held request triggers a reconciliation. */
export interface DemandReadings {
  /** One row for each proxy and Service. */
  inNamespace(namespace: string): readonly ServiceDemand[];
  /** Whether the rows include all that the node's proxy has. */
  isComplete(nodeName: string): boolean;
}

/** What a metric is about. */
export type MetricSubject =
  | { readonly kind: 'pods'; readonly selector: LabelRequirements }
  | { readonly kind: 'object'; readonly object: CrossVersionObjectReference }
  | { readonly kind: 'external' };

export interface PodUsage {
  /** By the clock of the node. */
  readonly takenAtMs: number;
  /** The length of the CPU sampling window that ends at `takenAtMs`. */
  readonly windowMs: number;
  /** Every container that runs. */
  readonly containers: readonly ContainerUsage[];
  /** Absent if the ingress proxies sent the pod no request recently. */
  readonly traffic?: PodTraffic;
}

/** The requests of all ingress proxies to a pod, in about the last 30 seconds. */
export interface PodTraffic extends RequestCounts {
  /** The same requests, by the node of the proxy. */
  readonly byProxy?: readonly (RequestCounts & { readonly proxyNode: string })[];
}

export interface RevisionTraffic extends RequestCounts {
  /** When the leader learned of these requests, on its wall clock. */
  readonly seenMs: number;
  readonly proxyNode: string;
  /** The zone of the pods. */
  readonly zone: string;
}

export interface ContainerUsage {
  readonly name: string;
  readonly cpuNanocores: number;
  /** Working set. */
  readonly memoryBytes: number;
  /** Absent without a probe, and with agents of earlier releases. */
  readonly probe?: ProbeTimes;
}

/** Latencies of a container's last few successful readiness probes, or liveness probes if it has no readiness probe. */
export interface ProbeTimes {
  readonly answers: number;
  readonly fastestMs: number;
  readonly slowestMs: number;
  /** Whether the node was busy at any time since the first of these probes. */
  readonly nodeWasBusy: boolean;
}

export interface Dependent {
  readonly resource: Resource;
  readonly object: AnyObject;
}

export interface NodeSession {
  readonly connected: boolean;
  /** When `connected` last changed, on the clock of `now.monotonicMs`. */
  readonly sinceMonotonicMs: number;
  /** The latest periods without a session from which the node has returned, oldest first. */
  readonly absences?: readonly NodeAbsence[];
  /** No server reports a session, but one set the node to `Ready` at `sinceMonotonicMs`: its reports may not reach the leader. */
  readonly isUnreported?: true;
  /** The session ended together with all other sessions of its server, or before the agent had received its state. */
  readonly hasLostServer?: true;
  /** The session ended while the agent was upgrading itself. Its pods keep running. */
  readonly isUpgrading?: true;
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
  /** Whether the leader has a connection to it. Absent for the leader itself, and if the store does not know. */
  readonly isReachable?: boolean;
}

/** The time of a reconciliation, taken once by the runner. */
export interface Now {
  readonly wallMs: number;
  readonly monotonicMs: number;
  /**
   * Since when this leader has been receiving agent sessions: the start of its leadership term, or the end of its last
   * process stall. On the monotonic clock.
   */
  readonly observingSinceMonotonicMs: number;
  /** How long this process has not run since that time, including stalls that are too short for the field above. */
  readonly stalledMsSince?: (monotonicMs: number) => number;
}

/** An object as a controller proposes it. The registry assigns its name, uid and defaults. */
export type NewObject = Omit<AnyObject, 'metadata'> & { readonly metadata: ObjectMeta };

/** An event to record on the object `about`. */
export interface EventDraft {
  readonly about: AnyObject;
  readonly type: 'Normal' | 'Warning';
  /** One word in CamelCase, e.g. `SuccessfulCreate`. */
  readonly reason: string;
  /** In the event of a `create`, `{name}` stands for the name that the registry gave. */
  readonly message: string;
}

/**
 * A write that a controller requests. Every write is conditional: `create` fails if the name exists, and all others
 * carry the uid and resourceVersion of the object that was read. A conflict aborts the plan and requeues the key.
 *
 * Writes run in order. Adjacent writes of the same `kind` and `resource` are independent and may run concurrently, in
 * batches of 1, 2, 4 … The first failure aborts the plan. Several writes of one plan to the same object build on each
 * other. The `event` of a write is recorded after the write has succeeded.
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
  /** Replaces `spec.finalizers` of a terminating namespace. Removing the last finalizer deletes the namespace. */
  | { readonly kind: 'finalizeNamespace'; readonly object: AnyObject }
  | {
      readonly kind: 'delete';
      readonly resource: Resource;
      readonly key: ObjectKey;
      readonly uid: string;
      readonly resourceVersion?: string;
      readonly gracePeriodSeconds?: number;
      /** The propagation policy for dependents. Default: `Background`. */
      readonly propagation?: 'Orphan' | 'Background' | 'Foreground';
      /** Sets the `DisruptionTarget` condition on a pod that the cluster evicts. */
      readonly disruption?: { readonly reason: string; readonly message: string };
      readonly event?: EventDraft;
    }
  /**
   * Evicts the pod with this uid through the Eviction API, so that budgets and webhooks apply. Their denial reaches
   * `rejected`. The next view may not show the eviction yet, and repeating it has no effect.
   */
  | { readonly kind: 'evict'; readonly object: AnyObject }
  /**
   * Sends a new pod through admission without storing it. Quotas count as if the pods in `replaces` were gone. A refusal
   * ends the plan and reaches `rejected`, but causes no backoff if the plan has a `requeueAfterMs`.
   */
  | Readonly<{ kind: 'dryRun'; pod: NewObject; replaces: readonly AnyObject[]; revision: AnyObject }>
  | ({ readonly kind: 'event' } & EventDraft);

/** An assumption of a plan about objects that the preconditions of its writes do not cover. */
export type Assumption = OwnerIsGone | NoBlockingDependents;

/** An owner no longer exists, or is waiting for its dependents to be deleted. */
export interface OwnerIsGone {
  readonly kind: 'ownerIsOver';
  readonly dependent: Resource;
  readonly resource: Resource;
  readonly place: { readonly namespace?: string; readonly name: string };
  readonly uid: string;
}

/** No remaining dependent blocks the deletion of an owner. */
export interface NoBlockingDependents {
  readonly kind: 'noBlockingDependents';
  readonly owner: Dependent;
  readonly propagation: 'Orphan' | 'Foreground';
}

export interface Plan {
  readonly writes: readonly Write[];
  /**
   * Assumptions that span API servers are confirmed by live reads before any write, because the watch of each server
   * can lag independently.
   */
  readonly assumptions?: readonly Assumption[];
  /** The owner whose dependents these writes orphan. It gets an event if they have to wait for another API server. */
  readonly orphaning?: AnyObject;
  /** Reconcile this key again after this delay, even if nothing changes. */
  readonly requeueAfterMs?: number;
}

/** A write that the registry rejected permanently, that is, not because of a conflict or a missing quorum. */
export interface WriteRejection {
  readonly write: Write;
  /** `reason` of the metav1.Status, e.g. `Forbidden`. */
  readonly reason: string;
  readonly message: string;
}

/**
 * One control loop. It is pure: the same view, key and time give the same plan, and the plan is empty when there is
 * nothing to do. Controllers interact only through the store.
 */
export interface Controller {
  /** e.g. `deployment`; used in metrics, logs and as the cause of its writes. */
  readonly name: string;
  /**
   * Maps changed objects to keys. Called with the new state of an object, and with the old state on update or deletion.
   */
  readonly watches: readonly {
    /** `everyKind` for all of them, also those that are served later. */
    readonly resource: Resource | typeof everyKind;
    /** The watch runs only while an object of one of these resources exists, so an unused feature costs nothing. */
    readonly whileAny?: readonly Resource[];
    /** On an update, `other` is the state on the other side of the change. Without it, anything may have changed. */
    keys(object: AnyObject, view: View, resource: Resource, other?: AnyObject): readonly ReconcileKey[];
  }[];
  /**
   * The view and watches include the metadata of objects of extension API servers. The controller may update that
   * metadata and delete those objects, and must declare its `assumptions`.
   */
  readonly seesExtensions?: true;
  /**
   * The pause before a key is reconciled again, as a multiple of the time that its last reconciliation took. Default:
   * 10. Background controllers use more.
   */
  readonly throttleFactor?: number;
  /**
   * Multiplies the pause by the number of busy keys, up to half a second. For controllers that rewrite one object for
   * the changes of many pods: under load, each write then covers more of them.
   */
  readonly sharesThrottle?: true;
  /** Keys that are reconciled at startup even if no object exists. */
  readonly initialKeys?: readonly ReconcileKey[];
  /** The keys to reconcile when a node's session changes. */
  nodeSessionKeys?(nodeName: string): readonly ReconcileKey[];
  /** The keys to reconcile when a proxy begins to hold requests for a Service. */
  heldRequestKeys?(service: ObjectKey, view: View): readonly ReconcileKey[];
  /** False while a result that `reconcile` reads is being computed. The keys wait until `onReady` is called. */
  isReady?(view: View, onReady: () => void): boolean;
  reconcile(view: View, key: ReconcileKey, now: Now): Plan;
  /**
   * Returns the status updates and events that show users why a write was rejected. The key is retried with backoff in
   * any case.
   */
  rejected?(view: View, key: ReconcileKey, now: Now, rejection: WriteRejection): Plan;
}

/** The part of a view that the objects of a backup can provide too. */
export interface PlainView {
  of<T extends ApiObject>(kind: Kind<T>): Pick<KindView<T>, 'get' | 'list' | 'ownedBy'>;
}
