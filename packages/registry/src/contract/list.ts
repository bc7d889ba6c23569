import type { Kind } from '@berth/api';
import type { KeyRange, KeyValue, Revision } from '@berth/store';
import type { StoredObject } from './stored-object.ts';

export type VersionMatch = 'Exact' | 'NotOlderThan';

/** The validated query parameters of a list or watch request. */
export interface ListOptions {
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  /** Items per page; absent: all. */
  readonly limit?: number;
  readonly continue?: string;
  /** 0 means any state, however old. */
  readonly resourceVersion?: Revision;
  readonly resourceVersionMatch?: VersionMatch;
}

export interface WatchOptions extends ListOptions {
  readonly allowWatchBookmarks: boolean;
  readonly sendInitialEvents?: boolean;
  readonly timeoutSeconds?: number;
}

/** The objects that a list, watch or deletecollection request selects. */
export interface Selection {
  /** The keys to read: the whole kind, one namespace or one object. */
  readonly range: KeyRange;
  /** Absent if all objects in the range match, in which case none needs to be parsed. */
  readonly selects?: (object: StoredObject) => boolean;
  /** Labels that every selected object has, if the selection is within one namespace. */
  readonly labelled?: { readonly namespace: string; readonly labels: Readonly<Record<string, string>> };
  /**
   * Whether the client may read the state at a past revision. If not, the revision is treated as compacted. Default:
   * true.
   */
  isReadableAt?(at: Revision): Promise<boolean>;
  /** Present when objects must be converted to this kind by a webhook before `selects` sees them. */
  readonly convertedTo?: Kind;
}

/** One page of a list, as stored bytes. */
export interface ObjectPage {
  /** The revision that all pages of the list share. */
  readonly revision: Revision;
  readonly items: readonly KeyValue[];
  /** Token of the next page. */
  readonly continue?: string;
  /** Items beyond this page; unknown when a selector was given. */
  readonly remaining?: number;
}
