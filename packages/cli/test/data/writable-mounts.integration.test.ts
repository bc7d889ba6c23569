// Requires: root, restic, rsync

import { once } from 'node:events';
import { mkdir, readdir, readFile, readlink, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { rollBackData } from '../../src/stack/data-rollback.ts';
import { deploy } from '../../src/stack/deploy.ts';
import { DataCluster } from './data-cluster.ts';
import { projectOf, stackCommand, waiting } from './stack-team.ts';
import { Team } from './team.ts';

const cluster = await DataCluster.open(['n1']);
afterAll(() => cluster[Symbol.asyncDispose]());

/** A team whose service `db` has a named volume and other mounts. Relative paths are in its project directory. */
async function givenStack(files: readonly string[]) {
  const team = await Team.create(cluster);
  await team.patch(team.core, { metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } } });
  const at = (name: string): string => join(cluster.path(team.name), name);
  const write = async (text: string): Promise<void> => {
    for (const name of files) await mkdir(dirname(at(name)), { recursive: true }).then(() => writeFile(at(name), text));
  };
  await mkdir(at(''));
  await write('saved');
  const deployWith = async (mounts: readonly string[], keys = '', options: object = {}, top = ''): Promise<string> => {
    const volumes = JSON.stringify(['data:/data', ...mounts]);
    const text = `${top}\nvolumes: {data: {}}\nservices: {db: {image: "db:1", restart: always, volumes: ${volumes}, ${keys}}}`;
    const said = await stackCommand(team, async (context) =>
      deploy(context, await projectOf(team, context, text), { ...waiting, yes: true, ...options }),
    );
    expect(said).toMatch(/exit 0$/);
    return said;
  };
  const contents = () => Promise.all(files.map((name) => readFile(at(name), 'utf8')));
  const backup = (words: string) => team.run(`berth backup ${words} -n ${team.name}`);
  return { at, backup, contents, deployWith, team, write };
}

test('a file, a linked disk and an absolute path return from a backup and from a snapshot', async () => {
  const { at, backup, contents, deployWith, team, write } = await givenStack(['orders.db', '../media/a']);
  await cluster.mountDisk(at('../disk'));
  await symlink(at('../disk'), at('linked'));
  const rows = at('linked/rows');
  await writeFile(rows, 'saved');
  const mounts = ['./orders.db:/orders.db', './linked:/linked', `${at('../media')}:/media`, `${at('../control')}:/c`];
  await deployWith(mounts);
  // The deploy has not seen this socket, so only the node can tell that it holds no data.
  await using server = createServer().listen(at('../control'));
  await once(server, 'listening');
  expect(await backup('create good')).toMatch(
    /completed: .* 1 volume and \S+media, \S+linked, \S+orders.db \(.*exit 0$/s,
  );
  expect(await backup('verify good')).toMatch(/✓ file \S+orders.db.*is valid/s);
  expect(await backup(`fetch good ${team.name} db /orders.db --to ${at('../fetched')}`)).toMatch(/exit 0$/);
  expect(await readFile(at('../fetched/orders.db'), 'utf8')).toBe('saved');
  const expectRestored = async (restore: () => Promise<string>): Promise<void> => {
    await Promise.all([write('later'), writeFile(rows, 'later')]);
    const said = await restore();
    expect(said).toMatch(/exit 0$/);
    expect([...(await contents()), await readFile(rows, 'utf8')]).toEqual(['saved', 'saved', 'saved']);
    expect(await readFile(/\S+orders\.db\.before-restore-\w{8}/.exec(said)?.[0] ?? '', 'utf8')).toBe('later');
    expect([await readlink(at('linked')), (await stat(at('../control'))).isSocket()]).toEqual([at('../disk'), true]);
  };
  await expectRestored(() => backup('restore good --replace --yes'));
  await deployWith(mounts, 'environment: {A: b}', { snapshot: true });
  await expectRestored(() => stackCommand(team, (context) => rollBackData(context, { ...waiting, yes: true })));
});

test('the project directory is restored around its user, and an excluded mount in it stays as it is', async () => {
  const { at, backup, contents, deployWith, team, write } = await givenStack(['code', 'data/rows', 'cache/a']);
  await deployWith(['.:/app', './data:/rows', './cache:/cache'], 'x-berth-backup: {/cache: false}');
  expect(await backup('create good')).toMatch(/exit 0$/);
  expect(await backup(`files good ${team.name} db /app/cache`)).toContain('The directory was empty');
  const { ino } = await stat(at(''));
  await write('later');
  expect(await backup('restore good --replace --yes')).toMatch(/exit 0$/);
  expect([await contents(), (await stat(at(''))).ino]).toEqual([['saved', 'saved', 'later'], ino]);
  expect(await readdir(at(''))).toEqual(['cache', 'code', 'compose.yaml', 'data']);
});

test('a path that cannot be captured makes the backup partial and fails its proof, until its remedy is followed', async () => {
  const { at, backup, deployWith, team } = await givenStack(['code', '../elsewhere/rows', '../lost/a']);
  await symlink(at('../elsewhere'), at('data'));
  const lost = `${at('../lost')}:/lost`;
  await deployWith(['.:/app', './data:/rows', lost]);
  await team.write('precious');
  await rm(at('../lost'), { recursive: true });
  const said = await backup('create partial');
  expect(said).toMatch(/is incomplete: stored the objects and 1 volume and .*exit 1$/s);
  expect(said).toContain(`If it is yours, mount ${at('../elsewhere')} instead`);
  expect(said).toMatch(/lost \(service db .* it is missing.* "x-berth-backup: {\/lost: false}" to the service db/);
  expect(await backup('list')).toContain('PartiallyFailed');
  for (const flags of ['', ' --start'])
    expect(await backup(`verify partial${flags}`)).toMatch(
      /data \(service db of the stack \S+ is not backed up.*exit 1$/s,
    );
  expect(await backup(`files partial ${team.name} db /data`)).toContain('/data/rows');
  await deployWith(['.:/app', `${at('../elsewhere')}:/rows`, lost], 'x-berth-backup: {/lost: false}');
  expect(await backup('create whole')).toMatch(/completed: .*elsewhere.*exit 0$/s);
});

test('the backups of a schedule are partial while a service that is not pinned writes to its node', async () => {
  const { backup, deployWith, team } = await givenStack(['files/a']);
  const remedy = 'add "x-berth-backup: {/files: false}" to the service db, and deploy';
  expect(await deployWith(['./files:/files'], 'x-berth-pin: false', {}, 'x-berth-snapshots: false')).toContain(remedy);
  await team.apply({ apiVersion: 'berth.dev/v1', kind: 'Backup', metadata: { name: 'unattended' }, spec: {} });
  expect(await team.problem('BackupFailed')).toContain(remedy);
  const excluded = 'x-berth-pin: false, x-berth-backup: {/files: false}';
  expect(await deployWith(['./files:/files'], excluded)).not.toContain('not backed up');
  expect(await backup('create whole')).toMatch(/exit 0$/);
});

test('a deploy ends with the data that has no backup, until the file declares it disposable', async () => {
  const { deployWith, team } = await givenStack(['orders.db']);
  const warning = /Warning: the data of data, \.\/orders\.db has no recent backup on another disk\. .*\nexit 0$/;
  expect(await deployWith(['./orders.db:/db'])).toMatch(warning);
  expect(await team.run(`berth stack ps ${team.name}`)).toContain('has no recent backup');
  expect(await team.run('berth status')).toMatch(/has no recent backup.*exit 1$/s);
  const keys = 'x-berth-backup: {/data: false, /db: false}';
  expect(await deployWith(['./orders.db:/db'], keys)).not.toContain('no recent backup');
  expect(await team.problems('BackupMissing')).toBe('');
});

test('a target on the disk of the volumes is named as such', async () => {
  const command = `berth backup target set ${cluster.path('target')} --password-file ${cluster.path('password')}`;
  expect(await cluster.succeed(command)).toContain('is not on another disk than the volumes of n1');
});
