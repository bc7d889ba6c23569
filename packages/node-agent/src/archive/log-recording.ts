// Copies the log of one running server into its history, for as long as the connection lasts.
import { hash } from 'node:crypto';
import { join } from 'node:path';
import type { LogHistory } from '@berth/api/databases';
import { KeyedMutex, messageOf, type World, writeFileAtomically } from '@berth/world';
import { SpaceRefusal, type VolumeSpace } from '../volume/space/volume-space.ts';
import { breakOf } from './history-rules.ts';
import { LiveLog, type RunningServer } from './live-log.ts';
import { chunkName, compressChunk, type LogChunk } from './log-chunks.ts';
import { type LogRecord, logRecords, segmentStart } from './log-format.ts';
import { type Batch, type History, type LogTip, openHistory } from './part-record.ts';
import type { PartStore } from './part-store.ts';

export interface RecordingPorts {
  readonly space: Pick<VolumeSpace, 'write'>;
  readonly world: Pick<World, 'clock' | 'random' | 'timers'>;
}

/** The history cannot continue. Its message follows the word "then". */
export class LogGap extends Error {}

const readBytes = 4 * 2 ** 20;
/** A larger record ends the history, unless it only fills the rest of a segment. */
const recordBytesMax = 64 * 2 ** 20;
/** More log than this is written at once, instead of waiting in memory. */
const pendingBytesMax = 16 * 2 ** 20;
const batchLimits = { bytes: 256 * 2 ** 20, ms: 3_600_000 } as const;
const digestBytes = 512;
/** With `synchronous_commit=off`, a commit reaches the disk up to 0.6 s after it was acknowledged. */
const lateCommitMs = 1_000;
/** Without new log, only the time of the tip is stored, and only this often. */
const idleSaveMs = 300_000;

const digestOf = (bytes: Buffer): string => hash('sha256', bytes.subarray(0, digestBytes));

export class LogRecording implements AsyncDisposable {
  readonly identity: LogHistory;
  readonly live: LiveLog;
  readonly server: RunningServer;
  readonly #store: PartStore;
  readonly #ports: RecordingPorts;
  readonly #firstLsn: number;
  readonly #mutex = new KeyedMutex();
  #tip: LogTip;
  #pending: Buffer[] = [];
  #pendingCommitMs = 0;
  /** The end of what is on disk. */
  #storedLsn: number;
  #failure: unknown;

  private constructor(store: PartStore, ports: RecordingPorts, live: LiveLog, server: RunningServer, history: History) {
    this.#store = store;
    this.#ports = ports;
    this.live = live;
    this.server = server;
    this.identity = history.identity;
    this.#firstLsn = history.firstLsn;
    this.#tip = history.tip;
    this.#storedLsn = history.tip.lsn;
  }

  /** Continues the open history if the server's log does, and otherwise begins one. */
  static async open(
    store: PartStore,
    server: RunningServer,
    ports: RecordingPorts,
    signal: AbortSignal,
  ): Promise<LogRecording> {
    const { clock, random, timers } = ports.world;
    await using stack = new AsyncDisposableStack();
    const live = stack.use(await LiveLog.open(server, timers, signal));
    const { facts } = live;
    const [open, flushedLsn] = [openHistory(store.record), await live.flushedLsn()];
    if (open !== undefined) {
      const { lsn, record } = open.tip;
      const last = record && (await live.read(record.lsn, Math.min(lsn, record.lsn + digestBytes)));
      const reason = breakOf(open, { facts, path: server.path, flushedLsn, digest: last && digestOf(last) });
      if (reason !== undefined) await endHistory(store, reason);
    }
    if (openHistory(store.record) === undefined) {
      const { controlInode, pageBytes, segmentBytes, system, timeline } = facts;
      const sinceMs = Math.floor(clock.wallMs());
      const place = { id: random.uuid(), part: store.record.name, path: server.path };
      const history: History = {
        identity: { ...place, system, timeline, segmentBytes, pageBytes, sinceMs },
        ...{ controlInode, firstLsn: flushedLsn, batches: [], bases: [], backups: {}, uploads: {} },
        tip: { lsn: segmentStart(flushedLsn, facts), untilMs: 0, commitMs: 0 },
      };
      await store.change((record) => ({ ...record, histories: [...record.histories, history] }));
    }
    stack.move();
    return new LogRecording(store, ports, live, server, openHistory(store.record) as History);
  }

  /** Stores what it has read. If that fails, the next connection reads it again. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#mutex.run('', async () => {
      if (this.#failure === undefined) await this.#seal('always').catch(() => undefined);
      this.#failure ??= new Error('the connection to the database has ended');
      await this.live[Symbol.asyncDispose]();
    });
  }

  get tip(): LogTip {
    return this.#tip;
  }

  /** Reads the new log. Resolves with the position that was on the server's disk, and a time at which it was. */
  read(): Promise<{ readonly lsn: number; readonly atMs: number }> {
    return this.#exclusively(async () => {
      const { clock } = this.#ports.world;
      const askedMs = Math.floor(clock.wallMs());
      const lsn = await this.live.flushedLsn();
      const atMs = Math.ceil(clock.wallMs());
      while (await this.#advance(lsn)) if (this.#tip.lsn - this.#storedLsn >= pendingBytesMax) await this.#seal('new');
      this.#tip = { ...this.#tip, untilMs: Math.max(this.#tip.untilMs, askedMs - lateCommitMs) };
      return { lsn, atMs };
    });
  }

  /** `new` writes a chunk only if there is log for it. `always` also stores the time, and `chunk` does so in a chunk. */
  seal(mode: 'new' | 'always' | 'chunk'): Promise<void> {
    return this.#exclusively(() => this.#seal(mode));
  }

  /** After a gap, the recording is over, and what it has read before stays usable. */
  #exclusively<T>(work: () => Promise<T>): Promise<T> {
    return this.#mutex.run('', async () => {
      if (this.#failure !== undefined) throw this.#failure;
      try {
        return await work();
      } catch (error) {
        const gap = error instanceof SpaceRefusal ? new LogGap('its node was short of space', { cause: error }) : error;
        if (!(gap instanceof LogGap)) throw error;
        this.#failure = gap;
        await this.#seal('always').catch(() => undefined);
        await endHistory(this.#store, gap.message);
        throw gap;
      }
    });
  }

  /** False if no complete record is left before `flushedLsn`. */
  async #advance(flushedLsn: number): Promise<boolean> {
    const fromLsn = this.#tip.lsn;
    const sizeMax = Math.max(recordBytesMax, 2 * this.identity.segmentBytes);
    for (let size = readBytes; fromLsn < flushedLsn; size *= 2) {
      if (size > sizeMax) throw new LogGap('the database wrote a record that is too large for the archive');
      const toLsn = Math.min(flushedLsn, fromLsn + size);
      const bytes = await this.live.read(fromLsn, toLsn);
      if (bytes === undefined) throw new LogGap('the database removed a part of its log before it was archived');
      const { commitMs, last } = this.#check(bytes, fromLsn);
      if (last === undefined && toLsn === flushedLsn) break;
      if (last === undefined) continue;
      const record = { lsn: last.lsn, digest: digestOf(bytes.subarray(last.lsn - fromLsn, last.endLsn - fromLsn)) };
      this.#pending.push(bytes.subarray(0, last.endLsn - fromLsn));
      this.#pendingCommitMs = Math.max(this.#pendingCommitMs, commitMs);
      this.#tip = { ...this.#tip, lsn: last.endLsn, record, commitMs: Math.max(this.#tip.commitMs, commitMs) };
      return true;
    }
    return false;
  }

  /** Each record must name the one before it. */
  #check(bytes: Buffer, fromLsn: number): { readonly last: LogRecord | undefined; readonly commitMs: number } {
    let last: LogRecord | undefined;
    let commitMs = 0;
    try {
      for (const record of logRecords(bytes, fromLsn, this.identity)) {
        const previousLsn = last?.lsn ?? this.#tip.record?.lsn ?? record.previousLsn;
        if (record.previousLsn !== previousLsn) throw new Error('the log of the database took another course');
        if (record.obstacle !== undefined && record.lsn >= this.#firstLsn) throw new Error(record.obstacle);
        commitMs = Math.max(commitMs, Math.ceil(record.commitMs ?? 0));
        last = record;
      }
    } catch (cause) {
      throw new LogGap(messageOf(cause), { cause });
    }
    return { last, commitMs };
  }

  async #seal(mode: 'new' | 'always' | 'chunk'): Promise<void> {
    const [store, tip, { id }] = [this.#store, this.#tip, this.identity];
    if (tip.lsn === this.#storedLsn && mode !== 'chunk') {
      const isDue = mode === 'always' || tip.untilMs - (store.history(id)?.tip.untilMs ?? 0) >= idleSaveMs;
      return isDue ? await store.changeHistory(id, (history) => ({ ...history, tip })) : undefined;
    }
    const chunk = { fromLsn: this.#storedLsn, toLsn: tip.lsn, untilMs: tip.untilMs, commitMs: this.#pendingCommitMs };
    const content = await compressChunk(Buffer.concat(this.#pending));
    const request = { title: 'the log', bytes: content.length, isForCopy: true, signal: new AbortController().signal };
    await this.#ports.space.write(request, () =>
      store.changeHistory(id, async (history) => {
        const batches = withChunk(history.batches, chunk, id, this.#ports.world.clock.wallMs());
        const { directory } = batches.at(-1) as Batch;
        await store.makeDirectory(directory);
        await writeFileAtomically(join(store.ownPath(directory), chunkName(chunk)), content);
        [this.#pending, this.#pendingCommitMs, this.#storedLsn] = [[], 0, tip.lsn];
        return { ...history, batches, tip };
      }),
    );
  }
}

function withChunk(batches: readonly Batch[], chunk: LogChunk, historyId: string, nowMs: number): readonly Batch[] {
  const { fromLsn, toLsn, untilMs } = chunk;
  const last = batches.at(-1);
  const hasRoom =
    last?.toLsn === fromLsn && fromLsn - last.fromLsn < batchLimits.bytes && nowMs - last.sinceMs < batchLimits.ms;
  if (hasRoom) return batches.with(-1, { ...last, toLsn, untilMs });
  const sinceMs = Math.floor(nowMs);
  return [...batches, { directory: `log-${historyId}-${fromLsn}-${sinceMs}`, fromLsn, toLsn, untilMs, sinceMs }];
}

export function endHistory(store: PartStore, endedBecause: string): Promise<void> {
  return store.change((record) => {
    const open = openHistory(record);
    const ended = (each: History) => (each !== open ? each : each.batches.length > 0 ? { ...each, endedBecause } : []);
    return open === undefined ? record : { ...record, histories: record.histories.flatMap(ended) };
  });
}
