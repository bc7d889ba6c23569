import { type CopyLocation, isSameLocation, localVolumeLocation, volumeAccess } from '@berth/api';
import { copyStateOf, withCopyState } from '@berth/api/volume-copy';
import type { View } from '../controller.ts';
import { isConnected, servesVolumes, type Volume } from './claimed-volume.ts';

/**
 * Whether the volume's directory is known to exist. In a recovered state, a lost node is still ready. A node that lacks
 * any directory is not trusted with the others, so that no deletion depends on a complete and current list.
 */
function hasDirectory(volume: Volume, view: View): boolean {
  const { nodeName = '' } = localVolumeLocation(volume) ?? {};
  return servesVolumes(nodeName, view) && isConnected(nodeName, view);
}

/** The unused copies that nodes may remove. One that may be the last with the latest data stays as an orphan. */
export function removableCopies(volume: Volume, unused: readonly CopyLocation[], view: View): readonly CopyLocation[] {
  const { move, standby } = copyStateOf(volume);
  const { complete, nodeName = '' } = standby ?? {};
  const mayBeLost = !hasDirectory(volume, view);
  const kept = [
    ...(complete && (mayBeLost || complete.isKept || volumeAccess(volume).state === 'outdated')
      ? [{ nodeName, directory: complete.directory }]
      : []),
    ...(move && mayBeLost ? [move.target] : []),
  ];
  return unused.filter((copy) => !kept.some((each) => isSameLocation(each, copy)));
}

/** A restore keeps the data that it replaces. If the volume's directory is lost, that data is in the standby copy. */
export function withKeptStandby(volume: Volume, view: View): Volume {
  const { standby } = copyStateOf(volume);
  if (standby?.complete === undefined || hasDirectory(volume, view)) return volume;
  return withCopyState(volume, {
    standby: { ...standby, complete: { ...standby.complete, isKept: true } },
  });
}
