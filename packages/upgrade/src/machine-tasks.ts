import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf, type World } from '@berth/world';
import type { Build } from './build.ts';
import type { BuildDirectory } from './build-directory.ts';
import type { HostReboot } from './host-reboot.ts';
import { type OwnProcess, upgradeObstacle } from './own-process.ts';
import { isDigest, runProgram } from './package-file.ts';
import type { MachineReport, MachineTask, TaskProgress, UpgradeTask } from './upgrade-state.ts';

export interface MachineTasksOptions {
  readonly role: 'server' | 'agent';
  readonly build: Build;
  readonly directory: BuildDirectory;
  readonly process: OwnProcess;
  readonly reboot?: HostReboot | undefined;
  readonly world: Pick<World, 'clock' | 'timers'>;
  /** Saves the package at `directory.packagePath`. */
  download(digest: string, signal: AbortSignal): Promise<void>;
  /** The reasons why the process is not healthy; empty when it is. */
  notReady(): readonly string[];
  onReport(report: MachineReport): void;
  /** How long a new build must be healthy without interruption. Default: 5 s. */
  readonly stableMs?: number;
}

const healthPollMs = 250;
const rebootPollMs = 30_000;
const downloadAttempts = 4;
const downloadRetryMs = 3_000;

/** Runs the upgrade and reboot tasks of one server or agent. A task that a restart has interrupted continues from the files. */
export class MachineTasks implements Disposable {
  readonly #options: MachineTasksOptions;
  readonly #closing = new AbortController();
  readonly #rebootPoll: Disposable | undefined;
  #assigned: { readonly id: string; readonly stop: AbortController } | undefined;
  #progress: TaskProgress | undefined;
  #reported = '';
  /** The health check of this build, followed by the tasks in order. */
  #queue: Promise<void>;

  constructor(options: MachineTasksOptions) {
    this.#options = options;
    // If the check cannot finish, the launcher returns to the previous build.
    this.#queue = this.#checkHealth().catch(() => new Promise(() => undefined));
    this.#rebootPoll = options.reboot && options.world.timers.every(rebootPollMs, () => this.#report());
    this.#report();
  }

  [Symbol.dispose](): void {
    this.#closing.abort();
    this.#rebootPoll?.[Symbol.dispose]();
  }

  assign(task: MachineTask | undefined): void {
    if (task?.id === this.#assigned?.id) return;
    this.#assigned?.stop.abort();
    this.#assigned = task && { id: task.id, stop: new AbortController() };
    if (task === undefined || this.#assigned === undefined) return;
    const signal = AbortSignal.any([this.#closing.signal, this.#assigned.stop.signal]);
    const report = (state: TaskProgress['state'], message: string): void => {
      if (signal.aborted) return;
      this.#progress = { id: task.id, kind: task.kind, state, message };
      this.#report();
    };
    if (this.#options.directory.isOnTrial) report('running', 'checking health');
    this.#queue = this.#queue.then(async () => {
      try {
        signal.throwIfAborted();
        const progress = (message: string) => report('running', message);
        const isDone = await (task.kind === 'reboot'
          ? this.#reboot(task.id, progress)
          : this.#upgrade(task, progress, signal));
        if (isDone) report('done', '');
      } catch (error) {
        report('failed', messageOf(error));
      }
    });
  }

  #report(): void {
    const { build, onReport, reboot } = this.#options;
    const report: MachineReport = {
      build,
      cannotUpgrade: upgradeObstacle(this.#options.process),
      cannotReboot: reboot ? undefined : 'does not run as the service berth-agent, and has no --reboot-command',
      wantsReboot: reboot?.isRequired(),
      task: this.#progress,
    };
    const text = JSON.stringify(report);
    if (text !== this.#reported) onReport(report);
    this.#reported = text;
  }

  async #checkHealth(): Promise<void> {
    const { directory, notReady, stableMs = 5_000, world } = this.#options;
    if (!directory.isOnTrial) return;
    let recorded = '';
    for (let sinceMs = world.clock.monotonicMs(); world.clock.monotonicMs() - sinceMs < stableMs;) {
      await world.timers.sleep(healthPollMs, this.#closing.signal);
      const reasons = notReady().join('; ');
      if (reasons !== recorded) await directory.write('unhealthy', reasons);
      if (reasons !== '') sinceMs = world.clock.monotonicMs();
      recorded = reasons;
    }
    await directory.accept();
  }

  /** Resolves to false if the task continues in the next process. */
  async #upgrade(task: UpgradeTask, progress: (message: string) => void, signal: AbortSignal): Promise<boolean> {
    const { build, directory, process, role } = this.#options;
    if (build.version === task.version) return true;
    if ((await directory.read('attempt')) === task.id) {
      const reasons = [
        (await directory.read('failure')) || 'the upgrade was interrupted',
        await directory.read('unhealthy'),
      ];
      throw new Error(`${reasons.filter(Boolean).join(': ')}; returned to ${build.version}`);
    }
    const obstacle = upgradeObstacle(this.#options.process);
    if (obstacle !== undefined || process.launcher === undefined) throw new Error(`the ${role} ${obstacle}`);
    if (!isDigest(task.digest)) throw new Error(`the digest ${JSON.stringify(task.digest)} is not a SHA-256 digest`);
    progress('downloading');
    await this.#download(task.digest, signal);
    progress('unpacking');
    const root = await directory.unpack(task);
    // Servers keep the package for other machines.
    if (role === 'agent') await rm(directory.packagePath(task.digest));
    // This finds a build that cannot be loaded without any downtime. It also fills the compile cache, which shortens the restart.
    await runProgram(join(root, 'berth'), [role, '--help'], {
      ...process.environment,
      BERTH_SELECTED_BUILD: root,
    }).catch((error: unknown) => {
      throw new Error(`the new build does not run on this machine, which keeps ${build.version}: ${messageOf(error)}`);
    });
    signal.throwIfAborted();
    progress('restarting');
    await directory.prepareTrial(task, process.launcher);
    if (!this.#closing.signal.aborted) process.restart();
    return false;
  }

  async #download(digest: string, signal: AbortSignal): Promise<void> {
    const { directory, download, world } = this.#options;
    for (let attempt = 1; !existsSync(directory.packagePath(digest)); attempt++)
      await download(digest, signal).catch((error: unknown) => {
        if (attempt === downloadAttempts) throw error;
        return world.timers.sleep(downloadRetryMs, signal);
      });
  }

  async #reboot(id: string, progress: (message: string) => void): Promise<boolean> {
    const { directory, reboot } = this.#options;
    if (reboot === undefined) throw new Error('the agent has no reboot command');
    const [startedId, startedBoot] = (await directory.read('reboot')).split(' ');
    if (startedId === id && startedBoot !== reboot.bootId()) return true;
    progress('rebooting');
    await directory.write('reboot', `${id} ${reboot.bootId()}`);
    await reboot.begin();
    return false;
  }
}
