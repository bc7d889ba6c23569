import type { agentV1 } from '@berth/wire';
import { changedKeys, type NetworkUpdate } from './network-update.ts';

/** Finds Services by terms, such as the addresses of their endpoints. An update visits only the changed Services. */
export class ServiceIndex {
  readonly #termsOf: (service: agentV1.ServiceEntry) => readonly string[];
  /** Only the Services that have a term. */
  readonly #entries = new Map<string, agentV1.ServiceEntry>();
  readonly #keys = new Map<string, string[]>();

  constructor(termsOf: (service: agentV1.ServiceEntry) => readonly string[]) {
    this.#termsOf = termsOf;
  }

  has(term: string): boolean {
    return this.#keys.has(term);
  }

  /** Ordered by key. */
  get(term: string): readonly agentV1.ServiceEntry[] {
    return (this.#keys.get(term) ?? []).sort().flatMap((key) => this.#entries.get(key) ?? []);
  }

  /** Returns the terms that the changed Services had or have. */
  update(update: Pick<NetworkUpdate, 'changed' | 'services'>): readonly string[] {
    const touched: string[] = [];
    for (const key of changedKeys(update, this.#entries)) {
      const [known, entry] = [this.#entries.get(key), update.services.get(key)];
      if (known === entry) continue;
      const [before, after] = [new Set(known && this.#termsOf(known)), new Set(entry && this.#termsOf(entry))];
      for (const term of before) {
        touched.push(term);
        if (after.has(term)) continue;
        const keys = this.#keys.get(term) ?? [];
        keys.splice(keys.indexOf(key), 1);
        if (keys.length === 0) this.#keys.delete(term);
      }
      for (const term of after.difference(before)) {
        touched.push(term);
        if (this.#keys.get(term)?.push(key) === undefined) this.#keys.set(term, [key]);
      }
      if (entry !== undefined && after.size > 0) this.#entries.set(key, entry);
      else this.#entries.delete(key);
    }
    return touched;
  }
}
