import { ApiError, internalError } from '@berth/api';
import { HistoryGoneError, type Selects, transitionOf } from '@berth/registry';
import type { Revision, StoreEvent, WatchEnd, WatchSink } from '@berth/store';
import type { EventEncodings } from './event-encoding.ts';
import type { StreamedResponse } from './response-stream.ts';
import type { WatchForm } from './watch-form.ts';

export interface WatchStreamOptions {
  readonly response: StreamedResponse;
  readonly encodings: EventEncodings;
  readonly form: WatchForm;
  readonly selects: Selects | undefined;
  readonly bookmarks: boolean;
  /** What the client has already. */
  readonly start: Revision;
  /** The user may not see changes up to this revision. If there is one, the watch ends with 410 and the client lists again. */
  readonly hiddenUpTo?: number;
  /** Counts what was sent. */
  onSent(events: number): void;
  /** Last call. */
  onEnd(reason: WatchEnd): void;
}

/** Feeds one client from the watch of the store: selects, encodes (once for all watchers), and never lets it fall far behind. */
export class WatchStream implements WatchSink {
  readonly #options: WatchStreamOptions;
  /** How far the client has come. */
  #place: Revision;
  #isExpired = false;

  constructor(options: WatchStreamOptions) {
    this.#options = options;
    this.#place = options.start;
  }

  /**
   * Changes of one revision go in one piece: a client that had half of them when its connection broke could not ask for the other half, since all
   * have the same resourceVersion.
   */
  events(events: readonly StoreEvent[], revision: Revision): boolean {
    const { response, encodings, form, selects, hiddenUpTo = 0, onSent } = this.#options;
    const lines = events.flatMap((event) => {
      const transition = transitionOf(event, selects);
      return transition === undefined ? [] : [encodings.of(event, transition, form)];
    });
    this.#isExpired ||= lines.length > 0 && revision <= hiddenUpTo;
    if (this.#isExpired) return false;
    if (lines.length > 0 && !response.offer(...lines)) return false;
    this.#place = revision;
    onSent(lines.length);
    return true;
  }

  bookmark(revision: Revision): boolean {
    const { response, form, bookmarks } = this.#options;
    this.#place = revision;
    return bookmarks ? response.offer(form.bookmark(revision)) : true;
  }

  /** Tells a client whose time is up where to go on. */
  sayPlace(): void {
    this.bookmark(this.#place);
  }

  end(reason: WatchEnd): void {
    const error = this.#isExpired ? expired() : refusalOf(reason);
    if (error !== undefined) this.#options.response.offer(this.#options.form.error(error.status));
    this.#options.onEnd(this.#isExpired ? { kind: 'closed' } : reason);
  }
}

/** What the client is told before the stream ends; nothing when the server closes or the client was too slow to be told anything. */
function refusalOf(reason: WatchEnd): ApiError | undefined {
  switch (reason.kind) {
    case 'compacted':
      return expired();
    case 'failed':
      if (reason.error instanceof HistoryGoneError) return expired();
      return internalError('the watch broke off; watch again from the last resourceVersion seen', reason.error);
    case 'slow':
    case 'closed':
      return undefined;
    default:
      return reason satisfies never;
  }
}

function expired(): ApiError {
  return new ApiError('Expired', 'The resourceVersion for the provided watch is too old.');
}
