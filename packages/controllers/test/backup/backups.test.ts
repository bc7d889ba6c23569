import { resources, type Stored } from '@berth/api';
import type { Backup, BackupVolume, TaskReport } from '@berth/api/backup';
import { withVolumeCopies } from '@berth/api/volume-copy';
import { beforeEach, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import {
  backupControllers,
  backupTaskSource,
  claimsToBackUp,
  type TargetResult,
  type TargetTask,
  targetTasks,
  withTargetResult,
} from '../../src/index.ts';

const { resource } = resources.backups;
const schedules = resources.backupSchedules.resource;
const copy = { snapshot: 'abcdef01', bytes: 5, files: 1, isConsistent: true };
let cluster: FakeCluster;
let loops: Loops;
/** By the kind of a node's task and its namespace, or by its target. Other tasks succeed at once. */
let reports: Record<string, TaskReport>;
let targetErrors: Partial<Record<TargetTask['kind'], string>>;
let done: string[];
/** The volumes of the last entry in the target. */
let offered: readonly BackupVolume[];

beforeEach(() => {
  cluster = new FakeCluster();
  cluster.now = { ...cluster.now, wallMs: Date.parse('2026-03-01T10:00:30Z') };
  cluster.create(resources.backupTargets.resource, { metadata: { name: 'default' }, spec: { url: '/backups' } });
  loops = new Loops(cluster, backupControllers);
  [reports, targetErrors, done] = [{}, {}, []];
});

const all = () => cluster.list<Stored<Backup>>(resource);
const first = () => all()[0] as Stored<Backup>;
const states = (backup: Backup = first()) => backup.status?.volumes?.map(({ state }) => state);
const condition = (type: string) => first().status?.conditions?.find((each) => each.type === type);
const csi = (node: string, volumeHandle: string) => ({
  driver: 'folder.berth.dev',
  volumeHandle,
  volumeAttributes: { node },
});

function claim(namespace: string, name = 'data'): void {
  const volumeName = `${namespace}-${name}`;
  const { uid } = cluster.create('persistentvolumeclaims', {
    metadata: { name, namespace },
    spec: { volumeName },
  }).metadata;
  cluster.create('persistentvolumes', {
    metadata: { name: volumeName, annotations: { 'folder.berth.dev/made': '2026-01-01T00:00:00Z' } },
    spec: { claimRef: { uid }, csi: csi('n1', volumeName) },
  });
}

function create(namespace: string, name: string, spec: object = {}, kind = resource): void {
  const scope = namespace === 'kube-system' ? 'Cluster' : 'Namespace';
  cluster.create(kind, { metadata: { name, namespace }, spec: { target: 'default', scope, ...spec } });
  pass(0);
}

function targetResult(backup: Backup, { kind }: TargetTask): TargetResult {
  done.push(kind);
  const error = targetErrors[kind];
  if (error !== undefined) return { error };
  if (kind === 'open') {
    const names = new Set(cluster.all('persistentvolumeclaims').map(({ metadata }) => metadata.namespace ?? ''));
    const volumes = [...names].flatMap((namespace) =>
      claimsToBackUp(cluster, namespace).map(
        ({ claim: { metadata } }): BackupVolume => ({
          namespace,
          claim: metadata.name,
          claimUid: metadata.uid,
          state: 'Waiting',
        }),
      ),
    );
    return { volumes };
  }
  if (kind !== 'store' && kind !== 'interim') return {};
  const copied = (backup.status?.volumes ?? []).filter(({ state }) => state === 'Copied');
  offered = copied;
  return { stored: 'stored', volumes: copied.map((each) => ({ ...each, state: 'Stored' })) };
}

function afterOneTask(backup: Backup): Backup | undefined {
  const [own] = targetTasks(backup);
  if (own !== undefined) return withTargetResult(backup, own.id, targetResult(backup, own), cluster.now.wallMs);
  const sent = backupTaskSource.tasks(backup).map(({ id, task }): [string, TaskReport] => [
    id,
    reports[`${task.kind} ${'repository' in task && task.repository.namespace}`] ??
      reports[backup.spec.target] ?? {
        state: 'done',
        result: [copy, copy],
      },
  ]);
  return backupTaskSource.withReports(backup, backupTaskSource.tasks(backup)[0]?.nodeName ?? '', new Map(sent), 0);
}

/** Advances the time, then runs the controllers, the target and the node until none has anything to do. */
function pass(ms: number): void {
  cluster.advance(ms);
  loops.wakeDue();
  loops.settle();
  const changed = all().flatMap((backup) => afterOneTask(backup) ?? []);
  for (const next of changed) cluster.edit(resource, `${next.metadata.namespace}/${next.metadata.name}`, () => next);
  if (changed.length > 0) pass(0);
  else expect(loops.resyncWrites()).toEqual([]);
}

test('the tables of the servers reach the target as far as they fit, and then leave the status', () => {
  for (const name of ['a', 'b', 'c']) claim('shop', name);
  const volumes = ['a', 'b', 'c'].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  cluster.create('pods', { metadata: { name: 'db', namespace: 'shop' }, spec: { nodeName: 'n1', volumes } });
  const databases = [{ name: 'shop', filled: ['x'.repeat(300_000)], others: [] }];
  const servers = JSON.stringify([{ service: 'db', kind: 'mysql', directory: '/data', path: '', databases }]);
  reports['backup shop'] = {
    state: 'done',
    result: [servers, servers, '[1]'].map((each) => ({ ...copy, servers: each })),
  };
  create('shop', 'one');
  expect(offered.map((each) => each.servers)).toEqual([servers, expect.stringContaining('too many tables'), undefined]);
  expect([states(), JSON.stringify(first()).includes('"servers"')]).toEqual([['Stored', 'Stored', 'Stored'], false]);
});

test('the claims of a pod are one task, which keeps its ID under a new leader', () => {
  for (const name of ['data', 'wal']) claim('shop', name);
  const volumes = ['data', 'wal'].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  cluster.create('pods', { metadata: { name: 'db', namespace: 'shop' }, spec: { nodeName: 'n1', volumes } });
  reports['backup shop'] = { state: 'running', text: 'half' };
  create('shop', 'one');
  const tasks = backupTaskSource.tasks(first());
  expect(tasks).toMatchObject([{ nodeName: 'n1', task: { volumes: [{ claim: 'data' }, { claim: 'wal' }] } }]);
  loops.restart();
  pass(1_000);
  expect([backupTaskSource.tasks(first()), first().status?.progress]).toEqual([
    tasks,
    'shop/data: half; shop/wal: half',
  ]);
  reports = {};
  pass(0);
  expect([first().status?.phase, condition('Consistent')?.status]).toEqual(['Completed', 'True']);
});

test('the claims of a pod that waits for its node are one task too', () => {
  for (const name of ['data', 'wal']) claim('shop', name);
  const volumes = ['data', 'wal'].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  cluster.create('pods', { metadata: { name: 'db', namespace: 'shop' }, spec: { volumes } });
  reports['backup shop'] = { state: 'running' };
  create('shop', 'one');
  expect(backupTaskSource.tasks(first())).toMatchObject([{ task: { volumes: [{ claim: 'data' }, { claim: 'wal' }] } }]);
});

test('hooks that hang delay neither the volumes of other namespaces, nor the state, nor the next scheduled backup', () => {
  for (const name of ['a', 'b', 'c', 'shop']) claim(name);
  for (const name of ['a', 'b', 'c']) reports[`backup ${name}`] = { state: 'running' };
  create('kube-system', 'hourly', { schedule: '@hourly', keep: { last: 1 } }, schedules);
  pass(3_600_000);
  expect(states()).toEqual(['Copying', 'Copying', 'Copying', 'Waiting']);
  pass(120_000);
  pass(120_000);
  expect([states()?.[3], condition('Stored')?.reason]).toEqual(['Stored', 'Interim']);
  pass(3_600_000);
  expect(all().map(({ status }) => status?.phase)).toEqual(['Running', 'PartiallyFailed']);
  expect(states(all()[1])).toEqual(['Failed', 'Failed', 'Failed', 'Stored']);
  reports = {};
  pass(0);
  expect(first().status?.phase).toBe('Completed');
});

test('a namespace runs one backup at a time, and slow namespaces give up their slots', () => {
  for (const name of ['a', 'b', 'c']) {
    claim(name);
    reports[`backup ${name}`] = { state: 'running' };
    create(name, 'one');
  }
  create('a', 'two');
  create('shop', 'one');
  expect(all().at(-1)?.status?.phase).toBeUndefined();
  pass(30_000);
  expect(all().map(({ status }) => status?.phase)).toEqual(['Running', undefined, 'Running', 'Running', 'Completed']);
});

test.each([
  [
    { isConsistent: false, inconsistency: 'no space' },
    'False',
    'claim shop/data is not consistent: no space',
    'PartiallyFailed',
  ],
  [{ isConsistent: undefined }, 'Unknown', 'too old to say', 'Completed'],
])('a copy with %j is not called consistent', (result, status, text, phase) => {
  claim('shop');
  reports['backup shop'] = { state: 'done', result: [{ ...copy, ...result }] };
  create('shop', 'one');
  expect(condition('Consistent')).toMatchObject({ status, message: expect.stringContaining(text) });
  expect(all()[0]?.status).toMatchObject({ phase, volumes: [{ state: 'Stored' }] });
  expect(condition('Complete')?.reason).toBe(status === 'False' ? 'Inconsistent' : 'Completed');
});

function relocate(name: string, node: string): void {
  cluster.edit('persistentvolumes', name, (now) => ({
    ...withVolumeCopies(now, {}),
    spec: { ...now.spec, csi: csi(node, name) },
  }));
}

function lock(name: string): void {
  const move = { phase: 'Stopping', target: { nodeName: 'n2', directory: name }, attempt: { id: 'm', startedMs: 0 } };
  cluster.edit('persistentvolumes', name, (now) => withVolumeCopies(now, { move } as never));
}

test('the copy of a volume that moves is repeated on the new node, but only three times', () => {
  claim('shop');
  reports['backup shop'] = { state: 'running' };
  create('shop', 'one');
  const ids = new Set(backupTaskSource.tasks(first()).map(({ id }) => id));
  for (const nodeName of ['n2', 'n1', 'n2']) {
    relocate('shop-data', nodeName);
    pass(5_000);
    expect(backupTaskSource.tasks(first())).toMatchObject([{ nodeName }]);
    for (const { id } of backupTaskSource.tasks(first())) ids.add(id);
  }
  expect(ids.size).toBe(4);
  relocate('shop-data', 'n3');
  reports = {};
  pass(0);
  expect(first().status?.message).toContain('the volume was moved, restored or deleted during the copy');
});

test.each<[string, TaskReport | undefined]>([
  ['begins during a move', undefined],
  ['loses its hook in a move', { state: 'failed', error: 'the container has stopped' }],
  ['loses its pause in a move', { state: 'done', result: [0, 1].map(() => ({ ...copy, isConsistent: false })) }],
])('a backup that %s waits for all claims of the pod, and copies them on the new node', (_title, report) => {
  for (const name of ['data', 'wal']) claim('shop', name);
  const volumes = ['data', 'wal'].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  cluster.create('pods', { metadata: { name: 'db', namespace: 'shop' }, spec: { volumes } });
  reports['backup shop'] = { state: 'running' };
  if (report !== undefined) create('shop', 'one');
  for (const name of ['shop-data', 'shop-wal']) lock(name);
  if (report === undefined) create('shop', 'one');
  else reports['backup shop'] = report;
  pass(5_000);
  reports = {};
  relocate('shop-data', 'n2');
  pass(5_000);
  expect([states(), first().status?.progress]).toEqual([
    ['Prepared', 'Prepared'],
    expect.stringContaining('shop/wal: waiting, because its volume is moving to node n2'),
  ]);
  relocate('shop-wal', 'n2');
  pass(5_000);
  const stored = { node: 'n2', consistency: 'Consistent' };
  expect(first().status).toMatchObject({ phase: 'Completed', volumes: [stored, stored] });
});

test('a backup does not wait for a move without limit', () => {
  claim('shop');
  lock('shop-data');
  create('shop', 'one');
  pass(30 * 60_000);
  expect(first().status?.message).toContain('is moving to node n2, which did not end within 30 minutes');
});

test.each(['shop', 'kube-system'])('a target that hangs does not delay the backups of %s to another', (namespace) => {
  claim('shop');
  cluster.create(resources.backupTargets.resource, { metadata: { name: 'slow' } });
  reports['slow'] = { state: 'running' };
  create(namespace, 'one', { target: 'slow' });
  create(namespace, 'two');
  expect(all().map(({ status }) => status?.phase)).toEqual(['Running', 'Completed']);
});

test('a schedule does not count an inconsistent backup as a success', () => {
  claim('shop');
  reports['backup shop'] = { state: 'done', result: [{ ...copy, isConsistent: false, inconsistency: 'no space' }] };
  create('shop', 'hourly', { schedule: '@hourly', keep: { last: 1 } }, schedules);
  pass(3_600_000);
  const { status } = cluster.at(schedules, 'shop/hourly');
  expect(status).toMatchObject({ conditions: [{ status: 'False', reason: 'Inconsistent' }] });
  expect(status).not.toHaveProperty('lastSuccessfulTime');
});

test('a schedule that verifies counts only a verified backup as a success', () => {
  claim('shop');
  reports['verify shop'] = { state: 'failed', error: 'damaged' };
  create('shop', 'hourly', { schedule: '@hourly', keep: { last: 1 }, verify: true }, schedules);
  pass(5 * 3_600_000);
  expect(all().map(({ status }) => status?.warning)).toEqual([
    'the verification failed for claim shop/data: node n1: damaged',
  ]);
  expect(cluster.at(schedules, 'shop/hourly').status).not.toHaveProperty('lastSuccessfulTime');
  reports = {};
  pass(3_600_000);
  expect(cluster.at(schedules, 'shop/hourly').status).toMatchObject({
    lastSuccessfulTime: '2026-03-01T16:00:30Z',
    conditions: [{ status: 'True' }],
  });
});

test('nothing expires after a backup whose objects cannot be read', () => {
  targetErrors.verify = 'damaged';
  create('shop', 'one', { verify: true });
  expect([done, condition('Verified')?.status]).toEqual([['open', 'store', 'verify'], 'False']);
});

test('a schedule keeps the objects of its three newest failures, and a suspended one creates none', () => {
  create('shop', 'hourly', { schedule: '@hourly', keep: { last: 1 } }, schedules);
  create('shop', 'off', { schedule: '@hourly', keep: { last: 1 }, suspend: true }, schedules);
  pass(3_600_000);
  targetErrors.open = 'unreachable';
  for (let hour = 0; hour < 5; hour += 1) pass(3_600_000);
  expect(all().map(({ metadata }) => metadata.name)).toEqual(
    [11, 14, 15, 16].map((hour) => `hourly-20260301-${hour}0030`),
  );
});

test.each([
  [1, 'Completed'],
  [3, 'Failed'],
])('a backup that older leaders started %i times ends as %s', (attempts, phase) => {
  create('shop', 'one');
  cluster.edit(resource, 'shop/one', (now) => ({ ...now, status: { phase: 'Running', attempts } }));
  pass(0);
  expect(first().status).toMatchObject({ phase, attempts: attempts + 1 });
});

test('a status that names another namespace gives no task', () => {
  create('shop', 'one');
  const volumes = (['Copying', 'Preparing'] as const).map((state) => ({
    namespace: 'bank',
    claim: 'a',
    claimUid: 'u',
    state,
  }));
  const backup: Backup = { ...first(), status: { phase: 'Running', step: 'Copying', volumes } };
  expect([...backupTaskSource.tasks(backup), ...targetTasks(backup)]).toEqual([]);
});

test('a schedule continues after the correction of a clock that was a year ahead', () => {
  const { wallMs } = cluster.now;
  cluster.now = { ...cluster.now, wallMs: wallMs + 365 * 86_400_000 };
  create('shop', 'hourly', { schedule: '@hourly', keep: { last: 1 } }, schedules);
  pass(3_600_000);
  cluster.now = { ...cluster.now, wallMs };
  loops.restart();
  for (const ms of [60_000, 60_000, 3_600_000]) pass(ms);
  expect(all().filter(({ metadata }) => metadata.name.startsWith('hourly-2026'))).toHaveLength(2);
});
