// npm run bench:requests: the time that a node takes to record one and ten million requests, and to summarize them.
import { loadavg } from 'node:os';
import { requestsOf } from '@berth/api/requests';
import { RequestLogThread } from '../../../packages/node-agent/src/request-log/request-log-thread.ts';
import { question, RecordingNode, type SentRequest } from '../../support/node-agent/recording-node.ts';

const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [1e6, 1e7];
const bytesMax = 2 ** 33;
const batch = 20_000;
const rounds = 3;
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

for (const size of sizes) {
  using node = new RecordingNode(undefined, bytesMax);
  node.nowMs = Date.now() - 86_400_000;
  let recordMs = 0;
  for (let sent = 0; sent < size; sent += batch) {
    node.nowMs += Math.floor((86_000_000 * batch) / size);
    node.send(...Array.from({ length: batch }, (_, at) => requestAt(sent + at)));
    const startMs = performance.now();
    node.record();
    recordMs += performance.now() - startMs;
  }
  node.nowMs += 60_000;
  node.record();
  const seconds: number[] = [];
  for (let round = 0; round < rounds; round += 1) {
    // Each round includes the start of the agent's thread, with its limit of memory.
    await using thread = new RequestLogThread({ path: node.path, bytesMax });
    const startMs = performance.now();
    const { paths = [] } = await thread.answer(question({ view: 'summary' }), new AbortController().signal);
    seconds.push((performance.now() - startMs) / 1000);
    const counted = paths.reduce((sum, [, totals]) => sum + requestsOf(totals), 0);
    if (counted !== size) throw new Error(`the summary has ${counted} of ${size} requests`);
  }
  const figures = `recorded in ${((1000 * recordMs) / size).toFixed(1)} µs each, ${Math.round(node.record().diskBytes / size)} bytes each`;
  const times = seconds.map((each) => each.toFixed(2)).join(', ');
  process.stdout.write(
    `${size} requests: ${figures}; summaries in ${times} s; load average ${loadavg()[0]?.toFixed(1)}\n`,
  );
}
