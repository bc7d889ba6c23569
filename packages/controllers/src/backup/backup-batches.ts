import type { BackupBatches, BackupVolume } from '@berth/api/backup';
import type { View } from '../controller.ts';
import { presentClaim, sharingPods } from './backup-claims.ts';
import { inState } from './backup-status.ts';
import { isUncopied } from './volume-steps.ts';

/** A backup with more claims works in batches, and keeps the results of earlier batches only in the target. */
const batchClaims = 200;
/** Further claims of a namespace wait for a later batch, so that a slow namespace leaves room for the others. */
const namespaceBatchClaims = 50;

export interface Batch {
  /** The claims to add to the status. */
  readonly volumes: readonly BackupVolume[];
  readonly batches?: BackupBatches;
}

type Objects = Pick<View, 'of'>;

export function firstBatch(view: Objects, volumes: readonly BackupVolume[]): Batch {
  return volumes.length <= batchClaims ? { volumes } : nextBatch(view, volumes, []);
}

/** Chooses among the claims that have no result and are not `listed` in the status. It never divides those of a pod. */
export function nextBatch(view: Objects, waiting: readonly BackupVolume[], listed: readonly BackupVolume[]): Batch {
  const busy = new Set(listed.filter(isUncopied).map(({ namespace }) => namespace));
  const room = batchClaims - listed.filter(inState('Waiting')).length;
  const volumes: BackupVolume[] = [];
  let waitingNamespaces = 0;
  for (const [namespace, own] of Map.groupBy(waiting, (volume) => volume.namespace)) {
    if (busy.has(namespace)) continue;
    if (volumes.length < room) volumes.push(...firstGroups(view, own));
    else waitingNamespaces += 1;
  }
  return { volumes, batches: { waitingClaims: waiting.length - volumes.length, waitingNamespaces } };
}

function firstGroups(view: Objects, volumes: readonly BackupVolume[]): readonly BackupVolume[] {
  const present = volumes.flatMap((each) => presentClaim(view, each) ?? []);
  if (present.length === 0) return volumes.slice(0, namespaceBatchClaims);
  const chosen = new Set<string>();
  for (const group of sharingPods(view, present))
    if (chosen.size < namespaceBatchClaims) for (const { claim } of group) chosen.add(claim.metadata.uid);
  return volumes.filter(({ claimUid }) => chosen.has(claimUid));
}

/** `stored` has the same order in every call. Without `unverifiedClaims`, the verification begins. */
export function verificationBatch(stored: readonly BackupVolume[], { unverifiedClaims = 0 }: BackupBatches): Batch {
  const rest = stored.slice(-unverifiedClaims);
  const volumes = rest.slice(0, batchClaims);
  return { volumes, batches: { unverifiedClaims: rest.length - volumes.length } };
}

/** What the status keeps of all results: the first failed claims, and then copies that may not be consistent. */
export function firstProblems(volumes: readonly BackupVolume[]): readonly BackupVolume[] {
  const doubtful = volumes.filter(({ consistency, state }) => state === 'Stored' && consistency !== 'Consistent');
  return [...volumes.filter(inState('Failed')), ...doubtful].slice(0, batchClaims);
}
