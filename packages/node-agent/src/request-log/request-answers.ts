import { unreachable } from '@berth/api';
import {
  addTotals,
  type MissingRecords,
  type NodeAnswer,
  type NodeQuestion,
  type RequestRecord,
  requestTests,
  TotalsTable,
} from '@berth/api/requests';
import { ClientTally } from './client-tally.ts';
import { hourMs, minuteMs, type StoredHour } from './hour-counts.ts';
import { readRecords, timeText } from './record-lines.ts';
import type { RequestRecorder } from './request-recorder.ts';
import { RequestTally } from './request-tally.ts';
import { hourOf, type Segment } from './site-files.ts';
import { type Site, siteName } from './site-store.ts';

/** A summary counts this many paths, and this many clients, exactly. Those of lower rank go into one sum. */
const countedKeysMax = 5000;
const countedClientsMax = 50_000;
/** A node sends this many of them. */
const sentPathsMax = 500;
const sentClientsMax = 100;

interface Reading {
  readonly question: NodeQuestion;
  readonly sites: readonly Site[];
  /** Later records are left to the next question. */
  readonly endId: number;
  /** Lets the recorder work between two files. Rejects if nobody waits for the answer any more. */
  pause(): Promise<void>;
}

export async function answerQuestion(
  { endId, losses, owners, store }: Pick<RequestRecorder, 'endId' | 'losses' | 'owners' | 'store'>,
  question: NodeQuestion,
  pause: Reading['pause'],
): Promise<NodeAnswer> {
  const { filter, namespaceUid, sinceMs, stack, untilMs, view } = question;
  const mayHaveRoute = (site: Site): boolean =>
    filter.route === undefined || site.stack !== undefined || site.name === siteName(undefined, filter.route);
  const sites = store.sites.filter(
    (site) => site.uid === namespaceUid && (stack === undefined ? mayHaveRoute(site) : site.stack === stack),
  );
  // After a restart, the files are ahead of the checkpoint until the agent has found the spool again.
  const lastId = sites.reduce((id, { files }) => Math.max(id, files.last.id), endId);
  const reading = { question, sites, endId: lastId, pause };
  const lost = losses.within(sinceMs, untilMs);
  const releases = owners.releasesIn(namespaceUid).filter((each) => (stack ?? each.stack) === each.stack);
  switch (view) {
    case 'records':
      return { lost, ...(await listRecords(reading)) };
    case 'summary':
      return { lost, releases, ...(await summarize(reading)) };
    case 'history':
      return { lost, releases, ...(await history(reading)) };
    case 'pages': {
      const pages = sites.flatMap(({ files }) => files.pages);
      return { pages: pages.filter(({ route }) => (filter.route ?? route) === route) };
    }
    default:
      return unreachable(view);
  }
}

/** The segments that may have records for the question. */
function segmentsFor({ files: { last, segments } }: Site, question: NodeQuestion): readonly Segment[] {
  const { afterId = 0, sinceMs, untilMs } = question;
  return segments.filter(({ firstMs }, at) => {
    const { firstId: lastId = last.id, firstMs: nextMs = last.timeMs } = segments[at + 1] ?? {};
    // The next segment begins earlier if the clock was set back.
    const lastMs = Math.min(nextMs < firstMs ? Number.POSITIVE_INFINITY : nextMs, hourOf(firstMs) + hourMs);
    return lastId > afterId && firstMs < untilMs && lastMs >= sinceMs;
  });
}

function selection({ endId, question }: Reading, { firstMs }: Segment): (record: RequestRecord) => boolean {
  const { afterId = 0, filter, sinceMs, untilMs } = question;
  const tests = requestTests(filter);
  const [since, until] = [timeText(sinceMs), timeText(untilMs)];
  // The records of a segment are of one hour.
  const hour = hourOf(firstMs);
  const isWithin = hour >= sinceMs && hour + hourMs <= untilMs;
  return (record) =>
    record.id > afterId &&
    record.id <= endId &&
    (isWithin || (record.time >= since && record.time < until)) &&
    tests.every((test) => test(record));
}

async function listRecords(reading: Reading): Promise<NodeAnswer> {
  const { endId, pause, question, sites } = reading;
  const { afterId = 0, isTail, limit = 0 } = question;
  // One further record shows that there are more.
  const cut = (all: RequestRecord[], count: number) => (isTail ? all.slice(-count || all.length) : all.slice(0, count));
  let records: RequestRecord[] = [];
  const expired: MissingRecords[] = [];
  for (const site of sites) {
    const segments = segmentsFor(site, question);
    let own: RequestRecord[] = [];
    for (const segment of isTail ? segments.toReversed() : segments) {
      if (own.length > limit) break;
      await pause();
      const found: RequestRecord[] = [];
      const isSelected = selection(reading, segment);
      readRecords(site.files.read(segment), (record) => isSelected(record) && found.push(record) > limit && !isTail);
      // The texts of a record would keep its whole segment in memory.
      const copies = JSON.parse(JSON.stringify(cut(found, limit + 1))) as RequestRecord[];
      own = isTail ? [...copies, ...own] : [...own, ...copies];
    }
    records = cut(
      [...records, ...own].sort((a, b) => a.id - b.id),
      limit + 1,
    );
    const reachesOldest = isTail ? own.length <= limit : afterId < (site.files.segments[0]?.firstId ?? endId);
    if (reachesOldest) for await (const [, hour] of expiredHours(site, reading)) expired.push(hour.expired);
  }
  const hasMore = records.length > limit;
  return { records: cut(records, limit), hasMore, ...(sites.length > 0 && { endId }), expired: sumOf(expired) };
}

/** The hours that lack records of the question's time. */
async function* expiredHours(
  { files }: Site,
  { pause, question: { sinceMs, untilMs } }: Reading,
): AsyncGenerator<readonly [number, StoredHour & { readonly expired: MissingRecords }]> {
  const firstMs = files.segments[0]?.firstMs ?? Number.POSITIVE_INFINITY;
  for (const hour of files.hours.filter((each) => each + hourMs > sinceMs && each < untilMs && each <= firstMs)) {
    await pause();
    const { expired, ...counts } = files.readHour(hour) ?? {};
    if (expired !== undefined && expired.untilMs >= sinceMs) yield [hour, { ...(counts as StoredHour), expired }];
  }
}

function sumOf(parts: readonly MissingRecords[]): MissingRecords | undefined {
  const count = parts.reduce((sum, part) => sum + part.count, 0);
  return count === 0 ? undefined : { count, untilMs: parts.reduce((last, part) => Math.max(last, part.untilMs), 0) };
}

/** Without a filter, the counts of a whole hour stand in for its deleted records. They have no clients. */
async function summarize(reading: Reading): Promise<NodeAnswer> {
  const { pause, question, sites } = reading;
  const { filter, sinceMs, untilMs } = question;
  const isFiltered = requestTests(filter).length > 0;
  const [tally, clients] = [new RequestTally(countedKeysMax), new ClientTally(countedClientsMax)];
  const expired: MissingRecords[] = [];
  for (const site of sites) {
    const counted = new Set<number>();
    for await (const [hour, counts] of expiredHours(site, reading))
      if (isFiltered || hour < sinceMs || hour + hourMs > untilMs) expired.push(counts.expired);
      else {
        tally.add(counts);
        counted.add(hour);
      }
    const releases = new Map<number, string>();
    const keyOf = (release: number): string =>
      releases.get(release) ?? (releases.set(release, `${site.stack} ${release}`).get(release) as string);
    for (const segment of segmentsFor(site, question)) {
      await pause();
      const isCounted = counted.has(hourOf(segment.firstMs));
      const [text, isSelected] = [site.files.read(segment), selection(reading, segment)];
      // A flood has deleted it in the meantime.
      if (text === '' && !isCounted) expired.push({ count: 1, untilMs: segment.firstMs });
      readRecords(text, (record) => {
        if (!isSelected(record)) return false;
        if (!isCounted) tally.count(record, record.release === undefined ? undefined : keyOf(record.release));
        clients.count(record);
        return false;
      });
    }
  }
  return { ...tally.tables(sentPathsMax), clients: clients.rows(sentClientsMax), expired: sumOf(expired) };
}

async function history({ pause, question, sites }: Reading): Promise<NodeAnswer> {
  const { sinceMs, stepMs = hourMs, untilMs } = question;
  const [tally, steps] = [new RequestTally(countedKeysMax), new TotalsTable(Number.POSITIVE_INFINITY)];
  for (const { files } of sites)
    for (const hour of files.hours.filter((each) => each + hourMs > sinceMs && each < untilMs)) {
      await pause();
      const counts = files.readHour(hour);
      if (counts !== undefined) tally.add(counts);
      for (const [minute, totals] of Object.entries(counts?.minutes ?? {})) {
        const timeMs = hour + Number(minute) * minuteMs;
        if (timeMs >= sinceMs && timeMs < untilMs)
          addTotals(steps.of(String(Math.floor((timeMs - sinceMs) / stepMs))), totals);
      }
    }
  return { paths: tally.tables(sentPathsMax).paths, steps: steps.rows() };
}
