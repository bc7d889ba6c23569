// `berth stack rollback --data --at`: the nodes build the data of the moment as snapshots, before anything is replaced.
import { localVolumeDriver, resources } from '@berth/api';
import { isRestoreFinished, type Restore } from '@berth/api/backup';
import { snapshotGroup, snapshotGroupAnnotation, snapshotMomentsAnnotation } from '@berth/api/volume-copy';
import { created, objectsOf, type StackObject } from '../cluster/stack-objects.ts';
import type { RestoredClaim } from './release-request.ts';
import type { ReleaseRun } from './release-run.ts';
import { deleteSnapshots, snapshotsPath, untilReady } from './stack-snapshots.ts';

function claimsOf({ request: { data } }: ReleaseRun): readonly RestoredClaim[] {
  return data?.at === undefined ? [] : data.claims;
}

/** Rejects if a node no longer has the data. No data has been changed then. */
export async function takeMomentSnapshots(run: ReleaseRun): Promise<void> {
  const { context, ports, request } = run;
  const moments = Object.entries(request.data?.at?.moments ?? {});
  for (const { directories, name: claim, snapshot: name } of claimsOf(run)) {
    const own = moments.filter(([part]) => part === claim || directories.includes(part));
    const annotations = {
      [snapshotGroupAnnotation]: JSON.stringify({ [claim]: directories }),
      [snapshotMomentsAnnotation]: JSON.stringify(Object.fromEntries(own)),
    };
    const ownerReferences = [{ apiVersion: 'berth.dev/v1', kind: 'StackRelease', name: ports.name, uid: ports.id }];
    const body = {
      ...{ apiVersion: `${snapshotGroup}/v1`, kind: 'VolumeSnapshot' },
      metadata: { name, annotations, ownerReferences },
      spec: { source: { persistentVolumeClaimName: claim } },
    };
    await created(context.client, { path: snapshotsPath(context), body });
  }
  for (const { snapshot } of claimsOf(run)) {
    const error = await untilReady(run, snapshot);
    if (error === undefined) continue;
    const cause = error.replace(`${localVolumeDriver}: `, '').replace('create a new snapshot', 'repeat the command');
    throw new Error(`no data was changed, because the earlier data cannot be prepared: ${cause}`);
  }
}

/** The archive keeps the data, and without reflinks each of them is a full copy. */
export async function deleteMomentSnapshots(run: ReleaseRun): Promise<void> {
  const { context, status } = run;
  const names = claimsOf(run).map(({ snapshot }) => snapshot);
  if (names.length === 0) return;
  // A Restore that outlasts its release may have to read them again. They then go with the StackRelease.
  const isNeeded = (all: readonly Restore[]): boolean =>
    all.some((each) => each.metadata.name === status.restore && !isRestoreFinished(each));
  if (await objectsOf<StackObject & Restore>(context, resources.restores).then(isNeeded, () => true)) return;
  await deleteSnapshots(context, names);
}
