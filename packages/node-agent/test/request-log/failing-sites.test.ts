import { clusterHealth, type HealthProblem } from '@berth/api/health';
import type { RouteTraffic } from '@berth/api/ingress';
import type { RouteFailures } from '@berth/api/requests';
import type { StackReleaseStatus } from '@berth/api/stack';
import { expect, test } from 'vitest';
import { RecordingNode, type SentRequest } from '../../../../test/support/node-agent/recording-node.ts';

// From HAProxy's lines, through the agent's report, to the problem of the health model.

const minuteMs = 60_000;
const startMs = Date.parse('2026-03-04T12:00:00Z');
const timeOf = (minute: number): string => new Date(startMs + minute * minuteMs).toISOString();
const times = (count: number, request: SentRequest = {}): SentRequest[] => Array.from({ length: count }, () => request);
const failed = { status: 500 };
const checkout = { ...failed, method: 'POST', path: '/checkout/42' };

const objects = [
  {
    kind: 'Ingress',
    metadata: { name: 'web', namespace: 'shop', labels: { 'berth.dev/stack': 'shop', 'berth.dev/service': 'web' } },
    spec: { rules: [{ host: 'shop.test', http: { paths: [{ path: '/' }] } }] },
  },
  {
    kind: 'Pod',
    metadata: { name: 'web-1', namespace: 'shop' },
    spec: { containers: [] },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
  },
];

interface Situation {
  /** A release that began in minute 0. */
  readonly release?: StackReleaseStatus;
  readonly nodes?: number;
  readonly traffic?: readonly RouteTraffic[];
  readonly change?: (row: RouteFailures) => RouteFailures;
}

/** The problem at the end of each minute, in which each node gets the given requests. */
function problems(
  minutes: number,
  requestsIn: (minute: number) => readonly SentRequest[],
  { change = (row) => row, nodes = 1, release, traffic = [] }: Situation = {},
): readonly (HealthProblem | undefined)[] {
  using node = new RecordingNode();
  const metadata = { name: 'shop.1', namespace: 'shop', creationTimestamp: timeOf(0) };
  const releases = release && {
    kind: 'StackRelease',
    metadata,
    spec: { stack: 'shop', sequence: 1 },
    status: { release: 1, ...release },
  };
  const all = [...objects, ...(releases ? [releases] : [])];
  return Array.from({ length: minutes }, (_, minute) => {
    node.nowMs = startMs + minute * minuteMs + 30_000;
    node.send(...requestsIn(minute));
    if (minute % 4 === 3) node.restart();
    const { failures } = node.record();
    const reports = Array.from({ length: nodes }, () => failures.map(change)).flat();
    const list = ({ kind }: { readonly kind: string }) => all.filter((each) => each.kind === kind) as never;
    const health = clusterHealth(list, { servers: [], problems: [] }, node.nowMs, traffic, reports);
    return health.problems.find(({ code }) => code === 'RequestsFailing');
  });
}

/** One character for each minute. */
const timeline = (...args: Parameters<typeof problems>): string =>
  problems(...args)
    .map((problem) => (problem === undefined ? '.' : '#'))
    .join('');

test.each<readonly [string, (minute: number) => readonly SentRequest[], string]>([
  ['a small site fails and recovers', (minute) => times(3, minute < 6 ? failed : {}), '...####...'],
  ['a site with one request a minute fails', () => [failed], '.........#'],
  ['a third of the requests fail', () => [...times(10, failed), ...times(20)], '..########'],
  ['one page fails among many healthy requests', () => [...times(2, checkout), ...times(300)], '....######'],
  ['a site fails while a scanner gets 404s', () => [...times(4, failed), ...times(300, { status: 404 })], '..########'],
  [
    'redirects to HTTPS still work',
    () => [...times(4, failed), ...times(50, { status: 308, reason: 'redirect' })],
    '..########',
  ],
  ['a scanner gets 404s', () => times(300, { status: 404 }), '..........'],
  ['a busy page has a few errors', () => [...times(3, failed), ...times(100)], '..........'],
  ['a small site has a few errors', (minute) => (minute < 8 ? [failed] : []), '..........'],
  [
    'one burst is followed by single errors',
    (minute) => [...times(minute === 0 ? 99 : Number(minute < 5), failed), {}],
    '..........',
  ],
  ['an outage lasts two minutes', (minute) => times(50, minute < 2 ? failed : {}), '..........'],
  ['the service is stopped', () => times(20, { status: 503, reason: 'no-replica' }), '..........'],
  ['a client exceeds its rate', () => times(20, { status: 503, reason: 'rate-limit' }), '..........'],
])('%s', (_title, requestsIn, wanted) => {
  expect(timeline(10, requestsIn)).toBe(wanted);
});

test('the errors of several nodes add up, and a failure without further requests ends after half an hour', () => {
  expect(timeline(5, () => [failed], { nodes: 3 })).toBe('...##');
  expect(timeline(32, (minute) => times(minute < 3 ? 4 : 0, failed))).toBe(`..${'#'.repeat(28)}..`);
});

test('the problem names the failing paths as inert text, and only to those who may read the log', () => {
  const odd = { ...failed, method: 'G<T', path: '/<!channel>@here/[a](http://b)`' };
  const requests = () => [...times(4, checkout), odd, ...times(2)];
  expect(problems(3, requests).at(-1)).toMatchObject({
    subject: { kind: 'Ingress', namespace: 'shop', name: 'web' },
    message:
      '15 of 21 requests failed in the last 3 minutes; failing: POST /checkout/* (12 of 12), G?T /%3C%21channel%3E%40here/%5Ba%5D%28http%3A//b%29%60 (3 of 3)',
    action: expect.stringContaining('"berth stack requests shop --status 5xx"'),
    since: '2026-03-04T12:00:00Z',
  });
  expect(problems(3, () => [...requests(), ...times(300)]).at(-1)?.message).toBe(
    '12 of 12 requests for one path failed in the last 3 minutes; failing: POST /checkout/* (12 of 12)',
  );
  const change = (row: RouteFailures): RouteFailures => ({ ...row, hidesPaths: true });
  expect(problems(3, requests, { change }).at(-1)?.message).toBe('15 of 21 requests failed in the last 3 minutes');
});

const names = { kind: 'Ingress', namespace: 'shop', route: 'web', serviceNamespace: 'shop', service: 'web' };
const traffic = [{ ...names, pod: 'web-1', revision: '', requests: 50, errors: 50, responseMs: 0, windowMs: 30_000 }];

test('a busy site is reported at once with its paths, and stays one problem', () => {
  expect(problems(3, () => times(50, checkout), { traffic }).map((problem) => problem?.message)).toEqual([
    'ready pods of Service web failed 50 of 50 requests in the last 30 s; failing: POST /checkout/* (50 of 50)',
    expect.any(String),
    expect.stringMatching(/^150 of 150 requests failed in the last 3 minutes/),
  ]);
});

test('a problem does not name a path whose errors are older than it', () => {
  const requests = (minute: number) =>
    minute === 0 ? [{ ...failed, path: '/earlier' }] : [...times(300), ...times(minute === 12 ? 50 : 0, checkout)];
  expect(problems(13, requests, { traffic }).at(-1)?.message).toMatch(/; failing: POST \/checkout\/\* \(50 of 50\)$/);
});

test('the failure of a release and a maintenance page are no second problem', () => {
  const always = (request: SentRequest) => () => times(20, request);
  const broken = { phase: 'Failed', finishedAt: timeOf(1), failedHosts: ['shop.test/'] } as const;
  expect(timeline(7, always(failed), { release: { ...broken, workingHosts: ['shop.test/'] }, traffic })).toBe(
    '.......',
  );
  expect(timeline(7, always(failed), { release: broken })).toBe('....###');
  expect(timeline(7, always(failed), { release: { phase: 'RolledBack', finishedAt: timeOf(3) } })).toBe('......#');
  expect(timeline(7, always(failed), { release: { phase: 'Succeeded', finishedAt: timeOf(3) } })).toBe('..#####');
  const maintenance = { release: { phase: 'Succeeded', unjudgedServices: ['web'] }, traffic } as const;
  expect(timeline(4, always({ status: 503 }), maintenance)).toBe('....');
  expect(timeline(4, always(failed), maintenance)).toBe('####');
  expect(timeline(4, always({ status: 503 }), { release: { phase: 'Succeeded' } })).toBe('..##');
});
