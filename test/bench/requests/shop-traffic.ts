import type { RecordingNode, SentRequest } from '../../support/node-agent/recording-node.ts';

const batch = 20_000;
const pages = ['/', '/cart', '/search', '/api/session', '/assets/app.3f2a91c0.js', '/assets/logo.svg', '/login'];

/** A shop with 5,000 products and 60,000 clients. One request in 20 is that of a scanner, for a path of its own. */
function requestAt(at: number): SentRequest {
  const random = Math.imul(at, 2_654_435_761) >>> 8;
  const client = `198.18.${random % 240}.${(random >> 8) % 250}`;
  const common = { host: 'shop.example.com', pod: `web-6d5f7c9b8-x${at % 3}k2q`, client, durationMs: random % 400 };
  if (at % 20 === 0) return { ...common, status: 404, path: `/${at.toString(26).replaceAll(/\d/g, 'z')}.php` };
  const path = at % 3 === 0 ? `/products/${random % 5000}` : (pages[random % pages.length] ?? '/');
  return { ...common, path, status: at % 501 === 0 ? 500 : 200, isPersonal: at % 2 === 0 };
}

/** Records this many requests over the last 23 hours. Returns the milliseconds that the recorder has taken. */
export function recordDay(node: RecordingNode, count: number): number {
  const spanMs = 23 * 3_600_000;
  node.nowMs = Date.now() - spanMs - 120_000;
  let recordMs = 0;
  for (let sent = 0; sent < count; sent += batch) {
    const length = Math.min(batch, count - sent);
    node.nowMs += Math.floor((spanMs * length) / count);
    node.send(...Array.from({ length }, (_, at) => requestAt(sent + at)));
    const startMs = performance.now();
    node.record();
    recordMs += performance.now() - startMs;
  }
  node.nowMs += 60_000;
  node.record();
  return recordMs;
}
