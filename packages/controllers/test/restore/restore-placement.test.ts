import {
  localVolumeDriver,
  localVolumeLocation,
  moveToAnnotation,
  resources,
  volumeHistoryOf,
  volumePlacementAnnotation,
} from '@berth/api';
import { type Restore, restoredAnnotation } from '@berth/api/backup';
import { expect, test } from 'vitest';
import { node } from '../../../../test/support/controllers/fixtures.ts';
import { membersOf } from '../../src/restore/restore-member.ts';
import { placementsOf, relocation } from '../../src/restore/restore-placement.ts';
import { GivenCluster, type GivenVolume, moveIn } from '../support/given-cluster.ts';

interface GivenMember extends GivenVolume {
  readonly source?: object;
  /** Its entry in the status. */
  readonly staged?: object;
}

type Given = Readonly<Record<string, GivenMember>>;

const texts = { target: '', backup: '', backupUid: '', namespace: '', snapshot: '', directory: '', signature: '' };

/** A Restore of the given claims. The removed node `connected` has a session. */
function restoring(given: Given) {
  const cluster = new GivenCluster();
  cluster.create('nodes', node('c'));
  cluster.connect('connected');
  const claims = Object.entries(given).map(([name, own]) => {
    cluster.addVolume(name, own);
    return { name, source: JSON.stringify({ ...texts, bytes: 1, id: 'own', replaces: name, ...own.source }) };
  });
  const status = { claims: Object.entries(given).map(([name, { staged }]) => ({ name, ...staged })) };
  const restore = { metadata: { namespace: 'default', uid: 'r' }, spec: { claims }, status } as unknown as Restore;
  const members = membersOf(restore, cluster);
  const places = () => {
    const all = placementsOf(restore, members, cluster, cluster.now);
    return members
      .map(({ name }) => all.get(name))
      .map((each) => (each?.kind === 'placed' ? each.location.nodeName : each?.kind));
  };
  return { cluster, members, places };
}

const directory = 'data-restored-r';
const lost = { nodeName: 'gone' };
const restored = { annotations: { [restoredAnnotation]: 'own' } };
const switched = {
  spec: { csi: { driver: localVolumeDriver, volumeHandle: directory, volumeAttributes: { node: 'c' } } },
};
const stagedOn = (nodeName: string) => ({ staged: { nodeName, directory } });
const usedWith = (name: string) => ({ ...lost, source: { usedWith: [name, 'deleted'] } });
const grouped = { ...lost, claim: { metadata: { annotations: { [volumePlacementAnnotation]: '{"group":"db"}' } } } };
const standby = { nodeName: 'b', spare: 'spare' };

test.each<[string, GivenMember, string | undefined]>([
  ['on its node', { nodeName: 'c' }, 'c'],
  ['that is staged in a new directory', stagedOn('a'), 'a'],
  [
    'that is staged for its present directory',
    { nodeName: 'c', staged: { nodeName: 'c', directory: 'data' } },
    undefined,
  ],
  ['that has switched', switched, undefined],
  ['that is restored', { nodeName: 'c', ...restored }, undefined],
  ['that lost its node after the restore', { ...lost, ...restored }, undefined],
  ['whose node was removed', lost, 'a'],
  ['whose removed node is connected', { nodeName: 'connected' }, 'waiting'],
  ['that is staged on another node', { ...lost, ...stagedOn('b') }, 'b'],
  ['that was staged on the removed node', { ...lost, ...stagedOn('gone') }, 'a'],
  ['that was staged before a move', { ...lost, staged: { nodeName: 'b', directory: 'old' } }, 'a'],
  ['with a standby node', { ...lost, copies: { standby } }, 'b'],
])('the new directory of a volume %s', (_title, data, expected) => {
  expect(restoring({ first: {}, data }).places()).toEqual(['a', expected]);
});

test.each<[string, Given, readonly unknown[]]>([
  ['separate claims are spread', { data: lost, wal: lost }, ['a', 'b']],
  ['claims of one pod stay together', { first: {}, data: usedWith('wal'), wal: lost }, ['a', 'a', 'a']],
  ['claims of one placement group stay together', { data: grouped, wal: grouped }, ['a', 'a']],
  [
    'a claim prefers its direct companion',
    { data: usedWith('wal'), wal: { ...usedWith('log'), nodeName: 'b' }, log: {} },
    ['b', 'b', 'a'],
  ],
  ['a claim joins its companion', { data: usedWith('wal'), wal: { nodeName: 'b' } }, ['b', 'b']],
  [
    'a staged claim does not wait',
    { data: { ...lost, ...stagedOn('b') }, wal: { ...usedWith('data'), nodeName: 'connected' } },
    ['b', 'waiting'],
  ],
  [
    'a claim does not follow one that is staged',
    { data: { ...usedWith('wal'), ...stagedOn('b') }, wal: { nodeName: 'connected' } },
    ['b', 'waiting'],
  ],
])('%s', (_title, given, expected) => {
  expect(restoring(given).places()).toEqual(expected);
});

test('a claim joins the other claim of its pod', () => {
  const { cluster, places } = restoring({ data: lost, wal: { nodeName: 'b' } });
  cluster.addPod('db', { spec: { nodeName: undefined } }, ['data', 'wal']);
  expect(places()).toEqual(['b', 'b']);
});

test('claims share the only usable node, and cannot be placed without one', () => {
  const { cluster, places } = restoring({ data: lost, wal: lost });
  for (const name of ['a', 'b']) cluster.delete('nodes', name);
  expect(places()).toEqual(['c', 'c']);
  cluster.delete('nodes', 'c');
  expect(places()).toEqual(['impossible', 'impossible']);
});

function relocated(data: GivenMember, nodeName: string) {
  const { cluster, members } = restoring({ data });
  cluster.connect('a');
  cluster.apply({ writes: members.flatMap((each) => relocation(each, { nodeName, directory }, cluster, cluster.now)) });
  const volume = cluster.volume() ?? expect.unreachable();
  const expires = volumeHistoryOf(volume).former?.[0]?.isReplaced;
  return { nodeName: localVolumeLocation(volume)?.nodeName, expires, copies: cluster.copies() };
}

test('the old directory expires only if the user asked to replace it on its own node', () => {
  expect(relocated({}, 'a').expires).toBe(true);
  expect(relocated({ source: { replaces: '' } }, 'a').expires).toBe(false);
  expect(relocated(lost, 'b')).toMatchObject({ nodeName: 'b', expires: false });
  expect(relocated({}, 'gone').nodeName).toBe('a');
});

test('a switch to another node ends a move, and keeps the standby copy', () => {
  const left = { nodeName: 'b', directory: 'left' };
  const copies = { ...moveIn('Copying'), standby, obsolete: [left] };
  expect(relocated({ copies }, 'a').copies).toEqual(copies);
  expect(relocated({ copies }, 'c').copies).toEqual({
    standby,
    obsolete: [left, { nodeName: 'b', directory: 'moved' }],
  });
  expect(relocated({ ...lost, copies }, 'c').copies).toEqual({ standby, obsolete: [left] });
});

test('a restore on another node ends the request for a move', () => {
  const metadata = { annotations: { [moveToAnnotation]: 'b' } };
  const { cluster, members } = restoring({ data: { ...lost, claim: { metadata } } });
  const [member = expect.unreachable()] = members;
  cluster.apply({ writes: relocation(member, { nodeName: 'b', directory }, cluster, cluster.now) });
  const claim = cluster.of(resources.persistentVolumeClaims).get('default/data');
  expect(claim?.status?.conditions).toMatchObject([{ reason: 'Superseded' }]);
});
