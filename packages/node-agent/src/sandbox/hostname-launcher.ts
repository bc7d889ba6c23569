import { join } from 'node:path';
import type { World } from '@berth/world';
import type { ContainerRecord, ContainerRunState, ExitedContainer } from '../engine/container-record.ts';
import type { ContainerSpec } from '../engine/container-spec.ts';
import type { Engine, ImageRecord } from '../engine/engine.ts';
import { EngineError, messageOf } from '../engine/engine-error.ts';
import type { HostCommands } from '../host/host-commands.ts';
import { label } from '../pod-model/container-identity.ts';
import { writeInPlace } from '../volume/files/agent-files.ts';
import type { PodDirectories } from '../volume/pod-directories.ts';
import { containerCommand, variableOf } from './container-command.ts';
import { launcherPaths, launchPhase, setHostname } from './launcher-process.ts';
import type { Architecture } from './sandbox-program.ts';
import { timeoutText, waitExitCode, waitLimitMs, waitProgram } from './wait-program.ts';

export interface HostnameLauncherOptions {
  /** The engine itself, which shows containers as they are. */
  readonly engine: Pick<Engine, 'create' | 'inspect' | 'inspectImage' | 'logs' | 'remove'>;
  readonly architecture: Architecture;
  readonly commands: HostCommands;
  readonly directories: PodDirectories;
  readonly world: World;
}

/** After this long, a container that has its host name counts as running, even if its launcher is paused or throttled. */
const launchLimitMs = 5_000;
const pollMs = { process: 1, engine: 10 } as const;
const lookupPrefix = 'berth-wait: exec: ';
const lookupLine = /^berth-wait: exec: (".*"): ([^":]+)$/;

/** One run of a container. `launched` resolves to true if the engine's record of it may have changed. */
interface Run {
  readonly startedAtMs: number;
  readonly launched: Promise<boolean>;
}

/**
 * Gives the containers in a spare sandbox their pod's host name, which Docker cannot do. They start through the program
 * of `wait-program.ts`. Nothing is stored: whichever agent finds a waiting launcher sets the host name.
 */
export class HostnameLauncher {
  readonly #options: HostnameLauncherOptions;
  /** The containers that have a launcher, with their last run. */
  readonly #runs = new Map<string, Run | undefined>();

  constructor(options: HostnameLauncherOptions) {
    this.#options = options;
  }

  has(containerId: string): boolean {
    return this.#runs.has(containerId);
  }

  forget(containerId: string): void {
    this.#runs.delete(containerId);
  }

  /** Like `Engine.create`, with the launcher in front of the command. */
  async create(spec: ContainerSpec, hostname: string): Promise<string> {
    const { engine } = this.#options;
    const image = await engine.inspectImage(spec.image);
    if (image === undefined) throw new EngineError('not-found', `No such image: ${spec.image}`);
    const id = await engine.create(await this.#withLauncher(spec, hostname, image));
    if ((await engine.inspectImage(spec.image))?.id !== image.id) {
      // The tag has moved, so the command may be that of another image. The caller checks the image and tries again.
      await engine.remove(id);
      throw new EngineError('not-found', `the image ${spec.image} changed while the container was created`);
    }
    this.#runs.set(id, undefined);
    return id;
  }

  /**
   * Lets a waiting container proceed, and returns the record that it would have without a launcher. It therefore counts
   * as running only once its command runs. If the host name cannot be set, it counts as created, and `error` says why.
   */
  async resolve(record: ContainerRecord): Promise<{ readonly record: ContainerRecord; readonly error?: string }> {
    const { id, labels, state } = record;
    const hostname = labels[label.hostname];
    if (hostname === undefined) return { record };
    let run = this.#runs.get(id);
    if (state.kind === 'running' && run?.startedAtMs !== state.startedAtMs)
      run = { startedAtMs: state.startedAtMs, launched: this.#launch(id, state, hostname) };
    this.#runs.set(id, run);
    if (state.kind === 'exited') return { record: { ...record, state: await this.#exitOf(id, state) } };
    if (state.kind === 'created') return { record };
    try {
      if (!(await run?.launched)) return { record };
    } catch (error) {
      if (this.#runs.get(id) === run) this.#runs.set(id, undefined);
      if (error instanceof EngineError) throw error;
      const created = { ...record, state: { kind: 'created' } } as const;
      return { record: created, error: `cannot set the host name: ${messageOf(error)}` };
    }
    return this.resolve(await this.#options.engine.inspect(id));
  }

  async #withLauncher(spec: ContainerSpec, hostname: string, image: ImageRecord): Promise<ContainerSpec> {
    const { architecture, directories } = this.#options;
    const command = containerCommand(spec, variableOf(spec.environment, 'PATH'), image);
    if (command === undefined) return spec;
    // Each container has its own copy, so that a privileged one cannot change what the others run.
    const source = join(
      directories.podOnDisk(spec.labels[label.uid] ?? ''),
      'wait',
      spec.labels[label.container] ?? '',
    );
    await writeInPlace(directories.own(source), waitProgram(architecture), 0o755);
    const target = launcherPaths[spec.mounts.some((mount) => /^\/dev\/*$/.test(mount.target)) ? 1 : 0];
    const { name, candidates } = command;
    const isOverridden = variableOf([...(image.environment ?? []), ...spec.environment], 'HOSTNAME') !== undefined;
    return {
      ...spec,
      labels: { ...spec.labels, [label.hostname]: hostname },
      entrypoint: [target, hostname, lookupPrefix + JSON.stringify(name), ...candidates, ''],
      arguments: [name, ...command.arguments],
      environment: isOverridden ? spec.environment : [`HOSTNAME=${hostname}`, ...spec.environment],
      mounts: [...spec.mounts, { source, target, readOnly: true, propagation: 'rprivate' }],
    };
  }

  /** Sets the host name, and waits until the command runs (false) or the engine reports the end of the run (true). */
  async #launch(
    containerId: string,
    { pid, startedAtMs }: Extract<ContainerRunState, { kind: 'running' }>,
    hostname: string,
  ): Promise<boolean> {
    const { commands, engine, world } = this.#options;
    const endMs = world.clock.monotonicMs() + launchLimitMs;
    for (let isSet = false; ;) {
      const phase = await launchPhase(pid);
      if (phase === 'command') return false;
      if (phase !== 'exited' && !isSet) {
        isSet = await setHostname(commands, { containerId, pid }, hostname);
        if (isSet) continue;
      }
      if (phase === 'init' && isSet) return false;
      const hasExited = phase === 'exited' || !isSet;
      if (hasExited) {
        const { state } = await engine.inspect(containerId);
        if (state.kind !== 'running' || state.startedAtMs !== startedAtMs) return true;
      }
      if (world.clock.monotonicMs() > endMs) return false;
      await world.timers.sleep(hasExited ? pollMs.engine : pollMs.process);
    }
  }

  /** If the launcher exited instead of the command, its message is the last line of the log. */
  async #exitOf(containerId: string, state: ExitedContainer['state']): Promise<ContainerRunState> {
    const { startedAtMs, ...unstarted } = state;
    if (startedAtMs === undefined) return state;
    // The command never ran, so the container is started again. The minimum time keeps a command that imitates the
    // launcher from restarting without back-off.
    if (state.exitCode === waitExitCode.timeout && state.finishedAtMs - startedAtMs >= waitLimitMs / 2)
      return (await this.#lastLine(containerId)).endsWith(timeoutText) ? { kind: 'created' } : state;
    if (state.exitCode !== waitExitCode.lookup) return state;
    const [, name, reason] = lookupLine.exec(await this.#lastLine(containerId)) ?? [];
    return name === undefined || reason === undefined ? state : { ...unstarted, ...lookupFailure(name, reason) };
  }

  async #lastLine(containerId: string): Promise<string> {
    const request = { follow: false, timestamps: false, tailLines: 1 };
    let line = '';
    try {
      for await (const { bytes } of this.#options.engine.logs(containerId, request, new AbortController().signal)) {
        line += Buffer.from(bytes).toString();
        if (line.length > lineLengthMax) return '';
      }
    } catch {
      // An unreadable log must not hide the container. Its exit is then reported as it is.
      return '';
    }
    return line.trimEnd();
  }
}

/** The kernel limits an argument to 128 KiB, so a longer line is not the launcher's. */
const lineLengthMax = 2 ** 18;

/** Docker's exit code and runc's message. `name` is quoted. */
function lookupFailure(name: string, reason: string): { readonly exitCode: number; readonly startError: string } {
  const failure = (exitCode: number, text: string) => ({
    exitCode,
    startError: `unable to start container process: exec: ${name}: ${text}`,
  });
  if (!name.includes('/')) return failure(127, 'executable file not found in $PATH');
  return reason === 'permission denied' ? failure(126, reason) : failure(127, `stat ${name.slice(1, -1)}: ${reason}`);
}
