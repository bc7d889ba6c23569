import { departuresOf, failoverFromAnnotation, moveToAnnotation, resources } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { claimedVolume } from '../../src/volume-copy/claimed-volume.ts';
import { failoverDecision, failoverWrites } from '../../src/volume-copy/failover.ts';
import { standbyGroupOf } from '../../src/volume-copy/standby-group.ts';
import { deleted, GivenCluster, moveIn } from '../support/given-cluster.ts';

interface Given {
  /** Fields of the two standby copies. */
  readonly data?: object;
  readonly wal?: object;
  readonly walCopies?: object;
  readonly isRequested?: boolean;
  readonly isReady?: boolean;
  readonly isConnected?: boolean;
  readonly silenceMs?: number;
}

const complete = { directory: 'copy', asOfMs: 0 };

/** Two volumes on node `a`, which has been silent for twice the time of its fences. Node `b` has their copies. */
function failing(given: Given) {
  const cluster = new GivenCluster();
  const fence = { id: '1', seconds: 10, isConfirmed: true };
  const annotations = {
    'berth.dev/standby-interval': '1m',
    ...(given.isRequested && { [failoverFromAnnotation]: 'a' }),
  };
  for (const name of ['data', 'wal'] as const) {
    const targetCheck = { startedMs: 0, endedMs: cluster.now.wallMs + (given.silenceMs ?? 20_000) };
    const standby = { nodeName: 'b', spare: 'spare', complete, fence, targetCheck, ...given[name] };
    const copies = { standby, ...(name === 'wal' && given.walCopies) };
    cluster.addVolume(name, { copies, claim: { metadata: { annotations } } });
  }
  cluster.addPod('pending', { spec: { nodeName: undefined } }, ['data', 'wal']);
  if (!given.isReady) cluster.editStatus('nodes', 'a', { conditions: [] });
  cluster[given.isConnected ? 'connect' : 'disconnect']('a');
  cluster.advance(given.silenceMs ?? 20_000);
  const group = () => {
    const own = claimedVolume(cluster.of(resources.persistentVolumeClaims).get('default/data'), cluster);
    return standbyGroupOf(own ?? expect.unreachable(), cluster);
  };
  /** Applies one plan, and returns the nodes of the volumes. */
  const step = () => {
    cluster.apply({ writes: failoverWrites(group(), cluster, cluster.now) });
    return ['data', 'wal'].map((name) => cluster.volume(name)?.spec?.csi?.volumeAttributes?.['node']);
  };
  return { cluster, decision: () => failoverDecision(group(), cluster, cluster.now), step };
}

const checked = (result: object = {}) => ({ check: { startedMs: 0, endedMs: 1_700_000_020_000, ...result } });
const outdated = { complete: { ...complete, predatesRestore: true } };

test.each<[string, string, Given]>([
  ['the fences have just expired', 'start', {}],
  ['the standby node has not checked a copy', 'wait', { wal: { targetCheck: undefined } }],
  ['the fences are about to expire', 'wait', { silenceMs: 19_999 }],
  ['the fence of one volume is not confirmed', 'reject', { wal: { fence: undefined } }],
  [
    'the node has just found a fault',
    'start',
    { isConnected: true, isRequested: true, data: checked({ fault: 'disk' }) },
  ],
  [
    'the last fault was found 10 s ago',
    'wait',
    { isConnected: true, isRequested: true, data: checked({ fault: 'disk' }), silenceMs: 30_000 },
  ],
  [
    'the copies are on the same node as the volumes',
    'reject',
    { isConnected: true, isReady: true, data: { nodeName: 'a' }, wal: { nodeName: 'a' } },
  ],
  ['a copy is older than a restore', 'reject', { wal: outdated }],
  ['a user asks for a copy that is older than a restore', 'start', { wal: outdated, isRequested: true }],
  ['one volume is completing a move', 'wait', { walCopies: moveIn('Committing') }],
  ['the node has no session but is still ready', 'reject', { isReady: true }],
  ['the connected node has intact volumes', 'wait', { isConnected: true, data: checked(), wal: checked() }],
  [
    'the connected node could not check one volume',
    'reject',
    { isConnected: true, data: checked(), wal: checked({ error: 'timeout' }) },
  ],
])('when %s, the decision is to %s', (_when, kind, given) => {
  expect(failing(given).decision().kind).toBe(kind);
});

test('a fork does not wait for checks, because its nodes have no disks', () => {
  const { cluster, decision } = failing({ wal: { targetCheck: undefined } });
  Object.assign(cluster, { hasModelledNodes: true });
  expect(decision().kind).toBe('start');
});

test('a single claim without a copy is rejected without the advice to delete a claim', () => {
  const { cluster, decision } = failing({ data: { complete: undefined } });
  cluster.delete('persistentvolumeclaims', 'default/wal');
  expect(decision()).toEqual({ kind: 'reject', message: 'claim data has no complete standby copy' });
});

describe('a failover that has begun', () => {
  const locked = { isFailingOver: true };
  const released = (isConfirmed: boolean) => ({ ...locked, release: { id: '1', isConfirmed } });

  test('asks for the release of all volumes if it has asked for one, and keeps the record of obsolete copies', () => {
    const obsolete = [{ nodeName: 'b', directory: 'old' }];
    const { cluster, step } = failing({ data: released(false), walCopies: { obsolete } });
    expect(step()).toEqual(['a', 'a']);
    expect(cluster.copies('wal')).toMatchObject({ obsolete, standby: { ...locked, release: { isConfirmed: false } } });
    expect(step()).toEqual(['b', 'b']);
    expect(cluster.copies('wal').obsolete).toEqual([...obsolete, { nodeName: 'b', directory: 'spare' }]);
  });

  test('asks for no release if it has begun without one', () => {
    const { cluster, step } = failing({ data: locked });
    step();
    expect(cluster.copies('wal').standby).toMatchObject(locked);
    expect(cluster.copies('wal').standby?.release).toBeUndefined();
  });

  test.each<[string, object, boolean, object]>([
    ['by itself after its fence', locked, false, { isAutomatic: true, hadStopped: true }],
    ['on request without a fence', { ...locked, fence: undefined }, true, { isAutomatic: false, hadStopped: false }],
  ])(
    'records who asked, and whether the loss has a known end, if it switches %s',
    (_how, own, isRequested, request) => {
      const { cluster, step } = failing({ data: own, wal: own, isRequested });
      step();
      expect(departuresOf(cluster.volume('data') ?? expect.unreachable())).toMatchObject([{ to: 'b', request }]);
    },
  );

  test('ends the request for a move, which would take the switch for its own', () => {
    const { cluster, step } = failing({ data: locked, wal: locked });
    cluster.edit('persistentvolumeclaims', 'default/data', ({ metadata }) => ({
      metadata: { ...metadata, annotations: { ...metadata.annotations, [moveToAnnotation]: 'b' } },
    }));
    step();
    const { metadata, status } = cluster.of(resources.persistentVolumeClaims).get('default/data') ?? {};
    expect([metadata?.annotations?.[moveToAnnotation], status?.conditions]).toMatchObject([
      undefined,
      [{ reason: 'Superseded' }],
    ]);
  });

  test('ends a move and keeps its target, even if the status of the node shows no fault yet', () => {
    const { cluster, step } = failing({ data: locked, walCopies: moveIn('Copying'), isReady: true, isConnected: true });
    step();
    expect(Object.keys(cluster.copies('wal'))).toEqual(['standby']);
  });

  test.each<[string, Given, readonly string[]]>([
    ['leaves out a volume without a complete copy', { data: locked, wal: { complete: undefined } }, ['b', 'a']],
    ['leaves out a volume whose copy is on another node', { data: locked, wal: { nodeName: 'c' } }, ['b', 'a']],
    ['never switches to a removed node', { data: locked, wal: { ...locked, nodeName: 'gone' } }, ['b', 'a']],
    ['never switches to an incomplete copy', { data: locked, wal: { ...locked, complete: undefined } }, ['b', 'a']],
    [
      'waits for every release of a connected node',
      { data: released(true), wal: released(false), isConnected: true },
      ['a', 'a'],
    ],
    [
      'waits for the release of a silent node that is ready',
      { data: released(false), wal: released(false), isReady: true },
      ['a', 'a'],
    ],
    [
      'follows a volume that has switched, although only one copy records it and another is lost',
      {
        data: { ...locked, group: ['data', 'log', 'wal'] },
        wal: { ...locked, complete: { ...complete, isLost: true } },
      },
      ['b', 'b'],
    ],
    ['switches after the releases', { data: released(true), wal: released(true), isConnected: true }, ['b', 'b']],
  ])('%s', (_rule, given, nodes) => {
    expect(failing(given).step()).toEqual(nodes);
  });

  test('unlocks the volumes and deletes no pod if the standby node is removed', () => {
    const { cluster, step } = failing({ data: locked, wal: locked });
    cluster.addPod('db', {}, ['data']);
    cluster.delete('nodes', 'b');
    expect(step()).toEqual(['a', 'a']);
    expect(cluster.copies().standby).not.toHaveProperty('isFailingOver');
    expect(cluster.at('pods', 'default/db').metadata.deletionTimestamp).toBeUndefined();
  });

  test.each([
    ['b', 30, 'b'],
    ['a', 0, 'b'],
    ['a', 30, 'a'],
  ])('first removes only the old node’s pods that have a grace period: node %s, %i s', (nodeName, seconds, after) => {
    const { cluster, step } = failing({ data: locked, wal: locked });
    cluster.addPod('db', { metadata: { ...deleted, deletionGracePeriodSeconds: seconds }, spec: { nodeName } }, [
      'data',
    ]);
    expect(step()).toEqual([after, after]);
  });
});
