import type { ApiObject } from '@berth/api';
import { type Release, snapshotSets } from '@berth/stack';

export type KeptSnapshot = ApiObject & { readonly status?: { readonly readyToUse?: boolean } };

/** Newest first. A release still names the snapshots that have expired or were deleted. */
export function restorableSets(
  releases: readonly Release[],
  snapshots: readonly KeptSnapshot[],
): ReturnType<typeof snapshotSets<Release>> {
  const ready = new Set(snapshots.flatMap(({ metadata, status }) => (status?.readyToUse ? metadata.name : [])));
  return snapshotSets(releases)
    .filter(({ release }) => Object.values(release.snapshots ?? {}).every((name) => ready.has(name)))
    .toReversed();
}
