import { ApiError, internalError } from '@berth/api';
import { HistoryGoneError, type Selects, transitionOf } from '@berth/registry';
import type { Revision, StoreEvent, WatchEnd, WatchSink } from '@berth/store';
import type { StreamedResponse } from '../../http/response-stream.ts';
import type { EventEncodings } from './event-encoding.ts';
import type { WatchFormat } from './watch-format.ts';

export interface WatchStreamOptions {
  readonly response: StreamedResponse;
  readonly encodings: EventEncodings;
  readonly form: WatchFormat;
  readonly selects: Selects | undefined;
  readonly bookmarks: boolean;
  /** The revision that the client already has. */
  readonly start: Revision;
  /** The user may not see changes up to this revision. If there is one, the watch ends with 410 and the client lists again. */
  readonly hiddenUpTo?: number;
  /** Counts what was sent. */
  onSent(events: number): void;
  /** Called once, when the watch ends. */
  onEnd(reason: WatchEnd): void;
}

/**
 * Feeds one client from a store watch: filters events, encodes them once for all watchers, and drops a client that
 * falls behind.
 */
export class WatchStream implements WatchSink {
  readonly #options: WatchStreamOptions;
  /** The last revision that the client has been sent. */
  #lastRevision: Revision;
  #isExpired = false;

  constructor(options: WatchStreamOptions) {
    this.#options = options;
    this.#lastRevision = options.start;
  }

  /**
   * Writes the events of one revision together. They share a resourceVersion, so a client that received only some could
   * not resume the rest.
   */
  events(events: readonly StoreEvent[], revision: Revision): boolean {
    const { response, encodings, form, selects, hiddenUpTo = 0, onSent } = this.#options;
    const lines: Buffer[] = [];
    for (const event of events) {
      const transition = transitionOf(event, selects);
      if (transition !== undefined) lines.push(encodings.of(event, transition, form));
    }
    this.#isExpired ||= lines.length > 0 && revision <= hiddenUpTo;
    if (this.#isExpired) return false;
    if (lines.length > 0 && !response.offer(...lines)) return false;
    this.#lastRevision = revision;
    onSent(lines.length);
    return true;
  }

  bookmark(revision: Revision): boolean {
    const { response, form, bookmarks } = this.#options;
    this.#lastRevision = revision;
    return bookmarks ? response.offer(form.bookmark(revision)) : true;
  }

  /** Tells a client whose watch has timed out where to resume. */
  sendBookmark(): void {
    this.bookmark(this.#lastRevision);
  }

  end(reason: WatchEnd): void {
    const error = this.#isExpired ? expired() : errorOf(reason);
    if (error !== undefined) this.#options.response.offer(this.#options.form.error(error.status));
    this.#options.onEnd(this.#isExpired ? { kind: 'closed' } : reason);
  }
}

/** The error event that ends the stream. There is none at shutdown or for a client that is too slow. */
function errorOf(reason: WatchEnd): ApiError | undefined {
  switch (reason.kind) {
    case 'compacted':
      return expired();
    case 'failed':
      if (reason.error instanceof HistoryGoneError) return expired();
      return internalError('the watch was interrupted; watch again from the last resourceVersion seen', reason.error);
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
