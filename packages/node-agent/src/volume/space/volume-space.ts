import { formatBytes, formatDuration, reserveBytes, spaceRefusalText } from '@berth/api';
import { KeyedMutex, messageOf, onSharedTick, type World } from '@berth/world';
import type { Log } from '../../logging/log.ts';
import type { DiskSpace } from '../../node/host-facts.ts';
import { lacksInodes, withMargin } from './space-limits.ts';
import { type Turn, TurnQueue } from './turn-queue.ts';

export interface VolumeSpaceOptions {
  /** The directory of the volumes, for messages. */
  readonly path: string;
  /** Includes the space by which the file system can grow. */
  measure(): Promise<DiskSpace>;
  /** Grows the file system, if it has to, so that this much can be written at once. */
  grow?(neededBytes: number): Promise<void>;
  /** The space that the files below a path on the host take, without holes. 0 if it does not exist. */
  sizeOf(path: string, signal?: AbortSignal): Promise<number>;
  /** The retained container logs on this file system. They are removed before anything else. */
  readonly logs?: { bytes(): Promise<number>; release(bytes: number): Promise<unknown> } | undefined;
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly log: Pick<Log, 'warn'>;
}

export interface SpaceRequest {
  /** For messages: "the standby copy". */
  readonly title: string;
  /** The expected growth. Work without an estimate is stopped first. */
  readonly bytes?: number;
  /** Where it writes. The size of these files shows how much of the expected growth remains. */
  readonly path?: string;
  readonly turn?: Turn;
  /** A pod is suspended or stopped for this work, so it waits neither for its turn nor for the removal of a volume. */
  readonly isUrgent?: boolean;
  /** The work is for a copy of a stack, so no log and no kept data is removed for it. */
  readonly isForCopy?: boolean | undefined;
  /** Removes the partial result after a failure. */
  readonly discard?: () => Promise<unknown>;
  /** Keeps the partial result for the next attempt, unless the failure is a refusal. */
  readonly isResumable?: boolean;
  /** The same for all attempts at this work, so that they remember why it was stopped. */
  readonly retryKey?: string;
  readonly signal: AbortSignal;
}

export interface SpaceGrant {
  /** Also aborted when the work reaches the reserve. */
  readonly signal: AbortSignal;
  /** Measures the free space now, for work that can wait between its writes. Never rejects. */
  check(): Promise<void>;
}

/** A directory that is kept only while there is space. */
interface Reclaimable {
  /** On the host. */
  readonly path: string;
  remove(): Promise<unknown>;
}

export class SpaceRefusal extends Error {}

interface RunningWork {
  readonly request: SpaceRequest;
  readonly stop: AbortController;
  readonly startedMs: number;
  /** The last measured size of its files. */
  sizeBytes: number;
}

interface StoppedWork {
  readonly sizeBytes: number;
  /** Present if it ran out of inodes: how many were free without its files. */
  readonly freeInodes: number | undefined;
  readonly stoppedMs: number;
  readonly restMs: number;
}

const freeCheckMs = 100;
const sizeCheckMs = 1_000;
const reclaimCheckMs = 10_000;
/** Stopped work starts again after this time although nothing has changed here, because its source may have shrunk. */
const restMinMs = 10 * 60_000;
/** A measurement of files, and an attempt that was stopped, are followed by a rest that is this many times as long. */
const restFactor = 10;
/** While work without an estimate is being stopped, other work continues down to this part of the reserve. */
const graceShare = 0.8;

/** Admits and watches everything that the agent itself writes to the file system of the volumes. */
export class VolumeSpace {
  readonly #options: VolumeSpaceOptions;
  readonly #turns = new TurnQueue();
  readonly #reclaiming = new KeyedMutex();
  readonly #running = new Set<RunningWork>();
  readonly #stopped = new Map<string | undefined, StoppedWork>();
  #reclaimable: () => Promise<readonly Reclaimable[]> = async () => [];
  #reclaimableFirst: () => readonly Reclaimable[] = () => [];
  readonly #caches: (() => Promise<void>)[] = [];
  #reclaimsAfterMs = Number.NEGATIVE_INFINITY;

  constructor(options: VolumeSpaceOptions) {
    this.#options = options;
  }

  /** The listed directories are removed, in their order, if that lets work fit or if pods have reached the reserve. */
  reclaimFrom(list: () => Promise<readonly Reclaimable[]>): Disposable {
    this.#reclaimable = list;
    return onSharedTick(this.#options.world.timers, reclaimCheckMs, () => {
      if (this.#options.world.clock.monotonicMs() < this.#reclaimsAfterMs) return;
      if (this.#running.size === 0 && !this.#reclaiming.isLocked('')) void this.#reclaim(undefined);
    });
  }

  /** These directories go before those of `reclaimFrom`. */
  reclaimFirst(list: () => readonly Reclaimable[]): void {
    this.#reclaimableFirst = list;
  }

  /** `drop` removes what only saves time. It runs whenever space is short, before anything else is removed. */
  dropWhenShort(drop: () => Promise<void>): void {
    this.#caches.push(drop);
  }

  /** For this time, nothing is removed because pods have reached the reserve. Stopping a copy frees the space instead. */
  postponeReclaim(delayMs: number): void {
    this.#reclaimsAfterMs = this.#options.world.clock.monotonicMs() + delayMs;
  }

  measure(): Promise<DiskSpace> {
    return this.#options.measure();
  }

  /** The free space beyond the reserve. It can be negative. */
  async usableBytes(): Promise<number> {
    const disk = await this.#options.measure();
    return disk.freeBytes - reserveBytes(disk);
  }

  /** Rejects with a `SpaceRefusal` if the work does not fit, which can also turn out after `run` has succeeded. */
  async write<T>(request: SpaceRequest, run: (grant: SpaceGrant) => Promise<T>): Promise<T> {
    const { discard, isResumable, isUrgent, signal, turn } = request;
    using _turn = turn === undefined || isUrgent ? undefined : await this.#turns.take(turn, signal);
    const startedMs = this.#options.world.clock.monotonicMs();
    const work = { request, stop: new AbortController(), startedMs, sizeBytes: 0 };
    try {
      await this.#admit(work);
      return await this.#watch(work, run);
    } catch (error) {
      const stoppedAt = work.stop.signal.aborted ? await this.#options.measure() : undefined;
      if (error instanceof SpaceRefusal || !isResumable) await discard?.().catch((cause) => this.#warn(cause));
      if (stoppedAt !== undefined) await this.#remember(work, stoppedAt);
      if (stoppedAt !== undefined) void this.#dropCaches();
      throw error;
    } finally {
      this.#running.delete(work);
    }
  }

  async #admit(work: RunningWork): Promise<void> {
    const { grow, logs, measure, world } = this.#options;
    const { request } = work;
    const { bytes = 0, isUrgent, retryKey, signal } = request;
    for (const [key, { restMs, stoppedMs }] of this.#stopped)
      if (world.clock.monotonicMs() >= stoppedMs + restMs) this.#stopped.delete(key);
    const earlier = this.#stopped.get(retryKey);
    const note = earlier ? `. Otherwise it is tried again ${formatDuration(earlier.restMs)} after it was stopped` : '';
    const neededBytes = Math.max(bytes, earlier ? withMargin(earlier.sizeBytes) : 0);
    const before = await measure();
    const isShort = !isUrgent && (neededBytes > this.#availableBytes(before) || lacksInodes(before));
    if (isShort) await this.#dropCaches();
    const missingBytes = neededBytes - this.#availableBytes(isShort ? await measure() : before);
    if (missingBytes > 0 && !request.isForCopy) {
      if (!isUrgent) await this.#reclaim(neededBytes);
      else if (logs !== undefined && missingBytes <= (await logs.bytes())) await logs.release(withMargin(missingBytes));
    }
    // After a failure, `measure` no longer counts the growth, so the work is refused if it does not fit without it.
    if (grow !== undefined && neededBytes > 0 && neededBytes <= this.#availableBytes(await measure()))
      await grow(neededBytes + this.#promisedBytes()).catch((error) => this.#warn(error));
    const disk = await measure();
    signal.throwIfAborted();
    if (lacksInodes(disk) || (disk.freeInodes ?? 0) < (earlier?.freeInodes ?? 0) * 1.1)
      throw this.#inodeRefusal(request, disk, note);
    const need = neededBytes > bytes ? (earlier?.sizeBytes ?? 0) : undefined;
    if (neededBytes > this.#availableBytes(disk)) throw this.#diskRefusal(request, disk, need, note);
    this.#stopped.delete(retryKey);
    this.#running.add(work);
  }

  async #watch<T>(work: RunningWork, run: (grant: SpaceGrant) => Promise<T>): Promise<T> {
    const { request, stop } = work;
    const ended = new AbortController();
    const signal = AbortSignal.any([request.signal, stop.signal]);
    const check = (): Promise<void> => this.#checkFree(work).catch((error) => stop.abort(error));
    void this.#repeat(check, () => freeCheckMs, ended.signal);
    void this.#repeat(
      () => this.#measureFiles(work, ended.signal),
      (tookMs) => Math.max(sizeCheckMs, tookMs * restFactor),
      ended.signal,
    );
    const [outcome] = await Promise.allSettled([run({ signal, check })]);
    ended.abort();
    // Fast work ends, or fails on a full disk, between two measurements.
    await check();
    if (stop.signal.aborted) await this.#measureFiles(work, request.signal).catch((error) => this.#warn(error));
    stop.signal.throwIfAborted();
    if (outcome.status === 'rejected') throw outcome.reason;
    return outcome.value;
  }

  async #repeat(check: () => Promise<void>, restMs: (tookMs: number) => number, signal: AbortSignal): Promise<void> {
    const { clock, timers } = this.#options.world;
    for (let tookMs = 0; !signal.aborted;) {
      try {
        await timers.sleep(restMs(tookMs), signal);
        const startedMs = clock.monotonicMs();
        await check();
        tookMs = clock.monotonicMs() - startedMs;
      } catch (error) {
        if (!signal.aborted) this.#warn(error);
      }
    }
  }

  async #checkFree({ request, sizeBytes, stop }: RunningWork): Promise<void> {
    const disk = await this.#options.measure();
    const hasGrace = request.bytes !== undefined && [...this.#running].some((each) => each.request.bytes === undefined);
    if (lacksInodes(disk)) stop.abort(this.#inodeRefusal(request, disk));
    if (disk.freeBytes < reserveBytes(disk) * (hasGrace ? graceShare : 1))
      stop.abort(this.#diskRefusal(request, disk, sizeBytes));
  }

  async #measureFiles(work: RunningWork, signal: AbortSignal): Promise<void> {
    const { path } = work.request;
    if (path !== undefined) work.sizeBytes = await this.#options.sizeOf(path, signal);
  }

  async #remember({ request: { retryKey }, sizeBytes, startedMs }: RunningWork, stoppedAt: DiskSpace): Promise<void> {
    if (retryKey === undefined) return;
    const { measure, world } = this.#options;
    const stoppedMs = world.clock.monotonicMs();
    const restMs = Math.max(restMinMs, (stoppedMs - startedMs) * restFactor);
    const freeInodes = lacksInodes(stoppedAt) ? (await measure()).freeInodes : undefined;
    this.#stopped.set(retryKey, { sizeBytes, freeInodes, stoppedMs, restMs });
  }

  /** Nothing is removed for work that would still not fit. Without `neededBytes`, it is for the pods. Never rejects. */
  #reclaim(neededBytes: number | undefined): Promise<void> {
    const { logs, measure, sizeOf } = this.#options;
    const missingBytes = async (): Promise<number> =>
      neededBytes === undefined ? -(await this.usableBytes()) : neededBytes - this.#availableBytes(await measure());
    const isShort = async (): Promise<boolean> => (await missingBytes()) > 0 || lacksInodes(await measure());
    const reclaim = async (): Promise<void> => {
      if (!(await isShort())) return;
      await this.#dropCaches();
      const directories = [...this.#reclaimableFirst(), ...(await this.#reclaimable())];
      if (neededBytes !== undefined) {
        let totalBytes = (await logs?.bytes()) ?? 0;
        const wantedBytes = await missingBytes();
        for (const { path } of directories) if (totalBytes < wantedBytes) totalBytes += await sizeOf(path);
        if (totalBytes < wantedBytes) return;
      }
      const bytes = await missingBytes();
      if (bytes > 0) await logs?.release(withMargin(bytes));
      for (const directory of directories) if (await isShort()) await directory.remove();
    };
    return this.#reclaiming.run('', reclaim).catch((error) => this.#warn(error));
  }

  async #dropCaches(): Promise<void> {
    for (const drop of this.#caches) await drop().catch((error) => this.#warn(error));
  }

  #availableBytes(disk: DiskSpace): number {
    return disk.freeBytes - reserveBytes(disk) - this.#promisedBytes();
  }

  /** What running work is still expected to write. */
  #promisedBytes(except?: SpaceRequest): number {
    return [...this.#running]
      .filter(({ request }) => request !== except)
      .reduce((sum, { request: { bytes = 0 }, sizeBytes }) => sum + Math.max(0, bytes - sizeBytes), 0);
  }

  /** `writtenBytes` is how far work got before it was stopped. */
  #diskRefusal(request: SpaceRequest, disk: DiskSpace, writtenBytes: number | undefined, note = ''): SpaceRefusal {
    const estimate = request.bytes ? formatBytes(request.bytes) : 'more space';
    const need = writtenBytes ? `more than ${formatBytes(writtenBytes)}` : estimate;
    const promisedBytes = this.#promisedBytes(request);
    const others = promisedBytes === 0 ? '' : ` and ${formatBytes(promisedBytes)} for other copies`;
    const found = `${formatBytes(disk.freeBytes)} free, and keeps ${formatBytes(reserveBytes(disk))} for pods${others}`;
    return refusal(request, `it needs ${need}, but ${this.#options.path} has ${found}: free some space there${note}`);
  }

  #inodeRefusal(request: SpaceRequest, { freeInodes, totalInodes }: DiskSpace, note = ''): SpaceRefusal {
    const found = `${this.#options.path} has only ${freeInodes} of ${totalInodes} inodes free`;
    return refusal(request, `${found}: delete some files there${note}`);
  }

  #warn(error: unknown): void {
    this.#options.log.warn({ error: messageOf(error) }, 'cannot measure or free space on the disk of the volumes');
  }
}

function refusal({ title }: SpaceRequest, reason: string): SpaceRefusal {
  return new SpaceRefusal(`${title} ${spaceRefusalText} ${reason}`);
}
