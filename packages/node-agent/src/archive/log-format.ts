// The framing of PostgreSQL's log, which is the same in all versions since 9.5. It reads no table data.
import type { LogShape } from '@berth/api/databases';

export interface LogRecord {
  readonly lsn: number;
  /** Where the next record, or the header of its page, begins. */
  readonly endLsn: number;
  readonly previousLsn: number;
  /** For a commit: its time, with fractions of a millisecond. */
  readonly commitMs?: number;
  /** Why no earlier base may be continued beyond this record. */
  readonly obstacle?: string;
}

export const segmentHeaderBytes = 40;
const pageHeaderBytes = 24;
const recordHeaderBytes = 24;
/** The fields that are read lie this near to the beginning of their record. */
const headBytes = 64;
const continuesRecordFlag = 1;
/** PostgreSQL counts microseconds from the year 2000. */
const postgresEpochMs = 946_684_800_000;

const managers = { log: 0, transaction: 1, tablespace: 5 } as const;
const operations = { commit: 0x00, commitPrepared: 0x30, switch: 0x40, parameterChange: 0x60 } as const;
/** By the ID of a header inside a record, its size. The last two precede the record's own data. */
const innerHeaderBytes: Readonly<Record<number, number>> = { 252: 5, 253: 3, 254: 5, 255: 2 };

const readLsn = (bytes: Buffer, at: number): number => bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 2 ** 32;
const hex = (value: number): string => value.toString(16).toUpperCase();

export function parseLsn(text: string): number {
  const [, high, low] = /^([\dA-F]{1,5})\/([\dA-F]{1,8})$/.exec(text) ?? [];
  if (high === undefined || low === undefined) throw new Error(`expected a position in the log, found ${text}`);
  return Number.parseInt(high, 16) * 2 ** 32 + Number.parseInt(low, 16);
}

export function segmentStart(lsn: number, { segmentBytes }: LogShape): number {
  return lsn - (lsn % segmentBytes);
}

/** Names of one timeline sort like their positions. */
export function segmentName(timeline: number, lsn: number, { segmentBytes }: LogShape): string {
  const numbers = [timeline, Math.floor(lsn / 2 ** 32), Math.floor((lsn % 2 ** 32) / segmentBytes)];
  return numbers.map((each) => hex(each).padStart(8, '0')).join('');
}

export function isSegmentName(name: string): boolean {
  return /^[\dA-F]{24}$/.test(name);
}

/** What the file of a segment holds. PostgreSQL renames an old file for later use, so its name does not say that. */
export function segmentContent(header: Buffer): { readonly lsn: number; readonly timeline: number } {
  return { timeline: header.readUInt32LE(4), lsn: readLsn(header, 8) };
}

function dataOffset(head: Buffer): number {
  for (let at = recordHeaderBytes; ;) {
    const id = head[at] ?? 0;
    const size = innerHeaderBytes[id];
    if (size === undefined) throw new Error('a record of the log has an unknown layout');
    at += size;
    if (id >= 254) return at;
  }
}

function meaningOf(head: Buffer): Pick<LogRecord, 'commitMs' | 'obstacle'> | undefined {
  const [info = 0, manager] = [head[16], head[17]];
  if (manager === managers.tablespace) return { obstacle: 'a tablespace was created or dropped' };
  if (manager === managers.transaction && [operations.commit, operations.commitPrepared].includes((info & 0x70) as 0))
    return { commitMs: postgresEpochMs + Number(head.readBigInt64LE(dataOffset(head))) / 1_000 };
  // With the level 0, bulk loads bypass the log.
  const isChange = manager === managers.log && (info & 0xf0) === operations.parameterChange;
  if (isChange && head.readInt32LE(dataOffset(head) + 20) === 0)
    return { obstacle: 'the server ran with wal_level=minimal' };
  return undefined;
}

interface PageStart {
  readonly contentLsn: number;
  /** They belong to a record that an earlier page has begun. */
  readonly restBytes: number;
}

/** Bytes of the log, addressed by their positions. */
class LogBytes {
  readonly #bytes: Buffer;
  readonly #startLsn: number;
  readonly #shape: LogShape;
  readonly endLsn: number;

  constructor(bytes: Buffer, startLsn: number, shape: LogShape) {
    this.#bytes = bytes;
    this.#startLsn = startLsn;
    this.#shape = shape;
    this.endLsn = startLsn + bytes.length;
  }

  /** Undefined if the header is incomplete. */
  page(lsn: number): PageStart | undefined {
    const contentLsn = lsn + (lsn % this.#shape.segmentBytes === 0 ? segmentHeaderBytes : pageHeaderBytes);
    if (contentLsn > this.endLsn) return undefined;
    const at = lsn - this.#startLsn;
    if (readLsn(this.#bytes, at + 8) !== lsn) throw new Error(`the log has a foreign page at position ${hex(lsn)}`);
    const continues = (this.#bytes.readUInt16LE(at + 2) & continuesRecordFlag) !== 0;
    return { contentLsn, restBytes: continues ? this.#bytes.readUInt32LE(at + 16) : 0 };
  }

  lengthAt(lsn: number): number {
    return this.#bytes.readUInt32LE(lsn - this.#startLsn);
  }

  /** Undefined if the bytes end before. A record that a crash has cut off has no `head`. */
  span(lsn: number, length: number): { readonly endLsn: number; readonly head?: Buffer } | undefined {
    const { pageBytes } = this.#shape;
    let head: Buffer | undefined;
    for (let [at, left] = [lsn, length]; ;) {
      const size = Math.min(left, pageBytes - (at % pageBytes));
      const endLsn = Math.ceil((at + size) / 8) * 8;
      if (endLsn > this.endLsn) return undefined;
      const piece = this.#bytes.subarray(at - this.#startLsn, at - this.#startLsn + size);
      if (head === undefined) head = piece;
      else if (head.length < headBytes) head = Buffer.concat([head, piece.subarray(0, headBytes)]);
      left -= size;
      if (left === 0) return { endLsn, head };
      const page = this.page(endLsn);
      if (page === undefined) return undefined;
      if (page.restBytes === 0) return { endLsn };
      at = page.contentLsn;
    }
  }
}

/** The complete records. `startLsn` is the end of a record or the beginning of a page. Throws if the bytes are no log. */
export function* logRecords(bytes: Buffer, startLsn: number, shape: LogShape): Generator<LogRecord> {
  const log = new LogBytes(bytes, startLsn, shape);
  for (let at: number | undefined = startLsn; at !== undefined;) {
    const page: PageStart | undefined = at % shape.pageBytes === 0 ? log.page(at) : { contentLsn: at, restBytes: 0 };
    if (page === undefined || page.contentLsn + 8 > log.endLsn) return;
    const { contentLsn: lsn, restBytes }: PageStart = page;
    if (restBytes > 0) {
      at = log.span(lsn, restBytes)?.endLsn;
      continue;
    }
    const length = log.lengthAt(lsn);
    if (length < recordHeaderBytes) throw new Error(`the log has no record at position ${hex(lsn)}`);
    const { endLsn: ownEnd, head } = log.span(lsn, length) ?? {};
    at = ownEnd;
    if (ownEnd === undefined || head === undefined) continue;
    const isSwitch = head[17] === managers.log && ((head[16] ?? 0) & 0xf0) === operations.switch;
    const endLsn = isSwitch ? Math.ceil(ownEnd / shape.segmentBytes) * shape.segmentBytes : ownEnd;
    if (endLsn > log.endLsn) return;
    yield { lsn, endLsn, previousLsn: readLsn(head, 8), ...meaningOf(head) };
    at = endLsn;
  }
}
