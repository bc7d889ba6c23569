import type { ExecResult } from './engine.ts';

/** How the program of an image behaves. */
export interface FakeProgram {
  /** Exits this long after its start. If absent, it runs until it is stopped. */
  readonly endsAfterMs?: number;
  readonly exitCode?: number;
  /** Cannot be started at all. */
  readonly startError?: string;
  /** Ignores all signals but SIGKILL, like `sleep` as PID 1. */
  readonly ignoresSignals?: boolean;
  readonly output?: string;
  /** The paths that its image has. */
  readonly files?: readonly string[];
  exec?(command: readonly string[]): ExecResult;
}
