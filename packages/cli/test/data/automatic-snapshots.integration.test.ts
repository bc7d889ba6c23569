// Requires: root, restic, rsync

import { mkdir } from 'node:fs/promises';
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

const server = 'restart: always, healthcheck: {test: "true"}';

function deployTag(tag: string, { top = '', ...options }: { top?: string; snapshot?: boolean } = {}): Promise<string> {
  const text = `${top}
volumes: {data: {}}
services:
  db: {image: "db:1", ${server}, volumes: ["data:/data", "./files:/files"]}
  migrate: {image: "once:${tag}", restart: "no", depends_on: [db]}
  web: {image: "web:${tag}", ${server}, depends_on: {migrate: {condition: service_completed_successfully}}}`;
  return stackCommand(team, async (context) =>
    deploy(context, await projectOf(team, context, text), { ...waiting, ...options }),
  );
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

test('without reflinks, a release takes no snapshot by itself', async () => {
  await report(false, 50);
  await deployTag('1');
  await team.write('precious');
  expect(await deployTag('2')).not.toMatch(/snapshot|exit 1/);
});

test('with reflinks, a migration is undone although nobody has asked for snapshots', async () => {
  await report(true, 40);
  expect(await deployTag('3')).toMatch(
    /volumesnapshot\/\S+ has claim data\n.*the snapshots lack \S+\/files, .*exit 0$/s,
  );
  await team.write('damaged');
  expect(await rollBack()).toMatch(/not in the snapshots, and stay as they are: \S+\/files.*exit 0$/s);
  await team.until('db:1 web:2 on precious');
});

test('a file turns them off', async () => {
  expect(await deployTag('4', { top: 'x-berth-snapshots: false' })).not.toMatch(/snapshot|exit 1/);
});

test('a node that is short of space loses the automatic snapshots, keeps the others, and gets no new ones', async () => {
  await deployTag('5', { snapshot: true });
  expect(await snapshots()).toHaveLength(2);
  await report(true, 7);
  await eventually(async () => expect(await snapshots()).toHaveLength(1), 200);
  expect(await deployTag('6')).toMatch(/has no snapshots.*claim data is short of space.*exit 0$/s);
  expect(await stackCommand(team, (context) => rollBackData(context, { ...waiting, dryRun: true }))).toMatch(
    /has no snapshots.*--data --before 6/s,
  );
});
