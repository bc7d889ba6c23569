// Requires: root, restic, rsync

import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { eventually } from '@berth/testing';
import { afterAll, expect, test } from 'vitest';
import { ClusterNames } from '../../src/help/cluster-names.ts';
import { rollBackData } from '../../src/stack/data-rollback.ts';
import { deploy } from '../../src/stack/deploy.ts';
import { rollBackStack } from '../../src/stack/stack-rollback.ts';
import { showStack } from '../../src/stack/stack-tables.ts';
import { DataCluster, rowsIn } from './data-cluster.ts';
import { projectOf, stackCommand, waiting } from './stack-team.ts';
import { commandIn, Team } from './team.ts';

const cluster = await DataCluster.open(['n1']);
afterAll(() => cluster[Symbol.asyncDispose]());

const server = 'restart: always, healthcheck: {test: "true"}';
const filesOf = (team: Team): string => join(cluster.path(team.name), 'files');
const rowsOf = (team: Team) =>
  [
    ...cluster
      .running(team.name)
      .flatMap(({ paths }) => paths)
      .slice(0, 2),
    filesOf(team),
  ].map(rowsIn);
const snapshotsOf = async (team: Team) =>
  (await team.read<{ items: object[] }>(`/apis/snapshot.storage.k8s.io/v1/namespaces/${team.name}/volumesnapshots`))
    .items;

/** The migration of the tag `bad` damages the data and never ends. */
function deployTag(team: Team, tag: string, options: object = {}, top = ''): Promise<string> {
  const text = `${top}
volumes: {data: {}, wal: {}}
services:
  db:
    {image: "db:1", ${server}, x-berth-backup: {/cache: false}, volumes: ["data:/data", "wal:/wal", "./files:/files", "./cache:/cache"]}
  migrate: {image: "${tag === 'bad' ? 'migration' : 'once'}:${tag}", restart: "no", depends_on: [db]}
  web: {image: "app:${tag}", ${server}, depends_on: {migrate: {condition: service_completed_successfully}}}
  report: {image: "once:${tag === 'bad' ? 1 : tag}", x-berth-schedule: "0 0 29 2 *"}
  ${tag === 'bad' ? `worker: {image: "worker:bad", ${server}}` : ''}`;
  return stackCommand(team, async (context) =>
    deploy(context, await projectOf(team, context, text), {
      ...waiting,
      wait: tag !== 'bad',
      snapshot: true,
      ...options,
    }),
  );
}

/** As a user does who has seen the damage: only a cancel ends a running migration. */
async function rollBack(team: Team, options: object = {}, stopAt?: RegExp): Promise<string> {
  await team.succeed(`berth stack cancel ${team.name}`);
  return await stackCommand(team, (context) => rollBackData(context, { ...waiting, yes: true, ...options }), stopAt);
}

async function serving(): Promise<Team> {
  const team = await Team.create(cluster);
  await team.patch(team.core, { metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } } });
  await mkdir(filesOf(team), { recursive: true });
  expect(await deployTag(team, '1', { snapshot: false }, 'x-berth-snapshots: false')).toMatch(/exit 0$/);
  const [data = '', wal = ''] = cluster.running(team.name).flatMap(({ paths }) => paths);
  for (const [rows, path] of Object.entries({ precious: data, wal, files: filesOf(team) }))
    await writeFile(join(path, 'rows'), rows);
  return team;
}

async function damaged(): Promise<Team> {
  const team = await serving();
  expect(await deployTag(team, 'bad')).toMatch(/has claim data, claim wal, \S+\/files\n.*exit 0$/s);
  await eventually(async () => expect(team.state()).toContain('migration:bad worker:bad on damaged'));
  await writeFile(join(filesOf(team), 'rows'), 'later');
  return team;
}

test('deleted snapshots leave no files', async () => {
  const team = await serving();
  const directories = async () =>
    (await readdir(cluster.path('n1/volumes'))).filter((name) => name.startsWith('.snapshot-'));
  await deployTag(team, '1');
  expect(await directories()).toHaveLength(2);
  await team.succeed(`berth stack rm ${team.name} --volumes`);
  await eventually(async () => expect(await directories()).toEqual([]));
});

test.concurrent('the record of a finished restore does not keep the namespace of a removed stack', async () => {
  const team = await damaged();
  expect(await rollBack(team)).toMatch(/exit 0$/);
  await team.patch(team.core, { metadata: { labels: { 'berth.dev/stack': team.name } } });
  expect(await team.succeed('berth get restores')).toContain('Completed');
  await cluster.succeed(`berth delete rolebinding/edit -n ${team.name}`);
  expect(await cluster.succeed(`berth stack rm ${team.name} --volumes`)).toContain(`namespace/${team.name} deleted`);
});

test.concurrent('after repeated attempts, code and data return to the state before the first', async () => {
  const team = await damaged();
  // The modelled containers cannot be paused, so they stop writing only without the migration.
  for (const attempt of [2, 3]) {
    await team.succeed(`berth stack cancel ${team.name}`);
    await team.succeed('berth delete job/migrate deployment/worker');
    await team.until('app:1 db:1 on damaged');
    expect(await deployTag(team, 'bad'), `attempt ${attempt}`).toMatch(/exit 0$/);
  }
  expect(await snapshotsOf(team)).toHaveLength(3);
  expect(await rollBack(team, { yes: false })).toMatch(
    /--before 4.*All writes since 20\S+ are set aside.*--accept earlier-data:2, or --yes/s,
  );
  expect(await rollBack(team, { before: 4, dryRun: true })).toContain('release 2 began before these snapshots');
  expect(rowsOf(team)).toEqual(['damaged', 'damaged', 'later']);
  const output = await rollBack(team);
  expect(output).toMatch(/deployment.apps\/worker deleted.*exit 0$/s);
  expect(team.state()).toBe('app:1 db:1 on precious');
  expect(rowsOf(team)).toEqual(['precious', 'wal', 'files']);
  expect(rowsIn(/are in (\S+) on node/.exec(output)?.[1] ?? '')).toBe('later');
  await cluster.succeed(commandIn(output, 'berth volume adopt'));
  await team.until('app:1 db:1 on damaged');
});

test.concurrent('the cluster finishes a rollback whose command was interrupted', async () => {
  const team = await damaged();
  const metadata = { name: 'run', labels: { 'berth.dev/stack': team.name } };
  await team.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata,
    spec: { containers: [{ name: 'c', image: 'run:bad' }] },
  });
  await team.succeed(commandIn(await rollBack(team), 'berth delete pod'));
  await team.untilGone(`${team.core}/pods/run`);
  expect(await rollBack(team, {}, /replaces the data/)).toContain('interrupted');
  expect(await team.succeed(`berth stack watch ${team.name}`)).toContain('the data is restored');
  expect(team.state()).toBe('app:1 db:1 on precious');
  expect(await stackCommand(team, showStack)).not.toContain('restore/');
});

test.concurrent('a rollback of chosen volumes keeps the others', async () => {
  const team = await damaged();
  expect(await rollBack(team, { volume: ['dta'] })).toMatch(/no volume "dta"; expected one of data, wal, \.\/files\n/);
  await team.succeed('berth delete job/migrate deployment/worker');
  await team.until('app:1 db:1 on damaged');
  // The modelled migration has also marked the claims that only pin the directories.
  const [, , ...pins] = cluster.running(team.name).flatMap(({ paths }) => paths);
  for (const path of pins) await rm(join(path, 'rows'), { force: true });
  expect(await rollBack(team, { volume: ['data', 'wal'] })).toMatch(/keep their present data: \.\/files\n.*exit 0$/s);
  expect(rowsOf(team)).toEqual(['precious', 'wal', 'later']);
  await team.write('newer');
  expect(await rollBack(team, { volume: ['files/'] })).toMatch(/exit 0$/);
  expect([team.state(), rowsIn(filesOf(team))]).toEqual(['app:1 db:1 on newer', 'files']);
});

test.concurrent('a backup is restored after a rollback that skipped the migration', async () => {
  const team = await serving();
  await team.backUp();
  await deployTag(team, '2', { snapshot: false });
  expect(await stackCommand(team, (context) => rollBackStack(context, { ...waiting, yes: true }))).toMatch(
    /skipped.*exit 0$/s,
  );
  await writeFile(join(filesOf(team), 'rows'), 'later');
  await team.succeed(`berth backup restore good -n ${team.name} --replace --yes`);
  await eventually(async () => expect(rowsOf(team)).toEqual(['precious', 'wal', 'files']));
});

test.concurrent('a failed snapshot changes nothing, and a rollback needs its snapshots', async () => {
  const team = await serving();
  expect(await rollBack(team)).toMatch(/has no snapshots.*exit 1$/s);
  const directory = team.directory();
  await rename(directory, `${directory}.away`);
  expect(await deployTag(team, 'bad')).toMatch(/nothing was changed: .*the snapshot of .* has failed: .*is missing/);
  expect(await snapshotsOf(team)).toEqual([]);
  expect(await team.succeed(`berth stack history ${team.name}`)).not.toContain('bad');
  await rename(`${directory}.away`, directory);
  // A path that does not exist yet has nothing to save.
  await rm(filesOf(team), { recursive: true });
  const [, name] = /volumesnapshot\/(\S+) has/.exec(await deployTag(team, '2')) ?? [];
  await team.succeed(`berth delete volumesnapshot/${name}`);
  expect(await rollBack(team)).toMatch(/it was deleted.*exit 1$/s);
  await team.until('app:2 db:1 on precious');
});

test.concurrent('the snapshots of an earlier update are restored only if they are named', async () => {
  const team = await serving();
  await deployTag(team, '2');
  await deployTag(team, '3', { snapshot: false }, 'x-berth-snapshots: false');
  expect(await rollBack(team)).toMatch(/has no snapshots.*--data --before 2/s);
  // The rollback changes the schedule before its rollout, which is no sign of another deploy.
  expect(await rollBack(team, { before: 2 })).toMatch(/^(?!.*nothing was pruned).*exit 0$/s);
  expect(team.state()).toBe('app:1 db:1 on precious');
});

test.concurrent('a deploy with snapshots that does not become ready names the rollback of its data', async () => {
  const team = await serving();
  const output = await deployTag(team, 'bad', { wait: true, timeoutSeconds: 2 });
  expect(output).toContain(`run "berth stack rollback ${team.name} -n ${team.name} --data"\nexit 4`);
  expect(await rollBack(team)).toMatch(/exit 0$/);
  expect(team.state()).toBe('app:1 db:1 on precious');
});

test.concurrent("a team completes its stack's services from a context of another namespace", async () => {
  const team = await serving();
  const config = (await readFile(team.kubeconfig, 'utf8')).replace(
    `"namespace":"${team.name}"`,
    '"namespace":"default"',
  );
  const flags = new Map([['--kubeconfig', await cluster.fixture.file(`${team.name}.other`, config)]]);
  using names = new ClusterNames(flags, { devKubeconfig: '', timeoutMs: 120_000 });
  expect(await names.services(team.name)).toContain('web');
});
