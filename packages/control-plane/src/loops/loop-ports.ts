import type { AnyObject, ApiServerAddress, EventDraft, NodeSession, Plan, Resource, View } from '@berth/controllers';
import type { DeleteRequest, ObjectCache, ObjectChange, ObjectName, Registry } from '@berth/registry';

/** What the loops need of the object cache. */
export type LoopCache = Pick<ObjectCache, 'of' | 'dependentsOf' | 'onChange' | 'waitFor'>;

/** What the loops need of the registry. */
export type LoopRegistry = Pick<
  Registry,
  'kinds' | 'isCongested' | 'list' | 'create' | 'modify' | 'replace' | 'delete' | 'evict' | 'finalizeNamespace'
>;

/** Which agents are connected to any server, as reported to the leader during its current term. */
export interface NodeSessions {
  get(nodeName: string): NodeSession | undefined;
  /** See `View.nodeSessionsVersion`. */
  readonly version?: number;
  /** Since when at least one agent has been connected without interruption. Undefined while none is connected. */
  readonly connectedSinceMs: number | undefined;
  /** Called when a node's `Ready` condition changes from `Unknown` to a value that its agent reports. */
  noteReady?(nodeName: string): void;
  /** Called with the name of a node whose `connected` has changed. */
  onChange(listener: (nodeName: string) => void): Disposable;
}

/** A change of an object that an extension API server stores. */
export type ExtensionChange = Pick<ObjectChange, 'resource' | 'before' | 'after'>;

/** Why a plan cannot be executed yet. */
export interface UnconfirmedPlan {
  readonly why: string;
  /** An event for a user who is waiting and can resolve the problem. */
  readonly event?: EventDraft;
}

/** The objects of extension API servers, for a controller with `seesExtensions`. Writes reject with an `ApiError`. */
export interface LoopExtensions {
  /** Extends a view with the metadata of these objects. */
  widen(view: View): View;
  /** The resources that extension API servers store. */
  readonly resources: readonly Resource[];
  has(resource: Resource): boolean;
  onChange(listener: (change: ExtensionChange) => void): Disposable;
  /** Called when another kind has been listed, so that owners of that kind can be looked up. */
  onListed(listener: () => void): Disposable;
  /** Verifies a plan's assumptions. Undefined if the plan may be executed. `catchUp` brings the cache up to date. */
  doubt(plan: Plan, catchUp: () => Promise<void>): Promise<UnconfirmedPlan | undefined>;
  /** Writes owners and finalizers; resolves to the new resourceVersion. */
  update(resource: Resource, object: AnyObject): Promise<string>;
  delete(resource: Resource, place: ObjectName, request: DeleteRequest): Promise<void>;
}

/** The in-memory resource usage of pods. */
export type PodUsages = View['podUsage'];

/** The HTTPS addresses at which pods reach the servers. Polled every few seconds. */
export type ApiServers = () => readonly ApiServerAddress[];
