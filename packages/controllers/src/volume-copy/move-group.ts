import { resources } from '@berth/api';
import { isMoveFinished } from '@berth/api/stack';
import type { View } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { type ClaimedVolume, claimedVolume, companionsOf, laterUsersOf } from './claimed-volume.ts';

const { persistentVolumeClaims, stackMoves } = resources;

/**
 * The volumes that a request moves: those that have to share a node, and all others of a StackMove with the same
 * target. As one group, they stop and switch together, so their stack has a single outage.
 */
export function moveGroupOf(own: ClaimedVolume, to: string | undefined, view: View): readonly ClaimedVolume[] {
  const { name, namespace } = own.claim.metadata;
  const planned = view
    .of(stackMoves)
    .list(namespace)
    .filter(
      (move) => move.spec.mode === 'Move' && move.spec.node === to && move.spec.confirmed && !isMoveFinished(move),
    )
    .map(({ status }) => (status?.volumes ?? []).map(({ claim }) => claim))
    .find((claims) => claims.includes(name));
  const others = (planned ?? [])
    .flatMap((claim) => claimedVolume(view.of(persistentVolumeClaims).get(keyOf(namespace, claim)), view) ?? [])
    .filter(({ claim, location }) => location.nodeName !== to && !isDeleting(claim));
  const all = [own, ...others].flatMap((each) => companionsOf(each, view, laterUsersOf));
  return [...new Map(all.map((each) => [each.claim.metadata.name, each])).values()];
}
