import { stackReleases } from '@berth/stack';
import { expect, test, vi } from 'vitest';
import { diffCheckout } from '../../packages/cli/src/stack/checkout-deploy.ts';
import { blogFiles, Checkouts, production } from './checkouts.ts';

async function inProduction(): Promise<Checkouts> {
  const team = await Checkouts.open();
  team.enter('laptop', blogFiles);
  expect(await team.deploy(production), team.user.output).toBe(0);
  return team;
}

function expectProduction(team: Checkouts): void {
  expect([team.hosts, team.variablesOf('db')]).toEqual([['blog.test'], { PASSWORD: 'hunter2' }]);
}

test('a deploy that forgets its files is refused without a terminal, and prints the earlier command', async () => {
  const team = await inProduction();
  const [release] = await stackReleases(team.user.context);
  expect(release?.inputs).toMatchObject({
    files: production.composeFile,
    envFiles: ['prod.env'],
    variables: ['PASSWORD'],
  });
  await expect(team.deploy()).rejects.toThrow(/nothing was changed.*--yes/);
  expect(team.user.output).toContain(`!! This can break a site, expose it or lose data:
Warning: the inputs of this deploy differ from those of release 1: Compose files: compose.yaml, compose.override.yaml (before: compose.yaml, compose.prod.yaml); environment files: .env (before: prod.env). Release 1 was deployed with: berth stack deploy shop -c compose.yaml -c compose.prod.yaml --env-file prod.env
Warning: the host name blog.test would no longer be served
Warning: port 3306 of db makes a database public`);
  await expect(team.deploy({ envFile: ['prod.env'] })).rejects.toThrow(/--accept (?:other-inputs|development-files)/);
  team.enter('laptop', { '.env': 'COMPOSE_FILE=compose.yaml\n' });
  await expect(team.deploy()).rejects.toThrow(/--accept (?:other-inputs|development-files)/);
  expect(await team.deploy({ dryRun: true })).toBe(0);
  await diffCheckout(team.user.context, { registryAuth: false });
  expect(team.user.output.match(/was deployed with/g)).toHaveLength(2);
  expectProduction(team);
  expect(await team.deploy({ yes: true })).toBe(0);
  expect(team.hosts).toEqual([]);
});

test('a new stack whose override file opens a port needs a confirmation', async () => {
  const team = await Checkouts.open();
  team.enter('laptop', blogFiles);
  expect([await team.deploy({}, 'no'), await stackReleases(team.user.context)]).toEqual([1, []]);
  await expect(team.deploy()).rejects.toThrow('--accept development-files:compose.override.yaml');
  expect(team.user.output).toMatch(/uses compose.override.yaml, .* port 3306 of db/);
});

test('a further profile or variable needs no confirmation, from any clone', async () => {
  const team = await inProduction();
  team.enter('desktop', { ...blogFiles, 'more.yaml': { services: { web: { environment: ['LEVEL'] } } } });
  vi.stubEnv('LEVEL', '1');
  const flags = { ...production, composeFile: [...production.composeFile, 'more.yaml'], profile: ['debug'] };
  expect(await team.deploy(flags, 'no')).toBe(0);
  expect(team.user.output).toContain('profiles: debug (before: none)');
  expect(team.user.output).toContain('Since release 1, the stack has new variables: LEVEL');
  vi.stubEnv('LEVEL', undefined);
  await expect(team.deploy(flags)).rejects.toThrow('--accept lost-variable:LEVEL');
});

test('the jobs of a pipeline may replace their own values, from any directory', async () => {
  const team = await inProduction();
  vi.stubEnv('CI', 'true');
  team.enter('job1', { ...blogFiles, 'prod.env': 'PASSWORD=one' });
  await expect(team.deploy(production)).rejects.toThrow('--accept values-of-other-checkout:PASSWORD:1');
  await team.deploy({ ...production, yes: true });
  team.enter('job2', { ...blogFiles, 'prod.env': 'PASSWORD=two' });
  expect([await team.deploy(production), team.variablesOf('db')]).toEqual([0, { PASSWORD: 'two' }]);
});

test('a deploy of one service, a failed deploy and a rollback leave production as the reference', async () => {
  const team = await inProduction();
  expect(await team.deploy({ services: ['db'], yes: true })).toBe(0);
  await expect(team.deploy()).rejects.toThrow(/--accept (?:other-inputs|development-files)/);
  expect(await team.deploy({ yes: true })).toBe(0);
  expect(await team.user.rollBack({ number: 1, yes: true })).toBe(0);
  await expect(team.deploy()).rejects.toThrow(/--accept (?:other-inputs|development-files)/);
  team.enter('laptop', { 'compose.override.yaml': { services: { db: { image: 'db:crash', ports: ['3306:3306'] } } } });
  await team.deploy({ yes: true, timeoutSeconds: 900 });
  expect(await team.user.history()).toMatch(/failed$/);
  await expect(team.deploy()).rejects.toThrow(/--accept (?:other-inputs|development-files)/);
});

test('a release without recorded inputs is protected too, and an unchanged deploy records them', async () => {
  const team = await Checkouts.open();
  const server = { restart: 'always', environment: { PASSWORD: '$PASSWORD' } };
  vi.stubEnv('PASSWORD', 'hunter2');
  const web = { ...server, image: 'web:1', 'x-berth-host': { host: 'blog.test', port: 80 } };
  await team.user.deploy({ services: { web, db: { ...server, image: 'db:1' } } });
  vi.unstubAllEnvs();
  team.enter('laptop', blogFiles);
  await expect(team.deploy()).rejects.toThrow(/--accept (?:other-inputs|development-files)/);
  expect([await team.deploy(production, 'no'), team.user.started]).toEqual([0, []]);
  await expect(team.deploy()).rejects.toThrow(/--accept (?:other-inputs|development-files)/);
  expect(team.user.output).toContain('Release 1 was deployed with: berth stack deploy shop -c compose.yaml');
});

test('a clone that has diverged from the deployed commit needs a confirmation', async () => {
  const team = await Checkouts.open();
  const commit = (image: string): void => {
    team.enter('ann', { 'compose.yaml': { services: { web: { image, restart: 'always' } } } });
    team.git('add', '.');
    team.git('commit', '-m', image);
  };
  team.enter('ann');
  team.git('init');
  commit('web:1');
  team.git('clone', '.', '../bob');
  commit('web:2');
  await team.deploy();
  team.enter('bob');
  await expect(team.deploy()).rejects.toThrow('--accept older-commit:');
  team.git('commit', '--allow-empty', '-m', 'own');
  expect([await team.deploy({}, 'no'), team.user.running]).toEqual([1, ['web:2']]);
  expect(team.user.output).toMatch(/does not contain the commit \w{8}, which admin deployed as release 1/);
  await team.deploy({ dryRun: true });
  expect(team.user.output).toContain('does not contain the commit');
  commit('web:3');
  team.git('clone', '--depth=1', '--no-local', '.', '../pipeline');
  team.enter('pipeline');
  await team.deploy({ dryRun: true });
  expect(team.user.output).not.toContain('does not contain the commit');
  team.enter('bob');
  team.git('pull', '--rebase');
  expect([await team.deploy({}, 'no'), team.user.running]).toEqual([0, ['web:3']]);
});
