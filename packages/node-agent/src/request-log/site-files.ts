import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  statSync,
  truncateSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { type MissingRecords, requestRetentionMs, type UsualPage } from '@berth/api/requests';
import type { LoggedRequest } from '@berth/proxy';
import { unfinishedSuffix, writeFileAtomicallySync } from '@berth/world';
import { HourCounts, hourMs, type StoredHour } from './hour-counts.ts';
import { isUsual, PageCounts, type StoredPages } from './page-counts.ts';
import { type RecordContext, readRecords, recordLine, timeText } from './record-lines.ts';

/** A file of records. They are of one hour, in the order of their times and IDs. */
export interface Segment {
  readonly name: string;
  readonly firstMs: number;
  readonly firstId: number;
  bytes: number;
}

const pagesName = 'pages.json';
/** The usual pages of a site are deleted after this time without a request for one. */
const pagesRetentionMs = 30 * 86_400_000;

export const hourOf = (timeMs: number): number => timeMs - (timeMs % hourMs);
const nameTime = (timeMs: number): string => timeText(timeMs).replaceAll(/[-:]/g, '');
const hourName = (hour: number): string => `counts-${nameTime(hour).slice(0, 11)}.json`;
/** The space that a file takes. */
const inBlocks = (bytes: number): number => Math.ceil(bytes / 4096) * 4096;

/** Undefined if the file is missing, or was damaged by a power failure. */
export function readJson<T>(path: string): T | undefined {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as T;
  } catch (error) {
    if (error instanceof SyntaxError || (error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/**
 * The directory of one stack, or of one route without a stack. The segments, each hour and the pages know the last
 * record that they have, so each record counts once also if the agent reads it again.
 */
export class SiteFiles {
  readonly path: string;
  /** The oldest comes first. */
  readonly segments: Segment[] = [];
  /** The space that its files take. */
  bytes = 0;
  readonly #segmentBytesMax: number;
  /** The sizes of the files with counts, by hour. */
  readonly #hours = new Map<number, number>();
  #pagesFile: { readonly bytes: number; readonly changedMs: number } | undefined;
  /** What has changed since the last `save`. */
  readonly #openHours = new Map<number, HourCounts>();
  #openPages: PageCounts | undefined;
  #unwritten = '';
  #last: { id: number; timeMs: number } | undefined;

  constructor(path: string, segmentBytesMax: number) {
    this.path = path;
    this.#segmentBytesMax = segmentBytesMax;
    mkdirSync(path, { recursive: true, mode: 0o700 });
    for (const name of readdirSync(path)) {
      const { mtimeMs, size: bytes } = statSync(join(path, name));
      const [, day, hour, minute = '00', second = '00', id] =
        /^(?:counts-)?(\d{8})T(\d\d)(?:(\d\d)([\d.]{6})Z-(\d+)\.jsonl|\.json)$/.exec(name) ?? [];
      const timeMs = Date.parse(`${day?.replace(/(....)(..)/, '$1-$2-')}T${hour}:${minute}:${second}Z`);
      if (name.endsWith(unfinishedSuffix)) rmSync(join(path, name));
      else if (name === pagesName) this.#pagesFile = { bytes, changedMs: mtimeMs };
      else if (id !== undefined) this.segments.push({ name, firstMs: timeMs, firstId: Number(id), bytes });
      else if (day !== undefined) this.#hours.set(timeMs, bytes);
    }
    this.segments.sort((a, b) => a.firstId - b.firstId);
    this.#measure();
  }

  #measure(): void {
    const sizes = [...this.segments.map(({ bytes }) => bytes), ...this.#hours.values(), this.#pagesFile?.bytes ?? 0];
    this.bytes = sizes.reduce((sum, bytes) => sum + inBlocks(bytes), 0);
  }

  /** The last record in the segments. The first call removes a line that a failed write has left unfinished. */
  get last(): { readonly id: number; readonly timeMs: number } {
    for (let segment = this.segments.at(-1); this.#last === undefined; segment = this.segments.at(-1)) {
      if (segment === undefined) return { id: 0, timeMs: 0 };
      const text = this.read(segment);
      segment.bytes = text.lastIndexOf('\n') + 1;
      if (segment.bytes < text.length) truncateSync(join(this.path, segment.name), segment.bytes);
      this.#last = lastRecord(text.slice(0, segment.bytes));
      if (this.#last === undefined) rmSync(join(this.path, this.segments.pop()?.name ?? ''), { force: true });
    }
    return this.#last;
  }

  /** `release` is the key of the record's release in the counts. */
  add(request: LoggedRequest, context: RecordContext, release: string | undefined): void {
    const { id, timeMs } = context;
    const hour = hourOf(timeMs);
    this.#openHour(hour).count(request, id, timeMs, release);
    if (context.route !== '' && isUsual(request)) {
      this.#openPages ??= this.#readPages();
      this.#openPages.count(request, id, context);
    }
    const { last } = this;
    if (id <= last.id) return;
    const open = this.segments.at(-1);
    const isFull = open === undefined || open.bytes + this.#unwritten.length >= this.#segmentBytesMax;
    if (isFull || hourOf(open.firstMs) !== hour || timeMs < last.timeMs) {
      this.write();
      this.segments.push({ name: `${nameTime(timeMs)}-${id}.jsonl`, firstMs: timeMs, firstId: id, bytes: 0 });
    }
    this.#unwritten += recordLine(request, context);
    this.#last = { id, timeMs };
  }

  /** Appends the added records to the last segment. */
  write(): void {
    const segment = this.segments.at(-1);
    if (segment === undefined || this.#unwritten === '') return;
    appendFileSync(join(this.path, segment.name), this.#unwritten, { encoding: 'latin1', mode: 0o600 });
    this.bytes += inBlocks(segment.bytes + this.#unwritten.length) - inBlocks(segment.bytes);
    segment.bytes += this.#unwritten.length;
    this.#unwritten = '';
  }

  /** Writes the changed counts, and frees their memory. */
  save(nowMs: number): void {
    if (this.#openHours.size === 0 && this.#openPages === undefined) return;
    const saved = (name: string, content: object): number => {
      const text = JSON.stringify(content);
      writeFileAtomicallySync(join(this.path, name), text);
      return text.length;
    };
    for (const [hour, { stored }] of this.#openHours) this.#hours.set(hour, saved(hourName(hour), stored));
    if (this.#openPages) this.#pagesFile = { bytes: saved(pagesName, this.#openPages.stored), changedMs: nowMs };
    this.#openHours.clear();
    this.#openPages = undefined;
    this.#measure();
  }

  /** Empty if the segment has been deleted. */
  read({ name }: Segment): string {
    try {
      return readFileSync(join(this.path, name), 'latin1');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
      throw error;
    }
  }

  /** The beginnings of the hours that have counts, in their order. */
  get hours(): readonly number[] {
    return [...new Set([...this.#hours.keys(), ...this.#openHours.keys()])].sort((a, b) => a - b);
  }

  readHour(hour: number): StoredHour | undefined {
    return this.#openHours.get(hour)?.stored ?? readJson(join(this.path, hourName(hour)));
  }

  #openHour(hour: number): HourCounts {
    const known = this.#openHours.get(hour);
    if (known !== undefined) return known;
    const counts = new HourCounts(this.readHour(hour));
    this.#openHours.set(hour, counts);
    return counts;
  }

  get pages(): readonly UsualPage[] {
    return (this.#openPages ?? this.#readPages()).pages;
  }

  #readPages(): PageCounts {
    return new PageCounts(readJson<StoredPages>(join(this.path, pagesName)));
  }

  /** Deletes one file: records before counts, because the counts of a week take less space than a busy minute. */
  shrink(nowMs: number): void {
    const [segment, next] = this.segments;
    const [hour] = this.hours;
    if (segment !== undefined && (next !== undefined || hour === undefined || hour >= hourOf(segment.firstMs))) {
      this.#openHour(hourOf(segment.firstMs)).expire(recordsIn(this.read(segment), segment));
      this.#removeSegment();
      this.save(nowMs);
    } else if (hour !== undefined) this.#removeHour(hour);
    else this.#removePages();
    this.#measure();
  }

  /** When its next file expires. */
  get expiryMs(): number {
    const oldest = Math.min(...this.hours, ...this.segments.slice(0, 1).map(({ firstMs }) => hourOf(firstMs)));
    const { changedMs = Number.POSITIVE_INFINITY } = this.#pagesFile ?? {};
    return Math.min(oldest + hourMs + requestRetentionMs, changedMs + pagesRetentionMs);
  }

  /** Deletes the files that are too old. Returns true if it has also deleted the empty directory. */
  expire(nowMs: number): boolean {
    const isOld = (timeMs = nowMs): boolean => hourOf(timeMs) + hourMs + requestRetentionMs <= nowMs;
    while (isOld(this.segments[0]?.firstMs)) this.#removeSegment();
    for (const hour of this.hours.filter(isOld)) this.#removeHour(hour);
    if ((this.#pagesFile?.changedMs ?? nowMs) + pagesRetentionMs <= nowMs) this.#removePages();
    this.#measure();
    if (this.segments.length + this.#hours.size > 0 || this.#pagesFile !== undefined) return false;
    rmSync(this.path, { recursive: true, force: true });
    if (readdirSync(dirname(this.path)).length === 0) rmdirSync(dirname(this.path));
    return true;
  }

  #removeSegment(): void {
    for (const { name } of this.segments.splice(0, 1)) rmSync(join(this.path, name), { force: true });
  }

  #removeHour(hour: number): void {
    rmSync(join(this.path, hourName(hour)), { force: true });
    this.#hours.delete(hour);
  }

  #removePages(): void {
    rmSync(join(this.path, pagesName), { force: true });
    this.#pagesFile = undefined;
  }
}

function lastRecord(text: string): { id: number; timeMs: number } | undefined {
  let last: { readonly id: number; readonly time: string } | undefined;
  for (const part of [text.slice(-8192), text])
    if (last === undefined)
      readRecords(part, (record) => {
        last = record;
        return false;
      });
  return last && { id: last.id, timeMs: Date.parse(last.time) };
}

function recordsIn(text: string, { firstMs }: Segment): MissingRecords {
  let count = 0;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) count += 1;
  return { count, untilMs: lastRecord(text)?.timeMs ?? firstMs };
}
