// A target has one writer: a cluster in one epoch. Each change of the owner is a snapshot in the repository `cluster`.
import { Readable } from 'node:stream';
import { resources } from '@berth/api';
import { type CatalogEntry, type CatalogListing, isWrittenBy, ownerTags, type Writer } from './backup-catalog.ts';
import type { BackupContext } from './backup-context.ts';
import type { OpenedTarget } from './opened-target.ts';

export async function ownWriter({ dependencies: { clusterId, epoch } }: BackupContext): Promise<Writer> {
  return { clusterId, epoch: (await epoch?.read())?.revision ?? 0 };
}

/** Whether this cluster may change the target. One of 0.6.0 has no record, so its backups show who has written it last. */
export async function mayWrite(context: BackupContext, { entries, owners }: CatalogListing): Promise<boolean> {
  const [own, owner] = [await ownWriter(context), owners.at(-1)];
  if (owner !== undefined) return isWrittenBy(owner, own);
  const namespaces = context.dependencies.cache.of(resources.namespaces).list();
  const isKnown = ({ namespaceUid, writer }: CatalogEntry): boolean =>
    isWrittenBy(writer, own) && namespaces.some(({ metadata }) => metadata.uid === namespaceUid);
  return entries.length === 0 || (entries.some(isKnown) && entries.every(({ writer }) => writer.epoch <= own.epoch));
}

export function lockoutText(name: string): string {
  return `the backup target ${name} belongs to another cluster, or to this one before or after a restore or recovery. If this server has been replaced, stop it. Otherwise, run "berth backup target enable --name ${name}", which takes the target over and locks the other writer out`;
}

/** Lists the target, and rejects unless this cluster may change it. Call it with the catalog's lock. */
export async function requireOwnership(context: BackupContext, target: OpenedTarget): Promise<readonly CatalogEntry[]> {
  const listing = await target.list();
  if (!(await mayWrite(context, listing))) throw new Error(lockoutText(target.name));
  if (listing.owners.length === 0) await takeOver(context, target, listing);
  return listing.entries;
}

/** Makes this cluster the owner. An earlier owner that takes the target back continues from its own last backup. */
export async function takeOver(context: BackupContext, target: OpenedTarget, listing: CatalogListing): Promise<void> {
  const [own, last] = [await ownWriter(context), listing.owners.at(-1)];
  if (last !== undefined && isWrittenBy(last, own)) return;
  const wasOwner = listing.owners.some((each) => isWrittenBy(each, own));
  const history = listing.entries.filter(({ isAbandoned, writer }) =>
    wasOwner ? isWrittenBy(writer, own) : !isAbandoned,
  );
  const afterMs = Math.max(0, ...history.map(({ timeMs }) => timeMs));
  const tags = ownerTags({ ...own, generation: (last?.generation ?? 0) + 1, afterMs }).join();
  await target.catalog.backupStream(Readable.from([tags]), 'owner', tags);
}
