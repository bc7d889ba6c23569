import type { ApiObject } from '../kind/api-object.ts';
import type { Int64 } from '../schema/int64.ts';

// The fields of the snapshot kinds that Berth reads and writes. A cluster may have definitions that require less.

export const snapshotGroup = 'snapshot.storage.k8s.io';

export const snapshotResources: Readonly<Record<'classes' | 'contents' | 'snapshots', string>> = {
  classes: `volumesnapshotclasses.${snapshotGroup}`,
  contents: `volumesnapshotcontents.${snapshotGroup}`,
  snapshots: `volumesnapshots.${snapshotGroup}`,
};

interface SnapshotState {
  readonly readyToUse?: boolean;
  readonly error?: { readonly message?: string; readonly time?: string };
}

export interface VolumeSnapshot extends ApiObject {
  readonly spec?: {
    readonly source?: { readonly persistentVolumeClaimName?: string; readonly volumeSnapshotContentName?: string };
    readonly volumeSnapshotClassName?: string;
  };
  readonly status?: SnapshotState & {
    readonly boundVolumeSnapshotContentName?: string;
    readonly creationTime?: string;
    readonly restoreSize?: string;
  };
}

export interface VolumeSnapshotContent extends ApiObject {
  readonly spec?: {
    readonly driver?: string;
    readonly deletionPolicy?: string;
    readonly source?: { readonly volumeHandle?: string; readonly snapshotHandle?: string };
    readonly volumeSnapshotRef?: { readonly namespace?: string; readonly name?: string; readonly uid?: string };
  };
  readonly status?: SnapshotState & {
    readonly snapshotHandle?: string;
    /** Nanoseconds since 1970. */
    readonly creationTime?: Int64;
    /** In bytes. */
    readonly restoreSize?: number;
  };
}

export interface VolumeSnapshotClass extends ApiObject {
  readonly driver?: string;
  readonly deletionPolicy?: string;
}
