/** Agents before 0.3.0 do not count these. */
export interface AttemptCounts {
  /** The attempts to send a request to a pod, including those that are open, abandoned or retried. */
  readonly sent?: number | undefined;
  /** The attempts that failed, and were repeated at another pod. */
  readonly retried?: number | undefined;
}

export interface RequestCounts extends AttemptCounts {
  /** Those that have a response or have failed. */
  readonly requests: number;
  readonly errors: number;
  /** Summed over the requests. */
  readonly responseMs: number;
}

/** The requests to the new and the old revision on one path. */
export interface PathTraffic {
  /** The zone of the proxy and that of the pod. Empty for a sum of several paths. */
  readonly path: string;
  readonly fresh: RequestCounts;
  readonly old: RequestCounts;
}

export const noRequests: RequestCounts = { requests: 0, errors: 0, responseMs: 0 };

/** With fewer requests, the first few slow ones of a new process dominate the average. */
const latencyRequestsMin = 100;
/** With fewer requests, a revision is no baseline for errors, and its own error rate means little. */
export const errorRequestsMin = 10;

export function sumOfRequests(counts: readonly RequestCounts[]): RequestCounts {
  const sum = (field: keyof RequestCounts) =>
    counts.reduce((total, each) => total + (each[field] ?? (field === 'sent' ? each.requests : 0)), 0);
  const attempts = counts.some(({ sent }) => sent !== undefined) && { sent: sum('sent'), retried: sum('retried') };
  return { requests: sum('requests'), errors: sum('errors'), responseMs: sum('responseMs'), ...attempts };
}

export function sumOfPaths(paths: readonly PathTraffic[], path = ''): PathTraffic {
  const sum = (side: 'fresh' | 'old') => sumOfRequests(paths.map((each) => each[side]));
  return { path, fresh: sum('fresh'), old: sum('old') };
}

export interface LatencyComparison {
  readonly requests: number;
  readonly freshMs: number;
  /** What the old revision would have taken for requests on the same paths. */
  readonly oldMs: number;
}

/**
 * Response times include the distance between proxy and pod, so only paths that both revisions have are compared.
 * Undefined if those have too few requests.
 */
export function compareLatency(paths: readonly PathTraffic[]): LatencyComparison | undefined {
  const shared = paths.filter(({ path, fresh, old }) => path !== '' && fresh.requests > 0 && old.requests > 0);
  const { fresh, old } = sumOfPaths(shared);
  if (Math.min(fresh.requests, old.requests) < latencyRequestsMin) return undefined;
  const oldMs = shared.reduce((sum, each) => sum + (each.fresh.requests * each.old.responseMs) / each.old.requests, 0);
  return { requests: fresh.requests, freshMs: fresh.responseMs / fresh.requests, oldMs: oldMs / fresh.requests };
}

/** Whether the new revision was sent requests and has answered none without an error, unlike the old one. */
export function answersNone({ fresh, old }: PathTraffic): boolean {
  const isSilent = ({ errors, requests, sent = 0 }: RequestCounts) => sent > 0 && errors === requests;
  return isSilent(fresh) && !isSilent(old);
}

/** Says what the requests of a step cannot show. Undefined if they suffice for both comparisons. */
export function trafficShortage(paths: readonly PathTraffic[]): string | undefined {
  const { fresh, old } = sumOfPaths(paths);
  if (answersNone(sumOfPaths(paths))) return 'the new revision was sent requests, but none has succeeded';
  if (fresh.requests < errorRequestsMin) return 'too little traffic to judge errors or latency, so pod health decides';
  if (old.requests < errorRequestsMin) return 'too little traffic at the stable revision to compare errors or latency';
  return compareLatency(paths) === undefined ? 'too little traffic between the same zones to judge latency' : undefined;
}
