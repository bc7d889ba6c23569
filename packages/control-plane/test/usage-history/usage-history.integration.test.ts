import { mkdir, rm, writeFile } from 'node:fs/promises';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { temporaryDirectory } from '../../../../test/support/control-plane/running-server.ts';
import { TestCluster } from '../../../../test/support/control-plane/test-cluster.ts';
import { saveHistory } from '../../src/usage-history/history-file.ts';
import { slotAt } from '../../src/usage-history/series.ts';
import { clusterGroup, seriesKeys } from '../../src/usage-history/series-keys.ts';
import { SeriesStore } from '../../src/usage-history/series-store.ts';

let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
let cluster: TestCluster;
const fileOf = (server: string): string => `${directory.path}/${server}/usage-history`;

beforeAll(async () => {
  directory = await temporaryDirectory();
  const [store, lastSlot] = [new SeriesStore(), slotAt(realWorld.clock.wallMs())];
  store.open(clusterGroup, seriesKeys.node('n1'), 1).write(lastSlot - 10, [1.5]);
  await mkdir(`${directory.path}/s1`, { mode: 0o700 });
  await saveHistory({ store, lastSlot }, fileOf('s1'));
  cluster = await TestCluster.start(directory.path);
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await directory[Symbol.asyncDispose]();
});

async function expectHistoryOn(server: string): Promise<void> {
  const admin = await cluster.admin(server);
  const { body } = await admin.until('/berth/v1/usage/nodes/n1', (response) =>
    JSON.stringify(response).includes('cpuCores'),
  );
  expect(body).toMatchObject({ isSimulated: false, series: { cpuCores: expect.arrayContaining([1.5, null]) } });
}

test('every server has the history, also after a restart with a damaged file', async () => {
  for (const server of ['s1', 's2', 's3']) await expectHistoryOn(server);
  await cluster.stop('s2');
  await writeFile(fileOf('s2'), 'not a history');
  await cluster.run('s2');
  await expectHistoryOn('s2');
});

test('the history survives a restart of all servers', async () => {
  await rm(fileOf('s1'));
  await cluster.stopAll();
  await Promise.all(['s1', 's2', 's3'].map((server) => cluster.run(server)));
  await expectHistoryOn('s1');
});

test('a wrong time or resource is rejected with its name', async () => {
  const admin = await cluster.admin('s1');
  const messageOf = async (path: string) => (await admin.get(`/berth/v1/usage/${path}`)).body['message'];
  expect(await messageOf('cluster/consumers?at=noon')).toMatch(/^at: got "noon"; expected a time/);
  expect(await messageOf('namespaces/default/workloads/things/x')).toMatch(/^resource: got "things"/);
});
