// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are Compose's references.
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { resources } from '@berth/api';
import { storedSettings } from '@berth/stack';
import { expect, test, vi } from 'vitest';
import {
  importVariables,
  listSettings,
  setVariables,
  unsetVariables,
  useFiles,
} from '../../packages/cli/src/stack/stack-env.ts';
import { Checkouts, piped, serverWith } from './checkouts.ts';

/** Imports the files, and deletes them. */
async function withStored(project: object, files: Readonly<Record<string, string>>) {
  const team = await Checkouts.open();
  const { context } = team.user;
  team.enter('ann', { 'compose.yaml': project, ...files });
  for (const file of Object.keys(files)) await importVariables(context, file);
  for (const file of Object.keys(files)) rmSync(file);
  const textOf = async (path: string) => (await storedSettings(context))?.settings.envFiles.get(path)?.text;
  return { team, context, textOf };
}

const useAsEnvFile = (...envFiles: string[]) => ({ files: undefined, profiles: undefined, envFiles });

test('references follow a changed variable, read the shell of the deploy, and prefer stored values to it', async () => {
  const text = '# keys\r\nPASSWORD=old # rotate\r\nURL=pg://app:${PASSWORD}@db\r\nTAG=${TAG:-dev}\r\nLIST=a,$LIST\r\n';
  const services = { web: serverWith({ env_file: '.env' }), db: serverWith({ env_file: 'db.env' }) };
  const { context, team, textOf } = await withStored(
    { services },
    { '.env': text, 'db.env': 'OWN=1\nBOTH=$OWN$PASSWORD' },
  );
  await setVariables(context, ['PASSWORD=n w']);
  expect(team.user.output).toContain('Changed: BOTH, PASSWORD, URL');
  expect(await textOf('.env')).toBe(text.replace('old', "'n w'"));
  for (const [name, value] of Object.entries({ PASSWORD: 'dev', OWN: 'dev', TAG: '7', LIST: 'b' }))
    vi.stubEnv(name, value);
  expect(await team.deploy()).toBe(0);
  expect(team.variablesOf('web')).toEqual({ PASSWORD: 'n w', URL: 'pg://app:n w@db', TAG: '7', LIST: 'a,b' });
  expect(team.variablesOf('db')).toEqual({ OWN: '1', BOTH: '1n w' });
  expect(team.user.output).toMatch(/the stored value of PASSWORD.*OWN is used/);
});

test('a pipe and a file can refer to each other, and a repeated import keeps what the file lacks', async () => {
  const services = { web: serverWith({ environment: ['URL', 'DSN', 'KEPT'] }) };
  const { context, team } = await withStored({ services }, { 'prod.env': 'USER=app\nKEPT=1\nHOST=db' });
  await importVariables(context, '-', piped('PASSWORD=pw\nDSN=$USER@$HOST'));
  team.enter('ann', { 'prod.env': 'USER=new\nURL=$USER:$PASSWORD@$HOST' });
  await importVariables(context, 'prod.env');
  expect(team.user.output).toContain('to remove them, run "berth stack env unset shop KEPT HOST"');
  await team.deploy();
  expect(team.variablesOf('web')).toEqual({ URL: 'new:pw@db', DSN: 'new@db', KEPT: '1' });
});

test("a service's file keeps its own values, and serves the Compose files only on request", async () => {
  const app = serverWith({ env_file: 'app.env' });
  const db = serverWith({ env_file: 'db.env', environment: { PORT: '${PORT:-8080}', NAME: '$NAME' } });
  const files = { 'app.env': 'PASSWORD=app\nPORT=3000\nNAME=shop', 'db.env': 'PASSWORD=root' };
  const { context, team } = await withStored({ services: { app, db } }, files);
  const advice = 'run "berth stack env use shop --env-file app.env"';
  expect(team.user.output).toMatch(new RegExp(`refer to NAME, PORT|refer to PORT, NAME.*${advice}`));
  await expect(setVariables(context, ['PASSWORD=x'])).rejects.toThrow(
    'in app.env and db.env; choose a file with --into',
  );
  await setVariables(context, ['PASSWORD=new'], undefined, 'db.env');
  await expect(team.deploy()).rejects.toThrow('--accept empty-variable:NAME');
  await team.deploy({ accept: ['empty-variable:NAME'] });
  expect(team.user.output).toMatch(new RegExp(`refer to NAME, which only app.env has.*${advice}`));
  expect(team.variablesOf('db')).toEqual({ NAME: '', PASSWORD: 'new', PORT: '8080' });
  await useFiles(context, useAsEnvFile('app.env'));
  await unsetVariables(context, ['PASSWORD'], 'db.env');
  await team.deploy();
  expect([team.variablesOf('db'), team.variablesOf('app')['PASSWORD']]).toEqual([
    { PORT: '3000', NAME: 'shop' },
    'app',
  ]);
  await useFiles(context, useAsEnvFile());
  team.user.reset();
  await listSettings(context, {});
  expect(team.user.output).toMatch(/Profiles: none\nService files .*: app.env, db.env\n/);
});

test('files keep the roles and the order that they had in the deployed release', async () => {
  const team = await Checkouts.open();
  const services = { web: serverWith({ env_file: ['.env', 'b.env'], environment: { X: '$X', Y: '${Y:-no}' } }) };
  const files = { 'b.env': 'X=b', 'a.env': 'X=a\nHIDDEN=1', '.env': 'Y=yes' };
  team.enter('ann', { 'compose.yaml': { services }, ...files });
  await team.deploy({ envFile: ['a.env', 'b.env'] });
  for (const file of Object.keys(files)) await importVariables(team.user.context, file);
  expect([await team.deploy(), team.user.started, team.variablesOf('web')]).toEqual([0, [], { X: 'b', Y: 'no' }]);
});

test('a value is written in the format in which its file is read, or refused', async () => {
  const raw = (path: string) => ({ path, format: 'raw' });
  const services = {
    web: serverWith({ env_file: [raw('raw.env'), raw('both.env')] }),
    db: serverWith({ env_file: 'both.env' }),
  };
  const { context, team, textOf } = await withStored(
    { services },
    { 'raw.env': 'A=pa$$ #1\nB="${', 'both.env': 'C=1' },
  );
  team.enter('elsewhere');
  await setVariables(context, ["B=it's $x ", 'C=2']);
  expect(await textOf('raw.env')).toBe("A=pa$$ #1\nB=it's $x ");
  await expect(setVariables(context, ['A=1\nB=2'])).rejects.toThrow('cannot hold the line ends in the value of A');
  await expect(setVariables(context, ['C=$x'])).rejects.toThrow('both with and without `format: raw`');
  team.enter('ann');
  await team.deploy();
  expect(team.variablesOf('web')).toEqual({ A: 'pa$$ #1', B: "it's $x ", C: '2' });
});

test('a value that feeds a secret, or that the Compose files name, joins no other file by itself', async () => {
  const web = serverWith({ env_file: '.env', volumes: ['./.env:/app/.env:ro'], secrets: ['one', 'two', 'three'] });
  const db = serverWith({ env_file: 'db.env', labels: { tag: '$TAG' } });
  const secrets = { one: { environment: 'ONE' }, two: { environment: 'TWO' }, three: { environment: 'THREE' } };
  const files = { 'prod.env': 'A=1\nTWO=hunter2\n', 'db.env': 'B=1' };
  const { context, team } = await withStored({ services: { web, db }, secrets }, files);
  await importVariables(context, '-', piped('ONE=hunter1\nPART=hunter3\nTHREE=x$PART\nTAG=7\nTZ=UTC'));
  expect(team.user.output).toContain('Only the places that name TAG get the value, and not the env_file db.env');
  expect(await team.deploy(), team.user.output).toBe(0);
  expect([team.variablesOf('web'), team.variablesOf('db')]).toEqual([
    { A: '1', TAG: '7', TZ: 'UTC' },
    { B: '1', TZ: 'UTC' },
  ]);
  const { cluster } = team.user;
  const decoded = (maps: readonly (object | undefined)[]) => [
    ...new Set(maps.flatMap((data) => Object.values(data ?? {}).map(atob))),
  ];
  const mounted = cluster.list(resources.secrets).filter(({ metadata }) => metadata.name.endsWith('.private'));
  expect(decoded(mounted.map(({ data }) => data))).toEqual(['A=1\nTAG=7\nTZ=UTC\n']);
  expect(decoded(cluster.list(resources.secrets).map(({ data }) => data))).toEqual(
    expect.arrayContaining(['hunter1', 'hunter2', 'xhunter3']),
  );
  expect(team.user.output).not.toContain('feeds a secret');
  await setVariables(context, ['ONE=hunter1'], undefined, '.env');
  await team.deploy();
  expect(team.variablesOf('web')).toMatchObject({ ONE: 'hunter1' });
  expect(team.user.output).toContain('ONE feeds a secret, but is also in the stored .env');
});

test.each(['hunter2\n', 'aHVudGVyMg==\n', 'aHVudGVyMjI=', 'hunter2 & more\n'])(
  'the password %j in the file of a secret is not taken for variables',
  async (password) => {
    const secrets = { key: { file: 'key.txt' }, env: { file: 'app.env' } };
    const project = { services: { web: serverWith({ secrets: ['key', 'env'] }) }, secrets };
    const { context, team, textOf } = await withStored(project, { 'app.env': 'A=1' });
    team.enter('ann', { 'key.txt': password });
    const message = await importVariables(context, 'key.txt').then(String, String);
    expect(message).toMatch(/key\.txt.*`environment: NAME` instead of `file`/);
    expect(message + team.user.output).not.toContain(password.slice(0, 7));
    expect([await textOf('key.txt'), await textOf('app.env')]).toEqual([undefined, 'A=1']);
  },
);

test("an import without a checkout warns of the file's role, and its advice leads to a service file", async () => {
  const services = { web: serverWith({ env_file: ['app.env', 'both.env'], environment: { X: '${PORT:-80}$B' } }) };
  const { context, team } = await withStored({ services }, { 'both.env': 'B=b' });
  await useFiles(context, useAsEnvFile('both.env'));
  expect(team.user.output).not.toContain('no Compose file was found');
  team.enter('elsewhere', { 'app.env': 'PORT=3000' });
  await importVariables(context, 'app.env');
  expect(team.user.output).toMatch(/no Compose file was found, so app.env .* import it again in a checkout/);
  team.enter('ann', { 'app.env': 'PORT=3000' });
  await importVariables(context, 'app.env');
  expect(team.user.output).toMatch(/A service reads app.env, .* run "berth stack env use shop --env-file both.env"/);
  await useFiles(context, useAsEnvFile('both.env'));
  await team.deploy();
  expect(team.variablesOf('web')).toEqual({ B: 'b', PORT: '3000', X: '80b' });
});

test('a change warns of a reference that loses its value, and not of the places that never had it', async () => {
  const project = { services: { web: serverWith({ env_file: 'web.env' }) }, secrets: { key: { environment: 'KEY' } } };
  const files = { '.env': 'KEY=old\nPORT=1\nURL=pg://app:${KEY}@db:${PORT:-5432}', 'web.env': 'A=1' };
  const { context, team } = await withStored(project, files);
  team.user.reset();
  await setVariables(context, ['KEY=new']);
  expect(team.user.output).not.toContain('--into');
  await unsetVariables(context, ['KEY', 'PORT']);
  expect(team.user.output).toContain('other stored values still refer to KEY. They get an empty string');
});

test("the list of the settings names Compose's variables for files and profiles", async () => {
  const text = 'COMPOSE_FILE=compose.yaml\nCOMPOSE_PROFILES=live';
  const { context, team } = await withStored({ services: { web: serverWith({}) } }, { '.env': text });
  team.user.reset();
  await listSettings(context, {});
  expect(team.user.output).toContain('variable COMPOSE_FILE\nProfiles: those of the variable COMPOSE_PROFILES');
});

test.each([
  ['in a submodule', 'api/.env', ['.', 'api'], 'api'],
  ['beside the submodule that has the Compose file', '../api.env', ['..', '.'], '.'],
  ['behind a link', 'link/web.env', ['.'], '.'],
  ['without Git', 'api/web.env', [], '..'],
])('a file %s stands in for itself in another clone', async (_title, path, repositories, from) => {
  const team = await Checkouts.open();
  const clone = (name: string): void => {
    team.enter(`${name}/app`, { 'compose.yaml': { services: { web: serverWith({ env_file: path }) } }, 'api/x': '' });
    symlinkSync('api', 'link');
    for (const directory of repositories) team.git('init', directory);
  };
  clone('ann');
  writeFileSync(path, 'KEY=live');
  const file = `${process.cwd()}/${path}`;
  process.chdir(from);
  await importVariables(team.user.context, file);
  clone('bob');
  expect([await team.deploy(), team.variablesOf('web')], team.user.output).toEqual([0, { KEY: 'live' }]);
  process.chdir('/');
  const composeFile = [file.replace(/\/ann\/app\/.*/, '/bob/app/compose.yaml')];
  expect([await team.deploy({ composeFile }), team.user.started], team.user.output).toEqual([0, []]);
});

test('a value arrives whole, or is refused with its cause', async () => {
  const services = { web: serverWith({ env_file: ['.env', 'empty.env'] }) };
  const project = { services, secrets: { bundle: { environment: 'BUNDLE' } } };
  const { context, team } = await withStored(project, { 'empty.env': '# nothing yet\n' });
  await setVariables(context, ['MARK'], piped('\ufeffa\r\n'));
  await setVariables(context, ['WIDE'], piped(Buffer.from('\ufeffä\r\n', 'utf16le')));
  await setVariables(context, ['BUNDLE'], piped('x'.repeat(140_000)));
  team.enter('ann', { 'huge.env': `A="${'x'.repeat(2e6)}"`, 'large.env': `A=${'x'.repeat(70_000)}\nB=$A$A` });
  writeFileSync('latin.env', Buffer.from('A=1\nB=gr\xfcn', 'latin1'));
  const refusals: readonly (readonly [() => Promise<number>, string])[] = [
    [() => setVariables(context, ['A'], piped('x'.repeat(140_000))), 'the value of A has 140000 bytes'],
    [() => setVariables(context, ['A'], piped('a\0b')), 'no process can receive a NUL character'],
    [() => setVariables(context, ['A=gr\ufffdn']), 'the value of A is not UTF-8'],
    [() => importVariables(context, 'latin.env'), 'latin.env:2: this is not UTF-8'],
    [() => importVariables(context, 'huge.env'), 'huge.env is larger than the 524288 bytes'],
    [() => importVariables(context, 'large.env'), 'the value of B has 140000 bytes'],
    [() => importVariables(context, '-', piped(''), 'empty.env'), 'got none'],
  ];
  for (const [command, message] of refusals) await expect(command()).rejects.toThrow(message);
  expect([await team.deploy(), team.variablesOf('web')]).toEqual([0, { MARK: 'a', WIDE: 'ä' }]);
});

test('a failed deploy quotes a program without the values that are not in the Compose file', async () => {
  const environment = { URL: '$URL', QUEUE: 'orders-in' };
  const web = serverWith({ image: 'web:crash', environment, command: ['serve', '$FLAG'], secrets: ['key'] });
  const project = { services: { web }, secrets: { key: { file: 'key' } } };
  const { context, team } = await withStored(project, { 'prod.env': "URL='pg://app:S3#cret@db'" });
  team.enter('ann', { key: 'of-the-file\n' });
  vi.stubEnv('FLAG', 'of-the-shell');
  const { text } = context.client;
  using _logs = vi.spyOn(Object.getPrototypeOf(context.client), 'text').mockImplementation(function (
    this: unknown,
    request: unknown,
  ) {
    const isLog = (request as { path: string }).path.endsWith('/log');
    return isLog
      ? Promise.resolve('orders-in: S3%23cret of-the-file of-the-shell\n')
      : text.call(this, request as never);
  });
  expect(await team.deploy()).not.toBe(0);
  expect(team.user.output).toContain('web | orders-in: *** *** ***\n');
});
