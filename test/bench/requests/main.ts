// npm run bench:requests: the time that a node takes to record one and ten million requests, and to summarize them.
import { loadavg } from 'node:os';
import { requestsOf } from '@berth/api/requests';
import { RequestLogThread } from '../../../packages/node-agent/src/request-log/request-log-thread.ts';
import { question, RecordingNode } from '../../support/node-agent/recording-node.ts';
import { recordDay } from './shop-traffic.ts';

const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [1e6, 1e7];
const bytesMax = 2 ** 33;
const rounds = 3;

for (const size of sizes) {
  using node = new RecordingNode(undefined, bytesMax);
  const recordMs = recordDay(node, size);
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
