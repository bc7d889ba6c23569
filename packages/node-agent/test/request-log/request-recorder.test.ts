import { appendFileSync, globSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import {
  figuresOf,
  type LoggedRelease,
  maskedPath,
  type NodeQuestion,
  pathGroup,
  requestsOf,
  type TotalsByKey,
} from '@berth/api/requests';
import { describe, expect, test } from 'vitest';
import {
  loggedNamespace,
  question,
  RecordingNode,
  type SentRequest,
} from '../../../../test/support/node-agent/recording-node.ts';
import { logBudgetBytes } from '../../src/request-log/log-space.ts';
import { readRecords } from '../../src/request-log/record-lines.ts';
import { answerQuestion } from '../../src/request-log/request-answers.ts';
import { RequestRecorder } from '../../src/request-log/request-recorder.ts';

const [minuteMs, hourMs, dayMs] = [60_000, 3_600_000, 86_400_000];
const many = (count: number, make: (at: number) => SentRequest): SentRequest[] =>
  Array.from({ length: count }, (_, at) => make(at));
/** A different word for each number, so that no two paths are grouped. */
const word = (at: number): string => String(at).replaceAll(/\d/g, (digit) => 'ghijklmnop'.charAt(Number(digit)));
const counts = (rows: TotalsByKey = []) => Object.fromEntries(rows.map(([key, totals]) => [key, requestsOf(totals)]));
const sum = (rows: TotalsByKey = []): number => rows.reduce((total, [, totals]) => total + requestsOf(totals), 0);
const files = (node: RecordingNode, pattern: string): string[] => globSync(join(node.path, pattern)).sort();
const bytesOf = (paths: readonly string[]): number => paths.reduce((total, path) => total + statSync(path).size, 0);
const paths = async (node: RecordingNode, more?: Partial<NodeQuestion>) =>
  (await node.records(more)).map(({ path }) => path);
const history = (node: RecordingNode, more?: Partial<NodeQuestion>) =>
  node.ask({ view: 'history', stepMs: hourMs, ...more });
const stack = (...releases: readonly Omit<LoggedRelease, 'stack'>[]) =>
  loggedNamespace('shop', {
    stacks: { 'Ingress/web': 'shop' },
    releases: releases.map((each) => ({ ...each, stack: 'shop' })),
  });

describe('each request counts once', () => {
  test('after kills at any point, and after a reboot', async () => {
    using node = new RecordingNode();
    const sent: string[] = [];
    for (let round = 0; round < 12; round += 1) {
      node.record();
      sent.push(`/${word(round)}`, '/page');
      node.send({ path: `/${word(round)}` }, { path: '/page' });
      const checkpoint = readFileSync(join(node.path, 'checkpoint.json'));
      node.record();
      node.nowMs += 20 * minuteMs;
      if (round % 4 > 0) node.record();
      // The kill comes after the counts were saved, but before the checkpoint was.
      if (round % 4 === 1) truncateSync(join(node.path, 'checkpoint.json'));
      if (round % 4 === 1) appendFileSync(join(node.path, 'checkpoint.json'), checkpoint);
      // It comes in the middle of a line.
      const segment = files(node, '*/*/*.jsonl').at(-1) ?? '';
      if (round % 4 === 0) truncateSync(segment, statSync(segment).size - 20);
      if (round === 7) node.reboot();
      else node.restart();
    }
    const records = await node.records();
    expect(records.map(({ path }) => path)).toEqual(sent);
    expect(records.map(({ id }) => id)).toEqual([...new Set(records.map(({ id }) => id))].sort((a, b) => a - b));
    expect(sum((await history(node)).steps)).toBe(24);
    expect((await node.ask({ view: 'pages' })).pages).toMatchObject([{ path: '/page', weight: 12 }]);
    const lines = files(node, '*/*/*.jsonl').flatMap((path) => readFileSync(path, 'utf8').trimEnd().split('\n'));
    expect(lines.map((line) => JSON.parse(line))).toEqual(records);
    expect((await node.ask()).lost).toBeUndefined();
  });

  test('also if a new agent is asked before it has found the spool', async () => {
    using node = new RecordingNode();
    node.record();
    node.send({ path: '/after-the-checkpoint' });
    const before = await node.ask();
    const recorder = new RequestRecorder({ path: node.path, bytesMax: 2 ** 30, clock: { wallMs: () => node.nowMs } });
    const ask = (afterId?: number) => answerQuestion(recorder, question({ afterId }), async () => undefined);
    expect((await ask()).records).toMatchObject([{ path: '/after-the-checkpoint' }]);
    const { endId } = await ask(before.endId);
    expect(await node.records({ afterId: endId })).toEqual([]);
  });

  test('also if a power failure has left zeros and no checkpoint', async () => {
    using node = new RecordingNode();
    node.send({ path: '/before' });
    node.record();
    appendFileSync(files(node, '*/*/*.jsonl')[0] ?? '', Buffer.alloc(20_000));
    rmSync(join(node.path, 'checkpoint.json'));
    node.reboot();
    node.assign({ namespaces: [loggedNamespace('shop')] });
    node.send({ path: '/after' });
    expect(await paths(node)).toEqual(['/before', '/after']);
  });

  test('also if the clock is set back', async () => {
    using node = new RecordingNode();
    node.send({ path: '/a' }, { path: '/b', timeMs: node.nowMs - 3 }, { path: '/c', timeMs: node.nowMs - dayMs });
    expect((await node.records()).map(({ time }) => time.slice(8, 19))).toEqual([
      '04T12:00:00',
      '04T12:00:00',
      '03T12:00:00',
    ]);
    expect(await paths(node, { sinceMs: node.nowMs })).toEqual(['/a', '/b']);
  });
});

test('missing lines are counted as lost at their time, and lines that overtake each other are not', async () => {
  using node = new RecordingNode();
  const startMs = node.nowMs;
  const sendAs = (lineNumber: number): void => {
    node.lineNumber = lineNumber;
    node.send({});
  };
  for (const number of [0, 2]) sendAs(number);
  expect(node.record().dueMs).toBe(node.nowMs);
  for (const number of [1, 3, 3, 5]) sendAs(number);
  node.record();
  expect((await node.ask()).lost).toBeUndefined();
  node.nowMs += hourMs;
  node.write('1\t12/http-80\t6\t17');
  for (const number of [7, 10]) sendAs(number);
  node.record();
  node.restart();
  node.record();
  expect((await node.ask()).lost).toEqual({ count: 4, untilMs: node.nowMs });
  expect((await node.ask({ untilMs: startMs })).lost).toBeUndefined();
  expect((await node.ask({ sinceMs: node.nowMs + 1 })).lost).toBeUndefined();
});

test('a question sees only its namespace, stack and route, and nothing of an earlier namespace with that name', async () => {
  using node = new RecordingNode([stack(), loggedNamespace('blog')]);
  node.send(
    { path: '/stack' },
    { path: '/plain', target: 'shop/HTTPRoute/api/api' },
    { path: '/other', target: 'shop/HTTPRoute/other/api' },
    { path: '/blog', target: 'blog/Ingress/web/web' },
    { path: '/unknown', target: '-' },
  );
  expect(await paths(node)).toEqual(['/stack', '/plain', '/other']);
  expect(await paths(node, { stack: 'shop' })).toEqual(['/stack']);
  expect(await paths(node, { stack: 'other' })).toEqual([]);
  expect(await paths(node, { filter: { route: 'Ingress/web' } })).toEqual(['/stack']);
  expect(await paths(node, { filter: { route: 'HTTPRoute/api' } })).toEqual(['/plain']);
  expect(await paths(node, { namespaceUid: undefined })).toEqual(['/unknown']);
  node.send({ path: '/waiting' });
  node.assign({ namespaces: [loggedNamespace('shop', { uid: 'new' })] });
  node.record();
  node.send({ path: '/new' });
  expect(await paths(node, { namespaceUid: 'new' })).toEqual(['/new']);
});

test('two stacks of a namespace keep their releases apart', async () => {
  const releases = ['shop', 'blog'].map((name, at) => ({ stack: name, release: at + 1, beganMs: 1, hasServed: true }));
  using node = new RecordingNode([loggedNamespace('shop', { stacks: { 'Ingress/web': 'shop' }, releases })]);
  node.send({});
  expect(await node.records()).toMatchObject([{ release: 1 }]);
  const shown = (await history(node, { stack: 'shop' })).releases?.map((each) => each.stack);
  expect(new Set(shown)).toEqual(new Set(['shop']));
});

test('the marks of releases outlive their records', async () => {
  using node = new RecordingNode();
  for (const release of [1, 2, 3]) {
    node.nowMs += 4 * dayMs;
    node.assign({ namespaces: [stack({ release, beganMs: node.nowMs })] });
    node.record();
  }
  expect(new Set((await history(node)).releases?.map(({ release }) => release))).toEqual(new Set([2, 3]));
});

describe('the disk space', () => {
  const flood = (node: RecordingNode, target: string): void => {
    for (let round = 0; round < 6; round += 1) {
      node.send(...many(1000, (at) => ({ target, path: `/${word(at % 50)}` })));
      node.nowMs += 1000;
      node.record();
    }
  };

  test('is shared, so that a flood displaces only the oldest records of its own site', async () => {
    const bytesMax = 2 ** 19;
    using node = new RecordingNode([stack(), loggedNamespace('blog')], bytesMax);
    node.send(...['blog/Ingress/web/web', 'shop/Ingress/other/web'].flatMap((target) => many(20, () => ({ target }))));
    node.send({ target: '-' });
    flood(node, 'shop/Ingress/web/web');
    expect(await node.records({ namespaceUid: undefined })).toHaveLength(1);
    flood(node, '-');
    expect(bytesOf(files(node, '*/*/*'))).toSatisfy((bytes: number) => bytes <= bytesMax && bytes > bytesMax * 0.7);
    expect(bytesOf(files(node, '_unrouted/*/*'))).toBeLessThanOrEqual(bytesMax * 0.03);
    expect(await node.ask({ namespaceUid: 'blog-uid' })).toMatchObject({ records: { length: 20 }, expired: undefined });
    expect(await node.records({ filter: { route: 'Ingress/other' } })).toHaveLength(20);

    const { expired, records = [] } = await node.ask({ stack: 'shop' });
    expect([records.length + (expired?.count ?? 0), records.at(-1)?.path]).toEqual([6000, `/${word(49)}`]);
    const summary = await node.ask({ view: 'summary', stack: 'shop' });
    expect([sum(summary.paths), summary.expired]).toEqual([6000, undefined]);
    const filtered = await node.ask({ view: 'summary', stack: 'shop', filter: { status: '200' } });
    expect([sum(filtered.paths), filtered.expired]).toEqual([records.length, expired]);
    expect(sum((await history(node, { stack: 'shop' })).steps)).toBe(6000);
  });

  test('of a namespace does not grow with the number of its sites', async () => {
    using node = new RecordingNode([loggedNamespace('shop'), loggedNamespace('blog')], 2 ** 19);
    node.send(...many(800, () => ({ target: 'blog/Ingress/web/web' })));
    node.send(...many(4000, (at) => ({ target: `shop/Ingress/web-${at % 8}/web` })));
    expect(await node.records({ namespaceUid: 'blog-uid' })).toHaveLength(800);
  });

  test('is the minimum if the disk lacks inodes', () => {
    const disk = { totalBytes: 1e12, freeBytes: 1e12, totalInodes: 1e6, freeInodes: 10 };
    expect(logBudgetBytes(2 ** 30, 0, disk)).toBe(2 ** 24);
  });

  test('is given back when the disk lacks its reserve, down to a minimum', () => {
    using node = new RecordingNode();
    for (let round = 0; round < 6; round += 1) node.send(...many(5000, () => ({ path: `/${'long'.repeat(125)}` })));
    const { diskBytes } = node.record();
    node.disk = { totalBytes: 1e12, freeBytes: 5e10 - 1 };
    expect(node.record().diskBytes).toSatisfy(
      (bytes: number) => bytes < diskBytes && bytes >= diskBytes - 2 ** 22 - 8192,
    );
    node.disk = { totalBytes: 1e12, freeBytes: 0 };
    expect(node.record().diskBytes).toSatisfy((bytes: number) => bytes <= 2 ** 24 && bytes > 2 ** 23);
  });

  test('is free after seven days, and that of the usual pages after thirty', async () => {
    using node = new RecordingNode();
    node.send({}, {});
    node.record();
    node.nowMs += minuteMs;
    const { dueMs } = node.record();
    expect(dueMs).toBe(Date.parse('2026-03-11T13:00:00Z'));
    node.nowMs = dueMs - 1;
    expect(await node.records()).toHaveLength(2);
    node.nowMs = dueMs;
    node.nowMs = node.record().dueMs;
    expect(files(node, '*/*/*')).toEqual([join(node.path, 'shop_shop-uid/ingress-web/pages.json')]);
    node.record();
    expect(files(node, '*')).toEqual([join(node.path, 'checkpoint.json')]);
  });
});

describe('a summary', () => {
  test('keeps real pages and rare errors while a scanner tries any number of paths', async () => {
    using node = new RecordingNode();
    for (let round = 0; round < 3; round += 1) {
      node.send({ path: `/orders/${round}` }, { path: `/rare-${word(round)}`, status: 500 });
      node.send(...many(4000, (at) => ({ path: `/${word(round * 4000 + at)}.php`, status: 404 })));
    }
    for (const answer of [await node.ask({ view: 'summary' }), await history(node)]) {
      expect(counts(answer.paths)).toMatchObject({ 'GET shop.test /orders/*': 3, 'GET shop.test /rare-g': 1 });
      expect([sum(answer.paths), (answer.paths?.length ?? 0) <= 501]).toEqual([12_006, true]);
    }
  });

  test('has percentiles of the time until the response, so that a stream is not slow', async () => {
    using node = new RecordingNode();
    node.send(...many(1000, (at) => ({ durationMs: 60_001 + at, transferMs: 60_000 })));
    const [[, totals] = []] = (await node.ask({ view: 'summary' })).paths ?? [];
    const near = (wanted: number) => expect.toSatisfy((found: number) => Math.abs(found / wanted - 1) < 0.045);
    expect(totals && figuresOf(totals)).toMatchObject({ p50Ms: near(500), p95Ms: near(950), p99Ms: near(990) });
  });

  test.each([
    ['/orders/1234/items/5', '/orders/*/items/*'],
    ['/u/3f2a91c0-1b2c-4d5e-8f90-123456789abc/edit', '/u/*/edit'],
    ['/commit/8be07d12aa34bb56cc78dd90ee12ff3456789012', '/commit/*'],
    ['/reset/Zk3_pQ9xWm2LrT7vYb4NcD8e', '/reset/*'],
    ['/assets/index-Bq7x_K2d.js', '/assets/index-*.js'],
    ['/static/app.3f2a91c0.min.css', '/static/app.*.min.css'],
    ['/invoices/2026-03-04.pdf', '/invoices/*.pdf'],
    ['/api/v2/oauth2/2fa', '/api/v2/oauth2/2fa'],
    ['/blog/ten-reasons-to-use-postgres-17-today', '/blog/ten-reasons-to-use-postgres-17-today'],
  ])('counts %s as %s, which as a filter finds it', async (path, group) => {
    using node = new RecordingNode();
    node.send({ path }, { path: '/other' });
    expect([pathGroup(path), await paths(node, { filter: { path: group } })]).toEqual([group, [maskedPath(path)]]);
  });
});

describe('tokens', () => {
  const token = 'Zk3_pQ9xWm2LrT7vYb4NcD8e';

  test.each([
    [`/reset/${token}`, '/reset/*'],
    ['/reset/MQ/c1a2b3-8be07d12aa34bb56cc78dd90ee12ff34/', '/reset/MQ/*/'],
    ['/share/3f2a91c0-1b2c-4d5e-8f90-123456789abc.pdf', '/share/*.pdf'],
    ['/login/eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOjF9.dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk', '/login/*'],
    ['/confirm/abcXYZ12defGHI34', '/confirm/*'],
    [`/${token}/app.js`, '/*/app.js'],
    ...[
      '/assets/main.8be07d12aa34bb56cc78.js',
      '/posts/1234567890123456789',
      '/blog/iPhone-15-Pro-Max-review-2026',
      '/docs/internationalization',
    ].map((path) => [path, path]),
  ])('%s is stored as %s', async (path, stored) => {
    using node = new RecordingNode();
    node.send({ path });
    expect(await paths(node, {})).toEqual([stored]);
    expect(JSON.parse(readFileSync(files(node, '*/*/*.jsonl')[0] ?? '', 'utf8')).path).toBe(stored);
  });

  test('make no usual page, however often they are requested', async () => {
    using node = new RecordingNode();
    node.send(...many(20, () => ({ path: `/calendar/${token}` })));
    expect((await node.ask({ view: 'pages' })).pages).toEqual([]);
  });

  test('of 0.6.0 are masked when they are read', () => {
    const line = `{"time":"2026-03-04T02:11:40.000Z","id":1,"client":"","method":"GET","host":"a","path":"/reset/${token}","status":200,"bytes":1,"durationMs":1,"latencyMs":1}\n`;
    const read: string[] = [];
    readRecords(line, ({ path }) => void read.push(path));
    expect(read).toEqual(['/reset/*']);
  });
});

describe('usual pages', () => {
  const pagesOf = async (node: RecordingNode) => (await node.ask({ view: 'pages' })).pages?.map(({ path }) => path);

  test('are plain GET requests that have succeeded more than once', async () => {
    using node = new RecordingNode();
    const link = '/reset/Zk3_pQ9xWm2LrT7vYb4NcD8e';
    const twice: SentRequest[] = [
      { path: '/app.js' },
      { path: '/app.js' },
      { path: '/products/7' },
      { path: link },
      { path: '/account', isPersonal: true },
      { path: '/order', method: 'POST' },
      { path: '/missing', status: 404 },
      { path: '/moved', status: 302 },
      { path: '/fixed', reason: 'fixed-response' },
      { path: '/events', durationMs: 60_000, transferMs: 59_000 },
      { path: '/cut;jsessionid=1' },
    ];
    node.send(...twice, { path: '/once' }, ...twice);
    expect(await pagesOf(node)).toEqual(['/products/7', '/app.js']);
    node.nowMs += minuteMs;
    node.record();
    expect(readFileSync(files(node, '*/*/pages.json')[0] ?? '', 'utf8')).not.toMatch(/once|reset/);
  });

  test('can be asked for one route of a stack', async () => {
    using node = new RecordingNode([
      loggedNamespace('shop', { stacks: { 'Ingress/web': 'shop', 'Ingress/api': 'shop' } }),
    ]);
    node.send(...many(4, (at) => (at < 2 ? { path: '/web' } : { path: '/api', target: 'shop/Ingress/api/api' })));
    expect((await node.ask({ view: 'pages', filter: { route: 'Ingress/api' } })).pages).toMatchObject([
      { path: '/api' },
    ]);
  });

  test('have only the three most requested of the paths that differ in a number', async () => {
    using node = new RecordingNode();
    node.send(...[1, 2, 3, 4, 5].flatMap((id) => many(2 + id, () => ({ path: `/orders/${id}` }))));
    node.send({ path: '/imprint' }, { path: '/imprint' });
    expect(await pagesOf(node)).toEqual(['/orders/5', '/orders/4', '/orders/3', '/imprint']);
  });

  test('survive quiet weeks and a crawler, and leave when other pages are requested for weeks', async () => {
    using node = new RecordingNode();
    node.send(...many(5, () => ({ path: '/pricing' })));
    node.send(...many(6000, (at) => ({ path: `/${word(at >> 1)}` })));
    node.record();
    node.nowMs += minuteMs;
    node.record();
    node.nowMs += 20 * dayMs;
    node.reboot();
    expect(await pagesOf(node)).toMatchObject({ 0: '/pricing', length: 100 });
    for (let day = 0; day < 30; day += 1) {
      node.nowMs += dayMs;
      node.send({ path: '/new' });
      node.record();
    }
    expect(await pagesOf(node)).toEqual(['/new']);
  });
});
