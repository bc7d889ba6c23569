import {
  copyStartMs,
  type DirectoryFinding,
  type DirectoryRole,
  type PersistentVolume,
  unreachable,
  validRole,
  volumeAccess,
} from '@berth/api';

// The agent and the simulation both decide by these functions. An undefined record means that the directory is missing.

/** A directory that is or was a volume's data. One from release 0.2.0 is `used`, without a volume. */
export interface DataRecord {
  readonly state: 'used' | 'abandoned';
  /** The UID of the PersistentVolume. */
  readonly volume?: string;
  /** The highest generation of that volume that the node has seen. */
  readonly generation: number;
  /** The UID of the volume through which a pod last mounted it. A role changes it only after a deletion. */
  readonly mountedAs?: string;
  /** A pod has mounted the directory, and no move has read it since. */
  readonly hasUnmovedWrites?: boolean;
  /** A pod has last mounted it as an ephemeral volume. */
  readonly isEphemeral?: boolean;
  /**
   * Since when the data is kept only for a limited time, by the node's clock. A restore has replaced an `abandoned`
   * directory, and the volume of a `used` one was deleted. Release 0.3.0 lets both expire.
   */
  readonly replacedMs?: number;
}

export type DirectoryRecord =
  { readonly state: 'incomplete' } | { readonly state: 'complete'; readonly taskId: string } | DataRecord;

/**
 * - `deleted`: a user has deleted a snapshot or a volume whose data is not kept, or erases an orphan.
 * - `moved`: a move has switched the volume to a verified copy.
 * - `replaced`: the kept data of a restore or a deletion expires, or its space is needed.
 * - `discarded`: Berth no longer needs a copy or a temporary directory.
 */
export type RemovalReason = 'deleted' | 'moved' | 'replaced' | 'discarded';

export const unrecorded: DataRecord = { state: 'used', generation: 0 };
export const volumeRetentionMsDefault = 86_400_000;

export function isData(record: DirectoryRecord | undefined): record is DataRecord {
  return record?.state === 'used' || record?.state === 'abandoned';
}

/** What the stored state says about a directory that it wants removed. */
export interface RemovalScope {
  /** The UID of a deleted volume. A restored state can repeat its deletion after another has adopted the data. */
  readonly volume?: string | undefined;
  readonly knownMs?: number | undefined;
}

/** A complete copy from after `knownMs` may be the only one with the latest writes. */
export function mayOverwrite(record: DirectoryRecord | undefined, knownMs: number = Number.POSITIVE_INFINITY): boolean {
  return !isData(record) && !(record?.state === 'complete' && copyStartMs(record.taskId) > knownMs);
}

export function mayRemove(
  record: DirectoryRecord | undefined,
  reason: RemovalReason,
  { knownMs, volume }: RemovalScope = {},
): boolean {
  if (!isData(record)) return reason !== 'replaced' && mayOverwrite(record, knownMs);
  if (volume !== undefined && (record.mountedAs ?? volume) !== volume) return false;
  const isReplaced = record.replacedMs !== undefined;
  return { deleted: true, moved: record.hasUnmovedWrites !== true, replaced: isReplaced, discarded: false }[reason];
}

/** The record with which the directory of a deleted volume stays. Undefined if there is nothing to keep for it. */
export function deletedRecord(record: DirectoryRecord, volume: string, nowMs: number): DataRecord | undefined {
  if (!isData(record) || record.isEphemeral === true || !mayRemove(record, 'deleted', { volume })) return undefined;
  return { ...record, state: 'used', volume, replacedMs: nowMs };
}

/** When the directory's volume was deleted, if its data is kept for that reason. */
export function deletedMsOf(record: DirectoryRecord | undefined): number | undefined {
  return record?.state === 'used' ? record.replacedMs : undefined;
}

/** The UID of the only volume whose restore may reattach the directory. */
export function lastVolumeOf(record: DirectoryRecord | undefined): string | undefined {
  return record?.state === 'used' ? (record.mountedAs ?? record.volume) : undefined;
}

/** Why no pod may mount the directory, as the rest of a sentence about the volume. */
export function mountRefusal(record: DirectoryRecord | undefined, volume: PersistentVolume): string | undefined {
  return volumeAccess(volume).reason ?? contradiction(record, validRole(volume));
}

export function mountedRecord(stored: PersistentVolume): DataRecord {
  const { generation, volume } = validRole(stored);
  return { state: 'used', volume, generation, mountedAs: volume, hasUnmovedWrites: true };
}

/** The record of a directory that the final copy of a move reads. */
export function movedRecord(record: DirectoryRecord): DataRecord | undefined {
  return record.state === 'used' ? { ...record, hasUnmovedWrites: false } : undefined;
}

function contradiction(record: DirectoryRecord | undefined, role: ReturnType<typeof validRole>): string | undefined {
  if (record?.state === 'incomplete' && role.isCopy) return 'names an incomplete copy (see "berth status")';
  const isLater =
    isData(record) &&
    (record.volume === role.volume
      ? record.generation > role.generation
      : record.state === 'abandoned' && role.isOriginal);
  return isLater ? 'is older than the record of its directory on this node (see "berth status")' : undefined;
}

/** The new record of a directory whose role the node has learned. Undefined if the record stays. */
export function recordForRole(record: DirectoryRecord, role: DirectoryRole, nowMs: number): DataRecord | undefined {
  const { replacedMs, ...known } = isData(record) ? record : unrecorded;
  const { volume } = role;
  switch (role.kind) {
    case 'snapshot':
    case 'standby':
      return undefined;
    case 'valid':
      // A deleted volume has its role until its object is gone. Any other volume takes the data over.
      if (deletedMsOf(record) !== undefined)
        return known.volume === volume
          ? undefined
          : { ...known, volume, mountedAs: volume, generation: role.generation };
      // After a move, this is the only copy, also if no pod mounts it.
      return contradiction(record, role) ? undefined : { ...known, state: 'used', volume, generation: role.generation };
    case 'former': {
      const isOwn = record.state !== 'incomplete' && (known.volume ?? volume) === volume;
      if (!isOwn || known.generation > role.generation) return undefined;
      // Only the latest switch away from the directory decides whether it expires.
      const earlierMs = known.generation === role.generation ? replacedMs : undefined;
      const sinceMs = earlierMs ?? (role.isReplaced ? nowMs : undefined);
      const expiry = sinceMs !== undefined && { replacedMs: sinceMs };
      return { ...known, state: 'abandoned', volume, generation: role.generation, ...expiry };
    }
    default:
      return unreachable(role);
  }
}

/** Why the directory is not a complete copy with every change before `asOfMs`. */
export function standbyFault(record: DirectoryRecord | undefined, asOfMs: number): string | undefined {
  if (record?.state !== 'complete') return `its directory is ${record?.state ?? 'missing'}`;
  return copyStartMs(record.taskId) < asOfMs ? 'its directory has an older copy' : undefined;
}

/** What the node reports about one directory. */
export function findingsOf(
  directory: string,
  record: DirectoryRecord | undefined,
  role: DirectoryRole | undefined,
): readonly DirectoryFinding[] {
  if (role?.kind === 'snapshot')
    return record === undefined ? [{ directory, volume: role.volume, taskId: role.taskId, state: 'missing' }] : [];
  const findings: DirectoryFinding[] = [];
  if (role?.kind === 'standby') {
    const { asOfMs, volume } = role;
    findings.push({ directory, volume, asOfMs, state: standbyFault(record, asOfMs) ? 'lost' : 'complete' });
  }
  if (role?.kind === 'valid' && record?.state === 'incomplete' && role.isCopy)
    findings.push({ directory, volume: role.volume, generation: role.generation, state: record.state });
  if (!isData(record) || record.volume === undefined) return findings;
  const { generation, state, volume } = record;
  const known = role?.volume === volume && role.kind !== 'standby' ? role.generation : -1;
  return generation > known ? [...findings, { directory, volume, generation, state }] : findings;
}
