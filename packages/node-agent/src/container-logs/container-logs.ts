import type { World } from '@berth/world';
import { StartLimiter } from '../concurrency/start-limiter.ts';
import type { Engine } from '../engine/engine.ts';
import { messageOf } from '../engine/engine-error.ts';
import type { Log } from '../logging/log.ts';
import { isMember, type ObservedContainer, type ObservedMember } from '../pod-model/observed-container.ts';
import { type LogDirectory, type LoggedContainer, logFileName } from './log-directory.ts';
import { LogFollower } from './log-follower.ts';
import type { LogRecord, LogRecords } from './log-records.ts';
import { RotatedFile, type RotationLimits, rotationLimits } from './rotated-file.ts';

/** Files stay this long after their container is removed, so that shippers find those of short-lived pods. */
export const logLingerMs = 60_000;

export interface ContainerLogsOptions {
  readonly engine: Pick<Engine, 'logFile'>;
  readonly directory: LogDirectory;
  readonly records: LogRecords;
  readonly limits?: RotationLimits;
  /** The engine has removed lines of a container before they were copied. */
  readonly onGap: () => void;
  readonly world: World;
  readonly log: Log;
}

interface Entry {
  readonly record: LogRecord;
  /** The start time of the run being followed. A restarted container needs a new follower. */
  startedAtMs?: number;
  follower?: LogFollower;
  /** Set once the container is gone. */
  removal?: Disposable | undefined;
}

/** Keeps the logs of this node's containers as CRI text files, where log shippers read them. */
export class ContainerLogs implements AsyncDisposable {
  readonly #options: ContainerLogsOptions;
  readonly #entries = new Map<string, Entry>();
  readonly #limiter = new StartLimiter(1);
  /** Serializes creation and removal, which share directories. */
  readonly #layout = new StartLimiter(1);
  readonly #pending = new Set<Promise<unknown>>();
  #isClosed = false;

  private constructor(options: ContainerLogsOptions) {
    this.#options = options;
  }

  /** Never rejects: pods run without log files if the directory cannot be used. Call `update` next. */
  static async open(options: ContainerLogsOptions): Promise<ContainerLogs> {
    const { directory, log, records } = options;
    const logs = new ContainerLogs(options);
    try {
      for (const record of await records.list()) {
        if (record.logDir === directory.path) logs.#entries.set(record.container.id, { record });
        else await records.remove(record);
      }
      await directory.prepare();
    } catch (error) {
      log.warn({ error: messageOf(error), path: directory.path }, 'cannot prepare the directory of container logs');
    }
    return logs;
  }

  /** The files stay, and the next agent continues them. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    for (const { follower, removal } of this.#entries.values()) {
      removal?.[Symbol.dispose]();
      if (follower !== undefined) this.#track(follower[Symbol.asyncDispose]());
    }
    await Promise.all(this.#pending);
  }

  /** `containers`: all that exist on this node now. */
  update(containers: readonly ObservedContainer[]): void {
    if (this.#isClosed) return;
    const present = new Map(containers.filter(isMember).map((member) => [member.id, member]));
    for (const member of present.values()) this.#follow(member);
    for (const [id, entry] of this.#entries) if (!present.has(id)) this.#retire(entry);
  }

  /** Call before a container is removed: its log is then still copied to its end. Never rejects. */
  async hold(containerId: string): Promise<void> {
    await this.#entries.get(containerId)?.follower?.hold();
  }

  #follow({ id, identity, state }: ObservedMember): void {
    if (state.kind === 'created' || state.startedAtMs === undefined) return;
    const { attempt, container, namespace, pod, uid } = identity;
    const record = { logDir: this.#options.directory.path, container: { id, attempt, container, namespace, pod, uid } };
    const entry: Entry = this.#entries.get(id) ?? { record };
    this.#entries.set(id, entry);
    if (entry.startedAtMs !== state.startedAtMs || entry.removal !== undefined) {
      entry.removal?.[Symbol.dispose]();
      entry.removal = undefined;
      entry.startedAtMs = state.startedAtMs;
      entry.follower = this.#newFollower(record, entry.follower);
    }
    if (state.kind === 'exited') entry.follower?.finish();
  }

  #newFollower(record: LogRecord, previous: LogFollower | undefined): LogFollower {
    const { directory, engine, limits = rotationLimits, log, onGap, records, world } = this.#options;
    const { container } = record;
    const about = { namespace: container.namespace, pod: container.pod, container: container.container };
    const previousStopped = previous?.[Symbol.asyncDispose]();
    const follower = new LogFollower({
      findSource: () => engine.logFile(container.id),
      openOutput: async () => {
        await previousStopped;
        await this.#removeSameNamed(container);
        const known = await records.get(container.id);
        if (known === undefined) await records.put(record);
        const opened = await this.#layout.run(() => directory.open(container));
        return {
          output: new RotatedFile(opened, logFileName(container), limits, world.clock),
          checkpoint: known?.checkpoint,
        };
      },
      save: (checkpoint) => records.put({ ...record, checkpoint }),
      limiter: this.#limiter,
      onGap() {
        log.warn(about, 'the engine rotated lines of a container away before they were copied to its log file');
        onGap();
      },
      world,
      log: { warn: (fields, message) => log.warn({ ...fields, ...about }, message) },
    });
    this.#track(Promise.all([previousStopped, follower.done]));
    return follower;
  }

  #retire(entry: Entry): void {
    if (entry.removal !== undefined) return;
    entry.follower?.finish();
    entry.removal = this.#options.world.timers.after(logLingerMs, () => this.#track(this.#remove(entry)));
  }

  /** A container that was removed externally can be replaced by one with the same attempt number and file name. */
  async #removeSameNamed({ attempt, container, id, uid }: LoggedContainer): Promise<void> {
    for (const entry of [...this.#entries.values()]) {
      const other = entry.record.container;
      const hasSameName =
        other.id !== id && other.uid === uid && other.container === container && other.attempt === attempt;
      if (hasSameName && entry.removal !== undefined) await this.#remove(entry);
    }
  }

  async #remove(entry: Entry): Promise<void> {
    const { log, records } = this.#options;
    entry.removal?.[Symbol.dispose]();
    this.#entries.delete(entry.record.container.id);
    await entry.follower?.[Symbol.asyncDispose]();
    // The record stays after a failure, so the next agent tries again.
    await this.#layout
      .run(() => records.remove(entry.record))
      .catch((error: unknown) => log.warn({ error: messageOf(error) }, 'cannot remove the log files of a container'));
  }

  #track(work: Promise<unknown>): void {
    this.#pending.add(work);
    void work.then(() => this.#pending.delete(work));
  }
}
