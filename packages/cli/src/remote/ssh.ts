import { ProcessError, runProcess } from '@berth/world';
import { isSshDestination } from '../client/saved-servers.ts';
import { sshFlags } from '../client/ssh-tunnel.ts';

export interface SshOptions {
  /** Values of `ssh -o`. */
  readonly sshOption?: readonly string[];
  /** The client; by default the `ssh` in the PATH. */
  readonly sshProgram?: string;
}

interface ScriptOptions {
  readonly input?: string | AsyncIterable<Buffer>;
  /** Receives the standard output, which an error then does not repeat. */
  readonly onLine?: (line: string) => void;
}

/** Only the end of a longer stream is reported. */
const errorCharactersMax = 4_000;
/** A script may upload a package or install Docker over a slow link. */
const timeoutMs = 3_600_000;
/** The exit code with which `ssh` reports its own errors. */
const sshFailureCode = 255;

/** Quotes a word for a POSIX shell. */
function quoted(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}

/** Both streams, because a machine that refuses a login may give its reason on either. Lines for this program are left out. */
function reportOf({ detail, exitCode, stderr }: ProcessError, stdout: string): string {
  const streams = [stdout.replaceAll(/^berth-[\w-]+=.*\n?/gm, ''), exitCode === undefined ? detail : stderr];
  const texts = streams.map((text) => text.trim().slice(-errorCharactersMax)).filter(Boolean);
  return texts.join('\n') || `exit code ${exitCode}`;
}

/** A machine that is reached with the system's `ssh`, so the user's configuration, keys and known hosts apply. */
export class SshHost {
  readonly destination: string;
  readonly #options: SshOptions;

  constructor(destination: string, options: SshOptions) {
    if (!isSshDestination(destination))
      throw new Error(`the SSH destination must look like USER@HOST or HOST, got ${JSON.stringify(destination)}`);
    this.destination = destination;
    this.#options = options;
  }

  /** The host name or address, after the aliases of the user's configuration. */
  async hostName(): Promise<string> {
    return (await this.address()).hostName;
  }

  async address(): Promise<{ readonly hostName: string; readonly port: number }> {
    const { sshOption = [], sshProgram = 'ssh' } = this.#options;
    const settings = await runProcess(sshProgram, ['-G', ...sshFlags(sshOption), '--', this.destination], {
      timeoutMs,
    });
    const hostName = /^hostname (\S+)/m.exec(settings)?.[1] ?? this.destination.replace(/.*@/, '');
    return { hostName, port: Number(/^port (\d+)/m.exec(settings)?.[1] ?? 22) };
  }

  /** Runs a script that prints lines `berth-NAME=VALUE`. They have names, because a login script may print lines too. */
  async values(script: string, args: readonly string[]): Promise<ReadonlyMap<string, string>> {
    const lines = (await this.run(script, args)).matchAll(/^berth-([\w-]+)=(.*)$/gm);
    return new Map(lines.map(([, name = '', value = '']) => [name, value]));
  }

  /** Runs a shell script as root, through `sudo` for another user, and returns its output. `args` become `$1` and so on. */
  async run(script: string, args: readonly string[] = [], { input = '', onLine }: ScriptOptions = {}): Promise<string> {
    const { sshOption = [], sshProgram = 'ssh' } = this.#options;
    const asRoot = 'if [ "$(id -u)" = 0 ]; then exec "$@"; else exec sudo -n "$@"; fi';
    const command = ['sh', '-c', asRoot, 'sh', 'sh', '-ec', script, 'sh', ...args].map(quoted).join(' ');
    const flags = sshFlags(sshOption);
    try {
      const output = await runProcess(sshProgram, ['-T', ...flags, '--', this.destination, command], {
        input,
        onLine,
        timeoutMs,
      });
      return output.replace(/\n$/, '');
    } catch (error) {
      if (!(error instanceof ProcessError)) throw error;
      if (error.isMissing) throw new Error(`cannot run ${sshProgram}: ${error.detail}`, { cause: error });
      const what = error.exitCode === sshFailureCode ? 'cannot connect to' : 'a command failed on';
      throw new Error(`${what} ${this.destination}: ${reportOf(error, onLine ? '' : error.stdout)}`, { cause: error });
    }
  }
}
