// Requires: root, restic, rsync

import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { eventually } from '@berth/testing';
import { afterAll, expect, test } from 'vitest';
import { rollBackData } from '../../src/stack/data-rollback.ts';
import { deploy } from '../../src/stack/deploy.ts';
import { DataCluster } from './data-cluster.ts';
import { projectOf, stackCommand, waiting } from './stack-team.ts';
import { Team } from './team.ts';

// The tests share one node, and depend on their order.

const cluster = await DataCluster.open(['n1']);
afterAll(() => cluster[Symbol.asyncDispose]());
const team = await Team.create(cluster);
await team.patch(team.core, { metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } } });
await mkdir(join(cluster.path(team.name), 'files'), { recursive: true });

const upload = join(cluster.path(team.name), 'files', 'upload');
const server = 'restart: always, healthcheck: {test: "true"}';

function deployTag(tag: string, { top = '' } = {}): Promise<string> {
  const text = `${top}
volumes: {data: {}}
services:
  db: {image: "db:1", ${server}, volumes: ["data:/data", "./files:/files"]}
  migrate: {image: "once:${tag}", restart: "no", depends_on: [db]}
  web: {image: "web:${tag}", ${server}, depends_on: {migrate: {condition: service_completed_successfully}}}`;
  return stackCommand(team, async (context) => deploy(context, await projectOf(team, context, text), waiting));
}

async function report(hasReflinks: boolean, freeGiB: number): Promise<void> {
  const facts = {
    kind: 'Disk',
    type: 'xfs',
    hasReflinks,
    totalBytes: 80 * 2 ** 30,
    freeBytes: freeGiB * 2 ** 30,
  } as const;
  cluster.fileSystem.facts = facts;
  await eventually(
    async () => expect(await cluster.run('berth node storage n1')).toContain(`reflinks; ${freeGiB}`),
    200,
  );
}

const snapshots = async () =>
  (await team.read<{ items: object[] }>(`/apis/snapshot.storage.k8s.io/v1/namespaces/${team.name}/volumesnapshots`))
    .items;
const rollBack = () => stackCommand(team, (context) => rollBackData(context, { ...waiting, yes: true }));

test('a first deploy saves what its host directory already has', async () => {
  await report(false, 50);
  expect(await deployTag('1')).toMatch(/volumesnapshot\/\S+ has .*\/files\n.*exit 0$/s);
});

test('a migration is undone without reflinks, with its host directory, although nobody has asked for snapshots', async () => {
  await team.write('precious');
  await writeFile(upload, 'precious');
  expect(await deployTag('2')).toMatch(/volumesnapshot\/\S+ has claim data, \S+\/files\n.*exit 0$/s);
  await team.write('damaged');
  await rm(upload);
  expect(await rollBack()).toMatch(/exit 0$/);
  await team.until('db:1 web:1 on precious');
  expect(await readFile(upload, 'utf8')).toBe('precious');
});

test('a snapshot that keeps failing stops the release, until the file accepts that it has none', async () => {
  const directory = team.directory();
  await rename(directory, `${directory}.away`);
  const output = await deployTag('3');
  await rename(`${directory}.away`, directory);
  expect(output).toMatch(/attempt 4 of 5.*nothing was changed.*add "x-berth-snapshots: false"[^\n]*\nexit 1$/s);
  expect(await team.run('berth get jobs -o json')).not.toContain('once:3');
  expect(await deployTag('3', { top: 'x-berth-snapshots: false' })).not.toMatch(/snapshot|exit 1/);
});

test('a node that is short of space thins the sets, and gives up the last one only when it is full', async () => {
  expect(await snapshots()).toHaveLength(2);
  await report(false, 7);
  await eventually(async () => expect(await snapshots()).toHaveLength(1), 200);
  await report(false, 3);
  await eventually(async () => expect(await snapshots()).toHaveLength(0), 200);
});
