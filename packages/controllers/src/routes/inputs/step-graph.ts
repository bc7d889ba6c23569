import type { Resource } from '../../controller.ts';
import { splitKey } from '../../object-key.ts';
import { namespaceOf, type RouteView } from './route-inputs.ts';

/** Something that steps read: an object, a list, or the result of another step. */
export interface Source {
  readonly readers: Set<Reader>;
  /** Removes it from the graph, once nothing reads it. */
  release(): void;
}

export interface Reader extends Source {
  /** One of its sources may have changed. Then its own readers are stale too. */
  isStale: boolean;
}

/** The index of a server's cache records its recent changes. For other indexes, all reads are repeated. */
interface ChangeLog {
  readonly version?: number;
  changedSince?(version: number): readonly string[] | undefined;
}

function markReaders(source: Source | undefined): void {
  for (const reader of source?.readers ?? []) {
    if (reader.isStale) continue;
    reader.isStale = true;
    markReaders(reader);
  }
}

/** Knows which steps have read which objects of one resource. */
export class ResourceReads {
  readonly #resource: Resource;
  /** By `get KEY`, `list NAMESPACE`, `list` or `namespaces`. */
  readonly #sources = new Map<string, Source>();
  #index: ChangeLog | undefined;
  #version = 0;
  #namespaces: ReadonlySet<string> | undefined;

  constructor(view: RouteView, resource: Resource) {
    this.#resource = resource;
    this.update(view);
  }

  source(name: string): Source {
    const source = this.#sources.get(name) ?? { readers: new Set(), release: () => this.#sources.delete(name) };
    this.#sources.set(name, source);
    return source;
  }

  isRead(name: string): boolean {
    return this.#sources.has(name);
  }

  namespaces(view: RouteView): ReadonlySet<string> {
    this.#namespaces ??= new Set(view.of(this.#resource).list().map(namespaceOf));
    return this.#namespaces;
  }

  /** Marks the steps that have read what has changed since the last call. Returns whether there is one. */
  update(view: RouteView): boolean {
    const objects = view.of(this.#resource);
    const index = objects as ChangeLog;
    if (index === this.#index && index.version === this.#version) return false;
    const keys = index === this.#index ? index.changedSince?.(this.#version) : undefined;
    this.#index = index;
    this.#version = index.version ?? 0;
    if (keys === undefined) {
      this.#namespaces = undefined;
      for (const source of this.#sources.values()) markReaders(source);
    }
    let isRead = keys === undefined;
    for (const key of keys ?? []) {
      const { namespace = '' } = splitKey(key);
      for (const name of [`get ${key}`, `list ${namespace}`, 'list']) {
        isRead ||= this.isRead(name);
        markReaders(this.#sources.get(name));
      }
      if (this.#namespaces === undefined || this.#namespaces.has(namespace) === objects.list(namespace).length > 0)
        continue;
      this.#namespaces = undefined;
      markReaders(this.#sources.get('namespaces'));
    }
    return isRead;
  }
}
