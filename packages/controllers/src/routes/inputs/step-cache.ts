import { deepEqual, type Kind, resources } from '@berth/api';
import type { Resource } from '../../controller.ts';
import { namespaceOf, type RouteView } from './route-inputs.ts';
import { type Reader, ResourceReads, type Source } from './step-graph.ts';

/** A part of a compilation. Its result depends only on its key and on what it reads, and is never modified. */
export type Step<T> = (view: StepView, key: string) => T;

export interface StepView extends RouteView {
  /** Runs the step, unless everything that it read the last time is unchanged. */
  result<T>(step: Step<T>, key?: string): T;
  /** The namespaces that have an object of the resource. */
  namespacesWith(resource: Resource): readonly string[];
}

interface RunningView extends StepView {
  readonly previous: unknown;
}

/** A step that reuses parts of its last result. The new result must not depend on whether it had one. */
export function incremental<T>(step: (view: StepView, previous: T | undefined, key: string) => T): Step<T> {
  return (view, key) => step(view, (view as RunningView).previous as T | undefined, key);
}

/** For a step that returns plain data: if a new result equals the last one, the steps that read it do not run again. */
export function comparedByValue<T>(step: Step<T>, isEqual: (left: T, right: T) => boolean = deepEqual): Step<T> {
  return incremental((view, previous, key) => {
    const value = step(view, key);
    return previous !== undefined && isEqual(previous, value) ? previous : value;
  });
}

interface Read {
  readonly repeat: (view: StepView) => unknown;
  readonly value: unknown;
  /** Undefined in a proposed state. */
  readonly source: Source | undefined;
}

interface Entry extends Reader {
  value: unknown;
  /** In the order in which they happened: a read is repeated only if all earlier ones are unchanged. */
  reads: readonly Read[];
}

type ByStep<T> = Map<Step<unknown>, Map<string, T>>;

interface Cache {
  readonly entries: ByStep<Entry>;
  readonly resources: Map<Resource, ResourceReads>;
  /** The sources that may have no reader. */
  readonly unread: Set<Source>;
}

/** All views of one object cache return the same index of Ingresses, so all callers in a server share their results. */
const caches = new WeakMap<object, Cache>();

/** Whether a cached result depends on the list of the namespace's objects. */
export function isListed(view: RouteView, resource: Resource, namespace: string): boolean {
  return caches.get(view.of(resources.ingresses))?.resources.get(resource)?.isRead(`list ${namespace}`) === true;
}

/** Runs steps on one state of the cluster. Do not keep it across an `await`. */
export class StepPass implements StepView {
  readonly of: RouteView['of'];
  readonly #cache: Cache;
  readonly #proposed: ByStep<unknown> | undefined;

  /** With `proposed`, the steps read that state instead, and their results are not shared. */
  constructor(stored: RouteView, proposed?: RouteView) {
    const view = proposed ?? stored;
    const identity = stored.of(resources.ingresses);
    this.of = view.of.bind(view);
    this.#cache = caches.get(identity) ?? { entries: new Map(), resources: new Map(), unread: new Set() };
    caches.set(identity, this.#cache);
    this.#proposed = proposed && new Map();
    if (proposed === undefined) for (const reads of this.#cache.resources.values()) reads.update(stored);
  }

  result<T>(step: Step<T>, key = ''): T {
    const known = this.#cache.entries.get(step)?.get(key);
    if (this.#proposed === undefined)
      return (known?.isStale === false ? known : this.#refreshed(step, key, known)).value as T;
    const results = resultsOf(this.#proposed, step);
    if (!results.has(key))
      results.set(key, known?.reads.every(this.#isUnchanged) ? known.value : step(this.#recording(known, []), key));
    return results.get(key) as T;
  }

  namespacesWith(resource: Resource): readonly string[] {
    return [...(this.#readsOf(resource)?.namespaces(this) ?? new Set(this.of(resource).list().map(namespaceOf)))];
  }

  /** Forgets the results that `root` does not depend on, such as those of deleted objects. */
  dropUnused(root: Step<unknown>): void {
    const { entries, unread } = this.#cache;
    for (const source of unread) {
      unread.delete(source);
      if (source.readers.size === 0 && source !== entries.get(root)?.get('')) source.release();
    }
  }

  #refreshed(step: Step<unknown>, key: string, known: Entry | undefined): Entry {
    if (known?.reads.every(this.#isUnchanged)) return Object.assign(known, { isStale: false });
    const reads: Read[] = [];
    const value = step(this.#recording(known, reads), key);
    const entry = known ?? newEntry(this.#cache, step, key);
    replaceReads(this.#cache, entry, reads);
    return Object.assign(entry, { value, isStale: false });
  }

  #readsOf(resource: Resource): ResourceReads | undefined {
    if (this.#proposed !== undefined) return undefined;
    const reads = this.#cache.resources.get(resource) ?? new ResourceReads(this, resource);
    this.#cache.resources.set(resource, reads);
    return reads;
  }

  #recording(known: Entry | undefined, reads: Read[]): RunningView {
    const read = <T>(resource: Resource, name: string, repeat: (view: StepView) => T): T => {
      const value = repeat(this);
      reads.push({ repeat, value, source: this.#readsOf(resource)?.source(name) });
      return value;
    };
    const of = (kind: Kind | Resource) => {
      const resource = typeof kind === 'string' ? kind : kind.resource;
      return {
        get: (key: string) => read(resource, `get ${key}`, (view) => view.of(resource).get(key)),
        list: (namespace?: string) =>
          read(resource, namespace ? `list ${namespace}` : 'list', (view) => view.of(resource).list(namespace)),
      };
    };
    return {
      of: of as RouteView['of'],
      // A getter, because a result that refers to its view must not keep all earlier results in memory.
      get previous() {
        return known?.value;
      },
      namespacesWith: (resource) => read(resource, 'namespaces', (view) => view.namespacesWith(resource)),
      result: (step, key = '') => {
        const value = this.result(step, key);
        reads.push({
          repeat: (view) => view.result(step, key),
          value,
          source: this.#cache.entries.get(step)?.get(key),
        });
        return value;
      },
    };
  }

  readonly #isUnchanged = ({ repeat, value }: Read): boolean => isIdentical(repeat(this), value);
}

function resultsOf<T>(all: ByStep<T>, step: Step<unknown>): Map<string, T> {
  const results = all.get(step) ?? new Map<string, T>();
  all.set(step, results);
  return results;
}

function newEntry(cache: Cache, step: Step<unknown>, key: string): Entry {
  const entry: Entry = {
    value: undefined,
    reads: [],
    readers: new Set(),
    isStale: true,
    release() {
      cache.entries.get(step)?.delete(key);
      replaceReads(cache, entry, []);
    },
  };
  resultsOf(cache.entries, step).set(key, entry);
  cache.unread.add(entry);
  return entry;
}

function replaceReads({ unread }: Cache, entry: Entry, reads: readonly Read[]): void {
  const before = entry.reads;
  entry.reads = reads;
  if (before.length === reads.length && reads.every(({ source }, at) => source === before[at]?.source)) return;
  for (const { source } of before) if (source?.readers.delete(entry) && source.readers.size === 0) unread.add(source);
  for (const { source } of reads) source?.readers.add(entry);
}

/** The same value, or lists of the same values. Stored objects are frozen, so a changed object is another value. */
export function isIdentical(left: unknown, right: unknown): boolean {
  if (left === right) return true;
  return (
    Array.isArray(left) &&
    Array.isArray(right) &&
    left.length === right.length &&
    left.every((item, at) => item === right[at])
  );
}
