import {
  directoryFindingsOf,
  localVolumeLocation,
  resources,
  switchReason,
  volumeAccess,
  volumeHistoryOf,
  withDirectoryFinding,
  withVolumeHistory,
} from '@berth/api';
import { withImage } from '@berth/api/images';
import { volumeCopiesOf, withStandbyInventory, withVolumeCopies } from '@berth/api/volume-copy';
import { beforeEach, describe, expect, test } from 'vitest';
import { waitForNode } from '../../src/volume/claim-wait.ts';
import { CopyingCluster, nodeNames } from '../support/copying-cluster.ts';

let cluster: CopyingCluster;

function start(claims?: readonly string[]): void {
  cluster = new CopyingCluster(claims);
  for (const name of nodeNames)
    cluster.edit('nodes', name, ({ metadata }) => ({
      metadata: { ...metadata, annotations: { 'berth.dev/version': '0.3.0' } },
    }));
  for (const name of cluster.claims) cluster.annotate({ 'standby-interval': '1h', 'failover-after': '30s' }, name);
  cluster.run(8);
}
beforeEach(() => start());

const copy = (claim?: string) => volumeCopiesOf(cluster.volume(claim)).standby?.complete;
const history = () => volumeHistoryOf(cluster.volume());
const podNode = () => cluster.of(resources.pods).get('default/db')?.spec.nodeName;

function report(nodeName: string, fields: object, claim = 'data'): void {
  const volume = cluster.volume(claim);
  const finding = { volume: volume.metadata.uid, directory: copy(claim)?.directory, ...fields } as Parameters<
    typeof withDirectoryFinding
  >[2];
  cluster.edit('persistentvolumes', volume.metadata.name, () => withDirectoryFinding(volume, nodeName, finding));
}

const loseCopy = (claim?: string) => report('b1', { state: 'lost', asOfMs: copy(claim)?.asOfMs }, claim);

describe('a lost standby copy', () => {
  test('is reported, and made again before its interval ends', () => {
    loseCopy();
    cluster.run(1);
    expect(cluster.condition('Standby')).toBe('Unavailable: node b1 has lost the copy, which will be made again');
    cluster.run(8);
    expect([cluster.condition('Standby'), cluster.orphans()]).toEqual([
      expect.stringMatching(/^Consistent.*automatic/),
      [],
    ]);
  });

  test('counts only if its own node reports it about the present copy', () => {
    const { asOfMs = 0 } = copy() ?? {};
    report('c1', { state: 'lost', asOfMs });
    report('b1', { state: 'lost', asOfMs: asOfMs - 1 });
    report('b1', { state: 'lost', asOfMs, volume: 'other' });
    report('b1', { state: 'complete', asOfMs });
    expect(copy()?.isLost).toBeUndefined();
  });

  test.each([
    ['ends a failover that has switched no volume', () => switchReason(volumeAccess(cluster.volume('wal'))), 'a1'],
    ['does not divide a group', () => cluster.nodeOf() === 'b1', 'b1'],
  ])('%s', (_title, isReached, expected) => {
    start(['data', 'wal']);
    cluster.switchOff('a1');
    cluster.advance(40_000);
    for (let steps = 0; steps < 30 && !isReached(); steps += 1) {
      cluster.reconcileStandby(1);
      cluster.runAgent('b1');
      cluster.recordReports('b1');
    }
    expect(isReached()).toBeTruthy();
    loseCopy('wal');
    cluster.run(5);
    expect(copy('wal')?.isLost ?? false).toBe(expected === 'a1');
    expect([cluster.nodeOf(), cluster.nodeOf('wal'), switchReason(volumeAccess(cluster.volume('wal')))]).toEqual([
      expected,
      expected,
      undefined,
    ]);
    report('a1', { state: 'used', directory: 'other', generation: 1 }, 'wal');
    expect(switchReason(volumeAccess(cluster.volume('wal')))).toContain('latest data');
  });
});

const cordon = (unschedulable: boolean) => () => cluster.edit('nodes', 'b1', () => ({ spec: { unschedulable } }));
const answer = () => cluster.forcedReports.clear();

test.each<[string, () => unknown, () => unknown]>([
  ['has lost the copy', loseCopy, () => report('b1', { state: 'complete', asOfMs: copy()?.asOfMs })],
  ['finds a fault', () => cluster.forcedReports.set('check', { state: 'done', result: { fault: 'missing' } }), answer],
  ['cannot check the copy', () => cluster.forcedReports.set('check', { state: 'failed', error: 'EMFILE' }), answer],
  ['does not answer', () => cluster.forcedReports.set('check', { state: 'running' }), answer],
  ['is cordoned', cordon(true), cordon(false)],
])('no failover begins while the target %s', (_title, disturb, repair) => {
  cluster.switchOff('a1');
  disturb();
  cluster.run(60);
  expect([cluster.nodeOf(), switchReason(volumeAccess(cluster.volume()))]).toEqual(['a1', undefined]);
  repair();
  cluster.run(20);
  expect(podNode()).toBe('b1');
});

describe('a failover waits until its pod could start', () => {
  const use = (container: object) =>
    cluster.edit('pods', 'default/db', ({ spec }) => ({
      spec: { ...spec, containers: [{ name: 'db', ...container }] },
    }));
  const store = (node: string, ...names: string[]) => cluster.editStatus('nodes', node, { images: [{ names }] });
  function waits(cause: string, repair: () => unknown): void {
    cluster.switchOff('a1');
    cluster.run(60);
    expect([cluster.nodeOf(), cluster.condition('Standby')]).toEqual(['a1', expect.stringContaining(cause)]);
    repair();
    cluster.run(20);
    expect(cluster.nodeOf()).toBe('b1');
  }

  test('with its host port', () => {
    const ports = [{ containerPort: 80, hostPort: 80 }];
    use({ ports });
    cluster.create('pods', {
      metadata: { name: 'other', namespace: 'blog' },
      spec: { nodeName: 'b1', containers: [{ ports }] },
    });
    waits('host port 80/TCP', () => cluster.editStatus('pods', 'blog/other', { phase: 'Succeeded' }));
  });

  test.each([
    ['no ready node has', { nodes: ['a1'] }, 'no reachable node can supply'],
    ['cannot be copied', { nodes: ['c1'], failures: [{ node: 'b1', message: 'full' }] }, 'could not be copied: full'],
  ])('with a loaded image that %s', (_title, copies, cause) => {
    const { resource } = resources.loadedImages;
    const image = 'berth.local/default/db:1';
    const record = withImage(undefined, { image, architecture: 'unknown', contentId: '0', namespaceUid: '' });
    use({ image });
    cluster.create(resource, { ...record, copies, placement: { pendingNodes: ['b1'] } });
    waits(cause, () =>
      cluster.edit(resource, `default/${record.metadata.name}`, () => ({ copies: { nodes: ['c1'] } })),
    );
  });

  test.each([
    ['db:1', () => store('b1', 'db:1')],
    ['db:2', () => store('a1', 'db:2', 'db@sha256:0')],
    ['berth.local/default/db:1', () => store('b1', 'berth.local/default/db:1')],
  ])('with the image %s, which has no record and no registry', (image, repair) => {
    use({ image });
    store('a1', image);
    waits(`the image ${image}`, repair);
  });
});

test('the target is not asked while no failover is due', () => {
  cluster.annotate({ 'failover-from': 'a1' });
  cluster.run(5);
  expect(cluster.condition('Moving')).toMatch(/^Rejected: node a1 is ready/);
  expect(volumeCopiesOf(cluster.volume()).standby?.targetCheck).toBeUndefined();
});

describe('a record from a switch that the stored volume does not know', () => {
  test('stops the pod, a move and a failover until a directory is adopted, and the other one stays', () => {
    const older = localVolumeLocation(cluster.volume())?.directory;
    const newer = { nodeName: 'b1', directory: copy()?.directory ?? '' };
    const generation = cluster.now.wallMs * 2;
    cluster.annotate({ 'move-to': 'a2' });
    cluster.run(1);
    report('a1', { state: 'abandoned', directory: older, generation });
    report('c1', { state: 'used', generation: 1 });
    expect(history().conflict).toEqual({ generation });
    const repeated = { state: 'abandoned', directory: 'd', volume: cluster.volume().metadata.uid, generation } as const;
    expect(withDirectoryFinding(cluster.volume(), 'a1', repeated)).toBe(cluster.volume());
    for (const nodeName of ['b1', 'c1']) report(nodeName, { state: 'used', generation });
    cluster.run(20);
    cluster.switchOff('a1');
    cluster.run(60);
    expect([podNode(), cluster.nodeOf(), history().conflict?.newer]).toEqual([undefined, 'a1', newer]);
    expect(switchReason(volumeAccess(cluster.volume()))).toContain('may not have its latest data');
    cluster.annotate({ 'move-to': undefined });
    cluster.setReachable('a1', true);
    cluster.nodes.get('b1')?.disk.set(newer.directory, 500);
    cluster.written.set('data', 500);
    cluster.edit('persistentvolumes', 'pv-data', (volume) =>
      withVolumeHistory(volume, { ...history(), adoption: newer }),
    );
    cluster.run(10);
    report('a1', { state: 'abandoned', directory: older, generation });
    expect([podNode(), cluster.orphans(), switchReason(volumeAccess(cluster.volume()))]).toEqual([
      'b1',
      [`a1/${older}`],
      undefined,
    ]);
  });

  test('is also a conflict after later switches, unlike the records of those', () => {
    const generations = Array.from({ length: 10 }, (_, at) => {
      cluster.annotate({ 'move-to': at % 2 === 0 ? 'a2' : 'a1' });
      cluster.run(15);
      return history().generation;
    });
    for (const generation of generations) report('c1', { state: 'used', generation });
    expect([new Set(generations).size, history().conflict]).toEqual([10, undefined]);
    report('a2', { state: 'used', generation: history().generation - 1 });
    expect(history().conflict?.newer?.nodeName).toBe('a2');
  });

  const claim = () => cluster.of(resources.persistentVolumeClaims).get('default/data') ?? expect.unreachable();
  const advice = () => waitForNode(claim(), cluster.volume(), cluster)?.outlook;

  test.each([
    ['a1', -1, undefined],
    ['a1', 0, undefined],
    ['a1', 1, expect.stringMatching(/adopt other .* continues with the latest data/)],
    ['c1', -1, expect.stringMatching(/--node b1 .* keeps the present data, .*adopt other .* before the recovery/)],
  ])('after a failover from a1, on %s and %i ms later', (nodeName, laterMs, expected) => {
    cluster.switchOff('a1');
    cluster.run(60);
    report(nodeName, { state: 'used', directory: 'other', generation: history().generation + laterMs });
    cluster.run(5);
    expect([advice(), podNode()]).toEqual([expected, expected ? undefined : 'b1']);
  });

  test('is a conflict after a failover that a recovered state has repeated', () => {
    cluster.switchOff('a1');
    cluster.edit('persistentvolumes', 'pv-data', (volume) => {
      const { standby } = volumeCopiesOf(volume);
      return withStandbyInventory(
        withVolumeCopies(volume, { standby: standby && { ...standby, isFailingOver: true } }),
        0,
      );
    });
    cluster.run(60);
    report('a1', { state: 'used', directory: 'other', generation: 1 });
    expect([cluster.nodeOf(), history().conflict?.generation]).toEqual(['b1', 1]);
  });

  test('says what a requested adoption waits for', () => {
    report('c1', { state: 'used', generation: 1 });
    const adoption = { nodeName: 'c1', directory: 'other' };
    cluster.edit('persistentvolumes', 'pv-data', (volume) => withVolumeHistory(volume, { ...history(), adoption }));
    expect(advice()).toContain('berth node remove a1');
  });
});

test('an incomplete copy is a conflict only if the volume names it now', () => {
  const finding = { state: 'incomplete', directory: localVolumeLocation(cluster.volume())?.directory, generation: 0 };
  report('b1', finding);
  report('a1', { ...finding, generation: 1 });
  expect(history().conflict).toBeUndefined();
  report('a1', finding);
  expect(history().conflict).toEqual({ generation: 0 });
  report('b1', { state: 'used', generation: 3 });
  report('a1', finding);
  expect(history().conflict?.generation).toBe(3);
});

test('malformed findings are dropped', () => {
  const good = { directory: 'd', volume: 'u', state: 'used', generation: 1 };
  const findings = [null, good, { ...good, directory: 'a b' }, { ...good, generation: '1' }];
  expect([directoryFindingsOf({ findings }), directoryFindingsOf({ findings: 1 })]).toEqual([[good], []]);
});

const provisioned = `pvc-${'0'.repeat(36)}`;
const csi = { driver: 'folder.berth.dev', volumeHandle: provisioned, volumeAttributes: { node: 'a1' } };
const original = {
  apiVersion: 'v1',
  kind: 'PersistentVolume',
  metadata: { name: provisioned, uid: 'new' },
  spec: { csi },
};

test.each([
  ['abandoned', 'a1', provisioned, 0, true],
  ['used', 'b1', provisioned, 0, true],
  ['used', 'a1', provisioned, 0, false],
  ['incomplete', 'a1', provisioned, 0, false],
  ['used', 'b1', 'other', 0, false],
  ['used', 'b1', provisioned, 1, false],
] as const)('the record of an earlier volume: %s on %s in %s, at generation %i', (...row) => {
  const [state, nodeName, directory, generation, isConflict] = row;
  const finding = { state, directory, volume: 'earlier', generation: 0 };
  const after = withDirectoryFinding(withVolumeHistory(original, { generation }), nodeName, finding);
  expect(switchReason(volumeAccess(after)) !== undefined).toBe(isConflict);
});

test('the lost standby copy of an earlier volume does not count', () => {
  const volume = withVolumeCopies(original, volumeCopiesOf(cluster.volume()));
  const finding = { state: 'lost', directory: provisioned, volume: 'earlier', asOfMs: copy()?.asOfMs ?? 0 } as const;
  expect(withDirectoryFinding(volume, 'b1', finding)).toBe(volume);
});
