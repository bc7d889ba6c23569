// Runs the programs of a comparison. They block for a long time, so the agent's process does not do their work.
import { fileURLToPath } from 'node:url';
import { ProcessError, runProcess, timerMsMax } from '@berth/world';
import type { FileCommands } from './files/file-commands.ts';
import type { RowCommands } from './rows/row-commands.ts';

export interface WorkPlace {
  /** For the stores, their temporary files, and the clones of SQLite files. Only root can enter it. */
  readonly directory: string;
  readonly signal: AbortSignal;
  progress(text: string): void;
}

const rowProgram = fileURLToPath(new URL('./rows/row-store-program.ts', import.meta.url));
const fileProgram = fileURLToPath(new URL('./files/file-store-program.ts', import.meta.url));

async function run<T>(
  { directory, signal }: WorkPlace,
  args: readonly string[],
  input: string | AsyncIterable<Uint8Array>,
): Promise<T> {
  const env = { PATH: process.env['PATH'], SQLITE_TMPDIR: directory };
  const options = { env, input, signal, timeoutMs: timerMsMax };
  const output = await runProcess('nice', [process.execPath, '--no-warnings', ...args], options).catch((cause) => {
    const [, message] = (cause instanceof ProcessError && /^\w*Error: (.*)/m.exec(cause.stderr)) || [];
    throw message === undefined ? cause : new Error(message, { cause });
  });
  return JSON.parse(output) as T;
}

/** `store` is a name in the work directory. */
export function onRows<Name extends keyof RowCommands>(
  place: WorkPlace,
  store: string,
  command: Name,
  input: RowCommands[Name][0],
  rows: AsyncIterable<Uint8Array> | readonly [] = [],
): Promise<RowCommands[Name][1]> {
  async function* bytes(): AsyncGenerator<Uint8Array> {
    yield Buffer.from(`${JSON.stringify(input)}\n`);
    yield* rows;
  }
  return run(place, [rowProgram, `${place.directory}/${store}`, command], bytes());
}

export function onFiles<Name extends keyof FileCommands>(
  place: WorkPlace,
  store: string,
  command: Name,
  input: FileCommands[Name][0],
): Promise<FileCommands[Name][1]> {
  return run(place, [fileProgram, `${place.directory}/${store}`, command], JSON.stringify(input));
}
