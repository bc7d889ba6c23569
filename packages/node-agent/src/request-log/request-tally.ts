import {
  detached,
  latencyBucket,
  type NodeAnswer,
  pathGroup,
  pathRank,
  type RequestRecord,
  type RequestTotals,
  statusClass,
  TotalsTable,
} from '@berth/api/requests';

export type CountedRequest = Pick<RequestRecord, 'bytes' | 'host' | 'latencyMs' | 'method' | 'path' | 'status'> & {
  readonly reason?: string | undefined;
};

/** The tables of a tally, as they are stored and sent. */
export type TallyTables = Required<Pick<NodeAnswer, 'byRelease' | 'paths' | 'reasons'>>;

/** Further releases are only in the sum. There are fewer reasons than this. */
const releasesMax = 200;
/** The groups of this many paths are remembered. */
const knownGroupsMax = 20_000;
const knownGroups = new Map<string, string>();

export function knownGroup(path: string): string {
  const known = knownGroups.get(path);
  if (known !== undefined) return known;
  if (knownGroups.size >= knownGroupsMax) knownGroups.clear();
  const own = detached(path);
  const group = pathGroup(own);
  knownGroups.set(own, group);
  return group;
}

export function countRequest(totals: RequestTotals, request: CountedRequest): void {
  const bucket = latencyBucket(request.latencyMs);
  totals.latencies[bucket] = (totals.latencies[bucket] ?? 0) + 1;
  countWithoutLatency(totals, request);
}

/** A histogram takes most of the memory of a row. */
export function countWithoutLatency(totals: RequestTotals, { bytes, status }: CountedRequest): void {
  const at = statusClass(status);
  totals.statuses[at] = (totals.statuses[at] ?? 0) + 1;
  totals.bytes += bytes;
}

/** Counts requests by path, release and reason, in bounded memory. */
export class RequestTally {
  readonly #paths: TotalsTable;
  readonly #releases = new TotalsTable(releasesMax);
  readonly #reasons = new TotalsTable(releasesMax);

  constructor(pathsMax: number) {
    this.#paths = new TotalsTable(pathsMax, pathRank);
  }

  /** `release` is `STACK NUMBER`. */
  count(request: CountedRequest, release: string | undefined): void {
    const { host, method, path, reason } = request;
    countRequest(this.#paths.of(`${method} ${host} ${knownGroup(path)}`), request);
    if (release !== undefined) countRequest(this.#releases.of(release), request);
    if (reason !== undefined) countRequest(this.#reasons.of(reason), request);
  }

  add({ byRelease, paths, reasons }: TallyTables): void {
    this.#paths.add(paths);
    this.#releases.add(byRelease);
    this.#reasons.add(reasons);
  }

  tables(pathsMax?: number): TallyTables {
    return { paths: this.#paths.rows(pathsMax), byRelease: this.#releases.rows(), reasons: this.#reasons.rows() };
  }
}
