import { expect, test } from 'vitest';
import {
  earliestOrderMs,
  type OrderHistory,
  parseHistory,
  withCertificate,
  withDelay,
  withOrder,
  withSuccess,
} from '../../src/acme/order-history.ts';

const minuteMs = 60_000;
const startMs = 1_700_000_000_000;
const order = { secretName: 'web', subject: 'a' };
const stored = (history: OrderHistory, nowMs: number): OrderHistory => parseHistory(JSON.stringify(history), nowMs);
const empty = parseHistory('not JSON', startMs);

test('the delay after failures doubles from two minutes to twelve hours', () => {
  let [history, nowMs] = [empty, startMs];
  const delays = Array.from({ length: 11 }, () => {
    history = withOrder(stored(history, nowMs), order, nowMs);
    const delayMs = earliestOrderMs(history, order) - nowMs;
    nowMs += delayMs;
    return delayMs / minuteMs;
  });
  expect(delays).toEqual([2, 4, 8, 16, 32, 64, 128, 256, 512, 720, 720]);
  expect(earliestOrderMs(history, { ...order, subject: 'other hosts' })).toBe(0);
});

test("the authority's delay is kept, and one from a wrong clock is not", () => {
  const history = withDelay(withOrder(empty, order, startMs), order, startMs, 180 * minuteMs);
  expect(earliestOrderMs(stored(history, startMs), order)).toBe(startMs + 180 * minuteMs);
  expect(earliestOrderMs(stored(history, startMs - 3_000 * minuteMs), order)).toBe(0);
});

test('a namespace waits after thirty orders in an hour, even successful ones', () => {
  let history = empty;
  for (let count = 0; count < 30; count += 1) {
    expect(earliestOrderMs(history, order)).toBe(0);
    history = withSuccess(withOrder(history, order, startMs + count), order);
  }
  expect(earliestOrderMs(history, { secretName: 'other', subject: 'b' })).toBe(startMs + 60 * minuteMs);
});

test.each([
  ['a Secret that keeps being reset gets five certificates in a week', 0, 1_440, [0, 1, 25, 97, 169]],
  ['short-lived certificates are renewed without delay', 2, 2, [2, 4, 6, 8, 10]],
])('%s', (_title, keptHours, dueHours, expected) => {
  const hourMs = 60 * minuteMs;
  let [history, nowMs] = [empty, startMs];
  const hours = expected.map(() => {
    history = withCertificate(stored(history, nowMs), order, nowMs, nowMs + dueHours * hourMs);
    nowMs = Math.max(nowMs + keptHours * hourMs, earliestOrderMs(history, order));
    return (nowMs - startMs) / hourMs;
  });
  expect(hours).toEqual(expected);
});
