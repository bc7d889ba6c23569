import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import {
  configFileName,
  type ProxyPlan,
  parseStats,
  ratesCommand,
  ratesFileName,
  type StatRow,
  statCommand,
} from '@berth/proxy';
import { messageOf, raiseDaemonPriority, runInTurns, type World } from '@berth/world';
import { CommandError, type HostCommands } from '../host/host-commands.ts';
import { readKernelFile } from '../host/kernel-files.ts';
import type { Log } from '../logging/log.ts';
import { oldWorkerPids, stopSurplusWorkers } from './old-workers.ts';
import { rendered } from './plan-job.ts';

export interface HaproxyOptions {
  readonly commands: Pick<HostCommands, 'run'>;
  /** For the configuration, the private keys and the socket. Only its owner has access. */
  readonly directory: string;
  readonly world: Pick<World, 'clock' | 'timers'>;
}

/** The worker process that accepts new connections. */
export interface Worker {
  readonly pid: number;
  /** The `structureId` of its configuration. */
  readonly structureId: string;
}

const socketTimeoutMs = 10_000;
const startLimitMs = 30_000;
const stopLimitMs = 5000;
const pollMs = 10;
/** The master ignores signals for a moment after each reload, so a signal without effect is repeated. */
const signalAgainMs = 3000;
/** HAProxy reads a line of commands into one buffer. */
const commandLineBytesMax = 8000;

/** HAProxy in master-worker mode, as a daemon. All state is in its directory, so a later agent can adopt it. */
export class HaproxyProcess {
  readonly socketPath: string;
  readonly emptyDirectory: string;
  readonly #options: HaproxyOptions;
  readonly #pidFile: string;
  readonly #masterSocket: string;
  #raisedPid: number | undefined;
  #foundPid: number | undefined;

  constructor(options: HaproxyOptions) {
    this.#options = options;
    this.socketPath = join(options.directory, 'socket');
    this.emptyDirectory = join(options.directory, 'empty');
    this.#pidFile = join(options.directory, 'haproxy.pid');
    this.#masterSocket = join(options.directory, 'master');
  }

  /** Undefined if it does not run. */
  async masterPid(): Promise<number | undefined> {
    this.#foundPid = await this.#findMaster();
    return this.#foundPid;
  }

  /** Whether the master still runs. While it does, this costs one read, so that it can be called every second. */
  async isRunning(): Promise<boolean> {
    const pid = this.#foundPid;
    const stat = pid === undefined ? '' : await readKernelFile(`/proc/${pid}/stat`).catch(() => '');
    return /^\d+ \(haproxy\) [^ZX]/.test(stat) || (await this.masterPid()) !== undefined;
  }

  async #findMaster(): Promise<number | undefined> {
    const pid = Number.parseInt(await readFile(this.#pidFile, 'utf8').catch(() => ''), 10);
    // The number may belong to another process by now. The prefix of the directory differs between agent containers.
    const own = this.#pidFile.replace(/^\/proc\/\d+\/root/, '');
    for (let attempt = 0; attempt < 20 && pid > 1; attempt += 1) {
      const commandLine = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => undefined);
      if (commandLine !== '') return commandLine?.includes(own) === true ? pid : undefined;
      // It is empty for a zombie, but also for a moment while the master executes itself again.
      await this.#options.world.timers.sleep(pollMs);
    }
    return undefined;
  }

  async worker(): Promise<Worker> {
    const info = await this.#send('show info');
    const field = (name: string) => new RegExp(`^${name}: (.*)$`, 'm').exec(info)?.[1] ?? '';
    return { pid: Number(field('Pid')), structureId: field('description') };
  }

  /** Of all backends by default. */
  async stats(backend = '-1'): Promise<StatRow[]> {
    return runInTurns(this.#options.world, parseStats(await this.#send(statCommand.replace('-1', backend))));
  }

  /** Closes the open requests of the chosen servers, also in the workers of earlier configurations. */
  async closeRequests(isChosen: (server: string) => boolean): Promise<void> {
    const rows = (await this.stats()).filter(({ openRequests, server = '' }) => openRequests > 0 && isChosen(server));
    await this.execute(rows.map(({ backend, server }) => `shutdown sessions server ${backend}/${server}`));
    const send = (command: string) => this.#send(command, this.#masterSocket);
    // An old worker refuses commands for its servers.
    for (const pid of await oldWorkerPids(send)) {
      const sessions = (await send(`@!${pid} show sess`)).matchAll(/^(0x[\da-f]+): .*? srv=(\S+)/gm);
      for (const [, id, server = ''] of sessions) if (isChosen(server)) await send(`@!${pid} shutdown session ${id}`);
    }
  }

  /** Resolves with HAProxy's messages. A command that fails does not reject. */
  async execute(commands: readonly string[]): Promise<string> {
    const lines: string[] = [];
    for (const command of commands) {
      const last = lines.at(-1);
      // Version 2.4 calls `add server` experimental.
      if (last === undefined || last.length + command.length > commandLineBytesMax) lines.push('experimental-mode on');
      lines[lines.length - 1] += `;${command}`;
    }
    let output = '';
    for (const line of lines) output += await this.#send(line);
    return output;
  }

  /** Whether the program accepts this line in its `defaults`. Distributions add keywords to older versions. */
  async accepts(line: string): Promise<boolean> {
    const { commands, directory } = this.#options;
    const file = join(directory, 'trial.cfg');
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await writeFile(file, `defaults\n  mode http\n  ${line}\nfrontend trial\n  bind abns@berth-trial\n`);
    try {
      await commands.run('haproxy', ['-c', '-f', file]);
      return true;
    } catch (error) {
      if (error instanceof CommandError && error.exitCode !== undefined) return false;
      throw error;
    }
  }

  /** Writes the plan for the next start or reload. If HAProxy rejects it, resolves with the messages instead. */
  async install(plan: ProxyPlan, cpuSecondsMax?: number): Promise<string | undefined> {
    const { config, structureId } = rendered(plan);
    const { commands, directory } = this.#options;
    const [next, current] = [join(directory, 'next'), join(directory, 'current')];
    await rm(next, { recursive: true, force: true });
    for (const path of [next, this.emptyDirectory]) await mkdir(path, { recursive: true, mode: 0o700 });
    for (const [name, { content }] of plan.files) await writeFile(join(next, name), content, { mode: 0o600 });
    await writeFile(join(next, configFileName), `${config}global\n  description ${structureId}\n`);
    try {
      await commands.run('haproxy', ['-c', '-f', join(next, configFileName)], undefined, cpuSecondsMax);
    } catch (error) {
      if (error instanceof CommandError && error.exitCode !== undefined) return error.message.replace(/^.*?: /, '');
      throw error;
    }
    await rm(current, { recursive: true, force: true });
    await rename(next, current);
    return undefined;
  }

  /** `launcher` is a command that executes its further arguments, or empty. Resolves with the master's PID. */
  async start(launcher: readonly string[]): Promise<number> {
    await this.#launch(launcher, []);
    return this.#until(startLimitMs, 'haproxy did not start', async () => {
      await this.worker();
      return this.masterPid();
    });
  }

  async #launch(launcher: readonly string[], flags: readonly string[]): Promise<void> {
    const { commands, directory } = this.#options;
    const config = join(directory, 'current', configFileName);
    const [program = '', ...args] = [...launcher, 'haproxy', '-W', '-D', '-p', this.#pidFile, '-f', config];
    await commands.run(program, [...args, '-S', `${this.#masterSocket},mode,600`, ...flags]);
  }

  /** Acts once for each master, also for one that an earlier agent started. Later workers inherit from the master. */
  async raisePriority(masterPid: number, log: Log): Promise<void> {
    if (this.#raisedPid === masterPid) return;
    this.#raisedPid = masterPid;
    await raiseDaemonPriority('berth-ingress', masterPid).catch((error: unknown) =>
      log.warn({ error: messageOf(error) }, 'cannot move the ingress proxy into a systemd scope of its own'),
    );
  }

  /**
   * Resolves when a worker with that configuration accepts the connections. It continues the rate limits. With a
   * `launcher`, a new master takes over the listening sockets, and the old one exits after its workers.
   */
  async reload(masterPid: number, wantedId: string, before: Worker, launcher?: readonly string[]): Promise<void> {
    const { directory, world } = this.#options;
    const { clock } = world;
    await stopSurplusWorkers(masterPid, (command) => this.#send(command, this.#masterSocket), world.timers);
    // A worker that cannot list its rate limits must not keep the routes from changing.
    await writeFile(join(directory, ratesFileName), await this.#send(ratesCommand).catch(() => ''));
    if (launcher !== undefined) await this.#launch(launcher, ['-x', this.socketPath, '-sf', String(masterPid)]);
    let signalledMs = Number.NEGATIVE_INFINITY;
    await this.#until(startLimitMs, 'haproxy did not load its new configuration', async () => {
      if (launcher === undefined && clock.monotonicMs() - signalledMs > signalAgainMs) {
        signalledMs = clock.monotonicMs();
        process.kill(masterPid, 'SIGUSR2');
      }
      const worker = await this.worker();
      return worker.pid !== before.pid && worker.structureId === wantedId ? true : undefined;
    });
  }

  /** Stops the program and deletes its directory. Its network namespace and veth pair end with it. */
  async remove(): Promise<void> {
    const stopWith = (signal: NodeJS.Signals) =>
      this.#until(stopLimitMs, 'haproxy did not stop', async () => {
        const pid = await this.masterPid();
        if (pid === undefined) return true;
        process.kill(pid, signal);
        return undefined;
      });
    await stopWith('SIGTERM').catch(() => stopWith('SIGKILL'));
    await rm(this.#options.directory, { recursive: true, force: true });
  }

  async #until<T>(limitMs: number, failure: string, attempt: () => Promise<T | undefined>): Promise<T> {
    const { clock, timers } = this.#options.world;
    const endMs = clock.monotonicMs() + limitMs;
    let cause: unknown;
    do {
      try {
        const result = await attempt();
        if (result !== undefined) return result;
      } catch (error) {
        cause = error;
      }
      await timers.sleep(pollMs);
    } while (clock.monotonicMs() < endMs);
    throw new Error(`${failure} within ${limitMs / 1000} s`, { cause });
  }

  #send(line: string, path = this.socketPath): Promise<string> {
    const { promise, resolve, reject } = Promise.withResolvers<string>();
    const parts: Buffer[] = [];
    // The master keeps a connection open for further commands.
    const socket = connect(path, () => socket.write(path === this.socketPath ? `${line}\n` : `${line}; quit\n`));
    socket.setTimeout(socketTimeoutMs, () => socket.destroy(new Error('haproxy does not respond at its socket')));
    socket.on('data', (part: Buffer) => parts.push(part));
    socket.on('error', reject);
    socket.on('end', () => resolve(Buffer.concat(parts).toString()));
    return promise;
  }
}
