import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { World } from '@berth/world';
import { type SnapshotDescription, saveSnapshot } from '../snapshot/snapshot-file.ts';
import type { EmbeddedStore } from './embedded-store.ts';

export interface ScheduledSnapshotsOptions {
  readonly world: World;
  readonly store: Pick<EmbeddedStore, 'snapshot' | 'status'>;
  /** Created if it does not exist. Preferably on a different disk than the store. */
  readonly folder: string;
  /** Interval between snapshots, counted from the newest file in the directory, so that it survives restarts. */
  readonly everyMs: number;
  /** Number of snapshots to retain, at least 1. */
  readonly keep: number;
  readonly saved?: (path: string, description: SnapshotDescription) => void;
  /** After a failure, the next attempt follows after a tenth of the interval. */
  readonly failed?: (error: unknown) => void;
}

export interface ScheduledSnapshots extends AsyncDisposable {
  /** The last snapshot saved since the start, if any. */
  readonly last: { readonly path: string; readonly description: SnapshotDescription } | undefined;
  readonly failures: number;
  /** Saves a snapshot immediately. */
  now(): Promise<string>;
}

const namePattern = /^berth-(\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ)-r\d+\.snapshot$/;
const partialPattern = /^berth-.*\.snapshot\.partial$/;
/** A change of the wall clock is noticed within this time. */
const recheckMs = 60_000;
/** A snapshot dated further ahead than this does not count for the schedule. */
const toleranceMs = 60_000;

/**
 * Saves snapshots periodically and deletes old ones. Each server saves its own, so that they survive the loss of any
 * machine. Without a leader, the local applied state is saved.
 */
export function scheduledSnapshots(options: ScheduledSnapshotsOptions): ScheduledSnapshots {
  return new Schedule(options);
}

class Schedule implements ScheduledSnapshots {
  readonly #options: ScheduledSnapshotsOptions;
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  #saving: Promise<string> | undefined;
  last: ScheduledSnapshots['last'];
  failures = 0;

  constructor(options: ScheduledSnapshotsOptions) {
    if (!(options.keep >= 1)) throw new RangeError(`keep: must be at least 1, got ${options.keep}`);
    if (!(options.everyMs > 0)) throw new RangeError(`everyMs: must be above 0, got ${options.everyMs}`);
    this.#options = options;
    this.#running = this.#run();
  }

  now(): Promise<string> {
    this.#saving ??= this.#save().finally(() => {
      this.#saving = undefined;
    });
    return this.#saving;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort();
    await this.#running;
    await this.#saving?.catch(() => undefined);
  }

  async #run(): Promise<void> {
    const { world, everyMs, folder } = this.#options;
    let notBeforeMs = 0;
    while (!this.#closing.signal.aborted) {
      const wallMs = world.clock.wallMs();
      // A time in the future was taken from a clock that has been corrected since.
      if (notBeforeMs > wallMs + everyMs) notBeforeMs = 0;
      const times = (await snapshotsIn(folder)).map(({ savedMs }) => savedMs);
      const newestMs = times.findLast((savedMs) => savedMs <= wallMs + toleranceMs) ?? 0;
      const dueMs = Math.max(notBeforeMs, newestMs + everyMs);
      if (dueMs <= wallMs) {
        const done = await this.now().then(
          () => true,
          (error: unknown) => this.#failed(error),
        );
        notBeforeMs = done ? 0 : world.clock.wallMs() + everyMs / 10;
        continue;
      }
      const waitMs = Math.min(dueMs - wallMs, recheckMs);
      await world.timers.sleep(waitMs, this.#closing.signal).catch(() => undefined);
    }
  }

  #failed(error: unknown): false {
    this.failures += 1;
    this.#options.failed?.(error);
    return false;
  }

  async #save(): Promise<string> {
    const { world, store, folder, saved } = this.#options;
    await mkdir(folder, { recursive: true, mode: 0o700 });
    const { revision, leadership } = store.status();
    const time = new Date(world.clock.wallMs())
      .toISOString()
      .replace(/\.\d+Z$/, 'Z')
      .replaceAll(':', '-');
    const path = join(folder, `berth-${time}-r${revision}.snapshot`);
    const consistency = leadership.kind === 'leaderless' ? 'local' : 'linearizable';
    const description = await saveSnapshot(store.snapshot(consistency), path);
    this.last = { path, description };
    saved?.(path, description);
    await this.#deleteOld();
    return path;
  }

  /**
   * Leaves other files alone. Snapshots dated in the future are counted separately: they must not displace new ones,
   * and they are the valid ones if the clock is behind.
   */
  async #deleteOld(): Promise<void> {
    const { folder, keep, world } = this.#options;
    const limitMs = world.clock.wallMs() + toleranceMs;
    const groups = Map.groupBy(await snapshotsIn(folder), ({ savedMs }) => savedMs > limitMs);
    const old = [...groups.values()].flatMap((group) => group.slice(0, -keep)).map(({ name }) => name);
    const partial = (await readdir(folder)).filter((name) => partialPattern.test(name));
    for (const name of [...old, ...partial]) await rm(join(folder, name), { force: true });
  }
}

/** Oldest first. */
async function snapshotsIn(folder: string): Promise<readonly { readonly name: string; readonly savedMs: number }[]> {
  const names = await readdir(folder).catch((): string[] => []);
  return names.sort().flatMap((name) => {
    const [day, time] = namePattern.exec(name)?.[1]?.split('T') ?? [];
    return time === undefined ? [] : [{ name, savedMs: Date.parse(`${day}T${time.replaceAll('-', ':')}`) }];
  });
}
