// What a game day observed. All times are milliseconds since the start of the load.

import type { RequestRecord } from '../load/requests.ts';

/** The state of the cluster, about once per second. */
export interface Sample {
  readonly atMs: number;
  readonly users: number;
  /** Ready web pods; undefined if no server answered. */
  readonly replicas: number | undefined;
  /** The data centers whose addresses any name server gave. */
  readonly sitesInDns: readonly string[];
}

/** One run of `berth status` for the shop's namespace. */
export interface StatusSample {
  readonly atMs: number;
  readonly isHealthy: boolean;
  /** The problems or the error that it printed. */
  readonly problems?: string;
}

export type EventKind = 'peak' | 'good-canary' | 'bad-canary' | 'backup' | 'power-failure' | 'partition' | 'upgrade';

export interface EventRecord {
  readonly kind: EventKind;
  readonly startMs: number;
  /** When the event was over, including the repair of a fault. */
  readonly endMs: number;
  /** For a power failure or a partition: the data center, and when its repair began and ended. */
  readonly fault?: { readonly site: string; readonly repairMs: number; readonly repairedMs?: number };
  /** For the bad canary: the largest part of the traffic that it was given, from 0 to 1. */
  readonly share?: number;
  /** Why the event did not end as planned. */
  readonly failure?: string;
}

/** An older record lacks the optional fields. */
export interface OrderComparison {
  /** The number of different keys. */
  readonly acknowledged: number;
  /** The number of acknowledgements of a key that had been acknowledged before. */
  readonly repeated?: number;
  readonly stored: number;
  /** The keys of acknowledged orders that the database lacks, or has under another number. */
  readonly lost: readonly string[];
  /** The keys that were acknowledged with several numbers, or that the database has more than once. */
  readonly duplicated: readonly string[];
  /** The stored keys that a user sent, but got no acknowledgement for. A failure can follow the commit. */
  readonly unacknowledged?: readonly string[];
  /** The stored keys that no user sent. */
  readonly unsent?: readonly string[];
}

export interface GameDayRecord {
  readonly seed: number | undefined;
  /** The start of the load in ISO 8601, to find a moment in the logs. */
  readonly startedAt?: string;
  readonly requests: readonly RequestRecord[];
  readonly samples: readonly Sample[];
  readonly statuses: readonly StatusSample[];
  readonly events: readonly EventRecord[];
  /** Absent if the run was aborted. */
  readonly orders?: OrderComparison;
  /** Why the run ended before the orders were compared. */
  readonly abortReason?: string;
}
