import { join } from 'node:path';
import type { World } from '@berth/world';
import type { Engine } from '../engine/engine.ts';
import type { RecordFiles } from '../host/record-files.ts';
import type { FreezerProcess, NodeFreezer } from './host-freezer.ts';
import type { PauseGate } from './pause-gate.ts';
import type { Freeze } from './timed-freeze.ts';

export interface ContainerPausesOptions {
  readonly engine: Pick<Engine, 'isPaused' | 'unpause'>;
  readonly freezer: NodeFreezer;
  readonly gate: PauseGate;
  /** Has a file for each container that may be paused. */
  readonly pausedDirectory: string;
  readonly files: RecordFiles;
  readonly world: Pick<World, 'clock'>;
}

export interface Pause {
  readonly pausedMs: number;
  /** With `busy`, a command was still starting in a container, so nothing was paused and the work has not begun. */
  readonly outcome: Freeze['outcome'] | 'busy';
}

/** The limit of the pause in which the engine is asked to resume a container. After it, the request is repeated. */
const unpauseLimitMs = 5_000;

/** Pauses containers, and records them so that the next agent resumes them if this one and its freezer are killed. */
export class ContainerPauses {
  readonly #options: ContainerPausesOptions;
  /** When the pause of a container reaches its limit, on the monotonic clock. */
  readonly #limitsMs = new Map<string, number>();

  constructor(options: ContainerPausesOptions) {
    this.#options = options;
  }

  isWithinLimit(containerId: string): boolean {
    return this.#options.world.clock.monotonicMs() <= (this.#limitsMs.get(containerId) ?? Number.NEGATIVE_INFINITY);
  }

  /** The containers of pauses that are under way or have not ended properly. */
  recorded(): Promise<readonly string[]> {
    return this.#options.files.list(this.#options.pausedDirectory);
  }

  /** Pauses the containers during `work`. At the limit they resume, and `work` continues. */
  async pause(
    process: FreezerProcess,
    containerIds: readonly string[],
    limitMs: number,
    work: () => Promise<void>,
  ): Promise<Pause> {
    const { files, freezer, pausedDirectory } = this.#options;
    const own: string[] = [];
    // A container that a user has paused is not for Berth to resume.
    for (const id of containerIds) if ((await freezer.stateOf(id)) === 'thawed') own.push(id);
    await files.makeDirectory(pausedDirectory);
    for (const id of own) await files.createEmpty(join(pausedDirectory, id));
    let working: Promise<void> | undefined;
    try {
      const pause = await this.#freeze(process, { containerIds, own, limitMs }, () => {
        working = work();
        return working;
      });
      for (const id of own) await files.remove(join(pausedDirectory, id));
      await working;
      return pause;
    } finally {
      // The caller may remove what the work writes.
      await Promise.allSettled([working]);
    }
  }

  /** Ends a recorded pause. Rejects if the container may still be paused. */
  async resume(containerId: string, { isRunning }: { readonly isRunning: boolean }): Promise<void> {
    const { engine, files, freezer, pausedDirectory } = this.#options;
    await freezer.thaw(containerId);
    // Releases up to 0.6.0 paused through the engine. It refuses commands until it has thawed the cgroup itself.
    if (isRunning && (await engine.isPaused(containerId))) {
      using process = await freezer.start();
      const request = { containerIds: [containerId], own: [containerId], limitMs: unpauseLimitMs };
      await this.#freeze(process, request, () => engine.unpause(containerId));
      if (await engine.isPaused(containerId)) throw new Error('the container engine still reports it as paused');
    }
    await files.remove(join(pausedDirectory, containerId));
  }

  async #freeze(
    process: FreezerProcess,
    request: { readonly containerIds: readonly string[]; readonly own: readonly string[]; readonly limitMs: number },
    work: () => Promise<void>,
  ): Promise<Pause> {
    const { freezer, gate, world } = this.#options;
    const { containerIds, limitMs, own } = request;
    using closed = await gate.close(containerIds);
    if (closed === undefined) return { outcome: 'busy', pausedMs: 0 };
    for (const id of own) this.#limitsMs.set(id, world.clock.monotonicMs() + limitMs);
    try {
      return await process.freeze(containerIds, limitMs, work);
    } catch (error) {
      await Promise.allSettled(own.map((id) => freezer.thaw(id)));
      throw error;
    } finally {
      for (const id of own) this.#limitsMs.delete(id);
    }
  }
}
