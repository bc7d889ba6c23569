import type { Timers } from '@berth/world';
import type { ContainerTable } from '../pod-model/container-table.ts';
import { readText } from '../volume/files/agent-files.ts';

const pollMs = 10;

export interface OpenFilesLimitOptions {
  readonly containers: Pick<ContainerTable, 'get' | 'subscribe'>;
  readonly timers: Timers;
}

/**
 * The hard limit of open files that the engine gives a container. Docker does not report it, so it is read from a
 * sandbox, which sets no limit of its own.
 */
export class OpenFilesLimit {
  readonly #options: OpenFilesLimitOptions;
  /** Lets a container be created while its sandbox still starts. */
  #last: number | undefined;

  constructor(options: OpenFilesLimitOptions) {
    this.#options = options;
    options.containers.subscribe({
      onChange: () => undefined,
      onHealth: () => {
        this.#last = undefined;
      },
    });
  }

  /** The first call after each connection to the engine waits for the sandbox to start. Undefined if it never does. */
  async of(sandboxId: string, signal: AbortSignal): Promise<number | undefined> {
    const { containers, timers } = this.#options;
    const isStarting = (): boolean => {
      const sandbox = containers.get(sandboxId);
      return sandbox?.state.kind === 'created' && !sandbox.removed;
    };
    while (this.#last === undefined && isStarting() && !signal.aborted) await timers.sleep(pollMs);
    const state = containers.get(sandboxId)?.state;
    if (state?.kind !== 'running') return this.#last;
    const limits = await readText(`/proc/${state.pid}/limits`).catch(() => undefined);
    const hard = /^Max open files +\S+ +(\d+)/m.exec(limits ?? '')?.[1];
    if (hard !== undefined) this.#last = Number(hard);
    return this.#last;
  }
}
