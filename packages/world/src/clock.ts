import type { ThreadControl } from './thread-control.ts';

/** The program's only source of time. */
export interface Clock {
  /** Monotonic milliseconds. Only differences are meaningful. */
  monotonicMs(): number;
  /** Milliseconds since the Unix epoch. May jump, so use it for timestamps and never for timeouts. */
  wallMs(): number;
  /** Absent in virtual time, where work takes none. */
  readonly thread?: ThreadControl;
}
