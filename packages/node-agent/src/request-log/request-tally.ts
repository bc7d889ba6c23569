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
const knownPaths = new Map<string, KnownPath>();

interface KnownPath {
  readonly group: string;
  /** Of its last request. A map finds a text that it has seen before without joining or hashing it again. */
  last?: { readonly method: string; readonly host: string; readonly key: string };
}

function knownPath(path: string): KnownPath {
  const known = knownPaths.get(path);
  if (known !== undefined) return known;
  if (knownPaths.size >= knownGroupsMax) knownPaths.clear();
  const own = detached(path);
  return knownPaths.getOrInsert(own, { group: pathGroup(own) });
}

export function knownGroup(path: string): string {
  return knownPath(path).group;
}

function pathKey({ host, method, path }: CountedRequest): string {
  const known = knownPath(path);
  if (known.last?.method !== method || known.last.host !== host) {
    const key = detached(`${method} ${host} ${known.group}`);
    known.last = {
      key,
      method: key.slice(0, method.length),
      host: key.slice(method.length + 1, -known.group.length - 1),
    };
  }
  return known.last.key;
}

export function countRequest(totals: RequestTotals, { bytes, latencyMs, status }: CountedRequest): void {
  const bucket = latencyBucket(latencyMs);
  totals.latencies[bucket] = (totals.latencies[bucket] ?? 0) + 1;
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
    const { reason } = request;
    countRequest(this.#paths.of(pathKey(request)), request);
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
