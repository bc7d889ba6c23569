// Runs the client of a database, and gives its output.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import type { Timers } from '@berth/world';
import type { LiveProcess, LogChunk } from '../../engine/engine.ts';

export type ClientProcess = Pick<LiveProcess, 'abandon' | 'endInput' | 'exitCode' | 'output' | 'write'>;

export interface ClientLimits {
  /** A client that prints nothing for this long is ended. */
  readonly patienceMs: number;
  readonly signal: AbortSignal;
  readonly timers: Timers;
}

/** The data may be intact, so this is no error of the database. */
export class ReadTimeout extends Error {}

/** Further error output is dropped. */
const errorLengthMax = 4_096;

/** The standard output of a client. Throws its error output unless it exits with 0. Without `input`, that stays open. */
export async function* clientOutput(
  client: ClientProcess,
  input: string | undefined,
  { patienceMs, signal, timers }: ClientLimits,
): AsyncGenerator<Uint8Array> {
  const chunks = client.output[Symbol.asyncIterator]();
  const next = async (): Promise<IteratorResult<LogChunk>> => {
    signal.throwIfAborted();
    const { promise: interrupted, reject } = Promise.withResolvers<never>();
    const abort = (): void => reject(signal.reason);
    using _silence = timers.after(patienceMs, () => reject(new ReadTimeout(`no answer for ${patienceMs / 1_000} s`)));
    signal.addEventListener('abort', abort);
    return await Promise.race([chunks.next(), interrupted]).finally(() => signal.removeEventListener('abort', abort));
  };
  let [errors, hasEnded] = ['', false];
  try {
    if (input !== undefined) {
      void client.write(Buffer.from(input))?.catch(() => undefined);
      client.endInput();
    }
    for (let chunk = await next(); chunk.done !== true; chunk = await next())
      if (chunk.value.stream === 'stdout') yield chunk.value.bytes;
      else if (errors.length < errorLengthMax) errors += Buffer.from(chunk.value.bytes).toString();
    hasEnded = true;
  } finally {
    if (!hasEnded) await client.abandon();
  }
  const code = await client.exitCode();
  if (code === 0) return;
  const lines = errors.trim().split('\n');
  throw new Error((lines.find((line) => /error|fatal/i.test(line)) ?? lines[0])?.slice(0, 300) || `exit code ${code}`);
}

/** A client on the node itself. */
export function startClient(command: readonly string[], env: NodeJS.ProcessEnv): ClientProcess {
  const [program = '', ...args] = command;
  const child = spawn(program, args, { env });
  const closed = once(child, 'close').then(
    ([code]) => (code ?? undefined) as number | undefined,
    () => undefined,
  );
  const errors = text(child.stderr).catch(() => '');
  // A client that fails does not read its input.
  child.stdin.on('error', () => undefined);
  async function* output(): AsyncGenerator<LogChunk> {
    for await (const bytes of child.stdout) yield { stream: 'stdout', bytes };
    yield { stream: 'stderr', bytes: Buffer.from(await errors) };
  }
  return {
    output: output(),
    write: (bytes) => void child.stdin.write(bytes),
    endInput: () => void child.stdin.end(),
    exitCode: () => closed,
    abandon: async () => void child.kill('SIGKILL'),
  };
}
