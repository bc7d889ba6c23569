import { resources, type Stored } from '@berth/api';
import { type Backup, isRestoreFinished, restoreSourceOf } from '@berth/api/backup';
import { type BackupContext, expireBackups, type ObjectWriter } from '@berth/control-plane';
import { consistentCopies } from './database.ts';
import type { VolumeWorld } from './volume-world.ts';

/** Runs the product's retention. The catalog is the list of stored Backups, and their copies stay readable. */
export async function applyRetention(
  { observer, recoveredBackups }: VolumeWorld,
  context: BackupContext,
  writer: ObjectWriter,
  backup: Stored<Backup>,
): Promise<void> {
  const { cache } = context.dependencies;
  const copiesOf = (each: Backup | undefined) => each?.status?.volumes?.filter(({ state }) => state !== 'Failed') ?? [];
  let stored = cache
    .of(resources.backups)
    .list()
    .filter(({ status }) => status?.conditions?.some((each) => each.type === 'Stored' && each.status === 'True'));
  const entryOf = (each: Stored<Backup>) => ({
    ...each.metadata,
    ...each.spec,
    namespaceUid: cache.of(resources.namespaces).get(each.metadata.namespace ?? '')?.metadata.uid,
    snapshot: each.metadata.uid,
    superseded: [],
    timeMs: Date.parse(each.status?.startedAt ?? ''),
    isComplete: copiesOf(each).length === each.status?.volumes?.length,
  });
  const catalog = {
    access: {},
    async read(uid: string) {
      const copies = copiesOf(stored.find(({ metadata }) => metadata.uid === uid));
      const volumes = copies.map((each) => ({ ...each, isConsistent: each.consistency === 'Consistent' }));
      return JSON.stringify({ version: 1, volumes });
    },
    async remove(uids: readonly string[]) {
      if (uids.some((uid) => recoveredBackups.includes(uid))) observer.expired('a backup from before the recovery', 27);
      const claims = stored.flatMap(consistentCopies).map(({ claim }) => claim);
      stored = stored.filter(({ metadata }) => !uids.includes(metadata.uid));
      const left = stored.flatMap(copiesOf).filter(({ consistency }) => consistency === 'Consistent');
      for (const claim of claims)
        if (!left.some((each) => each.claim === claim)) observer.expired(`the last consistent copy of claim ${claim}`);
      for (const restore of cache.of(resources.restores).list())
        if (
          !isRestoreFinished(restore) &&
          uids.includes(restoreSourceOf(restore.spec.claims[0]?.source)?.backupUid ?? '')
        )
          observer.expired(`the backup that ${restore.metadata.name} needs`);
    },
  };
  const target = {
    name: backup.spec.target,
    catalog,
    entries: async () => stored.map(entryOf).toSorted((a, b) => a.timeMs - b.timeMs),
    volumes: () => ({ access: {}, snapshots: async () => [], remove: async () => undefined }),
  };
  const exclusively = (_url: string, work: () => unknown) => work();
  const work = { backup, context: { ...context, exclusively }, target, writer };
  await expireBackups(work as unknown as Parameters<typeof expireBackups>[0]);
}
