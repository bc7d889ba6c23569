// What servers and nodes tell each other about the earlier data of stacks. A part is a claim or a host directory.
import { isFields, isListOf } from '../meta/json-annotation.ts';
import type { Section } from '../section/section.ts';

export interface ArchivedPart {
  /** The name of the claim, or the host path. */
  readonly name: string;
  /** The directory of the claim's volume. Absent for a host path. */
  readonly directory?: string;
  /** A restore, a move or a failover has the volume. */
  readonly isLocked?: true;
  /** Only the log of such data leaves the node, because a restore needs a backup to begin with. */
  readonly hasBackup?: true;
}

export interface ArchiveTarget {
  readonly name: string;
  /** Changes when the name stands for other repositories. */
  readonly id: string;
}

export interface ArchivedNamespace {
  readonly uid: string;
  readonly parts: readonly ArchivedPart[];
  readonly targets: readonly ArchiveTarget[];
}

export interface LogRange {
  readonly sinceMs: number;
  readonly untilMs: number;
  /** Why its history has ended. */
  readonly endedBecause?: string;
}

/** The files were as in this snapshot from `takenMs` until `untilMs`. */
export interface FileSnapshot {
  readonly takenMs: number;
  readonly untilMs: number;
}

export interface LogUpload {
  readonly target: string;
  /** The target has a base and every commit from before this time. Absent while it lacks a base. */
  readonly untilMs?: number;
  /** When the node has last stored something there. */
  readonly storedMs?: number;
  readonly problem?: string;
}

/** The earlier data that a node has of one part. All lists have the oldest entry first. */
export interface PartArchive {
  /** `log`: PostgreSQL, whose log is archived. `primary` and `secondary`: the role of another database server. */
  readonly content: 'log' | 'primary' | 'secondary' | 'files';
  /** Every moment in them can be opened. */
  readonly ranges: readonly LogRange[];
  /** The last range is still growing. */
  readonly isLive?: true;
  readonly snapshots: readonly FileSnapshot[];
  readonly uploads: readonly LogUpload[];
  /** Why nothing is added at present. */
  readonly problem?: string;
}

/** By the UID of a namespace, and then by the name of a part. */
export type ArchiveReport = Readonly<Record<string, Readonly<Record<string, PartArchive>>>>;

/** By the name of each namespace that has data of a stack on the node. */
export const archiveSection: Section<ArchivedNamespace, ArchiveReport> = { name: 'data-archive' };

/** The ID under which a node asks for the credentials of its uploads. Names of namespaces have no colon. */
export function logTaskId(namespace: string, target: string): string {
  return `log:${namespace}:${target}`;
}

/** Later times could not be formatted. */
const timeMsMax = 2 ** 47;
const isTime = (value: unknown): boolean => typeof value === 'number' && value >= 0 && value < timeMsMax;
const isOptionalText = (value: unknown): boolean => typeof (value ?? '') === 'string';

const isRange = (value: unknown): value is LogRange =>
  isFields(value) && isTime(value['sinceMs']) && isTime(value['untilMs']) && isOptionalText(value['endedBecause']);
const isSnapshot = (value: unknown): value is FileSnapshot =>
  isFields(value) && isTime(value['takenMs']) && isTime(value['untilMs']);
const isUpload = (value: unknown): value is LogUpload =>
  isFields(value) &&
  typeof value['target'] === 'string' &&
  [value['untilMs'] ?? 0, value['storedMs'] ?? 0].every(isTime) &&
  isOptionalText(value['problem']);

/** Undefined unless the node's report has a valid entry for the part. */
export function partArchiveIn(report: unknown, namespaceUid: string, part: string): PartArchive | undefined {
  const parts = isFields(report) ? report[namespaceUid] : undefined;
  const value = isFields(parts) && Object.hasOwn(parts, part) ? parts[part] : undefined;
  if (!isFields(value)) return undefined;
  const { content, isLive, problem, ranges, snapshots, uploads } = value;
  const known = (['log', 'primary', 'secondary', 'files'] as const).find((each) => each === content);
  if (!known || !isListOf(ranges, isRange) || !isListOf(snapshots, isSnapshot) || !isListOf(uploads, isUpload))
    return undefined;
  return {
    ...{ content: known, ranges, snapshots, uploads },
    ...(isLive === true && { isLive }),
    ...(typeof problem === 'string' && { problem }),
  };
}
