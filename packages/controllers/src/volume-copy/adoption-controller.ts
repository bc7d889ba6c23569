import { isSameLocation, resources, volumeAccess, volumeHistoryOf, withVolumeHistory } from '@berth/api';
import { restoredAnnotation, restoreSourceOf, restoringAnnotation } from '@berth/api/backup';
import { copyLocations } from '@berth/api/volume-copy';
import type { Controller, Now, View, Write } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import {
  type ClaimedVolume,
  claimedVolume,
  claimKeyOf,
  copiesWrite,
  relocated,
  usersOf,
  type Volume,
} from './claimed-volume.ts';
import { removableCopies } from './last-copies.ts';
import { podDeletion } from './pod-stopping.ts';
import { supersededMoveWrites } from './request-results.ts';

const { nodes, persistentVolumeClaims, persistentVolumes } = resources;

/** Pods are polled, because conflicts and adoptions are rare. */
const recheckMs = 1_000;

/** Stops the pods of a volume that a node's record contradicts, and switches volumes to adopted directories. */
export const adoptionController: Controller = {
  name: 'volume-adoption',
  watches: [
    {
      resource: persistentVolumes.resource,
      keys: (volume) => (volumeAccess(volume).state === 'outdated' ? [volume.metadata.name] : []),
    },
  ],
  reconcile(view, key, now) {
    const volume = view.of(persistentVolumes).get(key);
    if (volume === undefined || volumeAccess(volume).state !== 'outdated') return { writes: [] };
    const own = claimedVolume(view.of(persistentVolumeClaims).get(claimKeyOf(volume)), view);
    return { writes: own?.volume === volume ? adoptionWrites(own, view, now) : [], requeueAfterMs: recheckMs };
  },
};

function adoptionWrites(own: ClaimedVolume, view: View, now: Now): readonly Write[] {
  const { claim, copies, location, volume } = own;
  const users = usersOf([own], view).filter(({ spec }) => spec.nodeName !== undefined);
  const why = `The pod's volume ${volumeAccess(volume).reason}`;
  if (users.length > 0)
    return users.filter((pod) => !isDeleting(pod)).map((pod) => podDeletion(pod, 'VolumeLocked', why));
  const { adoption, ...history } = volumeHistoryOf(volume);
  if (adoption === undefined) return [];
  const node = view.of(nodes).get(adoption.nodeName);
  if (node === undefined) return [copiesWrite(withVolumeHistory(volume, history), {})];
  // The copies have other data than the adopted directory. Nodes keep those that pods have used.
  const obsolete = removableCopies(volume, copyLocations(copies), view).filter(
    (each) => !isSameLocation(each, adoption),
  );
  const cause = adoption.isRestore ? 'reattachment' : 'adoption';
  const message = `switched from ${location.directory} on node ${location.nodeName} to ${adoption.directory} on node ${adoption.nodeName}`;
  return [
    ...supersededMoveWrites(own, { subject: 'an adoption', to: adoption.nodeName }, now),
    copiesWrite(
      relocated(
        withoutRestore(volume),
        node,
        { directory: adoption.directory, cause, request: { kind: 'adoption' } },
        now,
      ),
      { move: undefined, standby: undefined, obsolete },
      { about: claim, type: 'Normal', reason: 'VolumeAdopted', message },
    ),
  ];
}

/** The administrator has chosen the data, so the restore that has locked the volume must not replace it. */
function withoutRestore(volume: Volume): Volume {
  const { [restoringAnnotation]: _, ...others } = volume.metadata.annotations ?? {};
  const source = restoreSourceOf(volumeAccess(volume).restore);
  const annotations = { ...others, ...(source && { [restoredAnnotation]: source.id }) };
  return { ...volume, metadata: { ...volume.metadata, annotations } };
}
