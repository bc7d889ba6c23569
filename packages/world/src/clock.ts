/** Measures and interrupts the synchronous work of this thread. */
export interface ThreadControl {
  /** It does not advance while the thread waits for a CPU, or while the process is paused. */
  cpuMs(): number;
  /** Returns false if the work was terminated at the timeout. None of its `catch` or `finally` blocks has then run. */
  runFor(timeoutMs: number, work: () => void): boolean;
}

/** The program's only source of time. */
export interface Clock {
  /** Monotonic milliseconds. Only differences are meaningful. */
  monotonicMs(): number;
  /** Milliseconds since the Unix epoch. May jump, so use it for timestamps and never for timeouts. */
  wallMs(): number;
  /** Absent in virtual time, where work takes none. */
  readonly thread?: ThreadControl;
}
