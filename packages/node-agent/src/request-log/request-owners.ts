import type { RouteSource } from '@berth/api';
import type { ProxySectionEntry } from '@berth/api/ingress';
import {
  type LoggedNamespace,
  type LoggedRelease,
  type RequestLogSettings,
  requestRetentionMs,
} from '@berth/api/requests';

/** What the log needs of the ingress section. */
export interface OwnerTable {
  readonly settings?: RequestLogSettings | undefined;
  readonly namespaces: readonly LoggedNamespace[];
  /** When the revision of each pod of a stack was created, by `NAMESPACE/POD`. */
  readonly revisions: Readonly<Record<string, number>>;
}

export function ownerTable(entries: readonly ProxySectionEntry[]): OwnerTable {
  const revisions = entries.flatMap((entry) =>
    entry.kind === 'endpoints' && Array.isArray(entry.endpoints)
      ? [...entry.endpoints, ...(entry.previews ?? [])].flatMap(({ pod, revisionMs }) =>
          revisionMs === undefined ? [] : [[`${entry.service.namespace}/${pod}`, revisionMs] as const],
        )
      : [],
  );
  return {
    settings: entries.find((entry) => entry.kind === 'requestLog'),
    namespaces: entries.filter((entry) => entry.kind === 'loggedNamespace'),
    revisions: Object.fromEntries(revisions),
  };
}

/** To whom the requests of one backend belong. */
export interface RequestOwner {
  readonly namespace: Pick<LoggedNamespace, 'name' | 'uid'>;
  readonly source: RouteSource;
  readonly stack: string | undefined;
  /** `KIND/NAME`. */
  readonly route: string;
  readonly service: string;
}

/** An old worker finishes its requests within an hour, also for a route or a pod that is gone. */
const goneMemoryMs = 2 * 3_600_000;
/** A namespace keeps the beginnings of this many releases. */
const marksMax = 500;

interface KnownNamespace extends Omit<LoggedNamespace, 'stacks'> {
  /** Also has the releases whose records the stack no longer keeps. */
  readonly marks: readonly LoggedRelease[];
  /** By `keyOf`: when this node learned that a release has served. Without an entry, it had served before. */
  readonly servedMs?: Readonly<Record<string, number>>;
}

/** `goneMs` is the time of the first table that lacked the value. */
type Remembered<T> = readonly (readonly [key: string, entry: { readonly value: T; readonly goneMs?: number }])[];

/** A map that keeps a value for some time after it has left the table. */
class Memory<T> extends Map<string, Remembered<T>[number][1]> {
  extend(values: readonly (readonly [string, T])[]): void {
    for (const [key, value] of values) if (!this.has(key)) this.set(key, { value });
  }

  replace(values: readonly (readonly [string, T])[], nowMs: number, memoryMs: number): void {
    for (const [key, { goneMs = nowMs, value }] of this)
      if (goneMs < nowMs - memoryMs) this.delete(key);
      else this.set(key, { value, goneMs });
    for (const [key, value] of values) this.set(key, { value });
  }
}

export interface StoredOwners {
  readonly settings?: RequestLogSettings | undefined;
  readonly namespaces: Remembered<KnownNamespace>;
  /** By `UID/KIND/NAME` of the route. */
  readonly stacks: Remembered<string>;
  readonly revisions: Remembered<number>;
}

/** The namespaces, stacks and releases as of the lines that are read next. */
export class RequestOwners {
  settings: RequestLogSettings | undefined;
  readonly #namespaces: Memory<KnownNamespace>;
  readonly #stacks: Memory<string>;
  readonly #revisions: Memory<number>;

  constructor(stored: StoredOwners | undefined) {
    this.settings = stored?.settings;
    this.#namespaces = new Memory(stored?.namespaces);
    this.#stacks = new Memory(stored?.stacks);
    this.#revisions = new Memory(stored?.revisions);
  }

  /** Adds what is unknown, and changes nothing. The waiting lines may be of the time before or after the new table. */
  extend(table: OwnerTable, nowMs: number): void {
    // Only a proxy whose log was on has written lines.
    if (this.settings?.isOff !== false) this.settings = table.settings;
    this.#namespaces.extend(this.#namespacesOf(table, nowMs));
    this.#stacks.extend(stacksOf(table));
    this.#revisions.extend(Object.entries(table.revisions));
  }

  replace(table: OwnerTable, nowMs: number): void {
    this.settings = table.settings ?? this.settings;
    this.#namespaces.replace(this.#namespacesOf(table, nowMs), nowMs, requestRetentionMs);
    this.#stacks.replace(stacksOf(table), nowMs, goneMemoryMs);
    this.#revisions.replace(Object.entries(table.revisions), nowMs, goneMemoryMs);
  }

  #namespacesOf(table: OwnerTable, nowMs: number): readonly (readonly [string, KnownNamespace])[] {
    return table.namespaces.map(({ kind, name, releases, uid }) => {
      const before = this.#namespaces.get(name)?.value;
      const all = [...(before?.uid === uid ? before.marks : []), ...releases];
      const distinct = new Map(all.map((each) => [keyOf(each), each]));
      const marks = [...distinct.values()].filter(({ beganMs }) => beganMs > nowMs - requestRetentionMs);
      const servedMs = before?.uid === uid ? servedTimes(before, releases, nowMs) : {};
      return [name, { kind, name, uid, releases, marks: marks.slice(-marksMax), servedMs }];
    });
  }

  /** `target` is that of a `LoggedRequest`. Undefined if it names no known namespace. */
  ownerOf(target: string): RequestOwner | undefined {
    const [name = '', kind = '', routeName = '', service = ''] = target.split('/');
    const namespace = this.#namespaces.get(name)?.value;
    const route = `${kind}/${routeName}`;
    const source = { kind, namespace: name, name: routeName };
    return (
      namespace && { namespace, source, stack: this.#stacks.get(`${namespace.uid}/${route}`)?.value, route, service }
    );
  }

  /**
   * A replica belongs to the latest release that had served when the request began, unless a later one has created its
   * revision. So old replicas keep their release during a rollout, after its failure, and for their last long requests.
   * The proxy's own answers belong to the latest.
   */
  releaseOf({ namespace, stack }: RequestOwner, replica: string, requestMs: number): number | undefined {
    const revisionMs = this.#revisions.get(`${namespace.name}/${replica}`)?.value ?? Number.POSITIVE_INFINITY;
    const { releases = [], servedMs = {} } = this.#namespaces.get(namespace.name)?.value ?? {};
    const hadServed = (each: LoggedRelease) => each.hasServed && (servedMs[keyOf(each)] ?? 0) <= requestMs;
    return releases.findLast((each) => each.stack === stack && (each.beganMs <= revisionMs || hadServed(each)))
      ?.release;
  }

  /** All requests to a replica that began from this time on have the same release. */
  settledMs({ namespace }: RequestOwner): number {
    return Math.max(0, ...Object.values(this.#namespaces.get(namespace.name)?.value.servedMs ?? {}));
  }

  /** The releases of the last days, and those that are recorded now. */
  releasesIn(uid: string | undefined): readonly LoggedRelease[] {
    const { marks = [], releases = [] } = this.#namespaces.values().find(({ value }) => value.uid === uid)?.value ?? {};
    return [...marks, ...releases];
  }

  get stored(): StoredOwners {
    const maps = { namespaces: [...this.#namespaces], stacks: [...this.#stacks], revisions: [...this.#revisions] };
    return { settings: this.settings, ...maps };
  }
}

function stacksOf({ namespaces }: OwnerTable): readonly (readonly [string, string])[] {
  return namespaces.flatMap(({ stacks, uid }) =>
    Object.entries(stacks).map(([route, stack]) => [`${uid}/${route}`, stack] as const),
  );
}

function keyOf({ beganMs, release, stack }: LoggedRelease): string {
  return `${stack} ${release} ${beganMs}`;
}

function servedTimes(
  before: KnownNamespace,
  releases: readonly LoggedRelease[],
  nowMs: number,
): Record<string, number> {
  const known = new Set(before.releases.filter(({ hasServed }) => hasServed).map(keyOf));
  const keys = releases.filter(({ hasServed }) => hasServed).map(keyOf);
  return Object.fromEntries(keys.map((key) => [key, known.has(key) ? (before.servedMs?.[key] ?? 0) : nowMs]));
}
