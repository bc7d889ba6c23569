import { expect, test } from 'vitest';
import { earliestOrderMs, parseHistory, withPreviewCertificate } from '../../src/acme/order-history.ts';

const hourMs = 3_600_000;

test('previews get 30 certificates in a week, and the next one when the first is a week old', () => {
  const startMs = Date.UTC(2027, 0);
  const order = { secretName: 'pr-31-tls', subject: 'a' };
  let history = parseHistory(undefined, startMs);
  for (let hour = 0; hour < 30; hour++) {
    const nowMs = startMs + hour * hourMs;
    expect(earliestOrderMs(history, order)).toBeLessThan(nowMs);
    history = parseHistory(JSON.stringify(withPreviewCertificate(history, nowMs)), nowMs);
  }
  expect(earliestOrderMs(history, order)).toBe(startMs + 168 * hourMs);
});
