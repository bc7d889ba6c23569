import { formatTime, type JsonRequest } from '@berth/api';
import type { StackRelease } from '@berth/api/stack';
import { type TimelineFact, timelineEvent } from '@berth/api/timeline';
import { expect, test } from 'vitest';
import { readTimeline } from '../src/index.ts';

const [minuteMs, nowMs] = [60_000, Date.UTC(2026, 0, 8)];
const startMs = nowMs - 120 * minuteMs;
const at = (minute: number): string => formatTime(startMs + minute * minuteMs);

interface Past {
  readonly facts?: readonly (readonly [minute: number, reason: TimelineFact['reason'], text: string])[];
  readonly releases?: readonly object[];
  /** Of the 100 requests in each minute. */
  errorsAt?(minute: number): number;
  readonly unreachable?: readonly object[];
  readonly features?: readonly string[];
}

/** The last two hours. As on a server, a long range has steps of half an hour. */
function timelineOf({
  errorsAt = () => 0,
  facts = [],
  features = ['stackTimelines'],
  releases = [],
  unreachable = [],
}: Past) {
  const events = facts.map(([minute, reason, text]) => {
    const firstMs = startMs + minute * minuteMs;
    return timelineEvent('e', { namespace: 'shop', stack: 'shop', reason, text, firstMs, lastMs: firstMs, count: 1 });
  });
  const history = ({ since, until }: JsonRequest['query'] = {}) => {
    const [first = 0, end = 120] = until
      ? [since, until].map((each) => (Date.parse(`${each}`) - startMs) / minuteMs)
      : [];
    const width = until ? 1 : 30;
    const steps = Array.from({ length: (end - first) / width }, (_, step) => {
      const errors = Array.from({ length: width }, (_, minute) => errorsAt(first + step * width + minute));
      return { requests: 100 * width, clientErrors: 0, errors: errors.reduce((a, b) => a + b) };
    });
    return { startMs: Date.parse(at(first)), stepMs: width * minuteMs, steps, unreachable, lost: [], expired: [] };
  };
  const json = async ({ path, query }: JsonRequest) => {
    if (path.endsWith('/history')) return history(query);
    // The first error of a minute is in its 30th second.
    if (path.endsWith('/records')) return { items: [{ time: formatTime(Date.parse(`${query?.['since']}`) + 30_000) }] };
    return { items: path.endsWith('/events') ? events : releases, features, problems: [] };
  };
  const clock = { wallMs: () => nowMs };
  return readTimeline({ client: { json } as never, namespace: 'shop', stack: 'shop', world: { clock } });
}

test('an error peak begins with its first error, so it follows its cause', async () => {
  const errorsAt = (minute: number) => (minute >= 47 && minute < 50 ? 100 : 0);
  const { entries, gaps } = await timelineOf({ errorsAt, facts: [[47.25, 'ReplicaCrashed', 'web exited']] });
  expect(gaps).toEqual([]);
  expect(entries).toMatchObject([
    { kind: 'crash' },
    {
      time: at(47.5),
      endTime: at(50),
      severity: 'critical',
      text: '300 of 300 requests failed with a status from 500',
    },
  ]);
});

test.each([
  ['two single errors', (minute: number) => Number(minute === 5 || minute === 6), 0],
  ['the usual errors of a site', () => 1, 0],
  ['more than the usual errors', (minute: number) => (minute === 70 ? 100 : 1), 1],
  ['an outage of the whole time', () => 100, 1],
])('the peaks of %s', async (_case, errorsAt, count) => {
  expect((await timelineOf({ errorsAt })).entries).toHaveLength(count);
});

test('successful backups with nothing between them are one entry', async () => {
  const facts = [0, 30, 60, 90].map(
    (minute) => [minute, minute === 60 ? 'BackupFailed' : 'BackedUp', `b${minute}`] as const,
  );
  const { entries } = await timelineOf({ facts });
  expect(entries.map(({ count, text }) => `${count} ${text}`)).toEqual(['2 b30', '1 b60', '1 b90']);
});

test('a release that still exists adds the last line of its migration to its one entry', async () => {
  const text = 'release 2 by ann has failed: migrate: failed: exited with code 3';
  const status: StackRelease['status'] = { phase: 'Failed', release: 2, message: text.slice(29), lastLine: 'no table' };
  const release = { metadata: { creationTimestamp: at(5) }, spec: { stack: 'shop', author: { user: 'ann' } }, status };
  const { entries } = await timelineOf({ facts: [[5, 'ReleaseFailed', text]], releases: [release] });
  expect(entries.map((each) => each.text)).toEqual([`${text}; its last line: no table`]);
});

test('a lost server and servers that record nothing are gaps', async () => {
  const { gaps } = await timelineOf({ unreachable: [{ node: 'n1', reason: 'it is not connected' }], features: [] });
  expect(gaps).toMatchObject([
    { source: 'incidents', kind: 'failed', text: expect.stringContaining('Upgrade the cluster') },
    { source: 'requests', kind: 'failed', text: 'The requests through node n1 are missing: it is not connected.' },
  ]);
});
