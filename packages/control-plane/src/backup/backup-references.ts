import { timingSafeEqual } from 'node:crypto';
import type { PersistentVolumeClaim } from '@berth/api';
import type { RestoreSource } from '@berth/api/backup';
import { awaitedSource } from '@berth/controllers';
import type { Manifest, SavedObjects } from './backup-catalog.ts';
import type { BackupContext } from './backup-context.ts';
import { findTarget, type OpenedTarget } from './opened-target.ts';

/** A saved claim that still waited for its data from another backup. A manifest of 0.2.0 does not list it. */
interface BackupReference {
  readonly claim: string;
  /** Whether the other backup is known to be gone. */
  readonly isLost: boolean;
  readonly reason: string;
}

export function savedClaims({ objects }: SavedObjects): readonly PersistentVolumeClaim[] {
  return objects.filter(({ apiVersion, kind }) => apiVersion === 'v1' && kind === 'PersistentVolumeClaim');
}

/** Whether a server has issued the source for this claim. */
export function isSigned(target: OpenedTarget, source: RestoreSource, namespaceUid: string, claim: string): boolean {
  const expected = Buffer.from(target.signature(source, namespaceUid, claim));
  const given = Buffer.from(source.signature);
  return given.length === expected.length && timingSafeEqual(given, expected);
}

/** Follows the references of the saved claims of one namespace. It lists each target once. */
export async function followReferences(
  { context, signal }: { readonly context: BackupContext; readonly signal: AbortSignal },
  manifest: Manifest,
  namespace: string,
  claims: readonly PersistentVolumeClaim[],
): Promise<readonly BackupReference[]> {
  const copied = new Set(manifest.volumes.flatMap((each) => (each.namespace === namespace ? each.claim : [])));
  const listings = new Map<string, readonly { readonly uid: string }[] | undefined>();
  const references: BackupReference[] = [];
  for (const saved of claims) {
    const { name: claim = '' } = saved.metadata;
    const source = awaitedSource(saved);
    if (source === undefined || copied.has(claim)) continue;
    let isLost = false;
    // Nothing is known about a target that is missing or cannot be read.
    const open = async () => context.open(findTarget(context.dependencies.cache, source.target), signal);
    const target = await open().catch(() => undefined);
    if (target !== undefined && isSigned(target, source, manifest.namespaces[namespace] ?? '', claim)) {
      if (!listings.has(target.name)) listings.set(target.name, await target.entries().catch(() => undefined));
      isLost = listings.get(target.name)?.every(({ uid }) => uid !== source.backupUid) === true;
    }
    const where = `only in the backup ${source.backup}`;
    references.push({
      claim,
      isLost,
      reason: isLost ? `its data was ${where}, which was deleted` : `its data is ${where}`,
    });
  }
  return references;
}
