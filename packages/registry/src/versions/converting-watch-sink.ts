import type { Kind } from '@berth/api';
import type { KeyValue, Revision, StoreEvent, WatchEnd, WatchSink } from '@berth/store';
import { convertAll, convertNow } from './convert-objects.ts';

/** The maximum number of events that wait for conversion. Beyond it, the watcher counts as too slow. */
const waitingMax = 10_000;

/** Caches converted events, so that all watchers of one version share them. */
const convertedByEvent = new WeakMap<StoreEvent, WeakMap<Kind, StoreEvent>>();

/**
 * Converts store events for a watcher of a version other than the storage version. Order is preserved: while a
 * conversion webhook is called, later events wait.
 */
export class ConvertingWatchSink implements WatchSink {
  readonly #kind: Kind;
  readonly #sink: WatchSink;
  #last: Promise<void> = Promise.resolve();
  #waiting = 0;
  #isOver = false;

  constructor(kind: Kind, sink: WatchSink) {
    this.#kind = kind;
    this.#sink = sink;
  }

  events(events: readonly StoreEvent[], revision: Revision): boolean {
    if (this.#isOver) return false;
    if (this.#waiting === 0) {
      const converted = events.map((event) => convertEventNow(this.#kind, event));
      if (converted.every((event) => event !== undefined)) return this.#sink.events(converted, revision);
    }
    if (this.#waiting + events.length > waitingMax) return false;
    this.#afterwards(events.length, async () => {
      await convertAll(this.#kind, events.flatMap(valuesOf));
      const converted = events.map((event) => convertEventNow(this.#kind, event) ?? event);
      if (!this.#sink.events(converted, revision)) this.#finish({ kind: 'slow' });
    });
    return true;
  }

  bookmark(revision: Revision): boolean {
    if (this.#isOver) return false;
    if (this.#waiting === 0) return this.#sink.bookmark?.(revision) ?? true;
    this.#afterwards(1, async () => {
      this.#sink.bookmark?.(revision);
    });
    return true;
  }

  end(reason: WatchEnd): void {
    if (this.#waiting === 0) this.#finish(reason);
    else this.#afterwards(1, async () => this.#finish(reason));
  }

  #afterwards(count: number, run: () => Promise<void>): void {
    this.#waiting += count;
    this.#last = this.#last.then(async () => {
      try {
        if (!this.#isOver) await run();
      } catch (error) {
        this.#finish({ kind: 'failed', error: error instanceof Error ? error : new Error(String(error)) });
      } finally {
        this.#waiting -= count;
      }
    });
  }

  #finish(reason: WatchEnd): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#sink.end(reason);
  }
}

function valuesOf(event: StoreEvent): readonly KeyValue[] {
  return [...(event.kind === 'put' ? [event.kv] : []), ...(event.previous === undefined ? [] : [event.previous])];
}

/** Undefined if a conversion webhook must be called first. */
function convertEventNow(kind: Kind, event: StoreEvent): StoreEvent | undefined {
  const known = convertedByEvent.get(event)?.get(kind);
  if (known !== undefined) return known;
  const converted = convert(kind, event);
  if (converted === undefined) return undefined;
  const versions = convertedByEvent.get(event) ?? new WeakMap<Kind, StoreEvent>();
  versions.set(kind, converted);
  convertedByEvent.set(event, versions);
  return converted;
}

function convert(kind: Kind, event: StoreEvent): StoreEvent | undefined {
  const previous = event.previous === undefined ? undefined : convertNow(kind, event.previous);
  if (event.previous !== undefined && previous === undefined) return undefined;
  if (event.kind === 'delete') return { ...event, previous };
  const kv = convertNow(kind, event.kv);
  return kv === undefined ? undefined : { ...event, kv, previous };
}
