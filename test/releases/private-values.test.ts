import { chmodSync } from 'node:fs';
import { resources } from '@berth/api';
import { createOneOff, liveServices, resolveService } from '@berth/stack';
import { expect, test } from 'vitest';
import { deploy } from '../../packages/cli/src/stack/deploy.ts';
import { readStack } from '../../packages/cli/src/stack/stack-project.ts';
import { maskedLines } from '../../packages/cli/src/stack/stack-secrets.ts';
import { Checkouts, serverWith } from './checkouts.ts';

const { configMaps, controllerRevisions, daemonSets, deployments, events, pods, replicaSets, stackReleases } =
  resources;

/** What the role `view` can list. */
function shown({ user: { cluster } }: Checkouts): string {
  const kinds = [configMaps, controllerRevisions, daemonSets, deployments, events, pods, replicaSets, stackReleases];
  const objects = kinds.flatMap((kind) => cluster.list(kind as typeof configMaps));
  return JSON.stringify([objects, objects.flatMap(({ binaryData = {} }) => Object.values(binaryData).map(atob))]);
}

/** Deploys from a machine that is no node, which sends its read-only files. */
async function sent({ user }: Checkouts): Promise<number> {
  user.reset();
  const read = await readStack('shop', {}, user.context.terminal, { hasLocalNodes: false });
  const options = { dryRun: false, push: false, registryAuth: false, timeoutSeconds: 90, wait: true };
  return await deploy(user.context, read ?? expect.fail(user.output), options);
}

const project = (key: string) => ({
  services: {
    web: serverWith({ environment: { KEY: key }, command: `serve -k ${key}`, volumes: ['./signing.key:/key:ro'] }),
    logs: serverWith({ image: 'logs:1', environment: { KEY: key }, deploy: { mode: 'global' } }),
    cache: serverWith({ image: 'cache:1', environment: { SIZE: '1' } }),
  },
});

test('a deploy converts a stack whose objects show its values, and a rollback does not show them again', async () => {
  const team = await Checkouts.open();
  const { cluster } = team.user;
  team.enter('ann');
  team.git('init');
  // As 0.6.0 wrote a variable and an untracked file.
  for (const version of [1, 2]) {
    team.enter('ann', { 'compose.yaml': project(`hunter${version}`), 'signing.key': `hunter-file-${version}` });
    team.git('add', 'signing.key');
    await sent(team);
  }
  expect(shown(team)).toMatch(/hunter1.*hunter-file-1/);
  team.git('rm', '--cached', 'signing.key');
  team.enter('ann', { 'compose.yaml': project('$KEY'), '.env': 'KEY=hunter2' });
  expect(await sent(team), team.user.output).toBe(0);
  expect(team.user.started.toSorted()).toEqual(expect.arrayContaining(['logs:1', 'web:1']));
  expect(team.user.started).not.toContain('cache:1');
  expect(team.user.output).not.toContain('variable KEY');
  expect(shown(team)).not.toContain('hunter');
  expect([await sent(team), team.user.started]).toEqual([0, []]);

  expect(await team.user.rollBack({ number: 1, yes: true }), team.user.output).toBe(0);
  expect(shown(team)).not.toContain('hunter');
  expect(team.variablesOf('web')).toEqual({ KEY: 'hunter1' });
  const { secretName } = cluster.get(deployments, 'web')?.spec.template.spec?.volumes?.[0]?.secret ?? {};
  expect(Object.values(cluster.get(resources.secrets, secretName)?.data ?? {}).map(atob)).toEqual(['hunter-file-1']);
});

test('a changed value restarts only its services, and a rollback brings the earlier one back', async () => {
  const team = await Checkouts.open();
  const [web, db] = ['web', 'db'].map((name) => serverWith({ image: `${name}:1`, environment: { KEY: `$${name}` } }));
  team.enter('ann', { 'compose.yaml': { services: { web, db } }, '.env': 'web=hunter1\ndb=hunter2' });
  await team.deploy();
  team.enter('ann', { '.env': 'web=hunter3\ndb=hunter2' });
  expect([await team.deploy(), team.user.started]).toEqual([0, ['web:1']]);
  expect(team.user.output).toContain('variable KEY');
  expect([await team.user.rollBack({ yes: true }), team.variablesOf('web')]).toEqual([0, { KEY: 'hunter1' }]);
  expect(shown(team) + team.user.output).not.toContain('hunter');
});

test('a file is private if Git does not track it or others may not read it', async () => {
  const team = await Checkouts.open();
  const volumes = ['open', 'closed', 'local', 'mixed'].map((name) => `./${name}:/${name}:ro`);
  const services = { web: serverWith({ volumes, configs: ['app'] }) };
  const tracked = { open: 'for all', closed: 'hunter1', 'mixed/a': 'a' };
  team.enter('ann', { 'compose.yaml': { services, configs: { app: { file: 'config' } } }, ...tracked });
  team.git('init');
  team.git('add', '.');
  team.enter('ann', { local: 'hunter2', 'mixed/b': 'hunter3', config: 'hunter4' });
  chmodSync('closed', 0o600);
  expect(await sent(team), team.user.output).toBe(0);
  expect(shown(team)).toContain('for all');
  expect(shown(team)).not.toContain('hunter');
  chmodSync('closed', 0o644);
  expect([await sent(team), team.user.started]).toEqual([0, []]);
});

test("a site's host name from a variable is not masked", async () => {
  const team = await Checkouts.open();
  const web = serverWith({
    environment: { KEY: '$KEY', SITE: '$SITE' },
    'x-berth-host': { host: 'www.$SITE', port: 80 },
  });
  team.enter('ann', { 'compose.yaml': { services: { web } }, '.env': 'KEY=hunter2\nSITE=shop.test' });
  await team.deploy();
  const { secrets = [] } = (await readStack('shop', {}, team.user.context.terminal, { hasLocalNodes: false })) ?? {};
  expect(secrets).toEqual(['hunter2']);
  expect(await maskedLines(team.user.context, ['www.shop.test refuses hunter2'])).toEqual([
    'www.shop.test refuses ***',
  ]);
});

test('a one-off pod gets its variables from a Secret that is deleted with it', async () => {
  const team = await Checkouts.open();
  const { cluster, context } = team.user;
  await team.user.deploy({ services: { web: serverWith({ environment: { KEY: 'open' } }) } });
  const service = resolveService(context, await liveServices(context), 'web');
  const { metadata, spec } = await createOneOff(context, service, {
    command: [],
    variables: new Map([['KEY', 'hunter2']]),
  });
  expect(shown(team)).not.toContain('hunter');
  const [{ valueFrom: { secretKeyRef: { key = '', name = '' } = {} } = {} } = {}, other] =
    spec.containers[0]?.env ?? [];
  expect([cluster.get(resources.secrets, name), other]).toMatchObject([
    { data: { [key]: btoa('hunter2') }, metadata: { ownerReferences: [{ uid: metadata.uid }] } },
    undefined,
  ]);
});
