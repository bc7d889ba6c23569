import { resources } from '@berth/api';
import { expect, test, vi } from 'vitest';
import { planRequestOf } from '../../packages/cli/src/plan/plan-request.ts';
import { diffCheckout } from '../../packages/cli/src/stack/checkout-deploy.ts';
import {
  deleteSettings,
  importVariables,
  listSettings,
  setVariables,
  unsetVariables,
  useFiles,
} from '../../packages/cli/src/stack/stack-env.ts';
import { blogFiles, Checkouts, piped, production, serverWith } from './checkouts.ts';

async function withSettings(): Promise<Checkouts> {
  const team = await Checkouts.open();
  team.enter('ann', blogFiles);
  await importVariables(team.user.context, 'prod.env');
  await useFiles(team.user.context, { files: production.composeFile, profiles: undefined });
  expect(await team.deploy(), team.user.output).toBe(0);
  return team;
}

test('with stored settings, deploy, diff and plan give the same result in every clone', async () => {
  const team = await withSettings();
  const { user } = team;
  expect([team.hosts, team.variablesOf('db')]).toEqual([['blog.test'], { PASSWORD: 'hunter2' }]);
  const { 'prod.env': _secret, ...shared } = blogFiles;
  team.enter('bob', { ...shared, '.env': 'PASSWORD=bob\nCOMPOSE_FILE=compose.yaml\nCOMPOSE_PROFILES=debug\n' });
  team.enter('bob/src');
  vi.stubEnv('PASSWORD', 'exported');
  vi.stubEnv('COMPOSE_FILE', 'compose.yaml');
  for (const answer of [undefined, 'no']) expect([await team.deploy({}, answer), user.started]).toEqual([0, []]);
  expect(user.output).toContain('the stored value of PASSWORD is used, not that of your shell');
  expect([await diffCheckout(user.context, { registryAuth: false }), await user.history()]).toEqual([0, '1 served']);
  expect(JSON.stringify(await planRequestOf(user.context, { stack: 'shop' }))).toMatch(
    new RegExp(`${btoa('hunter2')}.*blog\\.test`),
  );
  team.enter('elsewhere', { 'compose.yaml': { services: {} } });
  expect(await team.deploy()).toBe(1);
  expect(user.output).toContain("compose.prod.yaml: the stack's settings name this file");
});

test('named files still count, and the shell gives the variables that are not stored', async () => {
  const team = await withSettings();
  team.enter('ann', { 'tag.yaml': { services: { web: { image: 'web:$TAG' } } } });
  vi.stubEnv('TAG', '2');
  expect(await team.deploy({ composeFile: ['compose.yaml', 'tag.yaml'], envFile: ['.env'], yes: true })).toBe(0);
  expect([team.user.running, team.variablesOf('db')]).toEqual([['db:1', 'web:2'], { PASSWORD: 'development' }]);
});

test('stored variables replace the files that services read or mount, and keep every character', async () => {
  const team = await Checkouts.open();
  const { cluster, context } = team.user;
  const services = {
    web: serverWith({ env_file: '.env', volumes: ['./.env:/app/.env:ro'] }),
    db: serverWith({ env_file: [{ path: 'db.env', format: 'raw' }] }),
    worker: serverWith({ env_file: 'worker/.env' }),
  };
  const shared = { 'compose.yaml': { services }, 'worker/.env': 'OWN=1' };
  team.enter('ann', { ...shared, 'prod.env': '\ufeffKEY=k\r\nURL=https://$KEY@a\r\n', 'db.env': "ROOT='r$ #'" });
  for (const file of ['prod.env', 'db.env']) await importVariables(context, file);
  const odd = 'a\'b"c\\n$d #f\r\n\\';
  await setVariables(context, ['ODD'], piped(`${odd}\n`));
  team.enter('bob', { ...shared, '.env': 'KEY=development\nDEBUG=1' });
  await expect(team.deploy()).rejects.toThrow('--accept unstored-file:worker/.env');
  expect(team.user.output.match(/env import shop \S+"/g)).toEqual(['env import shop worker/.env"']);
  expect(await team.deploy({ accept: ['unstored-file:worker/.env'] }), team.user.output).toBe(0);
  expect(team.variablesOf('web')).toEqual({ KEY: 'k', URL: 'https://k@a', ODD: odd });
  expect(team.variablesOf('db')).toMatchObject({ ROOT: "'r$ #'", ODD: odd });
  expect(team.variablesOf('worker')).toEqual({ OWN: '1' });
  const mounted = cluster
    .list(resources.secrets)
    .filter(({ metadata }) => metadata.name.endsWith('.private'))
    .flatMap(({ data = {} }) => Object.values(data).map(atob));
  expect(mounted.join()).toMatch(/^\xef\xbb\xbfKEY=k\r\nURL=https:\/\/\$KEY@a\r\nODD=/);
  team.enter('pipeline', shared);
  team.git('init');
  team.git('add', '.');
  expect([await team.deploy(), team.user.started]).toEqual([0, []]);
  expect(team.user.output).not.toContain('neither in Git');
  team.enter('empty', { 'compose.yaml': { services } });
  expect(await team.deploy()).toBe(1);
  expect(team.user.output).toContain('worker/.env does not exist; store it with `berth stack env import`');
});

test('no command prints a value, not even in an error', async () => {
  const team = await withSettings();
  const { user } = team;
  const { context } = user;
  await setVariables(context, ['PASSWORD=hunter3', 'EMPTY=']);
  await importVariables(context, '-', piped('TOKEN=a$hunter4'));
  for (const output of [undefined, 'json'] as const) await listSettings(context, { ...(output && { output }) });
  expect(await diffCheckout(context, { registryAuth: false })).toBe(1);
  const failures = await Promise.all(
    [
      importVariables(context, '-', piped('A=1\nB="hunter" hunter')),
      importVariables(context, '-', piped('A=${hunter')),
      importVariables(context, '-', piped('')),
      setVariables(context, ['PASSWORD', 'hunter']),
      setVariables(context, ['hunter!']),
      setVariables(context, ['PASSWORD'], piped('')),
      unsetVariables(context, ['TOKEN', 'PASSWORD=hunter']),
    ].map((command) => command.then(() => 'accepted', String)),
  );
  expect(failures).not.toContain('accepted');
  expect(failures[0]).toContain('standard input:2');
  expect(user.output + failures.join()).not.toContain('hunter');
  expect(user.output).toContain('put the value in single quotes');
  expect(user.output).toMatch(/EMPTY +\(empty\) +-\nPASSWORD +\*\*\* +prod\.env\nTOKEN +\*\*\*/);
});

test('the first settings of a deployed stack keep its files, and cannot drop its variables unnoticed', async () => {
  const team = await Checkouts.open();
  const { context } = team.user;
  team.enter('ann', blogFiles);
  await team.deploy(production);
  await expect(setVariables(context, ['LEVEL=1'])).rejects.toThrow('berth stack env import shop prod.env');
  await importVariables(context, 'prod.env');
  expect([await team.deploy({}, 'no'), team.user.started, team.hosts]).toEqual([0, [], ['blog.test']]);
  await unsetVariables(context, ['PASSWORD']);
  expect(await team.deploy({}, 'no')).toBe(1);
  expect(team.user.output).toContain('PASSWORD of db would lose its value');
  await expect(deleteSettings(context, { yes: false })).rejects.toThrow('--yes');
  await deleteSettings(context, { yes: true });
  await expect(team.deploy()).rejects.toThrow(/--accept (?:lost-host|opened-port)/);
});

test('settings that cannot be read stop a deploy', async () => {
  const team = await withSettings();
  const write = (data: object) =>
    team.user.context.client.json({
      method: 'PATCH',
      path: '/api/v1/namespaces/shop/secrets/shop.settings',
      contentType: 'application/merge-patch+json',
      body: { data },
    });
  await write({ settings: btoa('{"hunter') });
  await expect(team.deploy()).rejects.toThrow(/are damaged; run "berth stack env rm shop"/);
  await write({ format: btoa('3') });
  await expect(team.deploy()).rejects.toThrow('have the format 3');
});

test('first settings that lack a part of a stack of 0.4.0 are not deployed unnoticed', async () => {
  const team = await Checkouts.open();
  const { context } = team.user;
  const [web, volumes] = [serverWith({ environment: { PASSWORD: '$PASSWORD' } }), { data: {} }];
  const more = { web: { volumes: ['data:/data'] }, worker: serverWith({}) };
  const deployed = serverWith({ environment: { PASSWORD: '$PASSWORD' }, ...more.web });
  vi.stubEnv('PASSWORD', 'hunter2');
  await team.user.deploy({ services: { ...more, web: deployed }, volumes });
  vi.unstubAllEnvs();
  const files = { 'compose.yaml': { services: { web }, volumes }, 'compose.override.yaml': { services: more } };
  team.enter('server', { ...files, 'prod.env': 'PASSWORD=hunter2' });
  await useFiles(context, { files: ['compose.yaml'], profiles: undefined });
  await expect(team.deploy()).rejects.toThrow('--accept incomplete-settings');
  expect(team.user.output).toContain('the mount /data of web, the value of PASSWORD in web, the service worker');
  await useFiles(context, { files: Object.keys(files), profiles: ['tols'] });
  await importVariables(context, 'prod.env');
  expect([await team.deploy({}, 'no'), team.user.started]).toEqual([0, []]);
  expect(team.user.output).toContain('no service has the profile tols');
});

test('a variable of one imported file reaches no service of another, and one that is set can be added to a file', async () => {
  const team = await Checkouts.open();
  const { context } = team.user;
  const services = { app: serverWith({ env_file: 'app.env' }), db: serverWith({ env_file: 'db.env' }) };
  const files = { '.env': 'DOMAIN=shop.test', 'app.env': 'KEY=1', 'db.env': 'PASSWORD=2' };
  team.enter('ann', { 'compose.yaml': { services }, ...files });
  for (const file of Object.keys(files)) await importVariables(context, file);
  await setVariables(context, ['TOKEN=3', 'TZ=UTC']);
  expect(team.user.output).toContain('gets TOKEN, TZ. To choose one file, repeat the command with --into and one of');
  await expect(setVariables(context, ['TOKEN=3'], undefined, 'ap.env')).rejects.toThrow('(.env, app.env, db.env), got');
  await setVariables(context, ['TOKEN=3'], undefined, 'app.env');
  await team.deploy();
  expect([team.variablesOf('app'), team.variablesOf('db')]).toEqual([
    { KEY: '1', TOKEN: '3', TZ: 'UTC' },
    { PASSWORD: '2', TZ: 'UTC' },
  ]);
});

test("staging does not get production's env_file unnoticed, and the advice gives it its own values", async () => {
  const team = await Checkouts.open();
  const services = { app: serverWith({ env_file: '.env.prod' }) };
  team.enter('ann', { 'compose.yaml': { services }, '.env.prod': 'KEY=live\nBUCKET=live', 'staging.env': 'KEY=test' });
  await importVariables(team.user.context, 'staging.env');
  await expect(team.deploy()).rejects.toThrow('--accept incomplete-settings');
  expect(await team.deploy({}, 'no')).toBe(1);
  expect(team.user.output).toMatch(/get KEY from this machine's .env.prod.*env import shop FILE --as .env.prod"/);
  await importVariables(team.user.context, 'staging.env', undefined, '.env.prod');
  expect([await team.deploy(), team.variablesOf('app')]).toEqual([0, { KEY: 'test' }]);
});

test('a deploy names the variables that were edited in an imported file, but not those that were set', async () => {
  const team = await withSettings();
  await setVariables(team.user.context, ['PASSWORD=set']);
  await team.deploy();
  expect(team.user.output).not.toContain('since its import');
  team.enter('ann', { 'prod.env': 'PASSWORD=set\nKEY=rotated' });
  await expect(team.deploy()).rejects.toThrow('--accept incomplete-settings:prod.env');
  expect(team.user.output).toContain('prod.env has changed since its import, but the stored values of KEY would');
});

test('the first deploy of a stack with stored settings may open its ports', async () => {
  const team = await Checkouts.open();
  team.enter('ann', { 'compose.yaml': { services: { web: serverWith({ ports: ['8080:80'] }) } } });
  await setVariables(team.user.context, ['KEY=1']);
  expect([await team.deploy(), team.user.running]).toEqual([0, ['web:1']]);
  expect(team.user.output).not.toContain('would open');
});
