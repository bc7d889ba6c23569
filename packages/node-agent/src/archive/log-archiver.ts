// The work for one PostgreSQL server: it follows the log, takes bases, and sends both to the backup targets.
import type { ArchiveTarget, LogUpload } from '@berth/api/archive';
import type { SavedLogBase } from '@berth/api/databases';
import { failureText, KeyedWorkStatus, type World } from '@berth/world';
import type { Log } from '../logging/log.ts';
import { SpaceRefusal } from '../volume/space/volume-space.ts';
import { type BasePorts, takeBase } from './base-copy.ts';
import { needsBase } from './history-rules.ts';
import { type RunningServer, UnsupportedServer } from './live-log.ts';
import { endHistory, LogGap, LogRecording } from './log-recording.ts';
import { pendingBase, pendingBatches, type UploadAccess, uploadBase, uploadBatch, uploadState } from './log-uploads.ts';
import { openHistory } from './part-record.ts';
import type { PartStore } from './part-store.ts';

export interface LogArchiverPorts extends BasePorts {
  /** Runs work on the disk of the volumes. Rejects while that is missing. */
  withDisk<T>(work: () => Promise<T>): Promise<T>;
  /** Undefined while no server runs on the data. */
  findServer(): Promise<RunningServer | undefined>;
  isCloned(): boolean;
  /** Resolves with the bytes that are missing for a base of this size. */
  makeRoom(baseBytes: number): Promise<number>;
  targets(): readonly ArchiveTarget[];
  access(target: ArchiveTarget, signal: AbortSignal): Promise<UploadAccess>;
  /** The credentials may have changed. */
  forgetAccess(target: ArchiveTarget): void;
  /** For messages, such as `shop/db`. */
  readonly subject: string;
  readonly world: World;
  readonly log: Log;
}

export interface LogState {
  /** Present while the log is being read. */
  readonly liveUntilMs: number | undefined;
  readonly problem: string | undefined;
  readonly uploads: readonly LogUpload[];
}

const pollMs = 1_000;
/** With the time of an upload, this is what the loss of a server costs. */
const chunkMs = 30_000;
/** A failed step waits twice as long each time, up to its limit. */
const retryMsMax = { log: 30_000, base: 15 * 60_000, upload: 15_000, 'stored base': 15 * 60_000 } as const;

type Step = keyof typeof retryMsMax;

interface StepState {
  running?: Promise<void> | undefined;
  failure?: { readonly text: string; readonly restMs: number; readonly untilMs: number } | undefined;
}

export class LogArchiver implements AsyncDisposable {
  readonly #store: PartStore;
  readonly #ports: LogArchiverPorts;
  readonly #closing = new AbortController();
  readonly #steps = new Map<string, StepState>();
  readonly #status: KeyedWorkStatus;
  readonly #timer: Disposable;
  #recording: LogRecording | undefined;
  #sealedMs = 0;
  #configuredMs = 0;

  constructor(store: PartStore, ports: LogArchiverPorts) {
    this.#store = store;
    this.#ports = ports;
    this.#status = new KeyedWorkStatus('logArchive', ports);
    this.#timer = ports.world.timers.every(pollMs, () => this.#tick());
    this.#tick();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#timer[Symbol.dispose]();
    this.#status[Symbol.dispose]();
    this.#closing.abort(new Error('the archive is closing'));
    await Promise.all(this.#steps.values().map(({ running }) => running));
    await this.#disconnect();
  }

  get state(): LogState {
    const history = this.#store.record.histories.at(-1);
    const failureOf = (...keys: readonly string[]) =>
      keys.flatMap((key) => this.#steps.get(key)?.failure?.text ?? [])[0];
    const uploads = this.#ports.targets().flatMap((target) => {
      const problem = failureOf(`upload ${target.name}`, `stored base ${target.name}`);
      const state = history && uploadState(history, target, this.#recording?.tip ?? history.tip);
      return state === undefined ? [] : { ...state, ...(problem && { problem }) };
    });
    return { liveUntilMs: this.#recording?.tip.untilMs, problem: failureOf('log', 'base'), uploads };
  }

  /** Stores the log up to now, if the server answers. */
  async catchUp(): Promise<void> {
    const recording = this.#recording;
    await recording?.seal('always').catch(() => undefined);
  }

  /**
   * Call it before a backup captures the data, and its result afterwards. That gives the backup's place in the history,
   * unless the history has ended meanwhile.
   */
  beginBackup(): () => Promise<SavedLogBase | undefined> {
    const recording = this.#recording;
    const fromLsn = recording?.tip.lsn ?? 0;
    return async () => {
      const end = await recording?.read().catch(() => undefined);
      return recording && end && { history: recording.identity, fromLsn, endLsn: end.lsn, endMs: end.atMs };
    };
  }

  /** The chunk shows a later restore that an idle server has committed nothing until now. */
  async backedUp(target: string, { history: { id }, ...base }: SavedLogBase): Promise<void> {
    await this.#store.changeHistory(id, (history) => ({ ...history, backups: { ...history.backups, [target]: base } }));
    await this.#recording?.seal('chunk');
  }

  #tick(): void {
    const { isCloned, targets, world } = this.#ports;
    const [store, recording, { signal }] = [this.#store, this.#recording, this.#closing];
    const history = openHistory(store.record);
    const nowMs = world.clock.wallMs();
    this.#start('log', '', () => this.#follow());
    const facts = { nowMs, hasReflinks: isCloned(), configuredMs: this.#configuredMs };
    if (recording !== undefined && history !== undefined && needsBase(history, facts))
      this.#start('base', '', () =>
        takeBase(this.#ports, store, recording, { isCloned: isCloned(), makeRoom: this.#ports.makeRoom, signal }),
      );
    for (const target of targets()) {
      const request = { store, target, signal, access: () => this.#ports.access(target, signal) };
      const send = (work: Promise<unknown>): Promise<unknown> =>
        work.catch((error: unknown) => {
          this.#ports.forgetAccess(target);
          throw error;
        });
      if (store.record.histories.some((each) => pendingBatches(each, target).length > 0))
        this.#start('upload', target.name, () => send(uploadBatch(request)));
      const base = history && pendingBase(history, target, nowMs);
      if (history !== undefined && base !== undefined)
        this.#start('stored base', target.name, () => send(uploadBase(request, history, base)));
    }
    const subjects = ['', ...targets().map(({ name }) => name)].map((name) => this.#subjectOf(name));
    this.#status.keepOnly((subject) => subjects.includes(subject));
  }

  #subjectOf(target: string): string {
    return this.#ports.subject + (target === '' ? '' : ` to the backup target ${target}`);
  }

  /** Steps run side by side, so that a slow base or a hanging target does not hold the log up. */
  #start(step: Step, target: string, work: () => Promise<unknown>): void {
    const { clock } = this.#ports.world;
    const state = this.#steps.getOrInsert(`${step} ${target}`.trim(), {});
    if (state.running !== undefined || clock.monotonicMs() < (state.failure?.untilMs ?? 0)) return;
    // The node reports only failed uploads and an interrupted history. `berth stack ps` shows all other failures.
    const isPromised = step === 'upload' || (step === 'log' && openHistory(this.#store.record) !== undefined);
    const subject = this.#subjectOf(target);
    const late = step === 'upload' ? this.#whenLate(state, subject) : undefined;
    state.running = this.#ports
      .withDisk(work)
      .then(
        () => {
          state.failure = undefined;
          if (step === 'upload' || step === 'log') this.#status.succeeded(subject);
        },
        (error: unknown) => {
          const restMs = Math.min(retryMsMax[step], 2 * (state.failure?.restMs ?? pollMs / 2));
          state.failure = { text: problemText(step, error), restMs, untilMs: clock.monotonicMs() + restMs };
          if (isPromised) this.#status.failed(subject, error);
          else if (step === 'log') this.#status.succeeded(subject);
        },
      )
      .finally(() => {
        late?.[Symbol.dispose]();
        state.running = undefined;
      });
  }

  /** restic keeps trying a target that hangs for many minutes. */
  #whenLate(state: StepState, subject: string): Disposable {
    return this.#ports.world.timers.every(2 * chunkMs, () => {
      const text = 'an upload has been running for more than a minute';
      state.failure = { text, restMs: pollMs, untilMs: 0 };
      this.#status.failed(subject, text);
    });
  }

  async #follow(): Promise<void> {
    const { findServer, world } = this.#ports;
    try {
      if (this.#recording === undefined) {
        const server = await findServer();
        if (server === undefined) return;
        this.#recording = await LogRecording.open(this.#store, server, this.#ports, this.#closing.signal);
      }
      await this.#recording.read();
      if (world.clock.monotonicMs() - this.#sealedMs < chunkMs) return;
      this.#sealedMs = world.clock.monotonicMs();
      await this.#recording.seal('new');
      this.#configuredMs = await this.#recording.live.configuredMs();
    } catch (error) {
      const wasConnected = this.#recording !== undefined;
      await this.#disconnect();
      if (error instanceof UnsupportedServer) await endHistory(this.#store, 'the database was set up differently');
      if (error instanceof LogGap)
        this.#ports.log.warn({ subject: this.#ports.subject }, `the log has a gap: ${error.message}`);
      // A restart of the server ends the connection, and the next attempt shows whether anything is wrong.
      if (!wasConnected || error instanceof LogGap) throw error;
    }
  }

  async #disconnect(): Promise<void> {
    const recording = this.#recording;
    this.#recording = undefined;
    await recording?.[Symbol.asyncDispose]();
  }
}

/** Follows the word "because". */
function problemText(step: Step, error: unknown): string {
  const text = failureText(error);
  if (step === 'upload' || step === 'stored base' || error instanceof LogGap) return text;
  if (error instanceof UnsupportedServer) return `the log of this PostgreSQL cannot be archived: ${text}`;
  if (/password authentication failed|no password supplied/.test(text))
    return "PostgreSQL refuses Berth's login. Set the service's POSTGRES_PASSWORD to the present password of POSTGRES_USER, and deploy the stack";
  if (step === 'log') return `the log of PostgreSQL cannot be read: ${text}`;
  return error instanceof SpaceRefusal ? text : `the data directory cannot be copied: ${text}`;
}
