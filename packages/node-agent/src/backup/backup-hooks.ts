import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { backupHooksOf, type Pod, podClaims } from '@berth/api';
import { messageOf } from '@berth/world';
import type { Engine } from '../engine/engine.ts';
import { undefinedIfMissing, writeFileAtomically } from '../host/atomic-file.ts';
import type { Log } from '../logging/log.ts';

/** A pod of this node with running containers. */
export interface RunningPod {
  readonly pod: Pod;
  /** The engine's IDs of the running containers, by name. */
  readonly containers: ReadonlyMap<string, string>;
}

export interface BackupHooksOptions {
  readonly engine: Pick<Engine, 'exec'>;
  readonly runningPods: () => readonly RunningPod[];
  /** Holds the post hooks that have to run, so that they do even if the agent is killed. */
  readonly directory: string;
  readonly log: Pick<Log, 'warn'>;
}

interface HookCall {
  /** `pod NAME, container NAME`. */
  readonly place: string;
  readonly containerId: string;
  readonly command: readonly string[];
  readonly timeoutMs: number;
}

const outputBytesMax = 500;

export function usesClaim({ pod }: RunningPod, namespace: string, claims: readonly string[]): boolean {
  return pod.metadata.namespace === namespace && podClaims(pod).some(({ name }) => claims.includes(name));
}

/** Runs the commands that make the files of a pod consistent for a backup. */
export class BackupHooks {
  readonly #options: BackupHooksOptions;

  constructor(options: BackupHooksOptions) {
    this.#options = options;
  }

  /** Runs the post hooks that an earlier process has not run. Never rejects. */
  async recover(): Promise<void> {
    const { directory, log } = this.#options;
    for (const name of await readdir(directory).catch(() => [])) {
      const path = join(directory, name);
      try {
        if (name.endsWith('.json')) await this.#run('post', JSON.parse(await readFile(path, 'utf8')) as HookCall);
      } catch (error) {
        log.warn({ error: messageOf(error) }, 'the post-backup hook of an interrupted backup failed');
      }
      await rm(path, { force: true }).catch(() => undefined);
    }
  }

  /** Runs `copy` between the hooks of the pods that use the claims. Once a pre hook has started, its post hook runs. */
  async around<T>(
    namespace: string,
    claims: readonly string[],
    signal: AbortSignal,
    copy: () => Promise<T>,
  ): Promise<T> {
    const hooked = this.#hooked(namespace, claims);
    const due: (readonly [record: string, call: HookCall])[] = [];
    const failures: string[] = [];
    let result: { readonly value: T } | undefined;
    try {
      for (const { post, pre, ...target } of hooked) {
        signal.throwIfAborted();
        if (post !== undefined) due.unshift(await this.#record({ ...target, command: post }));
        if (pre !== undefined) await this.#run('pre', { ...target, command: pre });
      }
      result = { value: await copy() };
      const idsOf = (list: typeof hooked): string => list.map(({ containerId }) => containerId).join();
      if (idsOf(this.#hooked(namespace, claims)) !== idsOf(hooked))
        throw new Error('a container with backup hooks started or stopped during the copy, which may be inconsistent');
    } catch (error) {
      failures.push(messageOf(error));
    }
    for (const [record, call] of due) {
      await this.#run('post', call).catch((error: unknown) => failures.push(messageOf(error)));
      await rm(record, { force: true }).catch(undefinedIfMissing);
    }
    if (failures.length > 0 || result === undefined) throw new Error(failures.join('; '));
    return result.value;
  }

  #hooked(namespace: string, claims: readonly string[]) {
    return this.#options
      .runningPods()
      .filter((running) => usesClaim(running, namespace, claims))
      .toSorted((a, b) => (a.pod.metadata.name ?? '').localeCompare(b.pod.metadata.name ?? ''))
      .flatMap(({ containers, pod }) =>
        backupHooksOf(pod).map(({ container, ...hook }) => {
          const place = `pod ${pod.metadata.name}, container ${container}`;
          const containerId = containers.get(container);
          if (containerId === undefined)
            throw new Error(`the backup hook of ${place} cannot run: no such container is running`);
          return { ...hook, place, containerId };
        }),
      );
  }

  async #record(call: HookCall): Promise<readonly [string, HookCall]> {
    const path = join(this.#options.directory, `${call.containerId}.json`);
    await mkdir(this.#options.directory, { recursive: true, mode: 0o700 });
    await writeFileAtomically(path, JSON.stringify(call));
    return [path, call];
  }

  async #run(phase: 'pre' | 'post', { command, containerId, place, timeoutMs }: HookCall): Promise<void> {
    const failed = (why: string): Error => new Error(`the ${phase}-backup hook of ${place} ${why}`);
    const result = await this.#options.engine
      .exec(containerId, { command, timeoutMs, outputBytesMax })
      .catch((error: unknown) => {
        throw failed(`could not run: ${messageOf(error)}`);
      });
    if (result.kind === 'timed-out') throw failed(`did not finish within ${timeoutMs / 1000} s`);
    if (result.exitCode !== 0) throw failed(`exited with code ${result.exitCode}: ${result.output.trim()}`);
  }
}
