import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { messageOf } from './message-of.ts';

export interface ProcessOptions {
  /** After this time, the process is killed and the call rejects. */
  readonly timeoutMs: number;
  /** Kills the process. The call rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  readonly env?: NodeJS.ProcessEnv;
  readonly input?: string | AsyncIterable<Uint8Array> | undefined;
  /** Receives each line of the standard output as it arrives. */
  readonly onLine?: ((line: string) => void) | undefined;
  /** A process that prints more is killed. 64 MiB by default. */
  readonly outputBytesMax?: number;
}

interface ProcessFailure {
  readonly detail: string;
  readonly stdout: string;
  readonly stderr?: string;
  readonly exitCode?: number | undefined;
  readonly interruption?: ProcessError['interruption'];
  readonly cause?: unknown;
}

/** A program could not start, failed, or passed a limit. */
export class ProcessError extends Error {
  /** The message without the command. */
  readonly detail: string;
  readonly stdout: string;
  readonly stderr: string;
  /** Undefined if the program did not exit by itself. */
  readonly exitCode: number | undefined;
  /** The signal that has ended the program, or `timeout` if it was killed at its time limit. */
  readonly interruption: NodeJS.Signals | 'timeout' | undefined;

  constructor(command: string, { cause, detail, exitCode, interruption, stderr = '', stdout }: ProcessFailure) {
    super(`${command}: ${detail}`, { cause });
    this.name = 'ProcessError';
    this.detail = detail;
    this.stdout = stdout;
    this.stderr = stderr;
    this.exitCode = exitCode;
    this.interruption = interruption;
  }

  get isMissing(): boolean {
    const { code, syscall } = (this.cause ?? {}) as NodeJS.ErrnoException;
    return code === 'ENOENT' && syscall?.startsWith('spawn') === true;
  }
}

/** Runs a program without a shell, and resolves with its standard output. Rejects with a `ProcessError`. */
export async function runProcess(program: string, args: readonly string[], options: ProcessOptions): Promise<string> {
  const { env, input = '', onLine, outputBytesMax = 64 * 2 ** 20, signal, timeoutMs } = options;
  signal?.throwIfAborted();
  const { promise, reject, resolve } = Promise.withResolvers<string>();
  const child = spawn(program, args, { env });
  const chunks = { stdout: [] as Buffer[], stderr: [] as Buffer[] };
  const text = (name: keyof typeof chunks): string => Buffer.concat(chunks[name]).toString();
  const fail = (failure: Omit<ProcessFailure, 'stdout'>): void =>
    reject(
      new ProcessError([program, ...args].join(' '), { ...failure, stdout: text('stdout'), stderr: text('stderr') }),
    );
  const interrupted = (interruption: ProcessError['interruption'], how: string): void =>
    fail({ detail: [how, text('stderr').trim()].filter(Boolean).join(': '), interruption });
  child.on('error', (cause) => fail({ detail: cause.message, cause }));
  // A process that could not start may have no streams.
  if (child.pid === undefined) return await promise;
  child.on('close', (code, killedBy) => {
    if (code === 0) return resolve(text('stdout'));
    if (code === null) return interrupted(killedBy ?? undefined, `ended by ${killedBy}`);
    fail({ detail: text('stderr').trim() || text('stdout').trim() || `exit code ${code}`, exitCode: code });
  });
  let bytes = 0;
  for (const name of ['stdout', 'stderr'] as const)
    child[name].on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes > outputBytesMax) fail({ detail: `printed more than ${outputBytesMax} bytes` });
      else chunks[name].push(chunk);
    });
  if (onLine !== undefined) createInterface({ input: child.stdout }).on('line', onLine);
  // A program that fails does not read its input. Its own error is the one to report.
  child.stdin.on('error', () => undefined);
  const source = Readable.from(input);
  source
    .on('error', (cause) => fail({ detail: `cannot read its input: ${messageOf(cause)}`, cause }))
    .pipe(child.stdin);
  const abort = (): void => reject(signal?.reason);
  signal?.addEventListener('abort', abort);
  const timer = setTimeout(() => interrupted('timeout', `did not finish within ${timeoutMs / 1000} s`), timeoutMs);
  try {
    return await promise;
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', abort);
    // Does not wait for the exit: a program that is blocked on a dead file system may outlive SIGKILL.
    child.kill('SIGKILL');
    for (const stream of [source, child.stdin, child.stdout, child.stderr]) stream.destroy();
  }
}
