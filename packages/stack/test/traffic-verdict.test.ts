import { describe, expect, test } from 'vitest';
import {
  chanceOf,
  type ErrorRecord,
  judgeTraffic,
  type PathCounts,
  type Period,
  type TrafficEvidence,
} from '../src/traffic/traffic-verdict.ts';

const order = { method: 'POST', host: 'shop.test', path: '/orders/*' };

function counts(successes: number, errors = 0, more: Partial<PathCounts> = {}): PathCounts {
  const { clientErrors = 0 } = more;
  return { ...order, clientErrors, errors, requests: successes + errors + clientErrors, ...more };
}

/** By default, each is from another visitor, and they are 5 s apart. */
function errorsOf(count: number, each: (at: number) => Partial<ErrorRecord> = () => ({})): ErrorRecord[] {
  return Array.from({ length: count }, (_, at) => ({
    ...{ ...order, path: `/orders/${at}`, client: `198.51.100.${at}`, release: 2, service: 'web' },
    ...{ time: timeOf(at * 5_000), ...each(at) },
  }));
}

const timeOf = (ms: number): string => new Date(1e12 + ms).toISOString();
const period = (...paths: PathCounts[]): Period => ({ paths });

function judge(errors: readonly ErrorRecord[], successes = 0, more: Partial<TrafficEvidence> = {}) {
  const after = [counts(successes, errors.length)];
  return judgeTraffic({ release: 2, unjudgedBackends: [], before: [period(counts(1_000))], after, errors, ...more });
}

function resultOf(...given: Parameters<typeof judge>): string {
  const { doubtful, failing } = judge(...given);
  return failing.length > 0 ? 'fails' : doubtful.length > 0 ? 'doubtful' : 'works';
}

test('the verdict has the figures of both times, without 4xx', () => {
  const before = [period(counts(40, 1, { clientErrors: 9 })), period(), period(counts(60, 2))];
  expect(judge(errorsOf(20), 0, { before, after: [counts(5, 20, { clientErrors: 500 })] })).toEqual({
    failing: [{ request: 'POST shop.test/orders/*', errors: 20, requests: 25, earlierErrors: 3, earlierRequests: 103 }],
    doubtful: [],
    compared: { paths: 1, requests: 25 },
  });
});

test.each([
  [{ errors: 0, successes: 10 }, { errors: 10, successes: 0 }, 1 / 184_756],
  [{ errors: 1, successes: 3 }, { errors: 3, successes: 1 }, 17 / 70],
  [{ errors: 3, successes: 7 }, { errors: 2, successes: 3 }, 1_701 / 3_003],
  [{ errors: 5, successes: 5 }, { errors: 0, successes: 2 }, 1],
])("the chance of %o and then %o is that of Fisher's exact test", (before, after, chance) => {
  expect(chanceOf(before, after)).toBeCloseTo(chance, 10);
});

describe('a rise', () => {
  test.each([
    [4, 0, 1_000, 'works'],
    [5, 0, 1_000, 'doubtful'],
    [6, 0, 1_000, 'fails'],
    [11, 90, 1_000, 'fails'],
    [11, 91, 1_000, 'doubtful'],
    [11, 100, 1_000, 'works'],
    [11, 0, 4, 'works'],
    [11, 0, 6, 'doubtful'],
    [11, 0, 7, 'fails'],
  ])('of %i errors beside %i successes, after %i earlier successes: %s', (errors, successes, earlier, result) => {
    expect(resultOf(errorsOf(errors), successes, { before: [period(counts(earlier))] })).toBe(result);
  });

  test.each([
    [1, 10_000, 'doubtful'],
    [2, 9_999, 'doubtful'],
    [2, 10_000, 'fails'],
  ])('with %i errors %i ms after a burst: %s', (late, afterMs, result) => {
    expect(resultOf(errorsOf(50, (at) => ({ time: timeOf(at < 50 - late ? 0 : afterMs) })))).toBe(result);
  });

  test('in a sample is weighed by the counts', () => {
    expect(judge(errorsOf(20), 0, { after: [counts(5_000, 4_000)] }).failing).toMatchObject([{ errors: 4_000 }]);
  });

  test('is found on many rare paths together, and on one path beside a busy one', () => {
    const slugs = [...'abcdefgh'].map((slug) => ({ path: `/${slug}` }));
    const before = [period(...slugs.map((each) => counts(3, 0, each)), counts(9_000, 0, { method: 'GET' }))];
    const after = [
      ...slugs.map((each, at) => counts(at === 0 ? 1 : 0, at === 7 ? 2 : Number(at > 0), each)),
      counts(9_000, 0, { method: 'GET' }),
    ];
    const errors = errorsOf(8, (at) => slugs[Math.min(7, at + 1)] ?? {});
    const names = judge(errors, 0, { before, after }).failing.map(({ request }) => request.at(-1));
    expect(names.join('')).toBe('hbcdefg');
    const busy = counts(9_000, 0, { path: '/cart' });
    expect(resultOf(errorsOf(9), 0, { before: [period(counts(99), busy)], after: [counts(0, 9), busy] })).toBe('fails');
  });
});

describe('before the release', () => {
  test.each([
    ['was never requested', [period()], 0],
    ['got only 4xx', [period(counts(0, 0, { clientErrors: 500 }))], 0],
    ['had just begun to fail', [period(counts(20, 2)), period(counts(9_000))], 0],
    ['failed when it was last requested', [period(), period(counts(0, 2)), period(counts(9_000))], 0],
    ['had a single error', [period(counts(0, 1)), period(counts(900))], 901],
    ['had 5 % errors', [period(counts(95, 5))], 100],
    ['had more', [period(counts(94, 5))], 0],
    ['had recovered', [period(counts(30)), period(counts(0, 50)), period(counts(900)), period(counts(0, 9))], 30],
  ])('a path that %s', (_, before, earlier) => {
    const { compared, failing } = judge(errorsOf(30), 0, { before });
    expect([compared.paths, failing[0]?.earlierRequests ?? 0]).toEqual([Math.sign(earlier), earlier]);
  });

  test('neither the sum of the unlisted paths nor a path that now gets only 4xx is compared', () => {
    const rest = counts(50, 0, { method: '', host: '', path: '' });
    const after = [rest, counts(0, 0, { clientErrors: 5 })];
    expect(judge([], 0, { before: [period(rest, counts(9))], after }).compared).toEqual({ paths: 0, requests: 0 });
  });
});

test.each([
  [{ release: 1 }, 'works'],
  [{ reason: 'authentication' }, 'works'],
  [{ service: 'maintenance' }, 'works'],
  ...['no-replica', 'hold-timeout', 'connection-failed', 'invalid-response', 'timeout'].map(
    (reason) => [{ reason }, 'fails'] as const,
  ),
])('a site with errors of %o %s', (fields, result) => {
  expect(
    resultOf(
      errorsOf(30, () => fields),
      0,
      { unjudgedBackends: ['maintenance'] },
    ),
  ).toBe(result);
});

describe('visitors', () => {
  const client = '203.0.113.9';
  const from = (count: number) => errorsOf(count, () => ({ client }));
  const sending = (successes: number): readonly Period[] => {
    const row = { clientErrors: 0, errors: 0, bytes: 0 };
    const clients = [
      { ...row, client: '192.0.2.1', requests: 100 - successes },
      { ...row, client, requests: successes },
    ];
    return [{ paths: [counts(100)], clients }, period(counts(5_000))];
  };

  test('one visitor is not enough, also with the addresses of an IPv6 network or beside a few errors of others', () => {
    expect(resultOf(from(99))).toBe('doubtful');
    expect(resultOf(errorsOf(99, (at) => ({ client: `2001:db8::${at}:0:0:1` })))).toBe('doubtful');
    expect(resultOf(errorsOf(99, (at) => ({ client: `2001:db8:0:${at}::1` })))).toBe('fails');
    expect(resultOf([...errorsOf(4), ...from(99)])).toBe('doubtful');
    expect(resultOf([...errorsOf(5), ...from(99)])).toBe('fails');
  });

  test.each([
    [91, 9, 'fails'],
    [90, 0, 'doubtful'],
    [100, 10, 'doubtful'],
  ])('an address that had %i of 100 successes gets 90 errors and %i successes: %s', (earlier, successes, result) => {
    expect(resultOf(from(90), successes, { before: sending(earlier) })).toBe(result);
  });

  test('the address of a busy monitor does not speak for another visitor', () => {
    expect(resultOf(from(90), 0, { before: sending(1) })).toBe('doubtful');
  });
});
