import { mkdirSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { resources, type Stored } from '@berth/api';
import type { Backup, TaskReport } from '@berth/api/backup';
import { backupControllers, backupTaskSource, targetTasks, withTargetResult } from '@berth/controllers';
import type { Snapshot } from '@berth/restic';
import { temporaryDirectory } from '@berth/testing';
import { messageOf, realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/controllers/fake-cluster.ts';
import { Loops } from '../../../test/support/controllers/loops.ts';
import { entriesOf, type Manifest } from '../src/backup/backup-catalog.ts';
import { BackupContext, type BackupDependencies, type ObjectWriter } from '../src/backup/backup-context.ts';
import { ResticTarget } from '../src/backup/restic-target.ts';

const { resource } = resources.backups;
const done = async (): Promise<void> => undefined;
const copy = { snapshot: 'abcdef01', bytes: 5, files: 1, isConsistent: true };

/** The namespaces have the claims c0, c1 and so on. Each pod uses eight of them. */
function clusterWith(claims: Readonly<Record<string, number>>): FakeCluster {
  const cluster = new FakeCluster();
  const annotations = { 'folder.berth.dev/made': '2026-01-01T00:00:00Z' };
  cluster.create(resources.backupTargets.resource, { metadata: { name: 'default' }, spec: { repositoryId: 'id' } });
  for (const [namespace, length] of Object.entries(claims)) {
    cluster.create('namespaces', { metadata: { name: namespace } });
    const mounts = Array.from({ length }, (_, index) => {
      const [name, volumeName] = [`c${index}`, `${namespace}-${index}`];
      const { uid } = cluster.create('persistentvolumeclaims', {
        metadata: { name, namespace },
        spec: { volumeName },
      }).metadata;
      const csi = { driver: 'folder.berth.dev', volumeHandle: volumeName, volumeAttributes: { node: 'n1' } };
      cluster.create('persistentvolumes', {
        metadata: { name: volumeName, annotations },
        spec: { claimRef: { uid }, csi },
      });
      return { name, persistentVolumeClaim: { claimName: name } };
    });
    for (const [name, volumes] of Map.groupBy(mounts, (_, index) => `p${Math.floor(index / 8)}`))
      cluster.create('pods', { metadata: { name, namespace }, spec: { nodeName: 'n1', volumes } });
  }
  return cluster;
}

/** Has the copy that every node reports, and the last manifest. */
function memoryTarget(uid: string) {
  const snapshots: Snapshot[] = [];
  const catalog = {
    ...{ access: { url: 'catalog' }, check: done, remove: done, restore: done, manifest: '', writesLeft: 1_000 },
    read: async () => catalog.manifest,
    async backup(directory: string, { tags }: { tags: readonly string[] }) {
      if (catalog.writesLeft-- === 0) throw new Error('unreachable');
      catalog.manifest = await readFile(join(directory, 'manifest.json'), 'utf8');
      snapshots[0] = { id: 'entry', timeMs: 0, tags: Object.fromEntries(tags.map((tag) => tag.split('='))) };
    },
  };
  return {
    ...{ name: 'default', catalog, open: done, prepareVolumes: done },
    entries: async () => entriesOf(snapshots, 'default'),
    list: async () => ({ entries: entriesOf(snapshots, 'default'), owners: [{ epoch: 0, generation: 1, afterMs: 0 }] }),
    volumes: (url: string) => ({ access: { url }, snapshots: async () => [{ id: copy.snapshot, tags: { uid } }] }),
  };
}

/** The real controller and the real tasks of the leader, for one backup. */
async function startBackup(claims: Readonly<Record<string, number>>, spec: object = {}, namespace = 'kube-system') {
  const directory = await temporaryDirectory('batches');
  mkdirSync(join(directory.path, 'pki'));
  const cluster = clusterWith(claims);
  const loops = new Loops(cluster, backupControllers);
  const object = { metadata: { name: 'all', namespace }, spec: { target: 'default', scope: 'Cluster', ...spec } };
  const target = memoryTarget(cluster.create(resource, object).metadata.uid);
  const dependencies = { cache: cluster, registry: { kinds: { all: [] } }, dataDir: directory.path, world: realWorld };
  const context = Object.assign(new BackupContext(dependencies as unknown as BackupDependencies), {
    open: () => target,
  });
  const newLeader = () => new ResticTarget(context, { annotate: done } as unknown as ObjectWriter);
  const current = () => cluster.list<Stored<Backup>>(resource)[0] as Stored<Backup>;
  /** By the kind of a task and its first directory. Other tasks succeed. */
  const reports: Record<string, TaskReport> = {};
  const seen = { bytesMax: 0, groups: [] as number[], verified: new Set<string>() };

  async function afterTask(leader: ResticTarget, backup: Stored<Backup>): Promise<Backup | undefined> {
    const [own] = targetTasks(backup);
    if (own !== undefined) {
      seen.bytesMax = Math.max(seen.bytesMax, JSON.stringify(backup).length);
      const result = await leader
        .run(backup, own, new AbortController().signal)
        .catch((error) => ({ error: messageOf(error) }));
      return withTargetResult(backup, own.id, result, cluster.now.wallMs);
    }
    const sent = backupTaskSource.tasks(backup).map(({ id, task }): [string, TaskReport] => {
      const names = task.kind === 'backup' ? task.volumes.map((each) => each.directory) : [];
      if (task.kind === 'verify') seen.verified.add(task.saved);
      const report = reports[`${task.kind} ${task.kind === 'verify' ? task.saved : names[0]}`];
      if (report?.state !== 'running' && task.kind === 'backup') seen.groups.push(names.length);
      return [id, report ?? { state: 'done', result: names.map(() => copy) }];
    });
    return backupTaskSource.withReports(backup, 'n1', new Map(sent), 0);
  }

  /** Advances the time, and lets a new leader work until nothing is left to do. */
  async function run(afterMs = 0) {
    await using leader = newLeader();
    cluster.advance(afterMs);
    loops.wakeDue();
    for (let steps = 0; steps < 10_000; steps += 1) {
      loops.settle();
      const next = await afterTask(leader, current());
      if (next === undefined) return current().status ?? {};
      cluster.edit(resource, `${namespace}/all`, () => next);
    }
    throw new Error('the backup does not end');
  }
  const manifest = () => JSON.parse(target.catalog.manifest) as Manifest;
  return Object.assign(directory, { manifest, reports, run, seen, target });
}

test('10,000 claims are backed up with a small status, and those of a pod are copied together, once', async () => {
  await using backup = await startBackup(Object.fromEntries(Array.from({ length: 50 }, (_, at) => [`team${at}`, 200])));
  expect(await backup.run()).toMatchObject({ phase: 'Completed', message: expect.stringContaining('10000 volumes') });
  expect(backup.seen.bytesMax).toBeLessThan(150_000);
  expect(backup.seen.groups).toEqual(Array(1_250).fill(8));
  expect(new Set(backup.manifest().volumes.map(({ directory }) => directory)).size).toBe(10_000);
  expect(await backup.target.entries()).toMatchObject([{ isComplete: true }]);
});

test('a slow namespace delays no batches of others, and new leaders keep the results of earlier batches', async () => {
  await using backup = await startBackup({ a: 240, b: 112 });
  backup.reports['backup a-0'] = { state: 'running' };
  backup.reports['backup b-0'] = { state: 'failed', error: 'the hook failed' };
  backup.reports['backup b-16'] = { state: 'done', result: Array(8).fill({ ...copy, isConsistent: false }) };
  for (let round = 0; round < 3; round += 1) await backup.run(120_000);
  expect(backup.manifest().volumes).toHaveLength(104);
  delete backup.reports['backup a-0'];
  const { conditions, message, phase, volumes = [] } = await backup.run();
  expect([phase, volumes.length, backup.seen.groups.length]).toEqual(['PartiallyFailed', 16, 44]);
  expect(message).toMatch(/b\/c0 was not backed up: node n1: the hook failed.* 3 more claims; .* 344 volumes/);
  expect(conditions).toContainEqual(expect.objectContaining({ type: 'Consistent', status: 'False' }));
});

test('the verification of a namespace covers every batch, and a failed claim stays failed', async () => {
  await using backup = await startBackup({ a: 240 }, { scope: 'Namespace', verify: true }, 'a');
  backup.reports['backup a-0'] = { state: 'failed', error: 'the hook failed' };
  expect(await backup.run()).toMatchObject({ phase: 'PartiallyFailed', verifiedAt: expect.any(String) });
  expect(backup.seen.verified.size).toBe(232);
});

test('a damaged copy in the first batch fails the verification', async () => {
  await using backup = await startBackup({ a: 240 }, { verify: true });
  backup.reports['verify a-0'] = { state: 'failed', error: 'damaged' };
  expect((await backup.run()).warning).toContain('claim a/c0: node n1: damaged');
});

test('if a batch cannot be stored, the backup ends with what it has and names the cause', async () => {
  await using backup = await startBackup({ a: 240 });
  backup.target.catalog.writesLeft = 1;
  const message = expect.stringMatching(/an earlier batch could not be stored: unreachable.* 112 volumes/);
  expect(await backup.run()).toMatchObject({ phase: 'PartiallyFailed', message });
});
