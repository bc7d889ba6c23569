/** The counts of a set of requests. Those of several nodes or times can be added. */
export interface RequestTotals {
  /** By status class, 1xx to 5xx. */
  readonly statuses: number[];
  /** A histogram, by `latencyBucket`. Empty buckets are absent. */
  readonly latencies: Record<number, number>;
  bytes: number;
}

/** A percentile is therefore wrong by at most 4.4 %. */
const bucketsPerDoubling = 8;

export function noTotals(): RequestTotals {
  return { statuses: [0, 0, 0, 0, 0], latencies: {}, bytes: 0 };
}

export function latencyBucket(latencyMs: number): number {
  return latencyMs < 1 ? 0 : 1 + Math.round(bucketsPerDoubling * Math.log2(latencyMs));
}

/** The index in `statuses`. */
export function statusClass(status: number): number {
  return Math.min(4, Math.max(0, Math.floor(status / 100) - 1));
}

/** Adds `other` to `totals`, and returns `totals`. */
export function addTotals(totals: RequestTotals, other: RequestTotals): RequestTotals {
  const { latencies, statuses } = totals;
  for (const at of statuses.keys()) statuses[at] = (statuses[at] ?? 0) + (other.statuses[at] ?? 0);
  for (const [bucket, count] of Object.entries(other.latencies))
    latencies[Number(bucket)] = (latencies[Number(bucket)] ?? 0) + count;
  totals.bytes += other.bytes;
  return totals;
}

export function requestsOf({ statuses }: RequestTotals): number {
  return statuses.reduce((sum, count) => sum + count, 0);
}

/** The figures of a set of requests, as the API returns them. */
export interface RequestFigures {
  readonly requests: number;
  /** Responses with a status from 400 to 499. */
  readonly clientErrors: number;
  /** Responses with a status from 500. */
  readonly errors: number;
  readonly bytes: number;
  /** Percentiles of the time until the response headers. They are 0 without requests. */
  readonly p50Ms: number;
  readonly p95Ms: number;
  readonly p99Ms: number;
}

export function figuresOf(totals: RequestTotals): RequestFigures {
  const requests = requestsOf(totals);
  const percentile = (share: number): number => {
    let left = Math.ceil(requests * share);
    // Integer keys are listed in ascending order.
    for (const [bucket, count] of Object.entries(totals.latencies)) {
      left -= count;
      if (left <= 0) return bucket === '0' ? 0 : Math.round(2 ** ((Number(bucket) - 1) / bucketsPerDoubling));
    }
    return 0;
  };
  const [, , , clientErrors = 0, errors = 0] = totals.statuses;
  const percentiles = { p50Ms: percentile(0.5), p95Ms: percentile(0.95), p99Ms: percentile(0.99) };
  return { requests, clientErrors, errors, bytes: totals.bytes, ...percentiles };
}

/** Totals by a key, such as a path. */
export type TotalsByKey = readonly (readonly [key: string, totals: RequestTotals])[];

/** The key of the requests whose own key a table does not keep. */
export const otherKey = '';

/** Totals by key, with a bounded number of keys. */
export class TotalsTable {
  #rows = new Map<string, RequestTotals>();
  readonly #keysMax: number;
  readonly #rank: (totals: RequestTotals) => number;

  /** The table holds up to twice `keysMax` keys, and then keeps those with the highest rank. */
  constructor(keysMax: number, rank: (totals: RequestTotals) => number = requestsOf) {
    this.#keysMax = keysMax;
    this.#rank = rank;
  }

  /** The totals of the key, to which the caller adds. */
  of(key: string): RequestTotals {
    const known = this.#rows.get(key);
    if (known !== undefined) return known;
    if (this.#rows.size > 2 * this.#keysMax) this.#rows = new Map(this.rows());
    const totals = this.#rows.get(key) ?? noTotals();
    this.#rows.set(detached(key), totals);
    return totals;
  }

  add(rows: TotalsByKey): void {
    for (const [key, totals] of rows) addTotals(this.of(key), totals);
  }

  /** The highest rank comes first, and of equal ones the earlier key. The sum of all further keys comes last. */
  rows(keysMax: number = this.#keysMax): TotalsByKey {
    const ranked = [...this.#rows]
      .map((row) => ({ row, rank: row[0] === otherKey ? -1 : this.#rank(row[1]) }))
      .sort((a, b) => b.rank - a.rank)
      .map(({ row }) => row);
    if (ranked.length <= keysMax) return ranked;
    const others = ranked.splice(keysMax).reduce((sum, [, totals]) => addTotals(sum, totals), noTotals());
    return [...ranked, [otherKey, others]];
  }
}

/** A copy of the text. A part of a longer string would keep all of that in memory. */
export function detached(text: string): string {
  return JSON.parse(JSON.stringify(text)) as string;
}

/** A scanner gets 4xx, so its paths rank below all others. An error counts more, so that a rare page that fails stays. */
export function pathRank({ statuses: [a = 0, b = 0, c = 0, refused = 0, errors = 0] }: RequestTotals): number {
  return a + b + c + 100 * errors + refused / (refused + 1);
}
