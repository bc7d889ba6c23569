// The texts about earlier data that the command, the dashboard and the reports of copies share.
import type { LogUpload, PartArchive } from './archive-section.ts';
import type { PartChoice, StackPart } from './part-moments.ts';

/** Cuts fractions of a second off. */
export type TimeFormat = (wallMs: number) => string;

/** Older ranges are only counted. */
const shownRangesMax = 5;

/** A shown time lies inside its range, so that it can be typed into a command. */
const nextSecond = (wallMs: number): number => Math.ceil(wallMs / 1_000) * 1_000;

function rangesText({ isLive, ranges }: PartArchive, format: TimeFormat): string {
  const shown = ranges.slice(-shownRangesMax).map(({ endedBecause, sinceMs, untilMs }, at, all) => {
    const end = isLive && at === all.length - 1 ? 'now' : format(untilMs);
    return `from ${format(nextSecond(sinceMs))} until ${end}${endedBecause ? ` (then ${endedBecause})` : ''}`;
  });
  const earlier = ranges.length > shownRangesMax ? `in ${ranges.length - shownRangesMax} earlier periods, ` : '';
  return `any moment ${earlier}${shown.join(', and ')}`;
}

function snapshotsText({ snapshots }: PartArchive, format: TimeFormat): string {
  const [first, last] = [nextSecond(snapshots[0]?.takenMs ?? 0), snapshots.at(-1)?.untilMs ?? 0];
  const count = snapshots.length === 1 ? 'a snapshot' : `${snapshots.length} snapshots`;
  return `${count} from ${format(first)}${last > first ? ` until ${format(last)}` : ''}`;
}

function uploadText({ problem, target, untilMs }: LogUpload, format: TimeFormat): string {
  const state =
    untilMs === undefined
      ? `The backup target ${target} cannot continue a backup with this log yet`
      : `The backup target ${target} has its commits until ${format(untilMs)}`;
  return problem === undefined ? state : `${state}: ${problem}`;
}

/** How far back a part can go, as sentences without the last full stop. */
export function archiveText({ archive, nodeName }: StackPart, format: TimeFormat): string {
  if (archive === undefined) return `not known, because server ${nodeName} has not reported it`;
  const { problem, ranges, snapshots, uploads } = archive;
  const kept = [
    ...(ranges.length > 0 ? [rangesText(archive, format)] : []),
    ...(snapshots.length > 0 ? [snapshotsText(archive, format)] : []),
  ].join(', and ');
  const local =
    kept === ''
      ? [problem === undefined ? 'nothing yet' : `nothing, because ${problem}`]
      : [kept, ...(problem === undefined ? [] : [`This is not up to date, because ${problem}`])];
  return [...local, ...uploads.map((each) => uploadText(each, format))].join('. ');
}

/** Follows the name of a part. */
export function choiceText(choice: PartChoice, atMs: number, format: TimeFormat): string {
  if (choice.kind !== 'earlier') return 'has no earlier data for that moment, so its present data is used';
  if (choice.moment.kind === 'log') return `gets every commit from before ${format(atMs)}`;
  const { reachedMs } = choice;
  const note = reachedMs > atMs ? ', the first that is not older than the database' : '';
  return `gets its files of ${format(reachedMs)}${note}`;
}
