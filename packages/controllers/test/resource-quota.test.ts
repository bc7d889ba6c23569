import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/controllers/fake-cluster.ts';
import { pod } from '../../../test/support/controllers/fixtures.ts';
import { Loops, runTwice } from '../../../test/support/controllers/loops.ts';
import { resourceQuotaController } from '../src/resource-quota.ts';

test('the status of a quota follows what the namespace holds', () => {
  const cluster = new FakeCluster();
  const loops = new Loops(cluster, [resourceQuotaController]);
  const hard = { pods: '4', 'count/configmaps': '2', secrets: '3', 'count/things.example.com': '1' };
  cluster.create('resourcequotas', {
    apiVersion: 'v1',
    kind: 'ResourceQuota',
    metadata: { name: 'team', namespace: 'default' },
    spec: { hard },
  });
  cluster.create('pods', pod('a'));
  cluster.create('pods', pod('b'));
  loops.settle();
  const status = () => cluster.at('resourcequotas', 'default/team').status;
  expect(status()).toEqual({ hard, used: { pods: '2', 'count/configmaps': '0', secrets: '0' } });
  // A finished pod frees its quota, whether it succeeded or failed.
  for (const [phase, left] of [
    ['Succeeded', '1'],
    ['Failed', '0'],
  ] as const) {
    cluster.editStatus('pods', phase === 'Failed' ? 'default/b' : 'default/a', { phase });
    loops.settle();
    expect(status()).toMatchObject({ used: { pods: left } });
  }
  expect(runTwice(cluster, resourceQuotaController, 'default/team').writes).toEqual([]);
});
