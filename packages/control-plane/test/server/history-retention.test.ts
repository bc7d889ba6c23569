import { realWorld, type World } from '@berth/world';
import { expect, test } from 'vitest';
import {
  ApiClient,
  freePorts,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';
import { parseServerOptions, sharedFlags } from '../../src/server-options.ts';

const parse = (...argv: string[]) => parseServerOptions(argv, { readFile: () => '' });

test('versions that are older than --history-retention expire', async () => {
  let aheadMs = 0;
  const { clock, timers } = realWorld;
  const world: World = {
    ...realWorld,
    clock: { ...clock, wallMs: () => clock.wallMs() + aheadMs },
    // The history is trimmed every 30 s.
    timers: { ...timers, every: (ms, run) => timers.every(ms / 20, run) },
  };
  await using directory = await temporaryDirectory();
  const flags = ['--history-retention', '10m'];
  await using server = await startTestServer({
    name: 's1',
    dataDir: directory.path,
    ports: await freePorts(3),
    flags,
    world,
  });
  await server.ready();
  const admin = await ApiClient.admin(server);
  const create = (name: string) => admin.send('/api/v1/namespaces', { method: 'POST', body: { metadata: { name } } });
  await admin.until('/api/v1/namespaces/default', ({ status }) => status === 200);
  const past = `/api/v1/namespaces?resourceVersionMatch=Exact&resourceVersion=${(await create('a')).body.metadata.resourceVersion}`;
  await create('b');
  expect((await admin.get(past)).status).toBe(200);
  aheadMs = 11 * 60_000;
  await admin.until(past, ({ status }) => status === 410);
});

test('the retention is compared between servers', () => {
  expect(sharedFlags(parse('--history-retention=7d', '--history-retention-size=2Gi'))).toMatchObject({
    'history-retention': '604800s',
    'history-retention-size': '2048Mi',
  });
});

test.each([
  ['--history-retention=1m', '--history-retention must be at least 5m, got 1m'],
  ['--history-retention-size=10Mi', '--history-retention-size must be at least 64Mi, got 10Mi'],
  ['--history-retention-size=100', '--history-retention-size must be an amount such as 500Mi or 2Gi, got "100"'],
])('%s is rejected', (flag, message) => {
  expect(() => parse(flag)).toThrow(message);
});
