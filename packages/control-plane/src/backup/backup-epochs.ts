import { resources } from '@berth/api';
import type { CatalogEntry } from './backup-catalog.ts';
import type { BackupContext } from './backup-context.ts';

const nodesMax = 8;

/** The revision at which this server's epoch starts. */
export async function ownEpoch({ dependencies }: BackupContext): Promise<number> {
  return (await dependencies.nodes?.epoch.read())?.revision ?? 0;
}

/** What a new entry records. An earlier epoch is most likely to know the oldest nodes. */
export async function entryEpoch(context: BackupContext): Promise<Pick<CatalogEntry, 'epoch'>> {
  const revision = await ownEpoch(context);
  if (revision === 0) return {};
  const nodeUids = nodesOf(context, { connected: true })
    .toSorted((a, b) => Date.parse(a.creationTimestamp ?? '') - Date.parse(b.creationTimestamp ?? ''))
    .slice(0, nodesMax)
    .map(({ uid }) => uid);
  return { epoch: { revision, nodeUids } };
}

/** Rejects if a node of this cluster has left for a later epoch. A rehearsal is a later epoch too, but has other nodes. */
export async function requireLiveEpoch(context: BackupContext, entries: readonly CatalogEntry[]): Promise<void> {
  const own = await ownEpoch(context);
  const uids = new Set(entries.flatMap(({ epoch }) => (epoch && epoch.revision > own ? epoch.nodeUids : [])));
  const node = nodesOf(context, { connected: false }).find(({ uid }) => uids.has(uid));
  if (node !== undefined)
    throw new Error(
      `this server may not change the target, because a later recovery or restore of the cluster uses it and has node ${node.name}: stop this server. If that was only a rehearsal, run "berth node remove ${node.name}"`,
    );
}

function nodesOf({ dependencies: { cache, nodes } }: BackupContext, { connected }: { readonly connected: boolean }) {
  return cache
    .of(resources.nodes)
    .list()
    .map(({ metadata }) => metadata)
    .filter(({ name }) => (nodes?.directory.get(name)?.connected ?? false) === connected);
}

export function isOfEpoch({ epoch }: CatalogEntry, revision: number): boolean {
  return (epoch?.revision ?? 0) === revision;
}

/**
 * Leaves out the backups of a cluster that runs beside this one, such as a lost server that has returned after a
 * restore. They are those of later epochs, and those of earlier epochs that are newer than one of this epoch.
 */
export function ownHistory(entries: readonly CatalogEntry[], revision: number): readonly CatalogEntry[] {
  const firstMs = Math.min(...entries.filter((each) => isOfEpoch(each, revision)).map(({ timeMs }) => timeMs));
  return entries.filter((each) =>
    each.timeMs < firstMs ? (each.epoch?.revision ?? 0) < revision : isOfEpoch(each, revision),
  );
}
