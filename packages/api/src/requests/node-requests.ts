// What servers and agents exchange about the request log.
import type { TotalsByKey } from './request-counts.ts';
import type { RequestFilter } from './request-filter.ts';
import type { RequestRecord } from './request-record.ts';
import type { RequestView, UsualPage } from './request-responses.ts';

/** An entry of the ingress section. Without it, as from a server of 0.5.0, a node records nothing. */
export interface RequestLogSettings {
  readonly kind: 'requestLog';
  readonly isOff: boolean;
  readonly shortensClients: boolean;
}

/** An entry of the ingress section, for each namespace with routes. */
export interface LoggedNamespace {
  readonly kind: 'loggedNamespace';
  readonly name: string;
  readonly uid: string;
  /** The stacks of its routes, by `KIND/NAME`. */
  readonly stacks: Readonly<Record<string, string>>;
  /** The oldest of each stack comes first. */
  readonly releases: readonly LoggedRelease[];
}

export interface LoggedRelease {
  readonly stack: string;
  readonly release: number;
  /** 0 for a release that was found running. */
  readonly beganMs: number;
  readonly hasServed?: boolean;
}

/** The path at which an agent takes a `NodeQuestion` as the body of a POST. */
export const nodeRequestsPath = '/requests';

/** The server has authorized and checked it. */
export interface NodeQuestion {
  readonly view: RequestView;
  /** Absent for the requests that belong to no namespace. */
  readonly namespaceUid?: string | undefined;
  readonly stack?: string | undefined;
  readonly filter: RequestFilter;
  readonly sinceMs: number;
  /** Exclusive. */
  readonly untilMs: number;
  /** For records: only those with a higher `id`. */
  readonly afterId?: number | undefined;
  /** For records: how many, and whether they are the last ones. */
  readonly limit?: number;
  readonly isTail?: boolean;
  /** For the history. */
  readonly stepMs?: number;
}

export interface MissingRecords {
  readonly count: number;
  readonly untilMs: number;
}

/** An agent leaves out the fields of other views. */
export interface NodeAnswer {
  /** Why requests may be missing, as a sentence about the node without its subject. */
  readonly fault?: string | undefined;
  readonly lost?: MissingRecords | undefined;
  readonly expired?: MissingRecords | undefined;
  readonly records?: readonly RequestRecord[];
  readonly hasMore?: boolean;
  /** The highest `id` that it has read or skipped. */
  readonly endId?: number;
  /** By `METHOD HOST PATH`. */
  readonly paths?: TotalsByKey;
  readonly reasons?: TotalsByKey;
  readonly clients?: TotalsByKey;
  /** By `STACK NUMBER`. */
  readonly byRelease?: TotalsByKey;
  /** By the number of the step. */
  readonly steps?: TotalsByKey;
  readonly releases?: readonly LoggedRelease[];
  readonly pages?: readonly UsualPage[];
}

/** Requests without those that got 4xx. `minute` counts from 1970. */
export type FailureMinute = readonly [minute: number, requests: number, errors: number];

/** The time that a `RouteFailures` covers. */
export const failureMinutesMax = 30;

/** Part of a node's report: the recent requests of a route that has had errors. */
export interface RouteFailures {
  readonly source: { readonly kind: string; readonly namespace: string; readonly name: string };
  readonly minutes: readonly FailureMinute[];
  /** The last minute with an error other than a replica's own 503, or 0. */
  readonly faultMinute: number;
  /** Those with the most errors. Each is counted from its first error. */
  readonly paths: readonly { readonly path: string; readonly minutes: readonly FailureMinute[] }[];
  /** A server sets it for a user who may not read the request log. */
  readonly hidesPaths?: true;
}
