// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are Compose's references.
import { resources, type Secret } from '@berth/api';
import { expect, test, vi } from 'vitest';
import {
  deleteSettings,
  importVariables,
  listSettings,
  revertSettings,
  setVariables,
} from '../../packages/cli/src/stack/stack-env.ts';
import { showHistory } from '../../packages/cli/src/stack/stack-history.ts';
import { Checkouts, serverWith } from './checkouts.ts';
import { StackUser } from './stack-user.ts';

const secretPath = '/api/v1/namespaces/shop/secrets/shop.settings';

async function deployedTeam(text = 'KEY=live\nOTHER=1'): Promise<Checkouts> {
  const team = await Checkouts.open();
  team.enter('ann', { 'compose.yaml': { services: { web: serverWith({ env_file: '.env' }) } }, '.env': text });
  await importVariables(team.user.context, '.env');
  expect(await team.deploy()).toBe(0);
  return team;
}

/** Stores the variables of `.env` in the form of 0.5.0. */
async function storeEarlierForm({ user }: Checkouts, variables: Readonly<Record<string, string>>): Promise<void> {
  const secret = await user.context.client.json<Secret>({ path: secretPath });
  const stored = JSON.parse(atob(secret.data?.['settings'] ?? ''));
  const { files, profiles } = stored.written ?? stored;
  const form = { files, profiles, variables: Object.entries(variables), imports: [['.env', ['PASSWORD', 'URL']]] };
  const data = { format: btoa('1'), settings: btoa(JSON.stringify(form)) };
  await user.context.client.json({ method: 'PUT', path: secretPath, body: { ...secret, data } });
}

async function settingsColumn({ user }: Checkouts): Promise<string> {
  user.reset();
  await showHistory(user.context, {});
  return user.output.replaceAll(/^.* /gm, '').replaceAll('\n', ' ').trim();
}

test('an import asks before it replaces values, and prints the command that undoes it', async () => {
  const team = await deployedTeam();
  const { user } = team;
  team.enter('ann', { '.env': 'KEY=test\nOTHER=1\nNEW=1' });
  expect(await team.answering('no', (context) => importVariables(context, '.env'))).toBe(1);
  expect(user.output).toContain('This replaces the stored values of KEY in the stack shop.');
  expect([await team.deploy(), user.started]).toEqual([0, []]);
  expect(
    await team.answering('no', (context) => importVariables(context, '.env', undefined, '.env', { yes: true })),
  ).toBe(0);
  expect(user.output).toContain('To undo this, run "berth stack env revert shop 1"');
  await team.deploy();
  await revertSettings(user.context, 1, { yes: false });
  expect(user.output).toMatch(/Changed: KEY\nRemoved: NEW\nTo undo this, run "berth stack env revert shop 2"/);
  await team.deploy();
  expect(team.variablesOf('web')).toEqual({ KEY: 'live', OTHER: '1' });
  expect([await user.rollBack({ yes: true }), team.variablesOf('web')['KEY']]).toEqual([0, 'test']);
  expect(await settingsColumn(team)).toBe('SETTINGS 1 2 3 2');
});

test('ten versions are kept, a repeated change makes none, and all go with the settings', async () => {
  const team = await deployedTeam();
  const { cluster, context } = team.user;
  for (let count = 0; count < 22; count++) await setVariables(context, [`KEY=${count >> 1}`]);
  await listSettings(context, {});
  expect(team.user.output).toContain('Version: 12 (3 is the oldest that is kept)');
  await expect(revertSettings(context, 2, { yes: true })).rejects.toThrow('(3, 4, 5, 6, 7, 8, 9, 10, 11, 12), got 2');
  await deleteSettings(context, { yes: true });
  expect(cluster.list(resources.secrets).filter(({ type }) => type === 'berth.dev/stack-settings')).toEqual([]);
});

test.each([
  ['plans', 'selfsubjectaccessreviews', []],
  ['stores its plan', 'stackreleases', ['Outdated']],
])('a deploy uses the settings that were changed while it %s', async (_title, plural, ends) => {
  const team = await deployedTeam();
  const { cluster, context } = team.user;
  using other = new StackUser(cluster);
  await setVariables(context, ['KEY=leaked']);
  const prototype = Object.getPrototypeOf(context.client);
  const { json } = prototype;
  let isChanged = false;
  using _requests = vi.spyOn(prototype, 'json').mockImplementation(async function (this: unknown, request: unknown) {
    const { method, path } = request as { readonly method?: string; readonly path: string };
    if (method === 'POST' && path.endsWith(plural) && !isChanged) {
      isChanged = true;
      await setVariables(other.context, ['KEY=rotated']);
    }
    return await json.call(this, request);
  });
  expect([await team.deploy(), team.user.started, team.variablesOf('web')['KEY']]).toEqual([0, ['web:1'], 'rotated']);
  expect(team.user.output).toContain('the stored settings have changed meanwhile');
  expect(cluster.list(resources.stackReleases).map(({ status }) => status?.phase)).toEqual([
    'Succeeded',
    ...ends,
    'Succeeded',
  ]);
  expect(await settingsColumn(team)).toBe('SETTINGS 1 3');
});

test('a write by 0.5.0 is a version like any other, and a value that it has frozen is named', async () => {
  const team = await deployedTeam('PASSWORD=old\nURL=pg://app:${PASSWORD}@db');
  const { context } = team.user;
  for (const value of ['1', '2']) {
    await storeEarlierForm(team, { PASSWORD: 'old', URL: 'pg://app:old@db', LEVEL: value });
    await team.deploy();
    expect(team.variablesOf('web')).toEqual({ PASSWORD: 'old', URL: 'pg://app:old@db', LEVEL: value });
  }
  expect(await settingsColumn(team)).toBe('SETTINGS 1 2 3');
  await setVariables(context, ['PASSWORD=new']);
  expect(team.user.output).toContain('URL still contains the previous value of PASSWORD');
  await revertSettings(context, 2, { yes: true });
  await team.deploy();
  expect(team.variablesOf('web')).toMatchObject({ PASSWORD: 'old', LEVEL: '1' });
});
