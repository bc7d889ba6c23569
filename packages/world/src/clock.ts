/** The program's only source of time. */
export interface Clock {
  /** Monotonic milliseconds. Only differences are meaningful. */
  monotonicMs(): number;
  /** Milliseconds since the Unix epoch. May jump, so use it for timestamps and never for timeouts. */
  wallMs(): number;
}
