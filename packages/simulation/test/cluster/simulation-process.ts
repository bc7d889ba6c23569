import { execFile } from 'node:child_process';
import { join } from 'node:path';

const main = join(import.meta.dirname, '../../src/main.ts');
export const timeout = 600_000;

/** The escape detector watches the whole thread, so a simulation cannot share one with the test runner. */
export function simulate(...args: string[]): Promise<{ readonly code: unknown; readonly output: string }> {
  return new Promise((resolve) =>
    execFile(process.execPath, [main, '--cluster', ...args], (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: stdout + stderr }),
    ),
  );
}
