import { defaultRetention, segmentBytesOf } from '../retention.ts';

/** A segment of the retained history. Its records refer to nothing older than `from`, its first revision. */
export interface HistorySegment {
  readonly from: number;
  /** Size of its remaining records. */
  readonly bytes: number;
  /** Size of all records ever written to it. */
  readonly written: number;
}

/**
 * The retained history as a list of segments. Everything before a segment boundary can be deleted without reading it,
 * because later records do not refer to it. Boundaries are not part of the replicated state, but are the same on all
 * members with the same retention. History from versions without segments counts as one segment.
 */
export class HistorySegments {
  readonly #segmentBytes: number;
  #segments: HistorySegment[];
  #bytes: number;

  /** `known` is ignored unless its sizes add up to `bytes`, the size of all records. */
  constructor(
    known: readonly HistorySegment[],
    bytes: number,
    segmentBytes: number = segmentBytesOf(defaultRetention),
  ) {
    this.#segmentBytes = segmentBytes;
    this.#segments = sum(known) === bytes && known.length > 0 ? [...known] : [{ from: 0, bytes, written: bytes }];
    this.#bytes = bytes;
  }

  /** Ascending. */
  get all(): readonly HistorySegment[] {
    return this.#segments;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the start of the segment for the next record, `revision`. Starts a new segment if the last one is full. */
  at(revision: number): number {
    if (this.#last.written >= this.#segmentBytes) this.#segments.push({ from: revision, bytes: 0, written: 0 });
    return this.#last.from;
  }

  /** A record was written. */
  add(bytes: number): void {
    const { from, bytes: before, written } = this.#last;
    this.#segments[this.#segments.length - 1] = { from, bytes: before + bytes, written: written + bytes };
    this.#bytes += bytes;
  }

  /**
   * The first segment boundary after which the records take at most `most` bytes, provided that they take at least
   * `least`.
   */
  keeping(least: number, most: number): number | undefined {
    let left = this.#bytes;
    for (const { from, bytes } of this.#segments) {
      if (left <= most) return left >= least ? from : undefined;
      left -= bytes;
    }
    return undefined;
  }

  /** The last segment boundary at or before `revision`. */
  beginningUpTo(revision: number): number {
    return this.#segments.findLast(({ from }) => from <= revision)?.from ?? 0;
  }

  /** Size of the records before a segment boundary. */
  bytesBelow(beginning: number): number {
    return sum(this.#segments.filter(({ from }) => from < beginning));
  }

  /** Records that the oldest `bytes` were deleted. */
  deleted(bytes: number): void {
    let left = Math.min(bytes, this.#bytes);
    this.#bytes -= left;
    this.#segments = this.#segments.map((segment) => {
      const gone = Math.min(left, segment.bytes);
      left -= gone;
      return { ...segment, bytes: segment.bytes - gone };
    });
  }

  /** Drops the segments before a boundary. */
  endBelow(beginning: number): void {
    this.deleted(this.bytesBelow(beginning));
    this.#segments = this.#segments.filter(({ from }) => from >= beginning);
  }

  get #last(): HistorySegment {
    return this.#segments.at(-1) as HistorySegment;
  }
}

function sum(segments: readonly HistorySegment[]): number {
  return segments.reduce((total, { bytes }) => total + bytes, 0);
}
