import type { Transition } from '@berth/registry';
import type { StoreEvent } from '@berth/store';

/** Encodes a watch event in one format, such as JSON or a one-row table. */
export interface EventFormat {
  /** Distinguishes formats that encode the same event differently. */
  readonly key: string;
  encode(transition: Transition): Buffer;
}

/**
 * The number of events whose encodings are cached. All watchers receive an event in the same event loop turn, so few
 * are enough.
 */
const eventsKept = 64;

/** Encodes each event once per format, regardless of the number of watchers. */
export class EventEncodings {
  readonly #kept = new Map<StoreEvent, Map<string, Buffer>>();
  #encoded = 0;

  /** The number of encodings so far, for tests. */
  get encoded(): number {
    return this.#encoded;
  }

  of(event: StoreEvent, transition: Transition, form: EventFormat): Buffer {
    const forms = this.#formsOf(event);
    const key = `${transition.type} ${form.key}`;
    let bytes = forms.get(key);
    if (bytes === undefined) {
      bytes = form.encode(transition);
      this.#encoded += 1;
      forms.set(key, bytes);
    }
    return bytes;
  }

  #formsOf(event: StoreEvent): Map<string, Buffer> {
    const known = this.#kept.get(event);
    if (known !== undefined) return known;
    const [oldest] = this.#kept.keys();
    if (this.#kept.size >= eventsKept && oldest !== undefined) this.#kept.delete(oldest);
    const forms = new Map<string, Buffer>();
    this.#kept.set(event, forms);
    return forms;
  }
}
