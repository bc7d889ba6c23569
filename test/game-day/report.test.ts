import { expect, test } from 'vitest';
import type { RequestRecord } from '../load/requests.ts';
import type { Order } from '../long/shop/order-client.ts';
import { comparisonOf } from './figures.ts';
import type { EventRecord, GameDayRecord } from './record.ts';
import { reportOf } from './report.ts';

const sites = ['dc-1', 'dc-2'];
const upgrade: EventRecord = { kind: 'upgrade', startMs: 10_000, endMs: 30_000 };
const canary: EventRecord = { kind: 'bad-canary', startMs: 20_000, endMs: 40_000, share: 0.25 };
const fault = { site: 'dc-1', repairMs: 80_000 };
const power: EventRecord = { kind: 'power-failure', startMs: 50_000, endMs: 90_000, fault };
const times = Array.from({ length: 100 }, (_, second) => second);

type StatusAt = (second: number, site: string, kind: RequestRecord['kind']) => number;

/** In both lists, `a1` is the key `a` with the number 1. The users have sent `a` and `b`. */
function ordersOf(acknowledged: string, stored: string) {
  const parse = (text: string) => (text.match(/\w\d/g) ?? []).map((word): Order => [word.charAt(0), Number(word[1])]);
  return comparisonOf({ sent: new Set('ab'), acknowledged: parse(acknowledged) }, parse(stored));
}

/** One read and one order at each site in each second. */
function recordOf(events: readonly EventRecord[], statusAt: StatusAt = () => 200): GameDayRecord {
  const requestsAt = (second: number, site: string) =>
    (['read', 'order'] as const).map((kind) => {
      const startMs = second * 1000;
      return { startMs, endMs: startMs + 100, kind, site, status: statusAt(second, site, kind) };
    });
  return {
    seed: undefined,
    events,
    requests: times.flatMap((second) => sites.flatMap((site) => requestsAt(second, site))),
    samples: times.map((second) => ({
      atMs: second * 1000,
      users: 2000,
      replicas: 3,
      sitesInDns: second < 62 || second > 85 ? sites : ['dc-2'],
    })),
    statuses: times.map((second) => ({ atMs: second * 1000, isHealthy: second < 57 || second > 85 })),
    orders: ordersOf('a1', 'a1'),
  };
}

const rowOf = (record: GameDayRecord, name: string) =>
  reportOf(record)
    .table.split('\n')
    .find((line) => line.startsWith(`| ${name}`))
    ?.split(/ *\| */)
    .slice(2, -1);

test('a power failure has recovery times for reads, orders and DNS', () => {
  const record = recordOf([power], (second, site, kind) =>
    second >= 50 && second <= (site === 'dc-1' ? 82 : { read: 52, order: 70 }[kind]) ? 0 : 200,
  );
  expect(rowOf(record, 'power failure of dc-1')).toEqual([
    '164',
    '90',
    'recovery at the other sites: reads 2.1 s, orders 20.1 s; site out of DNS 12.0 s; 4 failed after the repair, for 2.1 s',
  ]);
  expect(rowOf(record, '`berth status`')?.[2]).toBe(
    'healthy for at most 7.0 s while requests kept failing; results at most 1.0 s apart',
  );
  expect(reportOf(record).holds).toBe(true);
});

test('reads that fail until the repair have no recovery time', () => {
  const record = recordOf([{ ...power, kind: 'partition' }], (second, site) =>
    site === 'dc-1' && second >= 50 && second < 80 ? 503 : 200,
  );
  expect(rowOf(record, 'partition')?.[2]).toContain('reads 0.0 s, orders 0.0 s; reads inside not before the repair');
});

test('a bad canary accounts only for its own errors', () => {
  const failing = (status: number) =>
    recordOf([upgrade, canary], (second, site, kind) =>
      second >= 22 && second <= 26 && site === 'dc-1' && kind === 'read' ? status : 200,
    );
  expect(rowOf(failing(500), 'bad canary')?.slice(1)).toEqual([
    '5',
    'failed 25.0 % of the requests for 4.0 s, with a share of 25.0 %',
  ]);
  expect(rowOf(failing(503), 'upgrade')?.[1]).toBe('5');
  expect([reportOf(failing(500)).holds, reportOf(failing(503)).holds]).toEqual([true, false]);
});

test('a fault hides no failure of an overlapping event, and accounts for none long after its repair', () => {
  const failingAt = (at: number) =>
    recordOf(
      [
        { ...power, endMs: 99_000 },
        { kind: 'peak', startMs: 55_000, endMs: 99_000 },
      ],
      (second) => (second === at ? 503 : 200),
    );
  expect(rowOf(failingAt(95), 'peak')?.[2]).toBe('took 44.0 s; 4 more failed, which count for another event');
  expect([reportOf(failingAt(95)).holds, reportOf(failingAt(96)).holds]).toEqual([true, false]);
});

test('the report lists each failed request that is not allowed, and no other', () => {
  const statuses: Readonly<Record<string, number>> = { '22 dc-1 read': 500, '23 dc-2 order': 503, '5 dc-1 read': 0 };
  const record = recordOf([upgrade, canary], (...request) => statuses[request.join(' ')] ?? 200);
  expect(reportOf({ ...record, startedAt: '2027-01-05T10:00:00Z' }).table.match(/^- .*/gm)).toEqual([
    '- 2027-01-05T10:00:05.000Z (no event): read at dc-1, after 0.1 s: no response',
    '- 2027-01-05T10:00:23.000Z (upgrade of Berth): order at dc-2, after 0.1 s: status 503',
  ]);
});

const good = recordOf([upgrade]);
test.each<[string, GameDayRecord]>([
  ['a failure between events', recordOf([upgrade], (second) => (second === 5 ? 0 : 200))],
  ['no order', { ...good, orders: ordersOf('', '') }],
  ['no request', { ...good, requests: [] }],
  ['an unfinished event', recordOf([{ ...upgrade, failure: 'timeout' }])],
])('a run with %s does not hold', (_, record) => {
  expect([reportOf(good).holds, reportOf(record).holds]).toEqual([true, false]);
});

test.each([
  ['a1 a1', 'a1 b2', true, '0 lost, 0 duplicated (1 repetitions); the database has 2: 1 never acknowledged, 0 never'],
  ['a1 b2', 'a1', false, '1 lost, 0 duplicated'],
  ['a1 a2', 'a2', false, '1 lost, 1 duplicated'],
  ['a1', 'a2 a1', false, '0 lost, 1 duplicated'],
  ['a1', 'a1 c2', false, '0 never acknowledged, 1 never sent'],
])('the acknowledged orders %s are compared with the stored orders %s', (acknowledged, stored, holds, result) => {
  const record = { ...good, orders: ordersOf(acknowledged, stored) };
  expect([reportOf(record).holds, rowOf(record, 'orders')?.[2]]).toEqual([holds, expect.stringContaining(result)]);
});

test('an aborted run has a table and a picture, and does not hold', () => {
  const { orders: _, ...partial } = good;
  const { table, svg, holds } = reportOf({ ...partial, abortReason: 'interrupted by SIGINT' });
  expect(table).toMatch(/upgrade of Berth.*orders: not compared.*interrupted by SIGINT/s);
  expect([svg.includes('upgrade of Berth'), holds]).toEqual([true, false]);
});

test('the picture names overlapping events in separate rows', () => {
  const { svg } = reportOf(recordOf([upgrade, canary, power]));
  const rows = ['upgrade of Berth', 'bad canary', 'power failure'].map(
    (name) => new RegExp(`y="(\\d+)">${name}<`).exec(svg)?.[1],
  );
  expect(rows).toEqual(['58', '78', '58']);
  expect(svg).toContain('up to 2,000 users');
  expect(svg).not.toMatch(/NaN|undefined|Infinity/);
});
