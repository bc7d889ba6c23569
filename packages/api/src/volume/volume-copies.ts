import { isFields, isText } from '../meta/json-annotation.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { recordedState } from '../text/recorded-state.ts';
import { type CopyLocation, isLocation } from './volume-history.ts';

/**
 * On a local PersistentVolume: its `VolumeCopies` as JSON. The volume's spec always names the one valid copy. Both are
 * in one object, so that a single write switches to another copy.
 */
export const volumeCopiesAnnotation = 'folder.berth.dev/copies';
/** Blocks the deletion of a PersistentVolume until its other copies are removed. */
const volumeCopiesFinalizer = 'folder.berth.dev/copies';

/** One attempt to bring a copy up to date. Times are milliseconds since the epoch, by the clocks of the servers. */
export interface CopyAttempt {
  readonly id: string;
  readonly startedMs: number;
  readonly bytes?: number;
  readonly percent?: number;
  /** Set when the attempt has succeeded or failed. */
  readonly endedMs?: number;
  readonly error?: string;
  /** No file changed during the last pass, so the copy shows the volume at one instant. */
  readonly isConsistent?: boolean;
  /** Why the copy is not consistent, if the node has said so. */
  readonly inconsistency?: string;
  /** Attempts with the same value have read the same capture. Absent if the volume itself was read. */
  readonly captureId?: string;
  /** Only for a standby. Earlier releases do not set it. */
  readonly refresh?: GroupRefresh;
  /** It began before a restore replaced the volume's data. */
  readonly predatesRestore?: boolean;
  /** It began after the drain with this start time had stopped the volume's pods. A drain by kubectl is `cordon`. */
  readonly afterDrain?: string;
}

/** One refresh of the standby copies of volumes that pods use together. */
export interface GroupRefresh {
  readonly id: string;
  /** The valid copies of all these volumes. */
  readonly directories: readonly string[];
}

/**
 * - `Copying`: pods run, and the target receives a first copy.
 * - `Stopping`: no pod may start, and those that run are evicted.
 * - `Verifying`: the target receives the remaining changes and compares all checksums.
 * - `Committing`: the decision to switch is final. Only volumes that move together have this phase.
 */
export type MovePhase = 'Copying' | 'Stopping' | 'Verifying' | 'Committing';

export interface VolumeMove {
  /** The claim that has the request. It may be another claim of the same pod. */
  readonly claim: string;
  readonly target: CopyLocation;
  readonly phase: MovePhase;
  /** In the phase `Stopping`, the last attempt of `Copying`. */
  readonly attempt: CopyAttempt;
  /** The completed attempts of `Copying`. */
  readonly passes: number;
  /** The failed attempts of `Verifying`. */
  readonly failures: number;
  /** The error of the previous attempt. */
  readonly lastError?: string;
  /** The target was verified in an earlier epoch, and may be gone. The old directory becomes an orphan. */
  readonly keepsSource?: boolean;
}

export interface StandbyCopy {
  readonly directory: string;
  /** The copy has every change that was made before this time. */
  readonly asOfMs: number;
  readonly durationMs: number;
  readonly isConsistent: boolean;
  /** The ID of the refresh. Copies of several volumes show one instant only if it is the same. */
  readonly generation?: string;
  readonly inconsistency?: string;
  /** Its node reports that it does not have this copy. */
  readonly isLost?: boolean;
  /** A restore found the volume's own data missing, so this copy ends as an orphan. */
  readonly isKept?: boolean;
  /** The copy has the data that a restore has replaced since. */
  readonly predatesRestore?: boolean;
  /** The copy has the last writes of the pods that the drain with this start time has stopped. */
  readonly afterDrain?: string;
}

/** A question to the volume's agent: can pods use the volume on its node? */
export interface VolumeCheck {
  readonly id: string;
  readonly startedMs: number;
  readonly endedMs?: number;
  /** Why pods cannot use the volume. */
  readonly fault?: string;
  /** Why the agent could not check it. */
  readonly error?: string;
  /** The start of the first of the checks that have found a fault directly before this one. */
  readonly faultSinceMs?: number;
}

/** A directory of a standby, and the attempt that has completed it. */
export type FoundCopy = CopyAttempt & { readonly directory: string };

/**
 * The stored form of a `Standby`. It has two directories, and a refresh writes only into the one that is not the
 * complete copy.
 */
export interface VolumeStandby {
  readonly nodeName: string;
  readonly spare: string;
  readonly complete?: StandbyCopy;
  /** A refresh of `spare`. */
  readonly attempt?: CopyAttempt;
  /** While the standby changes its node, refreshes go here instead of `spare`, and `complete` stays usable. */
  readonly replacement?: CopyLocation & { readonly attempt?: CopyAttempt };
  /** The names of the claims that were last used together, if there are several. */
  readonly group?: readonly string[];
  readonly check?: VolumeCheck;
  /** Directly before a failover: the same question to the standby's agent, about the complete copy. */
  readonly targetCheck?: VolumeCheck;
  /** In a failover from a connected node: its agent has to confirm that the volume's containers have ended. */
  readonly release?: { readonly id: string; readonly isConfirmed: boolean };
  /** In a new epoch: the question to the standby's agent which copies it has. `copies` is its answer. */
  readonly inventory?: { readonly id: string; readonly copies?: readonly FoundCopy[] };
  readonly lastError?: string;
  /** The longest time for which containers are paused for a refresh. */
  readonly pauseSeconds?: number;
  /** The volume's node stops its pods after this time without contact to the servers. */
  readonly fence?: { readonly id: string; readonly seconds: number; readonly isConfirmed: boolean };
  /** `berth node remove` has given up this node while it had the volume. */
  readonly removedNode?: string;
  /** The volume's node was given up. This is final: the complete copy becomes the valid one. */
  readonly isFailingOver?: boolean;
}

export interface KnownCopies {
  /** The stored state knows no copy that began later, so the node neither removes nor overwrites a complete one. */
  readonly knownMs?: number | undefined;
}

export interface ObsoleteCopy extends CopyLocation, KnownCopies {
  /** Pods have used the directory. Otherwise the node keeps a directory that pods have used. */
  readonly wasValid?: boolean;
}

/** The copies of a local volume other than the valid one. */
export interface VolumeCopies {
  readonly move?: VolumeMove;
  readonly standby?: VolumeStandby;
  /** Directories that their nodes have to remove. */
  readonly obsolete?: readonly ObsoleteCopy[];
}

type Annotated = { readonly metadata: ObjectMeta };

/** The stored form. Use `copyStateOf`. */
export function volumeCopiesOf({ metadata }: Annotated): VolumeCopies {
  return recordedState(metadata.annotations?.[volumeCopiesAnnotation], isCopies) ?? {};
}

/** Replaces the record, and keeps the finalizer exactly as long as there is one. */
export function withVolumeCopies<T extends Annotated>(
  volume: T,
  { move, obsolete = [], standby }: { readonly [Key in keyof VolumeCopies]?: VolumeCopies[Key] | undefined },
): T {
  const text = JSON.stringify({ move, standby, obsolete: obsolete.length === 0 ? undefined : obsolete });
  const { [volumeCopiesAnnotation]: _, ...annotations } = volume.metadata.annotations ?? {};
  const { deletionTimestamp, finalizers = [] } = volume.metadata;
  const others = finalizers.filter((finalizer) => finalizer !== volumeCopiesFinalizer);
  if (text === '{}') return { ...volume, metadata: { ...volume.metadata, annotations, finalizers: others } };
  const metadata = {
    ...volume.metadata,
    annotations: { ...annotations, [volumeCopiesAnnotation]: text },
    finalizers: deletionTimestamp === undefined ? [...others, volumeCopiesFinalizer] : finalizers,
  };
  return { ...volume, metadata };
}

export function hasSucceeded({ endedMs, error }: CopyAttempt): boolean {
  return endedMs !== undefined && error === undefined;
}

/** The fields that name a standby's directories, in its stored or its parsed form. */
type StandbyDirectories = Pick<VolumeStandby, 'nodeName' | 'spare'> & {
  readonly [Key in 'complete' | 'inventory' | 'replacement']?: VolumeStandby[Key] | undefined;
};

/** Until the node has listed its copies, both of its directories may have later ones. */
export function knownCopies({ complete, inventory }: StandbyDirectories): KnownCopies {
  return inventory === undefined ? {} : { knownMs: complete?.asOfMs ?? 0 };
}

export function standbyLocations(standby: StandbyDirectories): readonly ObsoleteCopy[] {
  const { complete, nodeName, replacement, spare } = standby;
  return [
    { nodeName, directory: spare, ...knownCopies(standby) },
    ...(complete ? [{ nodeName, directory: complete.directory, ...knownCopies(standby) }] : []),
    ...(replacement ? [{ nodeName: replacement.nodeName, directory: replacement.directory }] : []),
  ];
}

/** Every directory in the record. */
export function copyLocations({
  move,
  obsolete = [],
  standby,
}: {
  readonly move?: VolumeMove | undefined;
  readonly obsolete?: VolumeCopies['obsolete'];
  readonly standby?: StandbyDirectories | undefined;
}): readonly CopyLocation[] {
  return [...(move ? [move.target] : []), ...(standby ? standbyLocations(standby) : []), ...obsolete];
}

/** Only administrators can write the annotation. The check is for the fields whose absence would throw. */
function isCopies(value: unknown): value is VolumeCopies {
  if (!isFields(value)) return false;
  const { move, obsolete = [], standby } = value;
  return (
    (move === undefined || (isFields(move) && isLocation(move['target']) && isFields(move['attempt']))) &&
    (standby === undefined || isStandby(standby)) &&
    Array.isArray(obsolete) &&
    obsolete.every(isLocation)
  );
}

function isStandby(value: unknown): boolean {
  if (!isFields(value)) return false;
  const { group = [], nodeName, replacement, spare } = value;
  return (
    isText(nodeName) && isText(spare) && Array.isArray(group) && (replacement === undefined || isLocation(replacement))
  );
}
