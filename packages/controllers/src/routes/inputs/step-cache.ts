import { completed, deepEqual, type Kind, type Resumable, resources } from '@berth/api';
import type { Resource } from '../../controller.ts';
import { type CompilerPorts, portsOf } from './compiler-ports.ts';
import { namespaceOf, type RouteView } from './route-inputs.ts';
import { type Reader, ResourceReads, type Source } from './step-graph.ts';
import type { StepSlices } from './step-slices.ts';

/** A part of a compilation. Its result depends only on its key and on what it reads, and is never modified. */
export interface Step<T> {
  (view: StepView, key: string): T;
  readonly whenStopped?: Step<T>;
}

/** A step that compiles one object. If it takes too long, `whenStopped` gives its result until its inputs change. */
export function stoppable<T>(step: Step<T>, whenStopped: Step<T>): Step<T> {
  return Object.assign((view: StepView, key: string) => step(view, key), { whenStopped });
}

export interface StepView extends RouteView {
  /** Runs the step, unless everything that it read the last time is unchanged. */
  result<T>(step: Step<T>, key?: string): T;
  /** The namespaces that have an object of the resource. */
  namespacesWith(resource: Resource): readonly string[];
}

interface RunningView extends StepView {
  readonly previous: unknown;
  readonly slices: StepSlices | undefined;
  readonly ports: CompilerPorts | undefined;
}

/** A step that reuses parts of its last result. The new result must not depend on whether it had one. */
export function incremental<T>(step: (view: StepView, previous: T | undefined, key: string) => T): Step<T> {
  return (view, key) => step(view, (view as RunningView).previous as T | undefined, key);
}

/**
 * An incremental step that can end a slice at each `yield`. It must do all its reads before the first one. The next slice
 * repeats only those, and continues the work if they are unchanged.
 */
export function resumable<T>(step: (view: StepView, previous: T | undefined) => Resumable<T>): Step<T> {
  return incremental((view, previous) => {
    const [work, { slices }] = [step(view, previous), view as RunningView];
    const first = work.next();
    if (first.done === true) return first.value;
    return slices === undefined ? completed(work) : slices.resume(step, work);
  });
}

/** For a step that returns plain data: if a new result equals the last one, the steps that read it do not run again. */
export function comparedByValue<T>(step: Step<T>, isEqual: (left: T, right: T) => boolean = deepEqual): Step<T> {
  return incremental((view, previous, key) => {
    const value = step(view, key);
    return previous !== undefined && isEqual(previous, value) ? previous : value;
  });
}

export interface Read {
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
  /** Counts the changes of what steps have read. */
  changes: number;
  /** Still set if a slice was terminated while it stored a result. The graph is then built again. */
  isWriting: boolean;
}

/** All views of one object cache return the same index of Ingresses, so all callers in a server share their results. */
const caches = new WeakMap<object, Cache>();

/** Whether a cached result depends on the list of the namespace's objects. */
export function isListed(view: RouteView, resource: Resource, namespace: string): boolean {
  return caches.get(view.of(resources.ingresses))?.resources.get(resource)?.isRead(`list ${namespace}`) === true;
}

/** Runs steps on one state of the cluster. Only one with a proposed state may be kept across an `await`. */
export class StepPass implements StepView {
  readonly of: RouteView['of'];
  readonly ports: CompilerPorts | undefined;
  #slices: StepSlices | undefined;
  readonly #cache: Cache;
  readonly #proposed: ByStep<unknown> | undefined;

  /** With `proposed`, the steps read that state instead, and their results are not shared. */
  constructor(stored: RouteView, proposed?: RouteView) {
    const view = proposed ?? stored;
    const identity = stored.of(resources.ingresses);
    this.of = view.of.bind(view);
    this.ports = portsOf(stored);
    const known = caches.get(identity);
    this.#cache =
      known?.isWriting === false
        ? known
        : { entries: new Map(), resources: new Map(), unread: new Set(), changes: 0, isWriting: false };
    caches.set(identity, this.#cache);
    this.#proposed = proposed && new Map();
    if (proposed === undefined)
      for (const reads of this.#cache.resources.values()) this.#cache.changes += Number(reads.update(stored));
  }

  result<T>(step: Step<T>, key = ''): T {
    if (!this.has(step, key)) this.#refresh(step, key);
    return (
      this.#proposed === undefined ? this.#cache.entries.get(step)?.get(key)?.value : this.#proposed.get(step)?.get(key)
    ) as T;
  }

  /** Whether `result` needs no work. */
  has(step: Step<unknown>, key = ''): boolean {
    if (this.#proposed !== undefined) return this.#proposed.get(step)?.has(key) === true;
    return this.#cache.entries.get(step)?.get(key)?.isStale === false;
  }

  /** Works on the step for one slice, and returns whether its result is known. */
  advance(slices: StepSlices, step: Step<unknown>, key = ''): boolean {
    if (this.has(step, key)) return true;
    this.#slices = slices;
    try {
      slices.run(this.#cache.changes, () => this.result(step, key));
    } finally {
      this.#slices = undefined;
    }
    return this.has(step, key);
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

  #refresh(step: Step<unknown>, key: string): void {
    const known = this.#cache.entries.get(step)?.get(key);
    const reads: Read[] = [];
    const { whenStopped } = step;
    this.#slices?.begin({
      key,
      reads,
      stop:
        whenStopped &&
        ((unfinished) => {
          this.#slices = undefined;
          const all = unfinished.flatMap((each) => each.reads);
          this.#store(step, key, whenStopped(this.#recording(known, all), key), all);
        }),
      abandon: () => {
        for (const { source } of reads) if (source !== undefined) this.#cache.unread.add(source);
      },
    });
    // A step that is stopped during this check must depend on the reads so far.
    const isSame = known?.reads.every((read) => this.#isUnchanged(read) && reads.push(read) > 0);
    reads.length = 0;
    if (known !== undefined && isSame) this.#store(step, key, known.value, known.reads);
    else this.#store(step, key, step(this.#recording(known, reads), key), reads);
    this.#slices?.end();
  }

  #store(step: Step<unknown>, key: string, value: unknown, reads: readonly Read[]): void {
    const cache = this.#cache;
    if (this.#proposed !== undefined) {
      resultsOf(this.#proposed, step).set(key, value);
      return;
    }
    const { isWriting } = cache;
    cache.isWriting = true;
    const entry = cache.entries.get(step)?.get(key) ?? newEntry(cache, step, key);
    if (reads !== entry.reads) replaceReads(cache, entry, reads);
    Object.assign(entry, { value, isStale: false });
    cache.isWriting = isWriting;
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
      ports: this.ports,
      slices: this.#slices,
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
