// Adds the log in a backup target to the files that a restore has just downloaded.
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { formatTime, isWithin } from '@berth/api';
import { type StoredLog, storedBases, storedBatches, storedRecovery } from '@berth/api/archive';
import type { SavedLogBase } from '@berth/api/databases';
import type { Repository, ResticError } from '@berth/restic';
import { messageOf, type World } from '@berth/world';
import { capturesName } from '../volume/capture/volume-captures.ts';
import { listNames } from '../volume/files/agent-files.ts';
import { openHostDirectory } from '../volume/files/host-directory.ts';
import { allSettled, OpenPath } from '../volume/files/open-path.ts';
import { type RemovalPorts, removeVolumeData } from '../volume/records/data-removal.ts';
import { baseDataName } from './base-copy.ts';
import { type ChunkFile, chunksIn } from './log-chunks.ts';
import { descend, putInPlace, replayLog } from './log-replay.ts';

export interface StoredRecoveryPorts extends RemovalPorts {
  readonly world: Pick<World, 'random'>;
}

export interface StagedData {
  readonly saved: SavedLogBase;
  /** The directory on the host in which the files of the part have the name `name`. */
  readonly parent: string;
  readonly name: string;
  readonly namespaceUids: readonly string[];
  readonly untilMs?: number | undefined;
  /** It fails instead of giving the data of an earlier moment. */
  readonly isExact: boolean;
  readonly log: Pick<Repository, 'restore' | 'snapshots'>;
  readonly volumes: Pick<Repository, 'restore' | 'restoreUntrusted' | 'snapshots'>;
  readonly signal: AbortSignal;
  progress(text: string): void;
}

/** restic starts this often at the same time, because each start takes longer than a small download. */
const downloadsMax = 4;

async function storedLog({ log, volumes }: StagedData): Promise<StoredLog> {
  const snapshots = await log.snapshots().catch((error: Partial<ResticError>) => {
    if (error.failure !== 'no-repository') throw error;
    return [];
  });
  const batches = storedBatches(snapshots);
  return { batches, bases: batches.length === 0 ? [] : storedBases(await volumes.snapshots()) };
}

/** Only root can enter a directory beside the volumes. A pod may be able to replace any other with a link. */
async function openParent(directories: RemovalPorts['directories'], parent: string): Promise<OpenPath> {
  if (isWithin(directories.persistent, parent)) return await OpenPath.trusted(directories.own(parent));
  const found = await openHostDirectory(directories.root, parent, 'existing');
  if (found === undefined) throw new Error(`${parent} was removed during the restore`);
  return found;
}

/** Resolves with the time before which the data has every commit. */
export async function recoverFromTarget(ports: StoredRecoveryPorts, staged: StagedData): Promise<number> {
  const { isExact, saved, untilMs } = staged;
  const reachedMs = await recover(ports, staged).catch((cause: unknown) => {
    staged.signal.throwIfAborted();
    const remedy = 'To get the data of the backup alone, repeat the restore with --at backup';
    throw new Error(`the archived log cannot be applied: ${messageOf(cause)}. ${remedy}`, { cause });
  });
  if (isExact && untilMs !== undefined && reachedMs !== untilMs)
    throw new Error(
      untilMs < saved.endMs
        ? `the backup has the data of ${formatTime(saved.endMs)}, which is later than --at: use an earlier backup`
        : `the target has the commits only until ${formatTime(reachedMs)}: pass that time to --at, or "end"`,
    );
  return reachedMs;
}

async function recover(ports: StoredRecoveryPorts, staged: StagedData): Promise<number> {
  const { directories, world } = ports;
  const { name, parent, progress, saved, signal, untilMs, volumes } = staged;
  progress('reading the archived log');
  const way = storedRecovery(saved, await storedLog(staged), staged);
  if (way === undefined) return saved.endMs;
  const { base = saved, batches } = way;
  const work = join(capturesName, `log-${world.random.uuid()}`);
  await using stack = new AsyncDisposableStack();
  stack.defer(async () => void (await removeVolumeData(ports, work, 'discarded')));
  await mkdir(directories.own(directories.persistentVolume(work)), { recursive: true, mode: 0o700 });
  const chunks: ChunkFile[] = [];
  const waiting = [...batches];
  const download = async (): Promise<void> => {
    for (let batch = waiting.shift(); batch !== undefined; batch = waiting.shift()) {
      progress(`reading the archived log: ${batches.length - waiting.length} of ${batches.length} parts`);
      const path = directories.persistentVolume(join(work, batch.snapshot));
      await staged.log.restore(batch.snapshot, path);
      const own = directories.own(path);
      for (const directory of await listNames(own)) chunks.push(...(await chunksIn(join(own, directory))));
    }
  };
  await allSettled(Array.from({ length: downloadsMax }, download));
  const top = stack.use(await openParent(directories, parent));
  const path = join(name, base.history.path);
  if (way.base !== undefined) {
    const aside = `base-${world.random.uuid()}`;
    await top.makeDirectory(aside, 0o700);
    const restore = isWithin(directories.persistent, parent) ? volumes.restore : volumes.restoreUntrusted;
    await restore.call(volumes, way.base.snapshot, join(parent, aside), () => progress('reading a later base'));
    await putInPlace(stack.use(await top.directory(aside)), baseDataName, top, path);
  }
  const replay = { history: base.history, base, chunks, toLsn: batches.at(-1)?.toLsn ?? 0, untilMs, signal };
  return await replayLog(stack.use(await descend(top, path)), replay);
}
