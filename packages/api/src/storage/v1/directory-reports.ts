import type { PersistentVolume } from '../../core/v1/persistent-volume.ts';
import type { ApiObject } from '../../kind/api-object.ts';
import { isFields, isText } from '../../meta/json-annotation.ts';
import type { Section } from '../../section/section.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { copyStateOf, withAttempt, withCopyState, withoutFailover } from '../../volume/standby-state.ts';
import { conflictOf, volumeAccess } from '../../volume/volume-access.ts';
import {
  type CopyLocation,
  isSameLocation,
  type VolumeConflict,
  volumeHistoryOf,
  withVolumeHistory,
} from '../../volume/volume-history.ts';
import { cloneRecordOf, isSnapshotDirectory, snapshotCheck, withCloneRecord } from './clone-record.ts';
import { localVolumeLocation } from './local-volume.ts';

/** What the stored state says about a directory. `volume` is the UID of the PersistentVolume or VolumeSnapshotContent. */
export type DirectoryRole =
  | {
      readonly kind: 'valid';
      readonly volume: string;
      readonly generation: number;
      readonly isCopy: boolean;
      readonly isOriginal?: true;
    }
  | {
      readonly kind: 'former';
      readonly volume: string;
      readonly generation: number;
      readonly isReplaced: boolean;
      /** The data is replaced, and a restore of the volume has not finished. */
      readonly isHeld?: boolean;
    }
  | { readonly kind: 'standby'; readonly volume: string; readonly asOfMs: number }
  | { readonly kind: 'snapshot'; readonly volume: string; readonly taskId: string };

/** What a node has on its disk. A finding names a standby copy by its time, and a snapshot by its last task. */
export type DirectoryFinding = { readonly directory: string; readonly volume: string } & (
  | { readonly state: 'incomplete' | 'used' | 'abandoned'; readonly generation: number }
  | { readonly state: 'complete' | 'lost'; readonly asOfMs: number }
  | { readonly state: 'missing'; readonly taskId: string }
);

/** Agents receive the roles by directory. They report standby copies, missing snapshots, and records that no role explains. */
export const directorySection: Section<DirectoryRole, { readonly findings: readonly DirectoryFinding[] }> = {
  name: 'volume-directories',
};

export function validRole(volume: PersistentVolume): DirectoryRole & { readonly kind: 'valid' } {
  const { generation, isCopy = false } = volumeHistoryOf(volume);
  return {
    kind: 'valid',
    volume: volume.metadata.uid ?? '',
    generation,
    isCopy,
    ...(isOriginal(volume) && { isOriginal: true }),
  };
}

/**
 * Whether the volume names the directory that it was provisioned with. A claim that was unbound in a restored state gets
 * a volume with the same name and another UID, so the records of that earlier volume count too.
 */
function isOriginal(volume: PersistentVolume): boolean {
  const name = provisionedName(localVolumeLocation(volume)?.directory ?? '');
  return (
    name !== undefined &&
    name === volume.metadata.name &&
    name === volume.spec?.csi?.volumeHandle &&
    volumeHistoryOf(volume).generation === 0
  );
}

/** The name of the provisioned volume that a directory was made for. */
export function provisionedName(directory: string): string | undefined {
  return /^pvc-[\da-f-]{36}/.exec(directory)?.[0];
}

export function directoryRoles(stored: PersistentVolume): readonly (CopyLocation & { readonly role: DirectoryRole })[] {
  const valid = localVolumeLocation(stored);
  if (valid === undefined) return [];
  const { uid: volume = '' } = stored.metadata;
  const { former = [] } = volumeHistoryOf(stored);
  const { complete, nodeName = '' } = copyStateOf(stored).standby ?? {};
  // Replaced data starts to expire only when its replacement is in place.
  const access = volumeAccess(stored);
  const isSettled = access.restore === undefined && conflictOf(access) === undefined;
  return [
    ...former.map(({ directory, generation, isReplaced = false, nodeName }) => ({
      nodeName,
      directory,
      role: {
        kind: 'former',
        volume,
        generation,
        isReplaced: isReplaced && isSettled,
        ...(isReplaced && access.restore !== undefined && { isHeld: true }),
      } as const,
    })),
    ...(complete
      ? [
          {
            nodeName,
            directory: complete.directory,
            role: { kind: 'standby', volume, asOfMs: complete.asOfMs } as const,
          },
        ]
      : []),
    { ...valid, role: validRole(stored) },
  ];
}

/** A snapshot has a role from the end of its copy until its loss or removal. */
export function snapshotRoles(content: ApiObject): ReturnType<typeof directoryRoles> {
  const record = cloneRecordOf(content);
  if (record?.task.kind !== 'clone' || record.outcome?.state !== 'done') return [];
  const role = { kind: 'snapshot', volume: content.metadata.uid ?? '', taskId: record.id } as const;
  return [{ nodeName: record.nodeName, directory: record.task.directory, role }];
}

/** Records a missing snapshot as a failed check, which is repeated. Returns the same object if the finding is outdated. */
export function withSnapshotFinding<T extends ApiObject>(
  content: T,
  nodeName: string,
  { taskId: id }: { readonly taskId: string },
  failedAtMs: number,
): T {
  const [stored] = snapshotRoles(content);
  const record = cloneRecordOf(content);
  if (stored?.nodeName !== nodeName || record?.id !== id) return content;
  const { directory } = stored;
  const error = `node ${nodeName} does not have the directory ${directory}: check its disk, or delete the snapshot`;
  const task = snapshotCheck(record.task);
  return withCloneRecord(content, { id, nodeName, task, outcome: { state: 'failed', error, failedAtMs } });
}

/** The well-formed findings in a message from an agent. */
export function directoryFindingsOf(message: unknown): readonly DirectoryFinding[] {
  const findings = isFields(message) ? message['findings'] : undefined;
  return Array.isArray(findings) ? findings.filter(isFinding) : [];
}

function isFinding(value: unknown): value is DirectoryFinding {
  if (!isFields(value)) return false;
  const { asOfMs, directory, generation, state, taskId } = value;
  if (state === 'missing') return isText(directory) && isSnapshotDirectory(directory) && isText(taskId);
  return isText(directory) && checkDnsSubdomain(directory) === undefined && Number.isSafeInteger(asOfMs ?? generation);
}

/** Records a node's finding. Returns the same object if the finding is outdated or agrees with the volume. */
export function withDirectoryFinding<T extends PersistentVolume>(
  volume: T,
  nodeName: string,
  finding: Exclude<DirectoryFinding, { readonly state: 'missing' }>,
): T {
  const location = { nodeName, directory: finding.directory };
  const isOwn = finding.volume === volume.metadata.uid;
  const isElsewhere =
    finding.state === 'abandoned' ||
    (finding.state === 'used' && !isSameLocation(location, localVolumeLocation(volume)));
  if (!isOwn && !(isElsewhere && isOriginal(volume) && provisionedName(finding.directory) === volume.metadata.name))
    return volume;
  if ('asOfMs' in finding) {
    const { standby } = copyStateOf(volume);
    if (standby?.nodeName !== nodeName || standby.complete?.asOfMs !== finding.asOfMs) return volume;
    const isLost = finding.state === 'lost';
    if (isLost === (standby.complete.isLost ?? false)) return volume;
    return withCopyState(volume, { standby: { ...standby, complete: { ...standby.complete, isLost } } });
  }
  const { conflict, former = [], generation: stored, settled = 0 } = volumeHistoryOf(volume);
  const { generation, state } = finding;
  if (state === 'incomplete') {
    const isCurrent = generation === stored && isSameLocation(location, localVolumeLocation(volume));
    return isCurrent && conflict === undefined ? withConflict(volume, { generation }) : volume;
  }
  const isExplained = former.some((each) =>
    each.isFailedOver && each.nodeName === nodeName ? generation <= each.generation : generation === each.generation,
  );
  if ((isOwn && generation <= settled) || isExplained) return volume;
  const newer = state === 'used' && { newer: location };
  const namesDirectory = newer && generation === conflict?.generation && conflict.newer === undefined;
  return generation > (conflict?.generation ?? -1) || namesDirectory
    ? withConflict(volume, { generation, ...newer })
    : volume;
}

/** The same write ends a move, a failover and a refresh, which all rely on the stored state. */
function withConflict<T extends PersistentVolume>(volume: T, conflict: VolumeConflict): T {
  const { move, obsolete = [], standby } = copyStateOf(volume);
  return withCopyState(withVolumeHistory(volume, { ...volumeHistoryOf(volume), conflict }), {
    move: undefined,
    standby: standby && withAttempt(withoutFailover(standby), undefined),
    obsolete: [...obsolete, ...(move ? [move.target] : [])],
  });
}
