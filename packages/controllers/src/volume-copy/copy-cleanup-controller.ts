import { resources } from '@berth/api';
import { copyLocations, copyStateOf, volumeCopiesAnnotation } from '@berth/api/volume-copy';
import type { Controller, Plan } from '../controller.ts';
import { claimedVolume, claimKeyOf, copiesWrite, type Volume } from './claimed-volume.ts';
import { removableCopies } from './last-copies.ts';

const { nodes, persistentVolumeClaims, persistentVolumes } = resources;

/** A node that was removed removes no directory. This is how soon that is noticed. */
const recheckMs = 10_000;

/** Discards the copies of volumes whose claims are gone, and forgets obsolete copies on nodes that are gone. */
export const copyCleanupController: Controller = {
  name: 'volume-copy-cleanup',
  watches: [
    {
      resource: persistentVolumes.resource,
      keys: (volume) => (hasCopies(volume as Volume) ? [volume.metadata.name] : []),
    },
    {
      resource: persistentVolumeClaims.resource,
      keys(claim, view) {
        const volume = view
          .of(persistentVolumes)
          .get((claim as { spec?: { volumeName?: string } }).spec?.volumeName ?? '');
        return volume !== undefined && hasCopies(volume) ? [volume.metadata.name] : [];
      },
    },
  ],
  reconcile(view, key): Plan {
    const volume = view.of(persistentVolumes).get(key);
    if (volume === undefined || !hasCopies(volume)) return { writes: [] };
    const copies = copyStateOf(volume);
    const { move, obsolete = [], standby } = copies;
    const isClaimed = claimedVolume(view.of(persistentVolumeClaims).get(claimKeyOf(volume)), view)?.volume === volume;
    if (!isClaimed && (move ?? standby) !== undefined) {
      const discarded = removableCopies(volume, copyLocations(copies), view);
      return { writes: [copiesWrite(volume, { move: undefined, standby: undefined, obsolete: discarded })] };
    }
    const removable = obsolete.filter(({ nodeName }) => view.of(nodes).get(nodeName) !== undefined);
    if (removable.length < obsolete.length) return { writes: [copiesWrite(volume, { obsolete: removable })] };
    return { writes: [], ...(obsolete.length > 0 && { requeueAfterMs: recheckMs }) };
  },
};

function hasCopies({ metadata }: Volume): boolean {
  return metadata.annotations?.[volumeCopiesAnnotation] !== undefined;
}
