import { type Compare, type Operation, prefixRange } from '@berth/store';
import type { StateReader } from './state-reader.ts';

const allocationsPrefix = '/berth/allocations/';
const text = new TextEncoder();

/** The number of random attempts before the whole pool is scanned. */
const drawsMax = 6;

/** The allocatable items, preferred ones first. The rest are kept for explicit requests as long as possible. */
export interface Candidates {
  readonly count: number;
  readonly preferred: number;
  at(index: number): string;
}

/**
 * A pool of items that each belong to at most one object. An allocation creates a key, conditional on its absence, in
 * the transaction that writes the owner. So two servers cannot allocate the same item, and a failed write leaks
 * nothing.
 */
export class AllocationPool {
  readonly #prefix: string;

  /** `name` in kebab-case, e.g. `cluster-ips`. */
  constructor(name: string) {
    this.#prefix = `${allocationsPrefix}${name}/`;
  }

  take(item: string, owner: string): { readonly compare: Compare; readonly put: Operation } {
    const key = this.#prefix + item;
    return {
      compare: { key, target: 'version', is: '=', version: 0 },
      put: { kind: 'put', key, value: text.encode(owner) },
    };
  }

  free(item: string): Operation {
    return { kind: 'delete', from: this.#prefix + item };
  }

  async isTaken(reader: StateReader, item: string): Promise<boolean> {
    return (await reader.get(this.#prefix + item)) !== undefined;
  }

  async taken(reader: StateReader): Promise<ReadonlySet<string>> {
    const keys = await reader.keys(prefixRange(this.#prefix));
    return new Set(keys.map((key) => key.slice(this.#prefix.length)));
  }

  /**
   * Picks a free candidate at random, so that servers rarely conflict; undefined if none is free. `also` holds the
   * items that the same write has already allocated.
   */
  async draw(
    reader: StateReader,
    candidates: Candidates,
    integer: (below: number) => number,
    also: ReadonlySet<string>,
  ): Promise<string | undefined> {
    for (let draw = 0; draw < drawsMax; draw += 1) {
      const item = candidates.at(integer(candidates.preferred));
      if (!also.has(item) && !(await this.isTaken(reader, item))) return item;
    }
    const taken = await this.taken(reader);
    for (let index = 0; index < candidates.count; index += 1) {
      const item = candidates.at(index);
      if (!also.has(item) && !taken.has(item)) return item;
    }
    return undefined;
  }
}
