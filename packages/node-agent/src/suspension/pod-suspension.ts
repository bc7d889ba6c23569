import type { Pod } from '@berth/api';
import { backupHooksOf } from '@berth/api/backup';
import { KeyedMutex, messageOf, type World } from '@berth/world';
import type { Engine } from '../engine/engine.ts';
import { hostRecordFiles, type RecordFiles } from '../host/record-files.ts';
import type { Log } from '../logging/log.ts';
import type { ResumeFailure } from '../pod-model/pod-worker-state-view.ts';
import type { CommandResolver } from '../pod-spec/private-commands.ts';
import { ContainerPauses, type Pause } from './container-pauses.ts';
import { type HookCall, PostHookRecords, runHook } from './hook-calls.ts';
import type { FreezerProcess, NodeFreezer } from './host-freezer.ts';
import { PauseGate } from './pause-gate.ts';
import type { Watchdog } from './watchdog.ts';

export interface PodSuspensionOptions {
  readonly engine: Pick<Engine, 'exec' | 'isPaused' | 'unpause'>;
  readonly freezer: NodeFreezer;
  podOf(uid: string): Pod | undefined;
  /** The engine's IDs of a pod's running containers, by name. */
  containersOf(uid: string): ReadonlyMap<string, string>;
  /** The UID of a container's pod. Undefined unless the container runs. */
  ownerOf(containerId: string): string | undefined;
  readonly resolveCommand?: CommandResolver;
  /** Holds the post hooks that have to run. */
  readonly hookDirectory: string;
  /** Has a file for each container that may be paused. */
  readonly pausedDirectory: string;
  /** Default: the files of this machine. */
  readonly files?: RecordFiles;
  startWatchdog(): Promise<Watchdog>;
  /** Called when `failureOf` changes. */
  onChange(uid: string): void;
  /** Called for each pod after a pause. */
  onPause?(uid: string, pausedMs: number): void;
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly log: Pick<Log, 'warn'>;
}

export interface SuspensionRequest {
  readonly uids: readonly string[];
  /** Whether to run the pods' backup hooks. */
  readonly hooks: boolean;
  readonly signal: AbortSignal;
  progress(text: string): void;
}

/** Pods whose pre hooks have run. */
export interface Suspension {
  /** Also aborted when the post hooks are due. */
  readonly signal: AbortSignal;
  /** Pauses the containers during `work`. At the limit they resume, and `work` continues. */
  pause(limitMs: number, work: () => Promise<void>): Promise<Pause>;
}

type Hook = Omit<HookCall, 'command'> & Record<'pre' | 'post', readonly string[] | undefined>;

const retryMs = 10_000;
/** The time that the agent has to meet a deadline before the watchdog acts. */
const hookGraceMs = 10_000;
/** The work between the hooks is aborted after this time, or after the hooks' timeout if that is longer. */
const betweenHooksMs = 300_000;

/** The only component that runs backup hooks and pauses containers. It suspends a pod for one caller at a time. */
export class PodSuspension implements Disposable {
  readonly gate: PauseGate;
  readonly pauses: ContainerPauses;
  readonly #options: PodSuspensionOptions;
  readonly #engine: Pick<Engine, 'exec'>;
  readonly #records: PostHookRecords;
  readonly #mutex = new KeyedMutex();
  readonly #failures = new Map<string, string>();
  readonly #retries = new Map<string, Disposable>();
  #isClosed = false;

  constructor(options: PodSuspensionOptions) {
    this.#options = options;
    const { files = hostRecordFiles } = options;
    this.#records = new PostHookRecords(options.hookDirectory, files);
    this.gate = new PauseGate(options.world);
    this.pauses = new ContainerPauses({ ...options, files, gate: this.gate });
    this.#engine = this.gate.around(options.engine);
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const timer of this.#retries.values()) timer[Symbol.dispose]();
  }

  /** Why the pod may still be suspended. The agent keeps trying to resume it. */
  failureOf(uid: string): ResumeFailure | undefined {
    const message = this.#failures.get(uid);
    return message === undefined ? undefined : { reason: 'Retrying', message };
  }

  hasHooks(uids: readonly string[]): boolean {
    return this.#hooksOf(uids).length > 0;
  }

  hasPostHooks(uids: readonly string[]): boolean {
    return this.#hooksOf(uids).some(({ post }) => post !== undefined);
  }

  /** Resumes the pods that an earlier agent has left suspended. Never rejects. */
  async recover(): Promise<void> {
    const { log, ownerOf } = this.#options;
    try {
      const ids = [...(await this.pauses.recorded()), ...(await this.#records.list()).map((call) => call.containerId)];
      await Promise.all([...new Set(ids.map((id) => ownerOf(id) ?? ''))].map((uid) => this.#retry(uid)));
    } catch (error) {
      log.warn({ error: messageOf(error) }, 'cannot read which pods are suspended');
    }
  }

  /** Runs `work` between the hooks. Once a pre hook has started, its post hook runs. Rejects if a hook fails. */
  during<T>(request: SuspensionRequest, work: (suspension: Suspension) => Promise<T>): Promise<T> {
    // All callers take the locks in the same order.
    const lock = ([uid, ...rest]: readonly string[]): Promise<T> =>
      uid === undefined ? this.#suspend(request, work) : this.#mutex.run(uid, () => lock(rest));
    return lock([...new Set(request.uids)].toSorted());
  }

  async #suspend<T>(request: SuspensionRequest, work: (suspension: Suspension) => Promise<T>): Promise<T> {
    const { uids } = request;
    request.signal.throwIfAborted();
    using freezer = await this.#options.freezer.start();
    using watchdog = request.hooks ? await this.#options.startWatchdog() : undefined;
    using _suspended = this.gate.suspend(this.#containerIds(uids));
    const due: HookCall[] = [];
    const [outcome] = await Promise.allSettled([this.#prepareAndRun(request, { freezer, watchdog }, due, work)]);
    const failures = outcome.status === 'rejected' ? [messageOf(outcome.reason)] : [];
    if (due.length > 0) {
      request.progress('running the post-backup hooks');
      const afterMs = due.reduce((sum, { timeoutMs }) => sum + timeoutMs, hookGraceMs);
      await watchdog?.order({ calls: due, afterMs, isPreHookRunning: false }).catch(() => undefined);
    }
    for (const uid of this.#byName(uids).toReversed()) {
      const failure = await this.#release(uid);
      if (failure !== undefined && request.hooks) failures.push(failure);
    }
    if (failures.length > 0 || outcome.status === 'rejected') throw new Error(failures.join('; '));
    return outcome.value;
  }

  async #prepareAndRun<T>(
    request: SuspensionRequest,
    { freezer, watchdog }: { readonly freezer: FreezerProcess; readonly watchdog: Watchdog | undefined },
    due: HookCall[],
    work: (suspension: Suspension) => Promise<T>,
  ): Promise<T> {
    const { world } = this.#options;
    const { signal, uids } = request;
    const pause: Suspension['pause'] = async (limitMs, paused) => {
      const result = await this.pauses.pause(freezer, this.#containerIds(uids), limitMs, paused);
      for (const uid of uids) this.#options.onPause?.(uid, result.pausedMs);
      return result;
    };
    const hooks = request.hooks ? this.#hooksOf(uids) : [];
    if (watchdog === undefined || hooks.length === 0) return await work({ signal, pause });
    request.progress('running the pre-backup hooks');
    for (const { post, pre, ...target } of hooks) {
      signal.throwIfAborted();
      if (post !== undefined) {
        const call = { ...target, command: post, recordedAtMs: world.clock.wallMs() };
        await this.#records.add(call);
        due.unshift(call);
      }
      const afterMs = target.timeoutMs + hookGraceMs;
      await watchdog.order({ calls: due, afterMs, isPreHookRunning: true });
      if (pre !== undefined) await runHook(this.#engine, 'pre', { ...target, command: pre });
    }
    const limitMs = Math.max(betweenHooksMs, ...hooks.map(({ timeoutMs }) => timeoutMs));
    await watchdog.order({ calls: due, afterMs: limitMs + hookGraceMs, isPreHookRunning: false });
    const limit = new AbortController();
    const late = `the copy between the backup hooks took more than ${limitMs / 1000} s: raise the pod's annotation berth.dev/backup-hook-timeout-seconds`;
    using _timer = world.timers.after(limitMs, () => limit.abort(new Error(late)));
    const value = await work({ signal: AbortSignal.any([signal, limit.signal]), pause });
    const idsOf = (list: readonly Hook[]): string => list.map(({ containerId }) => containerId).join();
    if (idsOf(this.#hooksOf(uids)) !== idsOf(hooks))
      throw new Error('a container with backup hooks started or stopped during the copy, which may be inconsistent');
    return value;
  }

  #retry(uid: string): Promise<unknown> {
    return this.#mutex.run(uid, () => this.#release(uid));
  }

  /** Undoes what is recorded for the pod, and drops the records of stopped containers. Resolves with what has failed. */
  async #release(uid: string): Promise<string | undefined> {
    const { ownerOf } = this.#options;
    const failures: string[] = [];
    const note = (prefix: string) => (error: unknown) => void failures.push(prefix + messageOf(error));
    try {
      for (const id of await this.pauses.recorded())
        if ((ownerOf(id) ?? uid) === uid)
          await this.pauses
            .resume(id, { isRunning: ownerOf(id) === uid })
            .catch(note('a paused container cannot be resumed: '));
      for (const call of (await this.#records.list()).toSorted((a, b) => (a.place < b.place ? 1 : -1))) {
        const owner = ownerOf(call.containerId);
        if (owner === undefined) await this.#records.remove(call);
        else if (owner === uid) await this.#records.complete(this.#engine, call).catch(note(''));
      }
    } catch (error) {
      note('')(error);
    }
    this.#setFailure(uid, failures.length === 0 ? undefined : failures.join('; '));
    return this.#failures.get(uid);
  }

  #setFailure(uid: string, failure: string | undefined): void {
    const { log, onChange, world } = this.#options;
    const hasChanged = failure !== this.#failures.get(uid);
    this.#retries.get(uid)?.[Symbol.dispose]();
    this.#retries.delete(uid);
    if (failure === undefined) this.#failures.delete(uid);
    else this.#failures.set(uid, failure);
    if (this.#isClosed) return;
    if (hasChanged) onChange(uid);
    if (failure === undefined) return;
    if (hasChanged) log.warn({ uid, error: failure }, 'a pod may still be suspended; retrying');
    const timer = world.timers.after(retryMs, () => void this.#retry(uid));
    this.#retries.set(uid, timer);
  }

  #containerIds(uids: readonly string[]): readonly string[] {
    return uids.flatMap((uid) => [...this.#options.containersOf(uid).values()]);
  }

  #byName(uids: readonly string[]): readonly string[] {
    const nameOf = (uid: string): string => this.#options.podOf(uid)?.metadata.name ?? '';
    return uids.toSorted((a, b) => nameOf(a).localeCompare(nameOf(b)));
  }

  #hooksOf(uids: readonly string[]): readonly Hook[] {
    return this.#byName(uids).flatMap((uid) => {
      const [pod, containers] = [this.#options.podOf(uid), this.#options.containersOf(uid)];
      if (containers.size === 0) return [];
      if (pod === undefined)
        throw new Error(
          `the agent does not know the backup hooks of the pod with the UID ${uid} yet: repeat the backup`,
        );
      return backupHooksOf(pod).map(({ container, ...hook }) => {
        const place = `pod ${pod.metadata.name}, container ${container}`;
        const containerId = containers.get(container);
        if (containerId === undefined)
          throw new Error(`the backup hook of ${place} cannot run: no such container is running`);
        const [pre, post] = [hook.pre, hook.post].map(
          (command) => command && (this.#options.resolveCommand?.(pod, container, command) ?? command),
        );
        return { ...hook, pre, post, place, containerId };
      });
    });
  }
}
