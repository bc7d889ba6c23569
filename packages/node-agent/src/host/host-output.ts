import { addAbortListener, once } from 'node:events';
import type { HostCommands } from './host-commands.ts';

const errorLengthMax = 500;

/** The output of a program on the host. It fails at its end if the program did, and ends only after the program. */
export async function* hostOutput(
  commands: Pick<HostCommands, 'startOnHost'>,
  command: readonly string[],
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  // The program of a killed agent would write into the directory of the next attempt.
  const child = commands.startOnHost('setpriv', ['--pdeathsig', 'KILL', ...command]);
  const closed = once(child, 'close').catch((error: Error) => [error.message]);
  let errors = '';
  child.stderr?.on('data', (bytes: Buffer) => {
    errors = (errors + bytes.toString()).slice(0, errorLengthMax);
  });
  using _abort = addAbortListener(signal, () => child.kill('SIGKILL'));
  try {
    yield* child.stdout ?? [];
    const [code] = await closed;
    signal.throwIfAborted();
    if (code !== 0) throw new Error(errors.trim() || `${command[0]} failed: ${code ?? 'it was killed'}`);
  } finally {
    child.kill('SIGKILL');
    await closed;
  }
}
