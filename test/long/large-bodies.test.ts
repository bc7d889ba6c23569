import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { generateBody } from '../../packages/control-plane/test/http/generated-bodies.ts';
import type { TurnReport } from '../../packages/control-plane/test/server/turn-meter.ts';
import { ApiClient, freePorts, temporaryDirectory } from '../support/control-plane/running-server.ts';

/** `BODIES=200` sends more. */
const bodies = Number(process.env['BODIES'] ?? 24);
const atOnce = 4;
const limitMs = 100;

const launcher = fileURLToPath(new URL('../../berth', import.meta.url));
const meter = new URL('../../packages/control-plane/test/server/turn-meter.ts', import.meta.url).href;

/** The CPU time of the same work on the reference machine, where `/livez` must respond within 100 ms. */
const referenceMs = 130;

/** How much slower this machine is. */
function slowness(): number {
  const text = JSON.stringify(Array.from({ length: 60_000 }, (_, at) => ({ name: `v${at}`, value: [at] })));
  const begun = process.threadCpuUsage();
  for (let round = 0; round < 5; round += 1) JSON.stringify(JSON.parse(text));
  const { system, user } = process.threadCpuUsage(begun);
  return Math.max(1, (system + user) / 1_000 / referenceMs);
}

test('while maximum-size bodies arrive, other requests are served within 100 ms, and the memory is released', async () => {
  await using directory = await temporaryDirectory();
  const [api, gateway, peer] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const flags = ['--name', 's1', '--data-dir', directory.path, '--log-level', 'warn'];
  flags.push('--listen', `${api}`, '--gateway-listen', `${gateway}`, '--peer-listen', `${peer}`);
  const server = spawn(launcher, ['server', ...flags], {
    stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
    env: { ...process.env, NODE_OPTIONS: `--import ${meter}` },
  });
  using _ended = { [Symbol.dispose]: () => void server.kill('SIGKILL') };
  const report = async (): Promise<TurnReport> => {
    server.send('since the last one');
    return (await once(server, 'message'))[0];
  };
  await once(server.stdout as NonNullable<typeof server.stdout>, 'data');
  const admin = await ApiClient.admin({ url: `https://${api}`, kubeconfigPath: `${directory.path}/admin.kubeconfig` });
  await admin.until('/api/v1/namespaces/default', ({ status }) => status === 200);
  const { residentBytes: atFirst } = await report();

  let [longest, most, seed, texts] = [{ ms: 0, during: '' }, 0, 0, 0];
  const send = async (number: number): Promise<{ readonly ms: number; readonly during: string }> => {
    const { bytes, contentType, path, shape } = generateBody(number);
    if (contentType !== 'application/vnd.kubernetes.protobuf') texts += 1;
    const headers = { 'content-type': contentType };
    const { status } = await admin.send(`${path}?dryRun=All`, { method: 'POST', headers, body: bytes });
    expect([201, 400, 413, 422], shape).toContain(status);
    const { longestMs, residentBytes } = await report();
    most = Math.max(most, residentBytes);
    return { ms: longestMs, during: shape };
  };
  const slow: number[] = [];
  const sendAll = async (): Promise<void> => {
    while (seed < bodies) {
      const number = ++seed;
      const turn = await send(number);
      if (turn.ms >= limitMs) slow.push(number);
      else if (turn.ms > longest.ms) longest = turn;
    }
  };
  await Promise.all(Array.from({ length: atOnce }, sendAll));
  // A long turn may be caused by a concurrent body or by garbage collection, so it counts only if the body causes it
  // alone.
  for (const number of slow) {
    const turns = [await send(number), await send(number)].sort((a, b) => a.ms - b.ms);
    if (turns[0] !== undefined && turns[0].ms > longest.ms) longest = turns[0];
  }
  if (process.env['BODIES'] !== undefined) console.log(longest, { atFirst, most });
  expect(longest.ms / slowness(), longest.during).toBeLessThan(limitMs);
  // The limit alone would not detect a regression: decoding the worst of these bodies takes barely longer than it
  // allows.
  expect((await report()).textsReadAside, 'texts that were read in the other thread').toBe(texts);
  const kept = async (): Promise<number> => ((await report()).residentBytes - atFirst) / (most - atFirst);
  await expect.poll(kept, { interval: 1_000 }).toBeLessThan(0.5);

  server.kill('SIGTERM');
  expect((await once(server, 'exit'))[0]).toBe(0);
});
