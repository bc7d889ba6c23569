import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { decodeExport } from '@berth/control-plane';
import { parsePlanRequest } from '@berth/scenario';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { TestCluster } from '../../../test/support/control-plane/test-cluster.ts';
import { forkStateOf, planForks } from '../src/forks.ts';

test('with one of three real servers down, a plan loses the quorum with the next', async () => {
  await using directory = await temporaryDirectory('down-server');
  await using cluster = await TestCluster.start(directory.path);
  const admin = await cluster.admin('s1');
  await admin.until(
    '/berth/v1/health',
    ({ body }) => JSON.stringify(body).match(/"ready":true,"role":"(?:voter|leader)"/g)?.length === 3,
  );
  const lossOfSecond = async () => {
    const lines = new PassThrough();
    const [exported] = await Promise.all([buffer(lines), admin.download('/berth/v1/export', lines)]);
    const request = parsePlanRequest({ steps: [{ lose: { server: 's2' } }] });
    const host = { mayWrite: async () => true, onRun: () => undefined, settleLimitMs: 100_000 };
    const { runs, verdict } = await planForks(forkStateOf(decodeExport(exported)), request, host);
    return { verdict, losesQuorum: runs[0]?.quorum.openSinceMs !== undefined, assumed: runs[0]?.assumed };
  };
  expect(await lossOfSecond()).toMatchObject({ verdict: 'passed', losesQuorum: false });
  await cluster.stop('s3');
  expect(await lossOfSecond()).toEqual({
    verdict: 'failed',
    losesQuorum: true,
    assumed: expect.arrayContaining(['the server s3 is down now, and stays down']),
  });
});
