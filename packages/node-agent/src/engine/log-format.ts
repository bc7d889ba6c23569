import type { LogChunk } from './engine.ts';

/** What Docker writes at once: a line, or 16 KiB of one that is longer. */
export interface LogEntry {
  readonly stream: LogChunk['stream'];
  /** Without the line feed. */
  readonly bytes: Uint8Array;
  /** False when the line goes on in a later entry of the stream, or its program has ended within it. */
  readonly isLineEnd: boolean;
  /** RFC 3339 with nine digits after the point. */
  time(): string;
}

/** How entries stand in the files of a log. A full disk may have left a part of one, between whole ones or at the end. */
export interface LogFormat {
  /** Where the entry ends that begins at `start`; undefined when its end is still to come. */
  endOf(bytes: Buffer, start: number): number | undefined;
  /** Where the entry begins that ends at `end`; undefined when that lies before `bytes`, which `isAll` denies. */
  startOf(bytes: Buffer, end: number, isAll: boolean): number | undefined;
  /** Undefined for a part of an entry. */
  parse(bytes: Buffer, start: number, end: number): LogEntry | undefined;
}

/** Where the engine keeps the log of a container. Rotated files have `.1`, `.2` and so on appended. */
export interface EngineLogFile {
  /** As this process sees it. */
  readonly path: string;
  readonly format: LogFormat;
}
