import type { ChildProcess } from 'node:child_process';
import { addAbortListener, once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import type { HostCommands } from '../../host/host-commands.ts';

const errorLengthMax = 600;

export interface ScriptOptions {
  readonly signal?: AbortSignal | undefined;
  /** Gets the lines of the output, which is then not kept. */
  readonly onLine?: (line: string) => void;
}

/** Runs shell scripts on the host, without a time limit: a mount may have to replay a log, and a copy takes hours. */
export class HostScripts {
  readonly #commands: Pick<HostCommands, 'startOnHost'>;
  readonly #dataDir: string;

  constructor(commands: Pick<HostCommands, 'startOnHost'>, dataDir: string) {
    this.#commands = commands;
    this.#dataDir = dataDir;
  }

  /** For a short step, which is finished even if the agent is killed. Its arguments are `$1` and so on. */
  run(script: string, ...args: readonly string[]): Promise<string> {
    const command = ['--shared', '--close', this.#dataDir, 'sh', '-euc', script, 'sh', ...args];
    return outputOf(this.#commands.startOnHost('flock', command), {});
  }

  /** Waits for the steps that an earlier agent has left running. */
  async settle(): Promise<void> {
    const wait = `flock -w 60 "$1" true || { echo "a program of an earlier agent still locks $1" >&2; exit 1; }`;
    await outputOf(this.#commands.startOnHost('sh', ['-c', wait, 'sh', this.#dataDir]), {});
  }

  /** For long work with mounts of its own. It is the first process of a PID namespace, and ends with the agent. */
  runIsolated(script: string, args: readonly string[], options: ScriptOptions): Promise<string> {
    const supervised = `trap 'exit 1' TERM\n(read -r _ <&3 || kill $$) &\n(${script}) &\nwait $!`;
    const namespaces = ['--mount', '--propagation', 'slave', '--pid', '--fork', '--kill-child'];
    return outputOf(
      this.#commands.startOnHost('unshare', [...namespaces, 'sh', '-euc', supervised, 'sh', ...args]),
      options,
    );
  }
}

/** Rejects with the error output if the process fails. It settles only when the process has ended. */
export async function outputOf(child: ChildProcess, { onLine, signal }: ScriptOptions): Promise<string> {
  let [output, errors] = ['', ''];
  for (const stream of child.stdio) stream?.on('error', () => undefined);
  child.stdin?.end();
  createInterface({ input: child.stdout as Readable }).on('line', (line) => {
    if (onLine === undefined) output += `${line}\n`;
    else onLine(line);
  });
  child.stderr?.on('data', (bytes: Buffer) => {
    errors = (errors + bytes.toString()).slice(0, errorLengthMax);
  });
  using _listener =
    signal &&
    addAbortListener(signal, () => {
      child.kill('SIGKILL');
      child.stdio[3]?.destroy();
    });
  const [code] = await once(child, 'close');
  signal?.throwIfAborted();
  if (code === 0) return output.trimEnd();
  throw new Error(
    errors.trim().replaceAll(/\s*\n\s*/g, '; ') || `a program ${code ? `exited with code ${code}` : 'was killed'}`,
  );
}
