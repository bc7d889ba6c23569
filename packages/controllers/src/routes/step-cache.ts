import { type Kind, resources } from '@berth/api';
import type { Resource } from '../controller.ts';
import type { RouteView } from './route-inputs.ts';

/** A part of a compilation. Its result depends only on its key and on what it reads, and is never modified. */
export type Step<T> = (view: StepView, key: string) => T;

export interface StepView extends RouteView {
  /** Runs the step, unless everything that it read the last time is unchanged. */
  result<T>(step: Step<T>, key?: string): T;
}

interface Read {
  readonly repeat: (view: StepView) => unknown;
  readonly value: unknown;
}

interface Entry {
  readonly value: unknown;
  /** In the order in which they happened: a read is repeated only if all earlier ones are unchanged. */
  readonly reads: readonly Read[];
  /** The last pass in which the value was current. */
  pass: symbol;
}

type Entries = Map<Step<unknown>, Map<string, Entry>>;

/** All views of one object cache return the same index of Ingresses, so all callers in a server share their results. */
const caches = new WeakMap<object, Entries>();

/** Runs steps on one state of the cluster. Do not keep it across an `await`. */
export class StepPass implements StepView {
  readonly of: RouteView['of'];
  readonly #id = Symbol('pass');
  readonly #shared: Entries;
  readonly #own: Entries;

  /** With `proposed`, the steps read that state instead, and their results are not shared. */
  constructor(stored: RouteView, proposed?: RouteView) {
    const view = proposed ?? stored;
    const identity = stored.of(resources.ingresses);
    this.of = view.of.bind(view);
    this.#shared = caches.get(identity) ?? new Map();
    this.#own = proposed === undefined ? this.#shared : new Map();
    caches.set(identity, this.#shared);
  }

  result<T>(step: Step<T>, key = ''): T {
    const known = this.#own.get(step)?.get(key) ?? this.#shared.get(step)?.get(key);
    if (known !== undefined && (known.pass === this.#id || known.reads.every(this.#isUnchanged))) {
      known.pass = this.#id;
      return known.value as T;
    }
    const reads: Read[] = [];
    const value = step(recordingView(this, reads), key);
    this.#own.set(step, (this.#own.get(step) ?? new Map<string, Entry>()).set(key, { value, reads, pass: this.#id }));
    return value;
  }

  /** Forgets the results that this pass has not used, such as those of deleted objects. */
  dropUnused(): void {
    for (const entries of this.#own.values())
      for (const [key, { pass }] of entries) if (pass !== this.#id) entries.delete(key);
  }

  readonly #isUnchanged = ({ repeat, value }: Read): boolean => isIdentical(repeat(this), value);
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

function recordingView(source: StepView, reads: Read[]): StepView {
  const read = <T>(repeat: (view: StepView) => T): T => {
    const value = repeat(source);
    reads.push({ repeat, value });
    return value;
  };
  const of = (kind: Kind | Resource) => {
    const resource = typeof kind === 'string' ? kind : kind.resource;
    return {
      get: (key: string) => read((view) => view.of(resource).get(key)),
      list: (namespace?: string) => read((view) => view.of(resource).list(namespace)),
    };
  };
  return { of: of as RouteView['of'], result: (step, key) => read((view) => view.result(step, key)) };
}
