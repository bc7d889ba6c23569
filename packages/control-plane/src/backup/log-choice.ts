// Whether the restore of a claim continues its backup with PostgreSQL's archived log.
import { parseTime } from '@berth/api/basics';
import { type LogRecovery, parseSavedServers } from '@berth/api/databases';
import { type CatalogEntry, isOfCluster, type Manifest, type SavedVolume } from './backup-catalog.ts';

export interface LogWish {
  /** `backup`, `end` or a time, as the user has asked. */
  readonly at: string | undefined;
  readonly entry: CatalogEntry;
  /** All backups of the target that the user sees. */
  readonly entries: readonly CatalogEntry[];
  readonly manifest: Pick<Manifest, 'namespaces' | 'volumes'>;
}

/** A restore can give a volume or a host directory another name, so its base is found by its snapshot. */
export function logBasesOf(volume: SavedVolume, { volumes }: Pick<Manifest, 'volumes'>): LogRecovery['bases'] {
  const own = [volume, ...(volume.hostDirectories ?? [])].map(({ snapshot }) => snapshot);
  const bases = volumes
    .filter((each) => each.namespace === volume.namespace)
    .flatMap((saved) =>
      (parseSavedServers(saved.servers) ?? []).flatMap(({ hostPath, log }) => {
        const place = hostPath === undefined ? saved : saved.hostDirectories?.find(({ path }) => path === hostPath);
        return log !== undefined && place !== undefined && own.includes(place.snapshot)
          ? { ...log, snapshot: place.snapshot }
          : [];
      }),
    );
  return [...new Map(bases.map((base) => [base.snapshot, base])).values()];
}

/** The time of `at`. Undefined for the end of the log. Throws unless the backup can lead to it. */
export function logLimitMs({ at = 'end', entry }: Pick<LogWish, 'at' | 'entry'>): number | undefined {
  if (at === 'end' || at === 'backup') return undefined;
  const untilMs = parseTime(at);
  if (untilMs === undefined) throw new Error(`at: expected backup, end or an RFC 3339 time, got ${JSON.stringify(at)}`);
  if (untilMs < entry.timeMs)
    throw new Error(`the backup ${entry.name} is from ${entry.time}, which is later than ${at}: use an earlier backup`);
  return Math.floor(untilMs);
}

function isNewest({ entries, entry }: LogWish, namespace: string): boolean {
  return !entries.some(
    (each) =>
      each.timeMs > entry.timeMs &&
      each.isComplete &&
      each.isAbandoned !== true &&
      (isOfCluster(each) || each.namespace === namespace),
  );
}

/**
 * By default, the log follows the newest backup of data that is lost. A user who replaces existing data, or chooses an
 * earlier backup, wants to undo something that the log would repeat.
 */
export function logRecovery(
  wish: LogWish,
  volume: SavedVolume,
  { isLost }: { readonly isLost: boolean },
): LogRecovery | undefined {
  const bases = logBasesOf(volume, wish.manifest);
  const isWanted = wish.at === undefined ? isLost && isNewest(wish, volume.namespace) : wish.at !== 'backup';
  if (bases.length === 0 || !isWanted) return undefined;
  const untilMs = logLimitMs(wish);
  const namespaceUid = wish.manifest.namespaces[volume.namespace] ?? '';
  return { bases, namespaceUid, ...(untilMs !== undefined && { untilMs }) };
}
