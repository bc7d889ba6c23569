import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';

export type Bytes = AsyncIterable<Uint8Array>;

function start(program: string, args: readonly string[]) {
  const child = spawn(program, args);
  const failure = Promise.all([once(child, 'close'), text(child.stderr)]).then(
    ([[code], errors]) =>
      code === 0 ? undefined : new Error(errors.trim().slice(0, 2_000) || `${program} was stopped`),
    (cause: Error) => new Error(`cannot run ${program} on this machine: ${cause.message}`, { cause }),
  );
  const succeeded = async (): Promise<void> => {
    const error = await failure;
    if (error !== undefined) throw error;
  };
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    await failure;
  };
  return { child, succeeded, [Symbol.asyncDispose]: stop };
}

/** The bytes fail at their end if the program did, so that a partial archive is never taken as complete. */
export async function* outputOf(program: string, ...args: readonly string[]): AsyncGenerator<Uint8Array> {
  await using running = start(program, args);
  yield* running.child.stdout;
  await running.succeeded();
}

export async function writeTo(input: Bytes, program: string, ...args: readonly string[]): Promise<void> {
  await using running = start(program, args);
  running.child.stdout.resume();
  await pipeline(input, running.child.stdin).catch((error: NodeJS.ErrnoException) => {
    // A program that has stopped reading gives the reason itself.
    if (error.code !== 'EPIPE' && error.code !== 'ERR_STREAM_PREMATURE_CLOSE') throw error;
  });
  await running.succeeded();
}
