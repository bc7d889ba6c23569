import type { ExecResult, LiveProcess } from './engine.ts';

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
  exec?(command: readonly string[]): ExecResult;
}

/** A process that has already written all of its output and exited. */
export function finishedProcess(output: string, exitCode: number | undefined): LiveProcess {
  return {
    output: (async function* () {
      yield { stream: 'stdout' as const, bytes: new TextEncoder().encode(output) };
    })(),
    outlivesClient: false,
    write: () => undefined,
    endInput: () => undefined,
    resize: async () => undefined,
    exitCode: async () => exitCode,
    abandon: async () => undefined,
  };
}
