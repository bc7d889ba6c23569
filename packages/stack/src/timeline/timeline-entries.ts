// Merges what is known about a stack's past into one list.
import { formatTime } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { type HealthProblem, withLastLine } from '@berth/api/health';
import type { StackRelease } from '@berth/api/stack';
import {
  releaseOccurrence,
  type TimelineFact,
  type TimelineKind,
  type TimelineSeverity,
  timelineReasons,
} from '@berth/api/timeline';
import { type ErrorPeak, peakText } from './error-peaks.ts';

export interface TimelineEntry {
  /** RFC 3339. */
  readonly time: string;
  /** The end of something that has lasted, or the last occurrence of a series. */
  readonly endTime?: string;
  readonly kind: TimelineKind | 'errors';
  readonly severity: TimelineSeverity;
  readonly service?: string;
  /** One sentence, without a full stop. It may quote the output of a program. For a series, it is the latest. */
  readonly text: string;
  /** The number of occurrences. */
  readonly count: number;
}

export interface TimelineFacts {
  readonly recorded: readonly TimelineFact[];
  /** Those that still exist. */
  readonly releases: readonly StackRelease[];
  readonly peaks: readonly ErrorPeak[];
  /** The present problems because of which the cluster records nothing. */
  readonly outages: readonly HealthProblem[];
}

/** Milliseconds since 1970. `untilMs` is exclusive. */
export interface TimeRange {
  readonly sinceMs: number;
  readonly untilMs: number;
}

interface Span extends Omit<TimelineEntry, 'endTime' | 'time'>, Pick<TimelineFact, 'firstMs' | 'lastMs'> {}

const kindOrder: readonly string[] = Object.values(timelineReasons).map(([kind]) => kind);

/** The entries that touch the range, oldest first. */
export function timelineEntries(facts: TimelineFacts, { sinceMs, untilMs }: TimeRange): readonly TimelineEntry[] {
  const present = facts.releases.flatMap((each) => releaseSpan(each) ?? []);
  // The text of an Event may have been cut, also within a character.
  const isPresent = ({ firstMs, kind, text }: Span): boolean =>
    kind === 'release' && present.some((each) => each.firstMs === firstMs && each.text.startsWith(text.slice(0, -1)));
  const rankOf = ({ kind }: Span): number => (kind === 'errors' ? kindOrder.length : kindOrder.indexOf(kind));
  const spans = [
    ...facts.recorded.map(recordedSpan).filter((each) => !isPresent(each)),
    ...present,
    ...facts.peaks.map(peakSpan),
  ]
    .filter(({ firstMs, lastMs }) => lastMs >= sinceMs && firstMs < untilMs)
    .concat(facts.outages.map(outageSpan))
    .toSorted((a, b) => a.firstMs - b.firstMs || rankOf(a) - rankOf(b));
  return withFoldedBackups(spans).map(({ firstMs, lastMs, ...entry }) => ({
    time: formatTime(firstMs),
    ...(lastMs > firstMs && { endTime: formatTime(lastMs) }),
    ...entry,
  }));
}

function recordedSpan({
  count,
  firstMs,
  lastMs,
  reason,
  service,
  text,
}: Omit<TimelineFact, 'namespace' | 'stack'>): Span {
  const [kind, severity] = timelineReasons[reason];
  return { firstMs, lastMs, kind, severity, ...(service && { service }), text, count };
}

/** Only the release itself has the last line of its migration, because more users may read Events than logs. */
function releaseSpan(release: StackRelease): Span | undefined {
  const found = releaseOccurrence(release);
  if (found === undefined) return undefined;
  const firstMs = parseTime(found.time ?? '') ?? 0;
  const lastMs = parseTime(found.endTime ?? '') ?? firstMs;
  const text = withLastLine(found.text, release.status);
  return recordedSpan({ reason: found.reason, firstMs, lastMs, text, count: 1 });
}

function peakSpan(peak: ErrorPeak): Span {
  const severity = 2 * peak.errors >= peak.requests ? 'critical' : 'warning';
  return { firstMs: peak.sinceMs, lastMs: peak.untilMs, kind: 'errors', severity, text: peakText(peak), count: 1 };
}

function outageSpan({ message, since = '' }: HealthProblem): Span {
  const firstMs = parseTime(since) ?? 0;
  const text = `nothing can be changed or recorded at present: ${message}`;
  return { firstMs, lastMs: firstMs, kind: 'server', severity: 'critical', text, count: 1 };
}

/** Hourly backups would hide all else, so successful ones with nothing between them become one entry. */
function withFoldedBackups(spans: readonly Span[]): readonly Span[] {
  const isRoutine = (span: Span | undefined): span is Span => span?.kind === 'backup' && span.severity === 'info';
  const folded: Span[] = [];
  for (const span of spans) {
    const last = folded.at(-1);
    if (isRoutine(last) && isRoutine(span))
      folded.splice(-1, 1, { ...span, firstMs: last.firstMs, count: last.count + span.count });
    else folded.push(span);
  }
  return folded;
}
