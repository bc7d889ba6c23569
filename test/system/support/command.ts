import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

/** Root of the checkout under test, with a slash at its end. */
export const root: string = fileURLToPath(new URL('../../../', import.meta.url));

export interface CommandOptions {
  /** The root of the checkout by default. */
  readonly cwd?: string;
  /** Added to this process's environment. */
  readonly env?: Readonly<Record<string, string>>;
  /** Standard input; none by default. */
  readonly input?: string;
  readonly timeoutMs?: number;
}

export interface CommandResult {
  /** 0 to 255, or -1 when a signal terminated the process. */
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

const defaultTimeoutMs = 120_000;

/** Runs a program to completion and returns the result, whatever its exit code. */
export async function attempt(
  program: string,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<CommandResult> {
  const child = spawn(program, args, {
    cwd: options.cwd ?? root,
    env: { ...process.env, ...options.env },
    stdio: [options.input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
    timeout: options.timeoutMs ?? defaultTimeoutMs,
    killSignal: 'SIGKILL',
  });
  child.stdin?.on('error', () => {}).end(options.input);
  const output = collect(child);
  const [code] = (await once(child, 'close')) as [number | null];
  return { code: code ?? -1, stdout: output.stdout, stderr: output.stderr };
}

/** Runs a program that must succeed, and returns its standard output. */
export async function run(program: string, args: readonly string[], options: CommandOptions = {}): Promise<string> {
  const result = await attempt(program, args, options);
  if (result.code === 0) return result.stdout;
  throw new Error(`${[program, ...args].join(' ')} exited with code ${result.code}\n${result.stdout}${result.stderr}`);
}

/** A program that runs in the background of a test. Its output so far can be read at any time. */
export class RunningCommand implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #output: { stdout: string; stderr: string };
  readonly #closed: Promise<number>;
  #code: number | undefined;

  constructor(program: string, args: readonly string[], options: CommandOptions = {}) {
    this.#child = spawn(program, args, {
      cwd: options.cwd ?? root,
      env: { ...process.env, ...options.env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#output = collect(this.#child);
    this.#closed = once(this.#child, 'close').then(([code]) => {
      this.#code = (code as number | null) ?? -1;
      return this.#code;
    });
  }

  get stdout(): string {
    return this.#output.stdout;
  }

  get stderr(): string {
    return this.#output.stderr;
  }

  /** The exit code, once the process has exited. */
  get code(): number | undefined {
    return this.#code;
  }

  onOutput(listener: (chunk: string) => void): void {
    this.#child.stdout?.on('data', listener);
  }

  /** Waits for the process to exit and returns its exit code. */
  ended(): Promise<number> {
    return this.#closed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#code === undefined) this.#child.kill('SIGKILL');
    await this.#closed;
  }
}

function collect(child: ChildProcess): { stdout: string; stderr: string } {
  const output = { stdout: '', stderr: '' };
  child.stdout?.setEncoding('utf8').on('data', (chunk: string) => {
    output.stdout += chunk;
  });
  child.stderr?.setEncoding('utf8').on('data', (chunk: string) => {
    output.stderr += chunk;
  });
  return output;
}
