import type { ApiObject, Kind } from '@berth/api';
import type { Consistency, KeyRange, Revision, StoreEvent } from '@berth/store';
import type { ObjectName, Written } from './stored-object.ts';

/** A point in history: the state at `revision`, as of the time `wallMs`. */
export interface Moment {
  readonly revision: Revision;
  readonly wallMs: number;
}

/** One change of one key. */
export interface HistoryChange {
  readonly revision: Revision;
  readonly wallMs: number;
  readonly cause: string;
  readonly event: StoreEvent;
}

export interface HistoryRequest extends KeyRange {
  /** Filters the changes in the range. Excluded changes do not count towards the limit. */
  readonly wants?: (change: HistoryChange) => boolean | Promise<boolean>;
  /** Only changes with this kind of cause: `user`, `controller`… */
  readonly by?: string;
  /** Only changes before this revision. Default: up to the current revision. */
  readonly before?: Revision;
  /** Only changes after this revision. Default: the whole retained history. */
  readonly after?: Revision;
  readonly fresh: Consistency;
  /** The number of changes to return. The last transaction is returned in full, so there may be a few more. */
  readonly limit: number;
}

export interface HistoryChanges {
  /** Newest first. */
  readonly changes: readonly HistoryChange[];
  /** There may be more changes before this revision. Absent if the retained history has no more. */
  readonly before?: Revision;
}

/** The root cause at the end of a cause chain. */
export type Origin =
  | { readonly kind: 'person' | 'timer' | 'server' }
  /** A failure, described in one sentence. */
  | { readonly kind: 'fault'; readonly message: string }
  /** Earlier changes have been compacted. */
  | { readonly kind: 'forgotten' };

export interface CauseChain {
  /** The requested change, followed by the cause of each step. */
  readonly steps: readonly HistoryChange[];
  readonly origin: Origin;
}

/** Reads the retained history of the store. Methods reject with an `ApiError`, like those of the registry. */
export interface ObjectHistory {
  /**
   * Resolves a revision or an RFC 3339 time. Rejects with 410 if it was compacted, and with 400 if it is in the future.
   */
  moment(text: string, fresh: Consistency): Promise<Moment>;
  /** The start of the retained history, but not before `notBefore`; undefined if there are no changes yet. */
  oldest(notBefore?: Revision): Promise<Moment | undefined>;
  read<T extends ApiObject>(kind: Kind<T>, name: ObjectName, at: Revision): Promise<Written<T>>;
  /** The changes of the keys in a range, newest first. */
  changes(request: HistoryRequest): Promise<HistoryChanges>;
  /** The cause chain of an object's last change between two revisions; 404 if there is no such change. */
  causes(kind: Kind, name: ObjectName, bounds: Pick<HistoryRequest, 'after' | 'before' | 'fresh'>): Promise<CauseChain>;
}
