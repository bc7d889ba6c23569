import { stat } from 'node:fs/promises';
import { type AssignedPod, deepEqual, defaultContainerName, reserveBytes } from '@berth/api';
import { KeyedMutex, messageOf, RetryLoop, type World } from '@berth/world';
import type { Engine, LogChunk, LogRequest } from '../engine/engine.ts';
import { jsonLog } from '../engine/json-log.ts';
import { LogFiles } from '../engine/log-files.ts';
import type { EngineLogFile } from '../engine/log-format.ts';
import { LogLines } from '../engine/log-lines.ts';
import { tailPosition } from '../engine/log-tail.ts';
import { recordLog } from '../engine/record-log.ts';
import type { Log } from '../logging/log.ts';
import type { DiskSpace } from '../node/host-facts.ts';
import { isMember, type ObservedContainer, type ObservedMember } from '../pod-model/observed-container.ts';
import { lastRunOf } from '../pod-model/restart-record.ts';
import { lacksInodes } from '../volume/space/space-limits.ts';
import { type LogRetention, logsToRemove, retainedLogsMax } from './log-retention.ts';
import { type NodeRun, type PodRecord, RetainedFiles, type RetainedLog } from './retained-files.ts';

/** If the disk takes longer to link a log, the container is removed anyway. */
const holdMsMax = 2_000;
/** While this many writes are unfinished, further logs are not retained. */
const pendingMax = 500;
/** Further labels of a pod do not select its ended runs. */
const labelsMax = 64;
/** The blocks of a log's directory and record. */
const overheadBytes = 12 * 1024;
/** The longest wait for an expiry, because the wall clock can jump. */
const expiryCheckMsMax = 3_600_000;

export interface RetainedLogsOptions extends LogRetention {
  /** Like all paths here, as this process sees it. */
  readonly path: string;
  readonly engine: Pick<Engine, 'logFile' | 'logs'>;
  readonly containers: () => readonly ObservedContainer[];
  readonly diskSpace: (path: string) => Promise<DiskSpace>;
  readonly world: World;
  readonly log: Log;
}

/** Keeps the logs of removed containers, and gives their space to anything else that needs it. */
export class RetainedLogs implements AsyncDisposable {
  readonly #options: RetainedLogsOptions;
  readonly #files: RetainedFiles;
  readonly #pods = new Map<string, PodRecord>();
  readonly #logs = new Map<string, RetainedLog>();
  readonly #mutex = new KeyedMutex();
  readonly #pending = new Set<Promise<void>>();
  readonly #expiry: RetryLoop;
  /** New logs wait only for the few records of pods. */
  readonly #podsLoaded: Promise<void>;
  readonly #loaded: Promise<void>;

  /** Reads the records of an earlier agent in the background. */
  constructor(options: RetainedLogsOptions) {
    this.#options = options;
    this.#files = new RetainedFiles(options.path);
    this.#expiry = new RetryLoop('logRetention', () => this.#expire(), options);
    this.#podsLoaded = this.#loadPods().catch((error: unknown) => this.#warn(error));
    this.#loaded = this.#files
      .load('runs', this.#logs, this.#mutex)
      .catch((error: unknown) => this.#warn(error))
      .then(() => this.#expiry.request());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#settled();
    await this.#expiry[Symbol.asyncDispose]();
  }

  /** Records whose logs a pod's containers write. Without an origin, no reader could be authorized. */
  describe(pod: AssignedPod): void {
    const { labels = {}, uid = '' } = pod.metadata;
    const { origin } = pod;
    if (origin === undefined) return;
    this.#enqueue(uid, async () => {
      const known = this.#pods.get(uid);
      const record = {
        namespaceUid: known?.namespaceUid ?? origin.namespaceUid,
        // Owners are usually deleted before their pods.
        owners: known !== undefined && known.owners.length > origin.owners.length ? known.owners : origin.owners,
        labels: Object.fromEntries(Object.entries(labels).slice(0, labelsMax)),
        defaultContainer: defaultContainerName(pod),
      };
      if (deepEqual(known, record)) return;
      this.#pods.set(uid, record);
      await this.#files.put('pods', uid, record);
    });
  }

  /** Call when a pod has no containers left. */
  forget(uid: string): void {
    this.#enqueue(uid, () => this.#forget(uid));
  }

  /** Resolves when the container can be removed, which is before a copy is complete. Never rejects. */
  async keep(containerId: string): Promise<void> {
    const { containers, engine, retentionMs, world } = this.#options;
    const member = containers()
      .filter(isMember)
      .find(({ id }) => id === containerId);
    if (member === undefined || member.state.kind === 'created' || retentionMs === 0) return;
    if (this.#pending.size >= pendingMax) return this.#warn('the disk is too slow');
    const source = await engine.logFile(containerId).catch((error: unknown) => this.#warn(error));
    if (source === undefined) return;
    const held = Promise.withResolvers<void>();
    using _limit = world.timers.after(holdMsMax, held.resolve);
    this.#enqueue(containerId, () => this.#retain(member, source, held.resolve).finally(held.resolve));
    await held.promise;
  }

  /** The runs of removed containers, and of those that have exited. */
  async endedRuns(): Promise<readonly NodeRun[]> {
    // Read first, so that a container that is removed during the wait is listed too.
    const members = this.#options.containers().filter(isMember);
    await this.#settled();
    const exited = members.filter(({ id, state }) => state.kind === 'exited' && !this.#logs.has(id));
    return [...this.#logs.values(), ...exited.flatMap((member) => this.#runOf(member) ?? [])];
  }

  async *read(id: string, request: LogRequest, signal: AbortSignal): AsyncGenerator<LogChunk> {
    const retained = this.#logs.get(id);
    if (retained === undefined) return yield* this.#options.engine.logs(id, request, signal);
    const { sinceMs, tailLines, timestamps } = request;
    const format = retained.isJson ? jsonLog : recordLog;
    await using files = await LogFiles.open(this.#files.logPath(id), { follow: false });
    if (tailLines !== undefined) await files.goTo(await tailPosition(files, format, tailLines));
    const lines = new LogLines({ format, timestamps, sinceMs });
    for (let bytes = await files.read(); bytes !== undefined; bytes = await files.read()) yield* lines.take(bytes);
    yield* lines.rest();
  }

  /** The space that retained logs take on the file system of this path. */
  async bytesOn(path: string): Promise<number> {
    await this.#loaded;
    if (this.#logs.size === 0) return 0;
    const [own, other] = await Promise.all([this.#options.path, path].map((each) => stat(each).catch(() => undefined)));
    return own?.dev === other?.dev ? this.#logs.values().reduce((sum, { bytes }) => sum + bytes, 0) : 0;
  }

  /** Frees up to this much on the file system of the path. Resolves with false if it has freed nothing. Never rejects. */
  async release(path: string, bytes: number): Promise<boolean> {
    if (bytes <= 0) return false;
    const usedBytes = await this.bytesOn(path);
    if (usedBytes === 0) return false;
    await this.#trim(Math.max(0, usedBytes - bytes)).catch((error: unknown) => this.#warn(error));
    this.#expiry.request();
    return (await this.bytesOn(path)) < usedBytes;
  }

  /** Measures a file system, after removing the logs that keep it from having its reserve free. */
  async measure(path: string): Promise<DiskSpace> {
    for (;;) {
      const disk = await this.#options.diskSpace(path);
      const missingBytes = lacksInodes(disk) ? disk.totalBytes : reserveBytes(disk) - disk.freeBytes;
      if (!(await this.release(path, missingBytes))) return disk;
    }
  }

  async #loadPods(): Promise<void> {
    const present = new Set(this.#options.containers().map(({ identity }) => identity.uid));
    await this.#files.load('pods', this.#pods, this.#mutex);
    for (const uid of this.#pods.keys()) if (!present.has(uid)) await this.#forget(uid);
  }

  async #forget(uid: string): Promise<void> {
    if (this.#pods.delete(uid)) await this.#files.remove('pods', uid);
  }

  #runOf(member: ObservedMember): NodeRun | undefined {
    const { id, identity, state } = member;
    const { container, pod, uid } = identity;
    const record = this.#pods.get(uid);
    if (record === undefined) return undefined;
    const { defaultContainer, ...shared } = record;
    const endedAtMs = (state.kind === 'exited' && state.finishedAtMs) || this.#options.world.clock.wallMs();
    const isDefault = container === defaultContainer;
    return { ...shared, id, pod, podUid: uid, container, isDefault, restartCount: lastRunOf(member).count, endedAtMs };
  }

  async #retain(member: ObservedMember, source: EngineLogFile, onHeld: () => void): Promise<void> {
    const { bytesMax, path, world } = this.#options;
    const { id, identity } = member;
    const run = this.#runOf(member);
    if (run === undefined || this.#logs.has(id)) return;
    try {
      await using held = await this.#files.hold(id, source.path, bytesMax / 2);
      onHeld();
      if (held.bytes === 0) return;
      if (held.unlinked.length > 0)
        await this.#mutex.run('copy', async () => {
          const disk = await this.#options.diskSpace(path);
          if (disk.freeBytes - held.bytes < reserveBytes(disk)) throw new Error(`${path} has too little free space`);
          await this.#files.copy(held);
        });
      const sized = {
        namespace: identity.namespace,
        bytes: held.bytes + overheadBytes,
        removedAtMs: world.clock.wallMs(),
      };
      const retained = { ...run, ...sized, isJson: source.format === jsonLog };
      await this.#files.put('runs', id, retained);
      this.#logs.set(id, retained);
      this.#expiry.request();
    } finally {
      if (!this.#logs.has(id)) await this.#files.remove('runs', id);
    }
  }

  async #expire(): Promise<void> {
    const { bytesMax, retentionMs, world } = this.#options;
    await this.#trim(bytesMax);
    if (this.#logs.size === 0) return;
    const oldestMs = Math.min(...this.#logs.values().map(({ removedAtMs }) => removedAtMs));
    this.#expiry.requestAfter(Math.min(expiryCheckMsMax, Math.max(0, oldestMs + retentionMs - world.clock.wallMs())));
  }

  #trim(bytesMax: number): Promise<void> {
    const { retentionMs, world } = this.#options;
    return this.#mutex.run('trim', async () => {
      const limits = { retentionMs, bytesMax, countMax: retainedLogsMax };
      for (const { id } of logsToRemove([...this.#logs.values()], limits, world.clock.wallMs())) {
        await this.#files.remove('runs', id);
        this.#logs.delete(id);
      }
    });
  }

  #enqueue(key: string, work: () => Promise<void>): void {
    const done = this.#podsLoaded.then(() => this.#mutex.run(key, work)).catch((error: unknown) => this.#warn(error));
    this.#pending.add(done);
    void done.then(() => this.#pending.delete(done));
  }

  async #settled(): Promise<void> {
    await Promise.all([this.#podsLoaded, this.#loaded, ...this.#pending]);
    await this.#expiry.running;
  }

  #warn(error: unknown): undefined {
    this.#options.log.warn({ error: messageOf(error) }, 'cannot update the retained container logs');
  }
}
