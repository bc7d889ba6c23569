import { detached, maskedPath, pathGroup, type UsualPage } from '@berth/api/requests';
import type { LoggedRequest } from '@berth/proxy';
import { hashText } from '@berth/world';

/** A site keeps this many hosts, and each host this many paths. Those with the least weight leave first. */
const hostsMax = 20;
const pagesMax = 100;
/** Paths such as `/orders/1` and `/orders/2` run the same code, and must not displace the other pages. */
const similarPagesMax = 3;
/** Of the paths with too few requests, a site remembers this many of the latest. */
const candidatesMax = 2000;
const requestsMin = 2;
/** Each day with requests multiplies the weights of its host by this. Below `weightMin`, a path is forgotten. */
const dailyFactor = 0.8;
const weightMin = 0.01;
/** A response that takes longer after its headers is a stream or a download. */
const transferMsMax = 10_000;
const dayMs = 86_400_000;
const assetName =
  /\.(?:[cm]?js|css|map|wasm|png|jpe?g|gif|svg|webp|avif|ico|woff2?|[ot]tf|eot|mp[34]|webm|pdf|zip|gz|webmanifest)$/i;

type Page = Pick<UsualPage, 'route' | 'service'> & { weight: number };

interface Host {
  day: number;
  pages: Map<string, Page>;
}

export interface StoredPages {
  /** The last record that is counted. */
  readonly lastId: number;
  readonly hosts: readonly (readonly [host: string, day: number, pages: readonly (readonly [string, Page])[]])[];
  /** Only hashes, so that no secret link stays longer than its record. */
  readonly candidates: readonly (readonly [hash: number, requests: number])[];
}

/** Whether anybody could repeat the request, and a replica has answered it with success. */
export function isUsual(request: LoggedRequest): boolean {
  const { durationMs, host, isPlain, latencyMs, method, reason, status } = request;
  const hasSucceeded = status >= 200 && status < 300 && reason === undefined;
  return isPlain && method === 'GET' && hasSucceeded && host !== '' && durationMs - latencyMs <= transferMsMax;
}

/** The usual pages of one site. */
export class PageCounts {
  #hosts: Map<string, Host>;
  #candidates: Map<number, number>;
  #lastId: number;

  constructor(stored: StoredPages | undefined) {
    // 0.6.0 stored the paths with tokens that were requested often.
    const readable = (pages: StoredPages['hosts'][number][2]) => pages.filter(([path]) => maskedPath(path) === path);
    this.#hosts = new Map(stored?.hosts.map(([host, day, pages]) => [host, { day, pages: new Map(readable(pages)) }]));
    this.#candidates = new Map(stored?.candidates);
    this.#lastId = stored?.lastId ?? 0;
  }

  /** Ignores a record that it has counted before. */
  count({ host: name, path, timeMs }: LoggedRequest, id: number, target: Omit<Page, 'weight'>): void {
    if (id <= this.#lastId) return;
    this.#lastId = id;
    const day = Math.floor(timeMs / dayMs);
    const host = this.#hosts.get(name) ?? { day, pages: new Map() };
    if (day > host.day) decay(host, day);
    const known = host.pages.get(path);
    const weight = known === undefined ? this.#admitted(name, path) : known.weight + 1;
    if (weight === undefined) return;
    host.pages.set(known ? path : detached(path), { route: target.route, service: target.service, weight });
    if (host.pages.size > 2 * pagesMax) host.pages = new Map(bestPages(host));
    if (this.#hosts.has(name)) return;
    this.#hosts.set(detached(name), host);
    if (this.#hosts.size > 2 * hostsMax) this.#hosts = new Map(this.#bestHosts());
  }

  /** The requests of a path that has just had enough of them. */
  #admitted(host: string, path: string): number | undefined {
    const hash = hashText(host + path);
    const requests = (this.#candidates.get(hash) ?? 0) + 1;
    this.#candidates.delete(hash);
    if (requests >= requestsMin) return requests;
    this.#candidates.set(hash, requests);
    if (this.#candidates.size > 2 * candidatesMax)
      this.#candidates = new Map([...this.#candidates].slice(-candidatesMax));
    return undefined;
  }

  #bestHosts(): readonly (readonly [string, Host])[] {
    const weightOf = ({ pages }: Host): number => pages.values().reduce((sum, { weight }) => sum + weight, 0);
    return [...this.#hosts].sort(([, a], [, b]) => weightOf(b) - weightOf(a)).slice(0, hostsMax);
  }

  get pages(): readonly UsualPage[] {
    return this.#bestHosts().flatMap(([host, counts]) =>
      bestPages(counts).map(([path, page]) => ({ host, path, ...page, isAsset: assetName.test(path) })),
    );
  }

  get stored(): StoredPages {
    const hosts = this.#bestHosts().map(([name, host]) => [name, host.day, bestPages(host)] as const);
    return { lastId: this.#lastId, hosts, candidates: [...this.#candidates].slice(-candidatesMax) };
  }
}

/** A day counts once, however many quiet days precede it. */
function decay(host: Host, day: number): void {
  host.day = day;
  for (const [path, page] of host.pages) {
    page.weight *= dailyFactor;
    if (page.weight < weightMin) host.pages.delete(path);
  }
}

/** Assets get only the places that pages leave. */
function bestPages({ pages }: Host): readonly (readonly [string, Page])[] {
  const ranked = [...pages].sort(([, a], [, b]) => b.weight - a.weight);
  const groups = Map.groupBy(ranked, ([path]) => pathGroup(path));
  const kept = new Set(groups.values().flatMap((similar) => similar.slice(0, similarPagesMax)));
  const { asset = [], page = [] } = Object.groupBy(
    ranked.filter((each) => kept.has(each)),
    ([path]) => (assetName.test(path) ? 'asset' : 'page'),
  );
  return [...page, ...asset].slice(0, pagesMax);
}
