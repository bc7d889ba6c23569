// Requires: root, restic, rsync

import { randomBytes } from 'node:crypto';
import { mkdir, readdir, readFile, readlink, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { ApiClient } from '../../src/client/api-client.ts';
import { loadKubeconfig } from '../../src/client/kubeconfig.ts';
import { deploy } from '../../src/stack/deploy.ts';
import { DataCluster } from './data-cluster.ts';
import { projectOf, stackCommand, waiting } from './stack-team.ts';
import { Team } from './team.ts';

const cluster = await DataCluster.open(['n1']);
afterAll(() => cluster[Symbol.asyncDispose]());

const team = await Team.create(cluster);
const enforce = (level: string) =>
  team.patch(team.core, { metadata: { labels: { 'pod-security.kubernetes.io/enforce': level } } });
const composeFile = `volumes: {data: {}}
services:
  my_db:
    image: db:1
    restart: always
    healthcheck: {test: "true"}
    x-berth-backup: {/srv/cache: false}
    volumes: ["data:/srv/data", "./files:/srv/data/files", "./cache:/srv/cache"]`;
const large = randomBytes(300_000);
const longName = `größe-${'x'.repeat(120)}`;

await enforce('privileged');
await mkdir(cluster.path(`${team.name}/files`), { recursive: true });
expect(
  await stackCommand(team, async (context) => deploy(context, await projectOf(team, context, composeFile), waiting)),
).toMatch(/exit 0$/);
const reports = join(team.directory(), 'übersicht');
await mkdir(join(reports, '2026'), { recursive: true });
await writeFile(join(reports, '2026', longName), large);
await writeFile(join(reports, 'red\u001b[31m'), '');
await symlink(cluster.path('password'), join(reports, 'link'));
await writeFile(cluster.path(`${team.name}/files/note`), 'of the host');
await team.write('precious');
await team.backUp();
await team.write('later');

const command = (verb: string, rest: string): string => `berth backup ${verb} good ${team.name} my_db ${rest}`.trim();

test('the files of a service are listed by their paths in its container', async () => {
  expect(await team.succeed(command('files', ''))).toMatch(/PATH\n.* \/srv\/data\n.* \/srv\/data\/files\nexit 0$/);
  expect(await team.succeed(command('files', '/srv/data/'))).toMatch(/^file +8 B +\S+Z +\/srv\/data\/rows$/m);
  const listed = await team.succeed(command('files', '/srv/data/übersicht'));
  expect(listed).toContain('/srv/data/übersicht/red\\x1b[31m');
  expect(listed).not.toContain(longName);
});

test('latest names the newest backup', async () => {
  expect(await team.succeed(command('files', '/srv/data').replace('good', 'latest'))).toContain('/srv/data/rows');
});

test('a file, a directory and a file of a bind mount are fetched, and the volume keeps its data', async () => {
  const to = cluster.path('fetched');
  for (const path of ['rows', 'übersicht', 'files/note'])
    await team.succeed(command('fetch', `/srv/data/${path} --to ${to}`));
  expect(await readdir(to)).toEqual(['note', 'rows', 'übersicht']);
  expect(await readFile(join(to, 'rows'), 'utf8')).toBe('precious');
  expect(await readFile(join(to, 'note'), 'utf8')).toBe('of the host');
  expect(large.equals(await readFile(join(to, 'übersicht/2026', longName)))).toBe(true);
  expect(await readlink(join(to, 'übersicht/link'))).toBe(cluster.path('password'));
  const modes = await Promise.all(['.', 'übersicht', 'rows'].map(async (name) => (await stat(join(to, name))).mode));
  expect(modes.map((mode) => mode & 0o777)).toEqual([0o700, 0o777 & ~process.umask(), 0o666 & ~process.umask()]);
  expect(await team.succeed(command('fetch', `/srv/data --to ${to}`))).toContain('lacks /srv/data/files');
  expect(team.state()).toBe('db:1 on later');
});

test('a fetch overwrites nothing, and does not write through a link', async () => {
  const to = cluster.path('taken');
  await mkdir(to);
  await symlink(cluster.path('absent'), join(to, 'rows'));
  expect(await team.run(command('fetch', `/srv/data/rows --to ${to}`))).toMatch(/overwrites nothing.*exit 1$/s);
  await expect(stat(cluster.path('absent'))).rejects.toThrow('ENOENT');
});

test.each([
  [command('files', '/srv/cache'), 'it includes only /srv/data, /srv/data/files'],
  [command('files', '/srv/data/../../etc'), 'no files at /etc'],
  [command('files', '/srv/data/none'), 'no file or directory /srv/data/none'],
  [command('files', 'rows'), 'expected an absolute path'],
  [command('files', '').replace('my_db', 'web'), 'the stack had my-db'],
  [command('fetch', '/srv'), 'fetch /srv/data or /srv/data/files'],
  [command('fetch', '/srv/data/übersicht/link'), 'is a link'],
])('%s is refused', async (line, message) => {
  const output = await team.run(line);
  expect(output).toContain(message);
  expect(output).toMatch(/exit 1$/);
});

test('a user who may not restore the data may neither list nor download it', async () => {
  const other = await Team.create(cluster);
  const line = command('files', `/srv/data -n ${team.name}`);
  expect(await other.run(line)).toMatch(/storedbackups\/restore.*exit 1$/s);
  const post = (plural: string, fields: object) =>
    cluster.fixture.client.json({
      method: 'POST',
      path: `/apis/rbac.authorization.k8s.io/v1/namespaces/${team.name}/${plural}`,
      body: { metadata: { name: other.name }, ...fields },
    });
  await post('roles', {
    rules: [{ apiGroups: ['berth.dev'], resources: ['storedbackups/restore'], verbs: ['create'] }],
  });
  await post('rolebindings', {
    roleRef: { kind: 'Role', name: other.name },
    subjects: [{ kind: 'ServiceAccount', name: 'default', namespace: other.name }],
  });
  await expect.poll(() => other.run(line)).toMatch(/may not create restores.*exit 1$/s);
  using client = new ApiClient(loadKubeconfig(other.kubeconfig));
  const query = { files: 'download', stack: team.name, service: 'my-db', path: '/srv/data/rows' };
  const path = `/apis/berth.dev/v1/namespaces/${team.name}/storedbackups/good/restore`;
  await expect(client.text({ method: 'POST', path, query })).rejects.toThrow('may not create restores');
  await enforce('baseline');
  expect(await team.run(command('files', '/srv/data/files'))).toMatch(/may not mount.*exit 1$/s);
});

test('a fetch from a damaged repository fails, and leaves no file', async () => {
  const packs = cluster.path(`target/volumes/${team.name}/data`);
  for (const name of await readdir(packs, { recursive: true }))
    if ((await stat(join(packs, name))).size > large.length) await rm(join(packs, name));
  const to = cluster.path('damaged');
  expect(await team.run(command('fetch', `/srv/data/übersicht --to ${to}`))).toMatch(/nothing was fetched.*exit 1$/s);
  expect(await readdir(to)).toEqual([]);
});
