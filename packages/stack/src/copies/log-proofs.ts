// What a copy from a backup has to do with PostgreSQL's archived log.

import { formatTime, resources } from '@berth/api';
import {
  hostDirectoriesOf,
  qualifiedBackupName,
  type Restore,
  type StoredBackup,
  storedBackups,
} from '@berth/api/backup';
import { parseTime } from '@berth/api/basics';
import { type StackCopyStatus, stackLabel } from '@berth/api/stack';
import { objectsOf, type StackObject } from '../cluster/stack-objects.ts';
import { type SavedStack, savedContents } from './backup-data.ts';
import type { CopyRun } from './copy-run.ts';

type BackupFacts = NonNullable<StackCopyStatus['backup']>;

/** A proof names the backup before its own if the same history of each log has both. */
export async function backupFacts({ ports, source }: CopyRun, stack: SavedStack): Promise<BackupFacts> {
  const { time } = stack.saved;
  const { data: { at, target = 'default' } = {}, purpose } = ports.copy.spec;
  const claims = stack.claims.filter(({ metadata }) => metadata.labels?.[stackLabel] === source.stack);
  const own = claims.flatMap((claim) => [claim.metadata.name ?? '', ...hostDirectoriesOf(claim)]);
  const starts = [...savedContents(stack).values()]
    .flatMap(({ servers }) => servers.flatMap(({ log }) => log?.history ?? []))
    .flatMap(({ part, sinceMs }) => (own.includes(part) ? sinceMs : []));
  if (purpose !== 'Proof' || at !== undefined || starts.length === 0) return { time };
  const path = `/apis/berth.dev/v1/namespaces/${source.namespace}/${storedBackups.plural}`;
  const { items } = await source.client.json<{ readonly items: readonly StoredBackup[] }>({ path, query: { target } });
  const earlier = items.findLast((each) => each.time < time && each.isComplete && each.isAbandoned !== true);
  const earlierMs = parseTime(earlier?.time ?? '') ?? 0;
  if (earlier === undefined || earlierMs < Math.max(...starts)) return { time };
  const between = formatTime(Math.ceil((earlierMs + (parseTime(time) ?? 0)) / 2_000) * 1_000);
  return { time, earlier: qualifiedBackupName(earlier), between };
}

/** The earliest time until which a database of the copy has its commits. */
export async function recoveredTime({ target }: CopyRun): Promise<string | undefined> {
  const restores = await objectsOf<StackObject & Restore>(target, resources.restores);
  return restores
    .flatMap(({ status }) => status?.claims?.flatMap(({ recoveredTo }) => recoveredTo ?? []) ?? [])
    .toSorted()[0];
}
