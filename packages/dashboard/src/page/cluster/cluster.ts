import { type KindName, type ObjectOf, pathOfKind } from './kinds.ts';
import { LiveObjects } from './live-objects.ts';
import type { Detail } from './object-pages.ts';
import type { ObjectSource } from './object-source.ts';
import { PastObjects } from './past-objects.ts';

/** The present, or a time in the retained history. */
export type Moment = { readonly kind: 'now' } | { readonly kind: 'past'; readonly atMs: number };

/** The number of past states cached for each kind, so that dragging the time slider back and forth is fast. */
const pastMax = 12;

/** The cached objects of one API path. */
class KnownObjects<K extends KindName> {
  readonly #path: string;
  readonly #detail: Detail;
  readonly #live: LiveObjects<ObjectOf<K>>;
  readonly #past = new Map<number, PastObjects<ObjectOf<K>>>();
  #latest: ObjectSource<ObjectOf<K>>;

  constructor(path: string, detail: Detail) {
    this.#path = path;
    this.#detail = detail;
    this.#live = new LiveObjects(path, detail);
    this.#latest = this.#live;
  }

  /** The previous objects stay visible until a past state has loaded. */
  at(moment: Moment): ObjectSource<ObjectOf<K>> {
    this.#latest = moment.kind === 'now' ? this.#live : this.#pastAt(moment.atMs);
    return this.#latest;
  }

  stop(): void {
    this.#live.stop();
  }

  #pastAt(atMs: number): PastObjects<ObjectOf<K>> {
    const known = this.#past.get(atMs);
    if (known !== undefined) return known;
    const past = new PastObjects<ObjectOf<K>>(this.#path, this.#detail, atMs, this.#latest.read().items);
    this.#past.set(atMs, past);
    const [oldest] = this.#past.keys();
    if (this.#past.size > pastMax && oldest !== undefined) this.#past.delete(oldest);
    return past;
  }
}

type KnownKinds = { [K in KindName]?: Map<string, KnownObjects<K>> };

/** The page's cache of cluster objects. */
export class Cluster {
  readonly #known: KnownKinds = {};

  /** The source for all objects of a kind, in one namespace or in all. */
  source<K extends KindName>(
    kind: K,
    namespace: string | undefined,
    moment: Moment,
    detail: Detail = 'whole',
  ): ObjectSource<ObjectOf<K>> {
    const path = pathOfKind(kind, namespace);
    const key = `${detail} ${path}`;
    const ofKind: Map<string, KnownObjects<K>> = this.#known[kind] ?? new Map<string, KnownObjects<K>>();
    this.#known[kind] = ofKind as KnownKinds[K];
    const known = ofKind.get(key) ?? new KnownObjects<K>(path, detail);
    ofKind.set(key, known);
    return known.at(moment);
  }

  stop(): void {
    for (const ofKind of Object.values(this.#known)) for (const known of ofKind.values()) known.stop();
  }
}
