// npm run fuzz -- [REQUESTS [SEED]]: sends malformed requests to every route, one seed per 10,000. Exits with 1 on a
// server error.
import { sendMalformed } from './malformed-requests.ts';
import { openServer } from './server-fixture.ts';

const perServer = 10_000;
const requests = Number(process.argv[2] ?? 100_000);
const firstSeed = Number(process.argv[3] ?? 1);
const total = new Map<number, number>();
/** The heap size after garbage collection. */
function heap(): string {
  globalThis.gc?.();
  return `${Math.round(process.memoryUsage().heapUsed / 2 ** 20)} MiB held`;
}

for (let sent = 0, seed = firstSeed; sent < requests; sent += perServer, seed += 1) {
  await using server = await openServer();
  const answers = await sendMalformed(server, Math.min(perServer, requests - sent), seed);
  for (const [code, count] of answers) total.set(code, (total.get(code) ?? 0) + count);
  console.log(`seed ${seed}: ${Math.min(sent + perServer, requests)} of ${requests} answered, ${heap()}`);
}
for (const [code, count] of [...total].sort(([left], [right]) => left - right))
  console.log(`${code}  ${String(count).padStart(8)}`);
