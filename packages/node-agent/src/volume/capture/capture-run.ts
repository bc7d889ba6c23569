import { addAbortListener } from 'node:events';
import type { Pod } from '@berth/api';
import { messageOf, type World } from '@berth/world';
import { commandWaitMs } from '../../suspension/pause-gate.ts';
import type { PodSuspension, Suspension, SuspensionRequest } from '../../suspension/pod-suspension.ts';
import { SpaceRefusal, type VolumeSpace } from '../space/volume-space.ts';
import { timestampMarginMs } from './capture-scripts.ts';
import type { HostSource } from './host-view.ts';
import type { LocalCopy, Scan } from './local-copy.ts';
import { PauseAdvice } from './pause-advice.ts';
import type { Step } from './script-runs.ts';

/** Reads the volumes themselves if the node cannot copy them, before a post hook undoes the work of its pre hook. */
interface DirectReader {
  /** Called before the pre hooks. Resolves once `read` could begin without waiting. */
  prepare(): Promise<void>;
  /** The signal is aborted when the post hooks are due. */
  read(signal: AbortSignal): Promise<void>;
}

export interface CaptureRequest {
  /** The names of the volumes' directories. */
  readonly directories: readonly string[];
  /** Host paths that are captured at the same instant. */
  readonly host?: { readonly sources: readonly HostSource[]; readonly isUser: (pod: Pod) => boolean };
  /** The longest pause. With 0, the capture is consistent only if no file changes. */
  readonly pauseSeconds: number;
  /** What to raise if the pause is too short. The default is the annotation for backups or for standby copies. */
  readonly pauseSetting?: string;
  /** Whether to run the pods' backup hooks. */
  readonly hooks?: boolean;
  readonly isForCopy?: boolean | undefined;
  readonly directReader?: DirectReader;
  /** Resolves when other captures of these volumes are removed. The first pass waits for it if space is short. */
  readonly otherCaptures?: Promise<unknown> | undefined;
  readonly signal: AbortSignal;
  readonly progress?: (text: string) => void;
}

export interface CaptureResult {
  /** With `Live` there is no copy, and the paths are the volumes themselves. */
  readonly method: 'Reflink' | 'Staging' | 'Live';
  readonly takenAtMs: number;
  readonly pausedMs: number;
  /** Present if the pause has sufficed, but was near its limit. It includes the remedy. */
  readonly pauseWarning?: string;
  readonly consistency: { readonly isConsistent: true } | { readonly isConsistent: false; readonly reason: string };
}

/** The pods that mount some volumes. */
export interface VolumeUsers {
  readonly uids: readonly string[];
  /** Changes when one of their containers starts or stops. Undefined while one is starting. */
  readonly fingerprint: string | undefined;
}

export interface CaptureRunOptions {
  readonly request: CaptureRequest;
  readonly copy: LocalCopy;
  readonly nodeName: string;
  readonly suspension: Pick<PodSuspension, 'during' | 'hasHooks' | 'hasPostHooks'>;
  users(): Promise<VolumeUsers>;
  readonly space: Pick<VolumeSpace, 'usableBytes' | 'write'>;
  /** Removes the copy, so that the next pass begins a new one. */
  discard(): Promise<void>;
  readonly world: Pick<World, 'clock' | 'timers'>;
}

/** With at most this much left to copy, or after this many passes, the pause begins. */
const smallRestBytes = 32 * 2 ** 20;
const passesMax = 4;
/** While pre hooks run beside a staging copy, the free space is checked at this interval. */
const spaceCheckMs = 200;
const emptyScan: Scan = { totalBytes: 0, staleBytes: 0, state: 'changed' };
const filesChanged = 'files changed during the copy';
const notPaused = `${filesChanged}, and the containers were not paused`;
const backupPauseSetting = 'berth.dev/backup-pause-seconds on the pod';
const containersChanged = 'a container started, stopped or was resumed during the pause';
const commandWasStarting = `the containers were not paused, because a health check or another command needed more than ${commandWaitMs / 1_000} s to start in one of them: try again when the node is less busy`;

/** The passes of one capture. It is consistent if the last pass was inside a pause, or if no file changed during it. */
export class CaptureRun {
  readonly #options: CaptureRunOptions;
  readonly #advice: PauseAdvice;
  #scan: Scan = emptyScan;
  #stagedBytes = 0;
  #takenAtMs = 0;
  #pausedMs = 0;
  #inconsistency: string | undefined = notPaused;
  /** Why there is no usable copy. */
  #failure: string | undefined;
  /** The direct reader has read the volumes, and no file changed meanwhile. */
  #wasReadUnchanged = false;

  constructor(options: CaptureRunOptions) {
    const { copy, nodeName, request } = options;
    const annotation = request.hooks === true ? backupPauseSetting : 'berth.dev/standby-pause';
    const limit = { seconds: request.pauseSeconds, setting: request.pauseSetting ?? annotation, nodeName };
    this.#options = options;
    this.#advice = new PauseAdvice(limit, copy);
  }

  async run(): Promise<CaptureResult> {
    const { request, suspension, users } = this.#options;
    const { pauseSeconds, progress = () => undefined, signal } = request;
    const background: Step = { mode: 'background', signal };
    const hasHooks = ({ uids }: VolumeUsers): boolean => request.hooks === true && suspension.hasHooks(uids);
    const first = await users();
    progress('copying the files on the node');
    const mayBeSuspended = first.uids.length > 0 && (pauseSeconds > 0 || hasHooks(first));
    await this.#attempt(signal, () => (mayBeSuspended ? this.#prepare(background) : this.#copyUnpaused(background)));
    const readerFor = (each: VolumeUsers) =>
      hasHooks(each) && suspension.hasPostHooks(each.uids) ? request.directReader : undefined;
    // The space can also run out later, when a pre hook has written a dump.
    if (request.directReader !== undefined) await readerFor(await users())?.prepare();
    const current = await users();
    const [hooks, reader] = [hasHooks(current), readerFor(current)];
    const needsLastPass = this.#failure === undefined && this.#inconsistency !== undefined;
    // Hooks also run without a copy, because they may write a dump into the volume.
    if (hooks || (needsLastPass && pauseSeconds > 0 && current.uids.length > 0))
      await this.#suspend({ uids: current.uids, hooks, signal, progress }, async (held) => {
        progress('copying the last changes on the node');
        await this.#attempt(held.signal, () =>
          hooks ? this.#copyBetweenHooks(held, current) : this.#copyPaused(held, current),
        );
        const failure = this.#failure ?? this.#options.copy.failure;
        if (reader !== undefined && failure !== undefined) await this.#readDirectly(reader, held.signal, failure);
      });
    // A clone of many files can outlast the pause although nothing writes to them.
    const mayBeIdle = current.uids.length === 0 || pauseSeconds === 0 || this.#options.copy.method === 'Reflink';
    if (!hooks && mayBeSuspended && mayBeIdle && this.#inconsistency !== undefined)
      await this.#attempt(signal, () => this.#copyUnpaused(background));
    return this.#result();
  }

  /**
   * The dump of a pre hook matters more than the staging copy, which is removed when the disk is almost full. A hook can
   * fail before that, so it runs once more without the copy if space was short.
   */
  async #suspend(request: SuspensionRequest, work: (held: Suspension) => Promise<void>): Promise<void> {
    const { copy, space, suspension, world } = this.#options;
    const stagedBytes = this.#stagedBytes;
    if (!request.hooks || copy.method !== 'Staging' || stagedBytes === 0) return await suspension.during(request, work);
    let [hasBegun, isDiscarded] = [false, false];
    const discardUnlessFree = async (bytes: number): Promise<void> => {
      if (isDiscarded || (await space.usableBytes()) >= bytes) return;
      isDiscarded = true;
      await this.#discard();
    };
    let checking: Promise<void> | undefined;
    using watch = world.timers.every(spaceCheckMs, () => {
      checking ??= discardUnlessFree(0)
        .catch(() => undefined)
        .finally(() => {
          checking = undefined;
        });
    });
    const endWatch = async (): Promise<void> => {
      watch[Symbol.dispose]();
      await checking;
    };
    try {
      await suspension.during(request, async (held) => {
        hasBegun = true;
        await endWatch();
        await work(held);
      });
    } catch (error) {
      await endWatch();
      if (hasBegun || request.signal.aborted) throw error;
      await discardUnlessFree(stagedBytes);
      if (!isDiscarded) throw error;
      await suspension.during(request, work);
    }
  }

  async #discard(): Promise<void> {
    this.#scan = emptyScan;
    this.#stagedBytes = 0;
    this.#inconsistency = notPaused;
    await this.#options.discard();
  }

  #result(): CaptureResult {
    const { copy, world } = this.#options;
    const failure = this.#failure ?? copy.failure;
    if (failure !== undefined) {
      const live = { ...liveResult(failure, world), pausedMs: this.#pausedMs };
      return this.#wasReadUnchanged ? { ...live, consistency: { isConsistent: true } } : live;
    }
    const result = { method: copy.method, takenAtMs: this.#takenAtMs, pausedMs: this.#pausedMs };
    const reason = this.#inconsistency;
    if (reason !== undefined)
      return { ...result, consistency: { isConsistent: false, reason: this.#withRemedy(reason) } };
    const pauseWarning = this.#pausedMs > 0 ? this.#advice.warning(this.#pausedMs) : undefined;
    return { ...result, consistency: { isConsistent: true }, ...(pauseWarning !== undefined && { pauseWarning }) };
  }

  /** The command of a backup fails with the reason, so each of its reasons needs a remedy. */
  #withRemedy(reason: string): string {
    const { hooks, pauseSeconds } = this.#options.request;
    if (hooks !== true) return reason;
    if (reason === containersChanged) return `${reason}: repeat the backup when the containers keep running`;
    if (reason !== notPaused && reason !== filesChanged) return reason;
    return `${reason}: ${pauseSeconds === 0 ? `raise ${backupPauseSetting}` : 'stop the program that writes them, and repeat the backup'}`;
  }

  async #attempt(signal: AbortSignal, work: () => Promise<void>): Promise<void> {
    if (this.#failure !== undefined) return;
    await work().catch(async (error: unknown) => {
      signal.throwIfAborted();
      this.#failure = messageOf(error);
      await this.#discard();
    });
  }

  /** Leaves as little as possible for the pause. */
  async #prepare(step: Step): Promise<void> {
    const { copy, request, space } = this.#options;
    if (copy.method === 'Staging') await this.#stage(step);
    if (!copy.hasClones || this.#inconsistency === undefined) return;
    const { mode, signal } = step;
    const { isForCopy } = request;
    await space.write({ title: 'the capture', bytes: 0, isForCopy, isUrgent: mode !== 'background', signal }, (grant) =>
      copy.cloneEarly({ mode, signal: grant.signal }),
    );
    await copy.sync(step);
  }

  async #stage(step: Step): Promise<void> {
    this.#scan = await this.#options.copy.scan(step);
    for (let passes = 0; passes < passesMax; passes += 1) {
      const before = this.#scan.staleBytes;
      await this.#checkedPass(step);
      const { staleBytes, state } = this.#scan;
      // The first pass reads from the disk, so it is too slow to justify a refusal.
      if (passes === 0 && this.#advice.refusal(staleBytes) !== undefined) continue;
      if (staleBytes <= smallRestBytes || (state === 'changed' && staleBytes > before * 0.75)) return;
    }
  }

  async #copyUnpaused(step: Step): Promise<void> {
    const { copy, users, world } = this.#options;
    const wasUnused = (await users()).uids.length === 0;
    this.#scan = await copy.scan(step);
    await this.#checkedPass(step);
    // Without a pod, no write can have shared a timestamp with an earlier one.
    if (wasUnused && this.#scan.state === 'recent' && (await users()).uids.length === 0)
      this.#inconsistency = undefined;
    if (this.#inconsistency === undefined) return;
    await world.timers.sleep(timestampMarginMs, step.signal);
    this.#scan = await copy.scan(step);
    await this.#checkedPass(step);
  }

  async #copyBetweenHooks(held: Suspension, locked: VolumeUsers): Promise<void> {
    const { copy, request } = this.#options;
    const step: Step = { mode: 'urgent', signal: held.signal };
    if (request.pauseSeconds > 0) {
      // A dump that a hook has written is flushed or copied before the pause.
      const expectedBytes = this.#scan.staleBytes + smallRestBytes;
      if (copy.method === 'Reflink') await copy.sync(step);
      else this.#scan = await copy.scan(step);
      if (this.#scan.staleBytes > expectedBytes) {
        await this.#options.world.timers.sleep(timestampMarginMs, step.signal);
        await this.#prepare(step);
      }
      await this.#copyPaused(held, locked);
      if (this.#inconsistency === undefined) return;
    }
    // The hooks themselves may have stopped all writes.
    await this.#copyUnpaused(step);
  }

  /** The containers are not paused, because the reader uses the network. */
  async #readDirectly(reader: DirectReader, signal: AbortSignal, failure: string): Promise<void> {
    const { copy, world } = this.#options;
    const step: Step = { mode: 'urgent', signal };
    try {
      await world.timers.sleep(timestampMarginMs, signal);
      // A full disk has no room for the lists of files. The volumes are still read.
      const [listing] = await Promise.allSettled([copy.scan(step).then(() => copy.remember(step))]);
      await reader.read(signal);
      const after = listing.status === 'fulfilled' ? await copy.scan(step).catch(() => undefined) : undefined;
      this.#wasReadUnchanged = after?.state === 'unchanged';
    } catch (error) {
      const why = `the upload ran between the hooks, because the node could not make a local copy: ${failure}`;
      throw new Error(`${messageOf(error)}; ${why}`, { cause: error });
    }
  }

  async #copyPaused(held: Suspension, locked: VolumeUsers): Promise<void> {
    const refusal = this.#advice.refusal(this.#scan.staleBytes);
    if (refusal !== undefined) {
      this.#inconsistency = refusal;
      return;
    }
    await this.#pausedPass(held, locked);
    if (this.#inconsistency !== undefined) return;
    if (!(await this.#options.copy.confirm({ mode: 'urgent', signal: held.signal })))
      await this.#pausedPass(held, locked);
  }

  async #pausedPass({ pause, signal }: Suspension, locked: VolumeUsers): Promise<void> {
    const { request, users } = this.#options;
    const before = await users();
    const { outcome, pausedMs } = await pause(request.pauseSeconds * 1_000, () =>
      this.#pass({ mode: 'paused', signal }),
    );
    const after = await users();
    const hadSameWriters =
      [...before.uids, ...after.uids].every((uid) => locked.uids.includes(uid)) &&
      before.fingerprint !== undefined &&
      before.fingerprint === after.fingerprint;
    this.#pausedMs = pausedMs;
    this.#inconsistency = {
      held: hadSameWriters ? undefined : containersChanged,
      interrupted: containersChanged,
      expired: this.#advice.expiry(),
      unfrozen: this.#advice.slowFreeze(),
      busy: commandWasStarting,
    }[outcome];
  }

  /** All volumes are scanned before any is copied, and again afterwards, so an unchanged copy is from one instant. */
  async #checkedPass(step: Step): Promise<void> {
    await this.#pass(step);
    this.#scan = await this.#options.copy.scan(step);
    if (this.#scan.state === 'unchanged') this.#inconsistency = undefined;
    else this.#inconsistency ??= filesChanged;
  }

  /** A capture takes no turn: the task that it belongs to has one, possibly on another node. */
  async #pass({ mode, signal }: Step): Promise<void> {
    const { copy, request, space, world } = this.#options;
    const bytes = copy.method === 'Staging' ? Math.max(0, this.#scan.totalBytes - this.#stagedBytes) : 0;
    const isUrgent = mode !== 'background';
    let hasBegun = false;
    const pass = (): Promise<void> =>
      space.write({ title: 'the capture', bytes, isForCopy: request.isForCopy, isUrgent, signal }, async (grant) => {
        hasBegun = true;
        this.#takenAtMs = world.clock.wallMs();
        const startedMs = world.clock.monotonicMs();
        await copy.pass({ mode, signal: grant.signal });
        if (mode !== 'paused') this.#advice.recordPass(this.#scan.staleBytes, world.clock.monotonicMs() - startedMs);
      });
    try {
      await pass();
    } catch (error) {
      if (!(error instanceof SpaceRefusal) || hasBegun || isUrgent || request.otherCaptures === undefined) throw error;
      request.progress?.('waiting for the space that a backup to another target uses');
      const ended = Promise.withResolvers<unknown>();
      using _listener = addAbortListener(signal, ended.resolve);
      await Promise.race([request.otherCaptures, ended.promise]);
      await pass();
    }
    this.#stagedBytes = this.#scan.totalBytes;
  }
}

function liveResult(failure: string, { clock }: Pick<World, 'clock'>): Omit<CaptureResult, 'pausedMs'> {
  const reason = `the node could not make a local copy, so the files were read while they could change: ${failure}`;
  return { method: 'Live', takenAtMs: clock.wallMs(), consistency: { isConsistent: false, reason } };
}
