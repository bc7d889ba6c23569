import { type ChildProcess, spawn } from 'node:child_process';
import { lstatSync } from 'node:fs';
import { access, constants, readFile, readlink } from 'node:fs/promises';
import { join } from 'node:path';
import { normalPriority, ProcessError, runProcess } from '@berth/world';

/** A host command failed. The message contains its output. */
export class CommandError extends Error {
  readonly exitCode: number | undefined;
  readonly interruption: ProcessError['interruption'];

  constructor(
    command: string,
    exitCode: number | undefined,
    output: string,
    interruption?: ProcessError['interruption'],
  ) {
    super(`${command}: ${output.trim() === '' ? `exit code ${exitCode}` : output.trim()}`);
    this.name = 'CommandError';
    this.exitCode = exitCode;
    this.interruption = interruption;
  }
}

/** Whether a program is installed, but crashed, hung or could not start. That says nothing about the host's state. */
export function isProgramBroken(error: unknown): boolean {
  return error instanceof CommandError && error.exitCode === undefined && !error.message.endsWith('ENOENT');
}

const timeoutMs = 30_000;
/** The sbin directories are not on every user's PATH. */
const searchPath = [process.env['PATH'] ?? '/usr/bin:/bin', '/usr/sbin', '/sbin'].join(':');
const environment = { ...process.env, PATH: searchPath, LC_ALL: 'C' };
const hostDirectories = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin'];

/**
 * Runs host commands such as ip, nft and mount. An agent in a container shares the host's network but not its mount
 * namespace, so it reaches host files through a host process.
 */
export class HostCommands {
  readonly #machinePid: number | undefined;

  /** `machinePid` is a process in the engine's mount namespace. Undefined if this process is in it. */
  constructor(machinePid: number | undefined) {
    this.#machinePid = machinePid;
  }

  /** The prefix through which this process reaches host paths. */
  get filePrefix(): string {
    return this.#machinePid === undefined ? '' : `/proc/${this.#machinePid}/root`;
  }

  get mountTable(): string {
    return `/proc/${this.#machinePid ?? 'self'}/mountinfo`;
  }

  readMountTable(): Promise<string> {
    return readFile(this.mountTable, 'utf8');
  }

  /**
   * Reads a `/proc` file with cgroup paths as a host process sees it. The paths depend on the reader's cgroup
   * namespace.
   */
  readCgroupFile(path: string): Promise<string> {
    return this.#machinePid === undefined ? readFile(path, 'utf8') : this.runOnHost('cat', [path]);
  }

  /** Rejects if one of the programs is missing. `packages` names the packages that provide them. */
  async require(programs: readonly string[], packages: string): Promise<void> {
    const missing: string[] = [];
    for (const program of programs) {
      const places = searchPath.split(':').map((directory) => join(directory, program));
      const found = await Promise.all(
        places.map((place) =>
          access(place, constants.X_OK).then(
            () => true,
            () => false,
          ),
        ),
      );
      if (!found.includes(true)) missing.push(program);
    }
    if (missing.length === 0) return;
    throw new Error(`the agent needs the programs ${missing.join(', ')} (packages ${packages})`);
  }

  /** Resolves with the program's standard output. After `cpuSecondsMax`, the kernel ends it with SIGXCPU. */
  async run(program: string, args: readonly string[], input?: string, cpuSecondsMax?: number): Promise<string> {
    try {
      const limit =
        cpuSecondsMax === undefined
          ? []
          : ['/bin/sh', '-c', `ulimit -c 0; ulimit -St ${cpuSecondsMax}; exec "$0" "$@"`];
      const [first = '', ...rest] = [...limit, ...this.#commandFor(program)];
      return await runProcess(first, [...rest, ...args], { env: environment, input, timeoutMs });
    } catch (error) {
      if (!(error instanceof ProcessError)) throw error;
      throw new CommandError(
        [program, ...args.slice(0, 4)].join(' '),
        error.exitCode,
        error.detail,
        error.interruption,
      );
    }
  }

  /**
   * An agent in a container prefers the host's nft, because an older nft crashes on sets that a newer one has written.
   * It looks on every call, since the host may install nft later. File arguments must start with `filePrefix`.
   */
  #commandFor(program: string): readonly [string, ...string[]] {
    if (program !== 'nft' || this.#machinePid === undefined) return [program];
    // An absolute link would be resolved in the container, so none is followed.
    const entry = (path: string) => lstatSync(`${this.filePrefix}${path}`, { throwIfNoEntry: false });
    const directory = hostDirectories.find((each) => entry(each)?.isDirectory() && entry(join(each, program)));
    if (directory === undefined) return [program];
    return ['nsenter', '--target', String(this.#machinePid), '--mount', '--', join(directory, program)];
  }

  /** Starts a program that prints until it is killed. The kernel kills it when this process ends, even by SIGKILL. */
  startMonitor(program: string, args: readonly string[]): ChildProcess {
    const command = ['--pdeathsig', 'KILL', '--', ...this.#commandFor(program), ...args];
    return spawn('setpriv', command, { env: environment, stdio: ['ignore', 'pipe', 'pipe'] });
  }

  /** Runs one of our source files in the network namespace of process `pid`, with an IPC channel. */
  startInNetwork(pid: number, sourceFile: string): ChildProcess {
    const args = ['--target', String(pid), '--net', '--', process.execPath, sourceFile];
    return spawn('nsenter', args, { env: environment, stdio: ['ignore', 'ignore', 'ignore', 'ipc'] });
  }

  /**
   * Starts a long-running program in the host's mount namespace, without the agent's priority. Descriptors 0 to 3 are
   * sockets to this process.
   */
  startOnHost(program: string, args: readonly string[]): ChildProcess {
    const entry =
      this.#machinePid === undefined ? [] : ['nsenter', '--target', String(this.#machinePid), '--mount', '--'];
    const [first = '', ...rest] = [...normalPriority(), ...entry, '/bin/sh', '-c', 'exec "$0" "$@"', program, ...args];
    return spawn(first, rest, { env: environment, stdio: ['pipe', 'pipe', 'pipe', 'pipe'] });
  }

  /** Like `run`, but in the host's mount namespace. */
  async runOnHost(program: string, args: readonly string[]): Promise<string> {
    if (this.#machinePid === undefined) return this.run(program, args);
    // BusyBox's nsenter lacks --cgroup, so pass it only if the cgroup namespaces differ.
    const [own, wanted] = await Promise.all(
      ['self', this.#machinePid].map((pid) => readlink(`/proc/${pid}/ns/cgroup`)),
    );
    const groups = own === wanted ? [] : ['--cgroup'];
    // Go through the host's shell. Otherwise BusyBox would run its own `mount` applet.
    const command = ['/bin/sh', '-c', 'exec "$0" "$@"', program, ...args];
    return this.run('nsenter', ['--target', String(this.#machinePid), '--mount', ...groups, '--', ...command]);
  }
}
