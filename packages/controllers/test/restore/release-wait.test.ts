import type { Restore } from '@berth/api/backup';
import { stackLabel } from '@berth/api/stack';
import { expect, test } from 'vitest';
import { releaseWait } from '../../src/restore/release-wait.ts';
import { GivenCluster } from '../support/given-cluster.ts';

test.each<[string, boolean, { stack?: string; status?: object; restore?: object }]>([
  ['a release is rolling out', true, {}],
  ['the release has ended', false, { status: { phase: 'Succeeded' } }],
  ['the release has not begun', false, { status: { phase: undefined } }],
  ['the release is failing', false, { status: { replaceable: true } }],
  ['the release is creating a Restore', false, { status: { phase: 'RestoringData' } }],
  ['it belongs to the release', false, { status: { restore: 'own' } }],
  ['the release is of another stack', false, { stack: 'wiki' }],
  ['it has begun', false, { restore: { status: { phase: 'Staging' } } }],
])('if %s, a Restore waits: %s', (_, waits, { restore, stack = 'shop', status }) => {
  const cluster = new GivenCluster();
  cluster.addVolume('data', { claim: { metadata: { labels: { [stackLabel]: 'shop' } } } });
  cluster.create('stackreleases.berth.dev', {
    metadata: { name: `${stack}.1`, namespace: 'default' },
    spec: { stack },
    status: { phase: 'RollingOut', ...status },
  });
  const given = { metadata: { name: 'own', namespace: 'default' }, spec: { claims: [{ name: 'data' }] }, ...restore };
  expect(releaseWait(given as unknown as Restore, cluster) !== undefined).toBe(waits);
});
