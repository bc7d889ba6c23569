import type { Node } from '../../core/v1/node.ts';
import type { PersistentVolumeClaim, PersistentVolumeClaimCondition } from '../../core/v1/persistent-volume-claim.ts';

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

/** The part of the node's condition `VolumesUnavailable` that `volumeFaultOn` reads. Earlier agents use the same format. */
export function missingDirectoriesText(missing: readonly MissingDirectory[]): string {
  const names = missing.map(({ claim, directory }) => `${directory} (claim ${claim})`).toSorted();
  const rest = names.length > namedMax ? ` and ${names.length - namedMax} more` : '';
  return `lacks the directories ${names.slice(0, namedMax).join(', ')}${rest}.`;
}

/** What the node reports about one directory that it should have. */
export function volumeFaultOn(
  { status }: Node,
  directory: string,
): Exclude<VolumeFault, 'DirectoryOutdated' | 'NodeRemoved'> | undefined {
  const found = status?.conditions?.find((each) => each.type === 'VolumesUnavailable' && each.status === 'True');
  if (found === undefined) return undefined;
  const { message = '', reason } = found;
  if (reason !== 'DirectoryMissing') return 'DiskUnavailable';
  if (message.includes(` ${directory} (claim `)) return 'DirectoryMissing';
  return /\) and \d+ more\./.test(message) ? 'DirectoryMayBeMissing' : undefined;
}

/** The condition that says why the claim's local volume cannot be used. */
export function volumeFaultOf({ status }: PersistentVolumeClaim): PersistentVolumeClaimCondition | undefined {
  return status?.conditions?.find(({ reason, type }) => type === 'Waiting' && faults.some((each) => each === reason));
}

/** Part of every message with which a node refuses to write a copy. The health model finds refusals by it. */
export const spaceRefusalText = 'does not fit:';
