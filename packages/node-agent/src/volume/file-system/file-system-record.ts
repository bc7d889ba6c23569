import { join } from 'node:path';
import { unreachable } from '@berth/api';

/** A file system that Berth has created. `hasQuotas` carries on the project quotas of the one before. */
export type OwnPlace =
  | { readonly kind: 'LoopFile'; readonly uuid: string; readonly hasQuotas?: true }
  /** `device` is the name that the user gave. It may belong to another disk after a boot. */
  | { readonly kind: 'Disk'; readonly uuid: string; readonly device: string; readonly hasQuotas?: true };

/** Where the volumes of a node can be. */
export type VolumePlace =
  /** On the file system of the data directory. */
  | { readonly kind: 'Directory' }
  /** An administrator has mounted it. The line is empty if `/etc/fstab` has none. */
  | { readonly kind: 'Mount'; readonly fstabLine: string }
  | OwnPlace;

export interface ConversionRecord {
  readonly id: string;
  readonly target: VolumePlace;
  /** In `switching`, the target is complete and verified, and no pod may use the volumes. */
  readonly step: 'creating' | 'copying' | 'switching';
}

/** The file `volume-file-system.json`. Each step is written there before it is carried out. */
export interface FileSystemRecord {
  readonly current: VolumePlace;
  readonly conversion?: ConversionRecord | undefined;
  /** Where the volumes were before the conversion with this ID. */
  readonly oldData?: { readonly id: string; readonly place: VolumePlace; readonly sinceMs: number } | undefined;
  /** The UUID of a disk that has only the incomplete copy of a conversion, so that the conversion can be repeated. */
  readonly abandonedDisk?: string | undefined;
}

/** What is at `volumes` now. */
export interface Observation {
  readonly isMounted: boolean;
  /** Of a mounted XFS. */
  readonly uuid?: string | undefined;
  readonly hasMarker: boolean;
  /** The directory of the volumes has been renamed to `volumes.old`. */
  readonly hasOldDirectory: boolean;
}

/** A node without the file. */
export const emptyRecord: FileSystemRecord = { current: { kind: 'Directory' } };

export type FileSystemPaths = Readonly<
  Record<'dataDir' | 'volumes' | 'record' | 'loopFile' | 'oldDirectory' | 'copyMount', string>
>;

export function fileSystemPaths(dataDir: string): FileSystemPaths {
  return {
    dataDir,
    volumes: join(dataDir, 'volumes'),
    record: join(dataDir, 'volume-file-system.json'),
    loopFile: join(dataDir, 'volumes.img'),
    oldDirectory: join(dataDir, 'volumes.old'),
    copyMount: join(dataDir, 'volumes.copy'),
  };
}

export function isOwn(place: VolumePlace | undefined): place is OwnPlace {
  return place?.kind === 'LoopFile' || place?.kind === 'Disk';
}

/** Whether the volumes at `volumes` are those of this place. */
export function isAt(place: VolumePlace, seen: Observation, record: FileSystemRecord): boolean {
  if (!seen.hasMarker) return false;
  if (isOwn(place)) return seen.uuid === place.uuid;
  if (place.kind === 'Directory') return !seen.isMounted && !seen.hasOldDirectory;
  const known = [record.current, record.conversion?.target, record.oldData?.place];
  return seen.isMounted && !known.some((each) => isOwn(each) && each.uuid === seen.uuid);
}

/** A place may be erased only while the volumes are present, and are in another one. */
export function mayErase(place: VolumePlace, seen: Observation, record: FileSystemRecord): boolean {
  return record.conversion?.step !== 'switching' && isAt(record.current, seen, record) && !isAt(place, seen, record);
}

/** For messages: `the loop file /var/lib/berth/agent/volumes.img`. A directory has another name while it is not in use. */
export function describePlace(place: VolumePlace, paths: FileSystemPaths, role: 'current' | 'other'): string {
  switch (place.kind) {
    case 'Directory':
      return `the directory ${role === 'current' ? paths.volumes : paths.oldDirectory}`;
    case 'Mount':
      return `the file system ${place.fstabLine.trim().split(/\s/)[0] || `at ${paths.volumes}`}`;
    case 'LoopFile':
      return `the loop file ${paths.loopFile}`;
    case 'Disk':
      return `the disk ${place.device}`;
    default:
      return unreachable(place);
  }
}
