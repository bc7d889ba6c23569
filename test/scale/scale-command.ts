import { execFile } from 'node:child_process';

/** Runs `npm run sim:scale`, whose heap is larger than that of a test. */
export function simulateScale(args: string): Promise<{ readonly code: unknown; readonly output: string }> {
  return new Promise((resolve) =>
    execFile('npm', ['run', '-s', 'sim:scale', '--', ...args.split(' ')], (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : (error.code ?? error.signal), output: stdout + stderr }),
    ),
  );
}
