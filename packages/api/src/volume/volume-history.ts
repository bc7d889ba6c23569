import { isFields, isText } from '../meta/json-annotation.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { recordedState } from '../text/recorded-state.ts';

/** On a local PersistentVolume: its `VolumeHistory` as JSON. Release 0.2.0 keeps it, but does not update it. */
export const volumeHistoryAnnotation = 'folder.berth.dev/history';

/** A directory in `<data-dir>/volumes` of a node. Every copy gets a new name, so an outdated task cannot touch another. */
export interface CopyLocation {
  readonly nodeName: string;
  readonly directory: string;
}

/** A node's record contradicts the stored volume. Only an adoption ends the conflict. */
export interface VolumeConflict {
  /** The highest generation that a node has reported. */
  readonly generation: number;
  /** The directory of that generation, once its node has reported it. */
  readonly newer?: CopyLocation;
}

/** What has taken a volume to another node. */
export type SwitchRequest =
  | { readonly kind: 'move' | 'restore' | 'adoption' }
  | {
      readonly kind: 'failover';
      /** No claim had a request for it: a fence or the removal of the node has allowed it. */
      readonly isAutomatic: boolean;
      /** The standby copy had every write from before this time. */
      readonly copyMs: number;
      /** The old node is known to have stopped the pods before the switch. */
      readonly hadStopped: boolean;
    };

/** The switches of a local volume from one directory to another. */
export interface VolumeHistory {
  /** The time of the last switch in milliseconds, or 0. It always grows, unless the cluster's state is restored. */
  readonly generation: number;
  /** Generations up to this one are no conflict: they precede an adoption, or are no longer listed in `former`. */
  readonly settled?: number;
  /** The last switch was to a copy that Berth had made, and not to a directory that a user chose. */
  readonly isCopy?: boolean;
  /** The latest directories that the volume has left, and when. */
  readonly former?: readonly (CopyLocation & {
    readonly generation: number;
    /** A user asked to replace the data. */
    readonly isReplaced?: boolean;
    /** A failover gave up the writes on this node, in whichever directory they were. */
    readonly isFailedOver?: boolean;
    /** Absent for a switch by 0.6.0 or earlier, and within one node. */
    readonly request?: SwitchRequest;
  })[];
  readonly conflict?: VolumeConflict;
  /** A request to switch to this directory. After that of a restore, the present one expires. */
  readonly adoption?: CopyLocation & { readonly isRestore?: boolean };
}

type Annotated = { readonly metadata: ObjectMeta };

export function volumeHistoryOf({ metadata }: Annotated): VolumeHistory {
  return recordedState(metadata.annotations?.[volumeHistoryAnnotation], isHistory) ?? { generation: 0 };
}

export function withVolumeHistory<T extends Annotated>(volume: T, history: VolumeHistory): T {
  const annotations = { ...volume.metadata.annotations, [volumeHistoryAnnotation]: JSON.stringify(history) };
  return { ...volume, metadata: { ...volume.metadata, annotations } };
}

/** The directory with the writes that the volume's last restore or failover has given up. Its generation is the time. */
export function setAsideDirectory(volume: Annotated): NonNullable<VolumeHistory['former']>[number] | undefined {
  return volumeHistoryOf(volume).former?.findLast(({ isFailedOver, isReplaced }) => isFailedOver || isReplaced);
}

export function isSameLocation(a: CopyLocation, b: CopyLocation | undefined): boolean {
  return a.nodeName === b?.nodeName && a.directory === b.directory;
}

export function isLocation(value: unknown): boolean {
  return isFields(value) && isText(value['nodeName']) && isText(value['directory']);
}

function isHistory(value: unknown): value is VolumeHistory {
  if (!isFields(value)) return false;
  const { adoption, conflict = value, former = [], generation } = value;
  return (
    typeof generation === 'number' &&
    isFields(conflict) &&
    typeof conflict['generation'] === 'number' &&
    (adoption === undefined || isLocation(adoption)) &&
    Array.isArray(former) &&
    former.every(isLocation)
  );
}
