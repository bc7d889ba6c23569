import { get as getHttp } from 'node:http';
import type { Pod } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import { readExposition, type Sample } from './exposition.ts';

/** A running pod with its address. */
export interface AddressedPod {
  readonly pod: Pod;
  readonly address: string;
}

/** Fetches a URL as text. Rejects on failure, or if the body is longer than `bytesMax`. */
export type FetchText = (
  url: string,
  limits: { readonly timeoutMs: number; readonly bytesMax: number },
) => Promise<string>;

export interface SeriesReaderOptions {
  readonly pods: () => readonly AddressedPod[];
  readonly fetchText: FetchText;
  readonly clock: World['clock'];
}

/** Limits on the metrics that the pods of a node can report. The excess is dropped. */
const responseBytesMax: number = 1024 * 1024;
const scrapeTimeoutMs = 2_000;
export const seriesPerPodMax = 200;
export const seriesPerNodeMax = 2_000;
const labelTextMax = 512;
/** Concurrent scrapes per namespace. */
const concurrentScrapesMax = 8;
/** No further pod is read after this time, so that the slow pods of one namespace do not delay the values of the others. */
const roundMsMax = 8_000;

/** Counter rates are averaged over this time. */
const rateWindowMs = 10_000;

interface Target {
  readonly namespace: string;
  readonly uid: string;
  readonly url: string;
}

interface Point {
  readonly value: number;
  readonly atMs: number;
}

/** The earlier values of each counter series, oldest first. */
type CounterHistory = ReadonlyMap<string, readonly Point[]>;

/** Scrapes the metrics of pods that have the `prometheus.io/scrape` annotation. */
export class SeriesReader {
  readonly #options: SeriesReaderOptions;
  /** By the uid of the pod. */
  #counted = new Map<string, CounterHistory>();

  constructor(options: SeriesReaderOptions) {
    this.#options = options;
  }

  /**
   * Never rejects; unresponsive pods are omitted. Each namespace is scraped separately and gets a fair share of series.
   */
  async read(): Promise<readonly agentV1.PodSeries[]> {
    const targets = this.#options.pods().flatMap((pod): readonly Target[] => {
      const url = urlOf(pod);
      const { namespace = '', uid = '' } = pod.pod.metadata;
      return url === undefined ? [] : [{ namespace, uid, url }];
    });
    const present = new Set(targets.map(({ uid }) => uid));
    for (const uid of this.#counted.keys()) if (!present.has(uid)) this.#counted.delete(uid);
    const namespaces = await Promise.all(
      [...Map.groupBy(targets, ({ namespace }) => namespace).values()].map((own) => this.#readNamespace(own)),
    );
    const wanted = namespaces.map((pods) => pods.reduce((sum, { series }) => sum + series.length, 0));
    const shares = fairShares(wanted, seriesPerNodeMax);
    return namespaces.flatMap((pods, at) => firstSeries(pods, shares[at] ?? 0));
  }

  async #readNamespace(waiting: Target[]): Promise<readonly agentV1.PodSeries[]> {
    const { clock } = this.#options;
    const untilMs = clock.monotonicMs() + roundMsMax;
    const read: agentV1.PodSeries[] = [];
    const scrape = async (): Promise<void> => {
      for (let next = waiting.shift(); next !== undefined && clock.monotonicMs() < untilMs; next = waiting.shift()) {
        const series = await this.#scrape(next.uid, next.url).catch(() => []);
        if (series.length > 0) read.push({ uid: next.uid, series: [...series] });
      }
    };
    await Promise.all(Array.from({ length: concurrentScrapesMax }, scrape));
    return read;
  }

  async #scrape(uid: string, url: string): Promise<readonly agentV1.Series[]> {
    const text = await this.#options.fetchText(url, { timeoutMs: scrapeTimeoutMs, bytesMax: responseBytesMax });
    const atMs = this.#options.clock.monotonicMs();
    const before = this.#counted.get(uid);
    const counted = new Map<string, readonly Point[]>();
    const series: agentV1.Series[] = [];
    for (const sample of readExposition(text)) {
      if (series.length >= seriesPerPodMax || counted.size >= seriesPerPodMax) break;
      const key = JSON.stringify([sample.name, sample.labels]);
      if (key.length > labelTextMax) continue;
      if (!sample.isCounter) {
        series.push({ name: sample.name, labels: sample.labels, value: sample.value });
        continue;
      }
      const points = [...(before?.get(key) ?? []), { value: sample.value, atMs }];
      counted.set(
        key,
        points.slice(
          Math.max(
            0,
            points.findLastIndex((point) => point.atMs <= atMs - rateWindowMs),
          ),
        ),
      );
      const value = growthPerSecond(points);
      if (value !== undefined) series.push({ name: rateName(sample), labels: sample.labels, value });
    }
    this.#counted.set(uid, counted);
    return series;
  }
}

/** Divides `total` with max-min fairness: an unused share goes to the others. */
function fairShares(wanted: readonly number[], total: number): readonly number[] {
  const shares = wanted.map(() => 0);
  let left = total;
  for (const [rank, [at, amount]] of [...wanted.entries()].sort((a, b) => a[1] - b[1]).entries()) {
    const share = Math.min(amount, Math.floor(left / (wanted.length - rank)));
    shares[at] = share;
    left -= share;
  }
  return shares;
}

function firstSeries(pods: readonly agentV1.PodSeries[], count: number): readonly agentV1.PodSeries[] {
  let left = count;
  return pods.flatMap(({ uid, series }) => {
    const kept = series.slice(0, left);
    left -= kept.length;
    return kept.length === 0 ? [] : [{ uid, series: kept }];
  });
}

function rateName({ name }: Sample): string {
  return name.replace(/_total$/, '');
}

/** Undefined with only one point. A decrease is treated as a counter reset. */
function growthPerSecond(points: readonly Point[]): number | undefined {
  const [first] = points;
  const last = points.at(-1);
  if (first === undefined || last === undefined || last.atMs <= first.atMs) return undefined;
  let growth = 0;
  for (const [at, { value }] of points.entries()) {
    const before = points[at - 1]?.value ?? value;
    growth += value >= before ? value - before : value;
  }
  return (growth * 1_000) / (last.atMs - first.atMs);
}

/** Always uses the pod's own address, so that annotations cannot direct the scrape to another host. */
function urlOf({ address, pod }: AddressedPod): string | undefined {
  const { annotations = {} } = pod.metadata;
  if (annotations['prometheus.io/scrape'] !== 'true') return undefined;
  const first = pod.spec.containers.flatMap(({ ports }) => ports ?? [])[0]?.containerPort;
  const port = Number(annotations['prometheus.io/port'] ?? first ?? 80);
  const path = annotations['prometheus.io/path'] ?? '/metrics';
  if (!Number.isInteger(port) || port < 1 || port > 65_535 || address === '') return undefined;
  const url = new URL(`http://${address}:${port}`);
  const [pathname = '', ...query] = path.split('?');
  url.pathname = pathname;
  url.search = query.join('?');
  return url.href;
}

/** Redirects are not followed. */
export const fetchText: FetchText = (url, { bytesMax, timeoutMs }) => {
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const signal = AbortSignal.timeout(timeoutMs);
  const request = getHttp(
    url,
    { signal, headers: { accept: 'text/plain;version=0.0.4' }, agent: false },
    (response) => {
      const parts: Buffer[] = [];
      let length = 0;
      response.on('error', reject);
      response.on('data', (part: Buffer) => {
        length += part.length;
        if (length > bytesMax) request.destroy(new Error(`${url} returned more than ${bytesMax} bytes`));
        parts.push(part);
      });
      response.on('end', () => {
        if (response.statusCode === 200) resolve(Buffer.concat(parts).toString());
        else reject(new Error(`${url} responded with status ${response.statusCode}`));
      });
    },
  );
  request.on('error', reject);
  return promise;
};
