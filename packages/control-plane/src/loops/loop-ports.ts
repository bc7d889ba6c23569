import type { AnyObject, ApiServerAddress, EventDraft, NodeSession, Plan, Resource, View } from '@berth/controllers';
import type { DeleteRequest, ObjectCache, ObjectChange, ObjectName, Registry } from '@berth/registry';

/** What the loops need of the object cache. */
export type LoopCache = Pick<ObjectCache, 'of' | 'dependentsOf' | 'onChange' | 'waitFor'>;

/** What the loops need of the registry. */
export type LoopRegistry = Pick<
  Registry,
  'kinds' | 'list' | 'create' | 'modify' | 'replace' | 'delete' | 'finalizeNamespace'
>;

/** Which agents are connected to any server, as the leader has heard since its reign began. */
export interface NodeSessions {
  get(nodeName: string): NodeSession | undefined;
  /** Since when at least one agent has been connected at any time; undefined while none is. */
  readonly heardSinceMs: number | undefined;
  /** Somebody has set a node that was `Unknown` to `Ready`. */
  noteReady?(nodeName: string): void;
  /** Called with the name of a node whose `connected` has changed. */
  onChange(listener: (nodeName: string) => void): Disposable;
}

/** A change of an object that another server keeps. */
export type ExtensionChange = Pick<ObjectChange, 'resource' | 'before' | 'after'>;

/** Why a plan is not carried out yet. */
export interface Doubt {
  readonly why: string;
  /** Where somebody waits who can do something about it. */
  readonly event?: EventDraft;
}

/** The objects of servers of other APIs, for a controller that `seesExtensions`. Writes reject with an `ApiError`. */
export interface LoopExtensions {
  /** The same view with their metadata. */
  widen(view: View): View;
  /** The resources that they keep. */
  readonly resources: readonly Resource[];
  has(resource: Resource): boolean;
  onChange(listener: (change: ExtensionChange) => void): Disposable;
  /** Called when owners of one more kind can be looked for. */
  onListed(listener: () => void): Disposable;
  /** Undefined when the plan may be carried out. `catchUp` brings the cache up to date. */
  doubt(plan: Plan, catchUp: () => Promise<void>): Promise<Doubt | undefined>;
  /** Writes owners and finalizers; resolves to the new resourceVersion. */
  update(resource: Resource, object: AnyObject): Promise<string>;
  delete(resource: Resource, place: ObjectName, request: DeleteRequest): Promise<void>;
}

/** What pods use, in memory. */
export type PodUsages = View['podUsage'];

/** Where the servers answer HTTPS, as pods reach them; asked again every few seconds. */
export type ApiServers = () => readonly ApiServerAddress[];
