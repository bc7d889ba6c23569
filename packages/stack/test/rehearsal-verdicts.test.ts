import type { RefusedConnection } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { isBroken, pageLines, pagesOf, workingPages } from '../src/copies/page-checks.ts';
import { type Circumstances, controlVerdict, refusalLines, releaseVerdict } from '../src/copies/verdicts.ts';
import type { HostAnswer, HostRoute } from '../src/releases/host-verdicts.ts';

const shown = (lines: readonly { result: string; text: string }[]) =>
  lines.map(({ result, text }) => `${result}: ${text}`);

describe('pages', () => {
  const route = (path: string, more: object = {}) =>
    ({ key: `shop.test${path}`, host: 'shop.test', path, workload: 'web', ...more }) as HostRoute;
  const answer = (path: string, status: number) => ({ route: route(path), path, status, isLoop: false }) as HostAnswer;
  const routes = [route('/')];

  test('a usual page goes to the service of its route, unless that rewrites the path', () => {
    const all = [route('/'), route('/api', { workload: 'api' }), route('/old', { isRewritten: true })];
    const usual = ['/', '/a', '/api/b', '/old/c'].map((path) => ({ host: 'shop.test', path }));
    const pages = pagesOf(all, [...usual, { host: 'gone.test', path: '/a' }]).slice(all.length);
    expect(pages.map(({ key, workload }) => `${key} ${workload}`)).toEqual(['shop.test/a web', 'shop.test/api/b api']);
  });

  test.each<readonly [string, number, number, string]>([
    ['/', 200, 200, 'passed: shop.test/ 200'],
    ['/', 404, 404, 'passed: shop.test/ 404'],
    ['/a', 200, 399, 'passed: shop.test/a 399'],
    ['/a', 500, 200, 'passed: shop.test/a 200'],
    ['/a', 200, 500, 'failed: shop.test/a answers with the status 500; it answered 200 before'],
    ['/', 399, 404, 'failed: shop.test/ answers with the status 404'],
    ['/a', 399, 404, 'warning: shop.test/a answers 404; it answered 399 before'],
    ['/a', 500, 500, 'unchecked: shop.test/a answers with the status 500, and did not work before the release'],
  ])('%s, which gave %i and now gives %i', (path, before, after, expected) => {
    const working = workingPages([answer(path, before)]);
    expect(shown(pageLines([answer(path, after)], working, [...routes, route('/api')]))).toEqual([
      expect.stringContaining(expected),
    ]);
    expect(isBroken(answer(path, after), working, routes)).toBe(expected.startsWith('failed'));
  });

  test('the report names what nothing has answered', () => {
    expect(
      shown(pageLines([answer('/', 200), answer('/b', 200)], { 'shop.test/': 200, 'shop.test/a': 200 }, routes)).slice(
        1,
      ),
    ).toEqual(['unchecked: no service of the new release answers for shop.test/a']);
    expect(shown(pageLines([], {}, []))).toEqual(['unchecked: the stack has no host name, so no page was requested']);
  });
});

describe('the verdict', () => {
  const to = (service: string, host: string, port = 443): RefusedConnection => ({
    service,
    host,
    port,
    protocol: 'TCP',
  });
  const [web, worker, loss] = [
    { service: 'web', text: 'web crashed' },
    { service: 'worker', text: 'worker crashed' },
    { text: 'rows lost' },
  ];
  const api = to('web', 'api.test');
  const database = to('migrate', 'db.test', 5432);
  const outside =
    'Inconclusive: migrate tried to reach db.test:5432, and a database outside the stack cannot be copied';

  test.each<readonly [string, readonly { text: string }[], Partial<Circumstances>, string | undefined]>([
    ['nothing has failed', [], { refused: [api] }, undefined],
    ['a crash', [web], {}, 'Failed: web crashed'],
    [
      'a crash after a new refusal',
      [web],
      { refused: [api, to('web', 'c.test')], refusedInControl: [to('web', 'b.test')] },
      'Inconclusive: web crashed, but web tried to reach api.test:443, which a copy cannot',
    ],
    [
      'a refusal that the control had too',
      [web],
      { refused: [api], refusedInControl: [to('web', 'b.test'), api] },
      'Failed: web crashed',
    ],
    ['a refusal of another service', [web, worker], { refused: [api] }, 'Failed: worker crashed'],
    ['a report to an error tracker', [web], { refused: [to('web', 'o1.ingest.sentry.io')] }, 'Failed: web crashed'],
    [
      'a path that is read-only in the copy',
      [web],
      { readOnlyPaths: new Map([['web', ['/srv/a.db']]]) },
      'Inconclusive: web crashed, but web cannot write to /srv/a.db',
    ],
    [
      'a directory that the release adds',
      [web],
      { readOnlyPaths: new Map([['web', ['/srv/data/a']]]), newDirectories: ['/srv/other', '/srv/data'] },
      'cannot write to /srv/data/a in a copy, because this release is the first to keep it',
    ],
    [
      'a directory that started empty',
      [web],
      { emptyDirectories: new Map([['web', ['/srv/new']]]) },
      'Inconclusive: web crashed, but web may need files in /srv/new',
    ],
    [
      'a path beside a new directory',
      [web],
      { readOnlyPaths: new Map([['web', ['/srv/a']]]), newDirectories: ['/srv/b'] },
      'Add ":ro"',
    ],
    [
      'a crash of a database',
      [web, worker],
      { outage: 'db has crashed' },
      'Inconclusive: web crashed, but db has crashed',
    ],
    ['a database outside, after a success', [], { refused: [api, database] }, outside],
    ['a database outside, after a crash', [worker], { refused: [database] }, outside],
    ['lost rows, whatever was refused', [loss], { refused: [database] }, 'Failed: rows lost'],
  ])('%s', (_title, failures, circumstances, expected) => {
    const verdict = releaseVerdict(failures, {
      refused: [],
      refusedInControl: [],
      readOnlyPaths: new Map(),
      newDirectories: [],
      emptyDirectories: new Map(),
      ...circumstances,
    });
    expect(verdict && `${verdict.phase}: ${verdict.message}`).toEqual(expected && expect.stringContaining(expected));
  });

  test.each([5433, 6432, 6543, 25060, 3306, 1433, 1521, 27017, 26257])('port %i is that of a database', (port) => {
    expect(controlVerdict('release 1', '', [to('web', 'db.test', port), database]).message).toContain(
      `:${port}, and a database`,
    );
  });

  test('a failed control run names what the application has tried to reach', () => {
    const messages = [[], [api], [database]].map(
      (refused) => controlVerdict('release 1', 'web crashed', refused).message,
    );
    const failure = 'release 1, which serves now, does not run on the copy: web crashed';
    expect(messages).toEqual([
      failure,
      `${failure}. A copy has no network: web tried to reach api.test:443`,
      outside.slice(14),
    ]);
    expect(shown(refusalLines([api, to('web', '192.0.2.1', 0)]))).toEqual(['note: web to api.test:443, 192.0.2.1']);
  });
});
