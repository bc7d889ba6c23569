// Which earlier data each part of a stack gets for a moment. Commands and the leader both choose with it.
import type { PartMoment } from '../storage/v1/clone-record.ts';
import type { FileSnapshot, PartArchive } from './archive-section.ts';

export interface StackPart {
  /** The name of the claim, or the host path. */
  readonly name: string;
  readonly nodeName: string;
  /** When the claim was created. Nothing can be earlier. */
  readonly createdMs: number;
  /** Absent if the node has not reported it. */
  readonly archive?: PartArchive;
}

/** The volumes and host directories of a stack, without the data that is declared disposable. */
export interface StackArchive {
  readonly parts: readonly StackPart[];
}

export function archivePath(namespace: string): string {
  return `/berth/v1/archives/${namespace}`;
}

export type PartChoice =
  /** `reachedMs` is the time of the data. */
  | { readonly kind: 'earlier'; readonly moment: PartMoment; readonly reachedMs: number }
  | { readonly kind: 'present' }
  /** The stack would be wrong with the present data of this part. */
  | { readonly kind: 'missing' };

const present = { kind: 'present' } as const;
const missing = { kind: 'missing' } as const;

function fromSnapshot(snapshot: FileSnapshot | undefined, atMs: number): PartChoice | undefined {
  if (snapshot === undefined) return undefined;
  const { takenMs, untilMs } = snapshot;
  const reachedMs = Math.max(takenMs, Math.min(atMs, untilMs));
  return { kind: 'earlier', moment: { kind: 'files', timeMs: takenMs }, reachedMs };
}

function lastBefore(snapshots: readonly FileSnapshot[], atMs: number): FileSnapshot | undefined {
  return snapshots.findLast(({ takenMs }) => takenMs <= atMs);
}

function isInLog({ archive }: StackPart, atMs: number): boolean {
  return archive?.ranges.some(({ sinceMs, untilMs }) => sinceMs <= atMs && atMs <= untilMs) === true;
}

/** Undefined for a part without a database. A later snapshot of a database would have the mistake that is to be undone. */
function databaseChoice(part: StackPart, atMs: number, hasLog: boolean): PartChoice | undefined {
  const { archive, createdMs } = part;
  if (isInLog(part, atMs)) return { kind: 'earlier', moment: { kind: 'log', timeMs: atMs }, reachedMs: atMs };
  if (createdMs > atMs && !archive?.ranges.length) return present;
  if (archive === undefined || archive.content === 'log') return missing;
  if (archive.content === 'files') return undefined;
  const fallback = archive.content === 'primary' && !hasLog ? missing : present;
  return fromSnapshot(lastBefore(archive.snapshots, atMs), atMs) ?? fallback;
}

/** Files are never older than the newest main database, so that no row lacks its upload. */
function filesChoice(snapshots: readonly FileSnapshot[], atMs: number, databaseMs: number | undefined): PartChoice {
  if (databaseMs === undefined)
    return fromSnapshot(lastBefore(snapshots, atMs), atMs) ?? (snapshots.length > 0 ? missing : present);
  const recent = snapshots.filter(({ untilMs }) => untilMs >= databaseMs);
  return fromSnapshot(lastBefore(recent, atMs) ?? recent[0], atMs) ?? present;
}

/** By the name of each part. */
export function choicesAt(parts: readonly StackPart[], atMs: number): ReadonlyMap<string, PartChoice> {
  const hasLog = parts.some((part) => isInLog(part, atMs));
  const ofDatabases = parts.map((part) => ({ part, choice: databaseChoice(part, atMs, hasLog) }));
  const times = ofDatabases.flatMap(({ choice, part }) =>
    choice?.kind === 'earlier' && part.archive?.content !== 'secondary' ? choice.moment.timeMs : [],
  );
  const databaseMs = times.length === 0 ? undefined : Math.max(...times);
  return new Map(
    ofDatabases.map(({ choice, part }) => [
      part.name,
      choice ?? filesChoice(part.archive?.snapshots ?? [], atMs, databaseMs),
    ]),
  );
}

/** Whether a log that is being archived will have the moment in a few seconds. */
export function isAboutToHave(parts: readonly StackPart[], atMs: number): boolean {
  return parts.some(({ archive }) => archive?.isLive === true && (archive.ranges.at(-1)?.untilMs ?? 0) < atMs);
}
