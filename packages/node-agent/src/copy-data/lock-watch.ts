// Measures how long a release keeps tables from being read or written.
import { lstat, readFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import type { DataPlace, DataReport, TableLock } from '@berth/api/databases';
import type { Timers, World } from '@berth/world';
import { type ClientLimits, clientOutput } from './readers/client-run.ts';
import type { HeldLock, LockProbe, ServerShell } from './readers/server-reader.ts';
import { gapOf } from './table-reading.ts';

/** Gives the present locks each time that it is asked. It ends or throws when its server is gone. */
export type LockSamples = AsyncGenerator<readonly HeldLock[]>;

const intervalMs = 250;
const exclusiveSamples = 8;

export class LockWatch {
  readonly #place: DataPlace;
  readonly #world: Pick<World, 'clock' | 'timers'>;
  readonly #stop = new AbortController();
  readonly #longest = new Map<string, TableLock>();
  readonly #ended: Promise<void>;
  /** By lock and holder, when it was first seen. */
  #held = new Map<string, number>();
  #failure: unknown = 'its locks were never read';

  /** `open` is called again after each failure, because the release may restart the server. */
  constructor(place: DataPlace, open: () => LockSamples, world: Pick<World, 'clock' | 'timers'>) {
    this.#place = place;
    this.#world = world;
    this.#ended = this.#run(open);
  }

  /** Ends the watch after one more sample. A server that does not give that one may have hidden locks. */
  async end(): Promise<Pick<DataReport, 'gaps' | 'locks'>> {
    this.#stop.abort();
    await this.#ended;
    return { locks: [...this.#longest.values()], gaps: this.#failure ? [gapOf(this.#place, this.#failure)] : [] };
  }

  async #run(open: () => LockSamples): Promise<void> {
    const { signal } = this.#stop;
    const rest = () => this.#world.timers.sleep(intervalMs, signal).catch(() => undefined);
    for (let isLast = false; !isLast; await rest()) {
      isLast = signal.aborted;
      try {
        for await (const locks of open()) {
          this.#note(locks);
          if (signal.aborted) return;
          await rest();
        }
      } catch (error) {
        this.#failure = error;
      }
      this.#held.clear();
    }
  }

  #note(locks: readonly HeldLock[]): void {
    const nowMs = this.#world.clock.monotonicMs();
    const held = new Map<string, number>();
    for (const { blocks, database, holder, table } of locks) {
      const key = JSON.stringify([database, table, blocks]);
      const sinceMs = this.#held.get(key + holder) ?? nowMs;
      held.set(key + holder, sinceMs);
      const lock = { ...this.#place, database, ...(table !== undefined && { table }), blocks, ms: nowMs - sinceMs };
      if (lock.ms > (this.#longest.get(key)?.ms ?? 0)) this.#longest.set(key, lock);
    }
    this.#held = held;
    this.#failure = undefined;
  }
}

/** Each sample has a connection of its own, because a lasting one would block a shutdown and `DROP DATABASE`. */
export async function* serverLocks(shell: ServerShell, probe: LockProbe, limits: ClientLimits): LockSamples {
  const script = `IFS= read -r statements
while read -r _; do
  printf '%s\\n' "$statements" | tr '\\001' '\\n' | client ${probe.options} 2>/dev/null
  echo end
done`;
  const client = await shell.start(script);
  const lines = createInterface({ input: Readable.from(clientOutput(client, undefined, limits)) });
  // The loop gets an error too, but the client ends after it.
  lines.on('error', () => undefined);
  // The script ends by itself, so that no signal can reach a process of the server's container.
  using _end = { [Symbol.dispose]: () => client.endInput() };
  await client.write(Buffer.from(`${`${probe.statements}\nselect 'done';`.replaceAll('\n', '\x01')}\n\n`));
  let sample: string[] = [];
  for await (const line of lines) {
    if (line !== 'end') sample.push(line);
    else {
      if (sample.at(-1) !== 'done') throw new Error('the server has not listed its locks');
      yield probe.locksIn(sample);
      sample = [];
      await client.write(Buffer.from('\n'));
    }
  }
  throw new Error('the client that lists the locks has ended');
}

/** SQLite locks these bytes: of the file while it writes, and while nobody may read, and of `-shm` while it writes. */
const sqliteLocks = [
  { suffix: '', byte: 2 ** 30 + 1, blocks: 'writes' },
  { suffix: '', byte: 2 ** 30 + 2, blocks: 'reads' },
  { suffix: '-shm', byte: 120, blocks: 'writes' },
] as const;

async function heldFiles(root: string, paths: readonly string[]): Promise<readonly HeldLock[]> {
  const table = await readFile('/proc/locks', 'utf8');
  const held = [...table.matchAll(/^\d+: POSIX +\w+ +WRITE (\S+) \S+:(\d+) (\d+) (\d+)$/gm)];
  const locks: HeldLock[] = [];
  for (const database of held.length === 0 ? [] : paths)
    for (const { blocks, byte, suffix } of sqliteLocks) {
      const inode = (await lstat(`${root}/${database}${suffix}`, { bigint: true }).catch(() => undefined))?.ino;
      const own = held.find(
        ([, , number, from, to]) => number === `${inode}` && Number(from) <= byte && byte <= Number(to),
      );
      if (own !== undefined) locks.push({ database, blocks, holder: own[1] ?? '' });
    }
  return locks;
}

/** Call it while the serving release runs. A file that it never unlocks, as in exclusive locking mode, is left out. */
export async function sqliteLockSamples(
  root: string,
  paths: readonly string[],
  timers: Timers,
): Promise<() => LockSamples> {
  let kept = paths;
  for (let count = 0; count < exclusiveSamples && kept.length > 0; count++) {
    if (count > 0) await timers.sleep(intervalMs);
    kept = (await heldFiles(root, kept)).flatMap(({ blocks, database }) => (blocks === 'reads' ? database : []));
  }
  const watched = paths.filter((path) => !kept.includes(path));
  return async function* () {
    for (;;) yield await heldFiles(root, watched);
  };
}
