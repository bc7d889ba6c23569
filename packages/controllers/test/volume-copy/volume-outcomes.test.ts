import { resources, withVolumeHistory } from '@berth/api';
import { expect, test } from 'vitest';
import { withOutcome } from '../../src/stack-move/volume-outcomes.ts';
import { claimedVolume } from '../../src/volume-copy/claimed-volume.ts';
import { GivenCluster } from '../support/given-cluster.ts';

const failover = { kind: 'failover', isAutomatic: false, copyMs: 0, hadStopped: true };

test.each<[string, object, object, string]>([
  ['a requested failover', failover, {}, 'switched'],
  ['an automatic failover', { ...failover, isAutomatic: true }, {}, 'overtaken'],
  ['a restore', { kind: 'restore' }, {}, 'overtaken'],
  ['a failover that it has already found to be foreign', failover, { overtaken: true }, 'overtaken'],
])('what a running failover of a stack reports after %s', (_title, request, known, outcome) => {
  const cluster = new GivenCluster();
  cluster.addVolume('data', { nodeName: 'b' });
  const history = { generation: 2, former: [{ nodeName: 'a', directory: 'old', generation: 2, request }] };
  cluster.edit('persistentvolumes', 'data', (volume) => withVolumeHistory(volume, history as never));
  const own = claimedVolume(cluster.of(resources.persistentVolumeClaims).get('default/data'), cluster);
  const move = { spec: { mode: 'Failover' }, status: { startedAt: '2026-01-01T00:00:00Z' } };
  const entry = withOutcome(move as never, { name: 'data', generation: 1, to: 'b', ...known } as never, own);
  expect(['switched', 'overtaken'].filter((field) => field in entry)).toEqual([outcome]);
});
