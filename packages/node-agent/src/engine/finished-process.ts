import type { LiveProcess } from './engine.ts';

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
