import type { Consistency, KeyRange, KeyValue, RangeResponse, Store } from '@berth/store';

/** Reads the state that a decision depends on, with one consistency level. */
export class StateReader {
  readonly #store: Store;
  readonly #consistency: Consistency;
  #used = false;

  constructor(store: Store, consistency: Consistency) {
    this.#store = store;
    this.#consistency = consistency;
  }

  /** Whether anything was read. A decision that read nothing need not be repeated on a newer state. */
  get used(): boolean {
    return this.#used;
  }

  /** Whether reads are linearizable rather than local. */
  get isNewest(): boolean {
    return this.#consistency.kind === 'linearizable';
  }

  async get(key: string): Promise<KeyValue | undefined> {
    this.#used = true;
    return (await this.#store.range({ from: key, consistency: this.#consistency })).kvs[0];
  }

  async range(range: KeyRange): Promise<RangeResponse> {
    this.#used = true;
    return await this.#store.range({ consistency: this.#consistency, ...range });
  }

  async keys(range: KeyRange): Promise<readonly string[]> {
    this.#used = true;
    const { kvs } = await this.#store.range({ keysOnly: true, consistency: this.#consistency, ...range });
    return kvs.map((kv) => kv.key);
  }
}
