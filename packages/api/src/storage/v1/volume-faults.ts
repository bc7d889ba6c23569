import type { Node } from '../../core/v1/node.ts';
import type { PersistentVolumeClaim, PersistentVolumeClaimCondition } from '../../core/v1/persistent-volume-claim.ts';
import { missingDirectoriesIn } from '../../migrations/reported-texts.ts';
import { recordedState } from '../../text/recorded-state.ts';

/** The reasons of a claim's condition `Waiting` that mean that its local volume cannot be used. */
const faults = [
  'DirectoryMissing',
  'DirectoryMayBeMissing',
  'DiskUnavailable',
  'NodeRemoved',
  'DirectoryOutdated',
] as const;

type VolumeFault = (typeof faults)[number];

/** The condition `VolumesUnavailable` names this many directories and counts the others. Earlier agents name 5. */
const namedMax = 100;

interface MissingDirectory {
  readonly directory: string;
  /** `namespace/name`. */
  readonly claim: string;
}

/** On a Node whose condition `VolumesUnavailable` has the reason `DirectoryMissing`: `MissingDirectories` as JSON. */
export const missingDirectoriesAnnotation = 'berth.dev/missing-directories';

interface MissingDirectories {
  readonly names: readonly string[];
  /** The number of further directories. */
  readonly omitted: number;
}

export function missingDirectoriesValue(directories: readonly string[]): string {
  const names = directories.toSorted().slice(0, namedMax);
  return JSON.stringify({ names, omitted: directories.length - names.length } satisfies MissingDirectories);
}

/** A part of the node's condition `VolumesUnavailable`. `missingDirectoriesIn` reads its format. */
export function missingDirectoriesText(missing: readonly MissingDirectory[]): string {
  const names = missing.map(({ claim, directory }) => `${directory} (claim ${claim})`).toSorted();
  const rest = names.length > namedMax ? ` and ${names.length - namedMax} more` : '';
  return `lacks the directories ${names.slice(0, namedMax).join(', ')}${rest}.`;
}

/** What the node reports about one directory that it should have. */
export function volumeFaultOn(
  { metadata, status }: Node,
  directory: string,
): Exclude<VolumeFault, 'DirectoryOutdated' | 'NodeRemoved'> | undefined {
  const found = status?.conditions?.find((each) => each.type === 'VolumesUnavailable' && each.status === 'True');
  if (found === undefined) return undefined;
  const { message = '', reason } = found;
  if (reason !== 'DirectoryMissing') return 'DiskUnavailable';
  const { names, omitted } =
    recordedState<MissingDirectories>(metadata.annotations?.[missingDirectoriesAnnotation], (value) =>
      Array.isArray(value.names),
    ) ?? missingDirectoriesIn(message);
  if (names.includes(directory)) return 'DirectoryMissing';
  return omitted > 0 ? 'DirectoryMayBeMissing' : undefined;
}

/** The condition that says why the claim's local volume cannot be used. */
export function volumeFaultOf({ status }: PersistentVolumeClaim): PersistentVolumeClaimCondition | undefined {
  return status?.conditions?.find(({ reason, type }) => type === 'Waiting' && faults.some((each) => each === reason));
}

/** Part of every message with which a node refuses to write a copy. The health model finds refusals by it. */
export const spaceRefusalText = 'does not fit:';

/** Part of every error in which restic has found the data of a backup wrong or missing. */
export const backupDamageText = 'is damaged';
