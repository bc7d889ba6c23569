import type { LogChunk } from './engine.ts';

/** One write by Docker: a line, or a 16 KiB fragment of a longer line. */
export interface LogEntry {
  readonly stream: LogChunk['stream'];
  /** Without the line feed. */
  readonly bytes: Uint8Array;
  /** False if the line continues in a later entry of the stream, or the container exited in the middle of it. */
  readonly isLineEnd: boolean;
  /** RFC 3339 with nine fractional digits. */
  time(): string;
}

/** The framing of entries in log files. A full disk can leave a partial entry in the middle or at the end. */
export interface LogFormat {
  /** The end of the entry that begins at `start`. Undefined if the entry is not complete yet. */
  endOf(bytes: Buffer, start: number): number | undefined;
  /** The start of the entry that ends at `end`. Undefined if it may begin before `bytes`; `isAll` rules that out. */
  startOf(bytes: Buffer, end: number, isAll: boolean): number | undefined;
  /** Returns undefined for a partial entry. */
  parse(bytes: Buffer, start: number, end: number): LogEntry | undefined;
}

/** Where the engine keeps the log of a container. Rotated files have `.1`, `.2` and so on appended. */
export interface EngineLogFile {
  /** As this process sees it. */
  readonly path: string;
  readonly format: LogFormat;
}
