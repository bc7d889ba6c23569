import { type ApiObject, isStored, type Kind, storedKind } from '@berth/api';

/** The kinds that are currently served: the built-in ones and those added at run time. */
export class KindDirectory {
  #all: readonly Kind[];
  #byResource!: ReadonlyMap<string, Kind>;
  #byPath!: ReadonlyMap<string, Kind>;
  readonly #listeners = new Set<(added: readonly Kind[]) => void>();

  constructor(kinds: readonly Kind[]) {
    this.#all = kinds;
    this.#index();
  }

  /** A new array after each change, so that derived values can detect that they are stale. */
  get all(): readonly Kind[] {
    return this.#all;
  }

  /**
   * Looks up the storage version of a resource such as `pods` or `deployments.apps`. Throws if the resource is not
   * served, which is a bug in the caller and not a client error.
   */
  of(resource: string): Kind {
    const kind = this.#byResource.get(resource);
    if (kind === undefined) throw new Error(`no kind has the resource ${JSON.stringify(resource)}`);
    return kind;
  }

  /** Looks up a kind by the segments of its URL; undefined if it is not served. */
  at(group: string, version: string, plural: string): Kind | undefined {
    return this.#byPath.get(pathOf(group, version, plural));
  }

  /** Serves another kind until the result is disposed. Throws if its path is in use. */
  add<T extends ApiObject>(kind: Kind<T>): Disposable {
    const added = [kind as Kind<ApiObject>];
    this.replace([], added);
    return { [Symbol.dispose]: () => this.replace(added, []) };
  }

  /** Replaces kinds atomically: a request sees either the old or the new ones. Throws if a path is in use. */
  replace(before: readonly Kind[], after: readonly Kind[]): void {
    const replaced = new Set(before);
    const others = this.#all.filter((kind) => !replaced.has(kind));
    for (const { group, version, plural, apiVersion } of after)
      if (others.some((other) => other.plural === plural && other.version === version && other.group === group))
        throw new Error(`${apiVersion} already has a kind with the plural ${plural}`);
    if (after.length === 0 && others.length === this.#all.length) return;
    this.#all = [...others, ...after];
    this.#index();
    for (const listener of this.#listeners) listener(after);
  }

  /** Called after each change with the kinds that are new. */
  onChange(listener: (added: readonly Kind[]) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => this.#listeners.delete(listener) };
  }

  /** Memoizes a value derived from all kinds. It is computed on first use and again after each change. */
  derived<T>(make: (kinds: readonly Kind[]) => T): () => T {
    let made: { readonly of: readonly Kind[]; readonly value: T } | undefined;
    return () => {
      if (made?.of !== this.#all) made = { of: this.#all, value: make(this.#all) };
      return made.value;
    };
  }

  #index(): void {
    const versions = [...this.#all].sort((left, right) => Number(isStored(left)) - Number(isStored(right)));
    this.#byResource = new Map(versions.map((kind) => [kind.resource, storedKind(kind)]));
    this.#byPath = new Map(this.#all.map((kind) => [pathOf(kind.group, kind.version, kind.plural), kind]));
  }
}

function pathOf(group: string, version: string, plural: string): string {
  return `${group}/${version}/${plural}`;
}
