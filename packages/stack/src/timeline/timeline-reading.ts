// Reads the facts of a stack's timeline. A user who may only read the stack has all permissions for that.

import { type Event, formatTime, resources } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { HealthProblem, HealthResponse } from '@berth/api/health';
import { gapTexts, type RequestHistory, type RequestList, requestsPath } from '@berth/api/requests';
import type { StackRelease } from '@berth/api/stack';
import {
  recordedFact,
  type TimelineFact,
  timelineEventsMax,
  timelineRetentionMs,
  timelineSelector,
} from '@berth/api/timeline';
import { serversLack } from '@berth/client';
import { pathOf } from '@berth/client/basics';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { objectsOf, resourceOf, type StackObject } from '../cluster/stack-objects.ts';
import { type ErrorPeak, errorPeaks, narrowedPeak, peakShare } from './error-peaks.ts';
import { type TimelineEntry, type TimeRange, timelineEntries } from './timeline-entries.ts';

/** Something that the timeline lacks, so that its silence proves nothing. */
export interface TimelineGap {
  readonly source: 'incidents' | 'releases' | 'requests' | 'health';
  /** `failed`: the source, or a server's part of it, could not be read. `limited`: it does not have all of that time. */
  readonly kind: 'failed' | 'limited';
  /** Whole sentences for the user, with the reason. */
  readonly text: string;
}

export interface Timeline {
  /** The range that was read, in RFC 3339. */
  readonly since: string;
  readonly until: string;
  /** Oldest first. */
  readonly entries: readonly TimelineEntry[];
  readonly gaps: readonly TimelineGap[];
}

export interface TimelineContext extends Pick<DeployContext, 'client' | 'namespace' | 'stack'> {
  readonly world: Pick<DeployContext['world'], 'clock'>;
}

type NoteGap = (kind: TimelineGap['kind'], text: string) => void;

const failureTitles: Readonly<Record<TimelineGap['source'], string>> = {
  incidents: 'Crashes, kills, backups and lost servers are missing',
  releases: 'The latest releases may be missing',
  requests: 'Failed requests are missing',
  health: 'It is unknown whether the cluster records at present',
};
/** Each costs two requests to every node. Earlier peaks keep the times of the long steps. */
const narrowedPeaksMax = 8;
const minuteMs = 60_000;

/** By default, it reads the last week. It never rejects: a source that fails becomes a gap. */
export async function readTimeline(context: TimelineContext, asked: Partial<TimeRange> = {}): Promise<Timeline> {
  const nowMs = context.world.clock.wallMs();
  // Without an end, entries from a clock that is ahead of this one count too.
  const { untilMs = Number.POSITIVE_INFINITY, sinceMs = nowMs - timelineRetentionMs } = asked;
  const range = { sinceMs, untilMs };
  const gaps: TimelineGap[] = [];
  const read = <T>(source: TimelineGap['source'], work: (note: NoteGap) => Promise<readonly T[]>) => {
    const note: NoteGap = (kind, text) => void gaps.push({ source, kind, text });
    return work(note).catch((error: unknown): readonly T[] => {
      note('failed', `${failureTitles[source]}: ${error instanceof Error ? error.message : error}.`);
      return [];
    });
  };
  if (sinceMs < nowMs - timelineRetentionMs - minuteMs)
    gaps.push({ source: 'incidents', kind: 'limited', text: 'The timeline reaches only one week back.' });
  const [recorded, releases, peaks, outages] = await Promise.all([
    read('incidents', (note) => readRecorded(context, note)),
    read('releases', () => readReleases(context)),
    read('requests', (note) => readPeaks(context, range, note)),
    read('health', async () => (untilMs < nowMs ? [] : await readOutages(context, nowMs))),
  ]);
  return {
    since: formatTime(sinceMs),
    until: formatTime(Math.min(untilMs, nowMs)),
    entries: timelineEntries({ recorded, releases, peaks, outages }, range),
    gaps: gaps.toSorted((a, b) => a.source.localeCompare(b.source)),
  };
}

async function readRecorded({ client, namespace, stack }: TimelineContext, note: NoteGap) {
  const path = pathOf(resourceOf(resources.events), namespace);
  const [{ items }, isTooOld] = await Promise.all([
    client.json<{ readonly items: readonly Event[] }>({ path, query: { fieldSelector: timelineSelector } }),
    serversLack(client, 'stackTimelines'),
  ]);
  if (isTooOld) note('failed', `${failureTitles.incidents}: not all servers record them yet. Upgrade the cluster.`);
  const facts = items.flatMap((each): TimelineFact | readonly [] => recordedFact(each) ?? []);
  if (facts.length >= timelineEventsMax)
    note('limited', `Only ${timelineEventsMax} entries are kept, so the oldest of the most frequent kind are missing.`);
  return facts.filter((each) => each.stack === stack);
}

async function readReleases(context: TimelineContext): Promise<readonly StackRelease[]> {
  const all = await objectsOf<StackObject & StackRelease>(context, resources.stackReleases);
  return all.filter(({ spec }) => spec.stack === context.stack);
}

async function readPeaks(context: TimelineContext, range: TimeRange, note: NoteGap): Promise<readonly ErrorPeak[]> {
  const { client, namespace, stack } = context;
  const historyOf = ({ sinceMs, untilMs }: TimeRange): Promise<RequestHistory> => {
    const [since, until] = [sinceMs, untilMs].map((ms) => (Number.isFinite(ms) ? formatTime(ms) : undefined));
    return client.json({ path: requestsPath(namespace, 'history'), query: { stack, since, until } });
  };
  const history = await historyOf(range);
  const same = (time: string): string => time;
  const { unreachable } = history;
  for (const text of gapTexts({ unreachable, isOff: false, lost: [], expired: [] }, same)) note('failed', text);
  for (const text of gapTexts({ ...history, unreachable: [] }, same)) note('limited', text);
  const share = peakShare(history);
  const peaks = errorPeaks(history, share);
  // With the time of its step, a peak would seem to precede its cause. Each request waits for a lost node, however.
  const count = unreachable.length > 0 ? 1 : narrowedPeaksMax;
  const narrowed = peaks.slice(0, -count);
  for (const peak of peaks.slice(-count)) {
    const finer = history.stepMs > minuteMs ? await historyOf(peak).catch(() => undefined) : undefined;
    const isComplete = finer !== undefined && finer.unreachable.length <= unreachable.length;
    narrowed.push(...(isComplete ? narrowedPeak(peak, finer, share) : [peak]));
  }
  const exact = narrowed.slice(0, -count);
  for (const peak of narrowed.slice(-count)) exact.push(await fromFirstError(context, peak));
  return exact;
}

async function fromFirstError({ client, namespace, stack }: TimelineContext, peak: ErrorPeak): Promise<ErrorPeak> {
  const [since, until] = [peak.sinceMs, peak.sinceMs + minuteMs].map((ms) => formatTime(ms));
  const request = { path: requestsPath(namespace, 'records'), query: { stack, since, until, status: '5xx', limit: 1 } };
  const list = await client.json<RequestList>(request).catch(() => undefined);
  return { ...peak, sinceMs: parseTime(list?.items[0]?.time ?? '') ?? peak.sinceMs };
}

async function readOutages({ client, namespace }: TimelineContext, nowMs: number): Promise<readonly HealthProblem[]> {
  const { problems } = await client.json<HealthResponse>({ path: '/berth/v1/health', query: { namespace } });
  return problems
    .filter(({ code }) => code === 'NoLeader' || code === 'WritesFailing')
    .map((each) => ({ since: formatTime(nowMs), ...each }));
}
