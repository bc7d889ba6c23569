import { resources } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { imageUses } from '@berth/api/images';
import { actOnRollout, readRollout } from '@berth/client';
import { removeReleases } from '@berth/stack';
import { expect, test, vi } from 'vitest';
import { showHistory } from '../../packages/cli/src/stack/stack-history.ts';
import { removeStack } from '../../packages/cli/src/stack/stack-removal.ts';
import { RegistryClient } from '../support/commands/registry-client.ts';
import { StackUser } from './stack-user.ts';

const afterMigration = { depends_on: { migrate: { condition: 'service_completed_successfully' } } };
const secrets = '/api/v1/namespaces/shop/secrets';

function shop(version: number, { migration = `${version}`, order = 'start-first', more = {} } = {}) {
  const web = {
    ...afterMigration,
    image: `web:${version}`,
    expose: [80],
    environment: { PASSWORD: `private-${version}`, MODE: 'same', EMPTY: '' },
    secrets: ['token'],
    deploy: { update_config: { order } },
    'x-berth-host': Array.from({ length: version }, (_, index) => `v${index + 1}.example.com`),
  };
  return {
    services: { web, migrate: { image: `migrate:${migration}`, restart: 'no' }, ...more },
    secrets: { token: { file: 'token' } },
    'x-token': `private-token-${version}`,
  };
}

const site = (image: string, more = {}) => ({ services: { web: { image, expose: [80], ...more } } });

test('a rollback skips the failed release, and returns services, routes and secrets without a migration', async () => {
  const user = await StackUser.open();
  await user.deploy(shop(1), { details: { commit: `${'a'.repeat(40)}-dirty` } });
  await user.deploy(shop(2, { migration: '2-crash' }));
  await user.deploy(shop(3, { more: { cache: { image: 'cache:3' } } }));
  await expect(user.rollBack({ number: 2 })).rejects.toThrow('release 2 has never served (failed)');
  await expect(user.rollBack({ number: 9 })).rejects.toThrow('there is no release 9');
  const { revision } = user.cluster.moment;
  await user.rollBack({ dryRun: true });
  expect(user.cluster.moment.revision).toBe(revision);

  await expect(user.rollBack()).rejects.toThrow('--accept earlier-secret:token --accept lost-host:v2.example.com');
  expect(await user.rollBack({ accept: ['earlier-secret:token', 'lost-host'] })).toBe(0);
  expect([user.started, user.running]).toEqual([['web:1'], ['web:1']]);
  expect(user.output).toMatch(/^\+.* image: "?web:1/m);
  expect(user.output).toContain('token returns to a value that has been replaced');
  expect(user.output).toContain('These variables return to an earlier value: PASSWORD (web)\n');
  expect(user.output).toContain('migrate: skipped');
  expect(user.output).not.toMatch(/private|controller-uid/);
  expect(user.cluster.list(resources.ingresses)).toMatchObject([{ spec: { rules: [{ host: 'v1.example.com' }] } }]);
  expect(Object.values(user.cluster.get(resources.secrets, 'token')?.data ?? {})).toEqual([btoa('private-token-1')]);
  await showHistory(user.context, {});
  expect(user.output).toMatch(/^4 \(rollback to 1\) +served +2026\S+ +admin +aaaaaaaa-dirty +web:1, migrate:1$/m);

  await user.rollBack({ accept: ['earlier-secret:token'] });
  expect(user.running).toEqual(['cache:3', 'web:3']);
  await user.deploy(shop(3));
  expect(user.started).toEqual(['migrate:3']);
});

test.each(['start-first', 'stop-first'])(
  'with %s, a rollback starts no pod that waits for a failed migration',
  async (order) => {
    const user = await StackUser.open();
    await user.deploy(shop(1, { order }));
    await user.deploy(shop(2, { order, migration: '2-crash', more: { mail: { image: 'mail:2', ...afterMigration } } }));
    expect(await user.rollBack()).toBe(0);
    expect([user.started, user.running]).toEqual([[], ['web:1']]);
    await expect(user.rollBack()).rejects.toThrow('has no earlier release that has served');
    expect(await user.deploy(shop(2, { order }))).toBe(0);
    expect(user.started).toEqual(['migrate:2', 'web:2']);
  },
);

test('a failed deploy names the rollback only if an earlier release has served, and that rollback works', async () => {
  const user = await StackUser.open();
  const deploy = (image: string) => user.deploy(site(image, { restart: 'always' }), { timeoutSeconds: 900 });
  expect(await deploy('web:1-crash')).toBe(1);
  expect(user.output).not.toContain('stack rollback');
  expect(await deploy('web:2')).toBe(0);
  expect(await deploy('web:3-crash')).toBe(1);
  expect(user.output).toContain('To return to release 2 and keep the present data, run "berth stack rollback shop"\n');
  expect([await user.rollBack(), user.running]).toEqual([0, ['web:2']]);
});

test('a deploy that changes nothing adds no release, and `stack rm` deletes the records', async () => {
  const user = await StackUser.open();
  const scaled = {
    image: 'api:1',
    expose: [80],
    'x-berth-host': 'api.example.com',
    'x-berth-autoscale': { max: 2, requests: 5 },
  };
  for (const services of [[], [], ['web'], ['api'], []])
    await user.deploy(shop(1, { more: { api: scaled } }), { services });
  expect(await user.history()).toBe('1 served');
  await removeStack(user.context, { volumes: false });
  expect(user.cluster.list(resources.secrets)).toEqual([]);
});

test('a release that nobody has followed gets its result from the cluster', async () => {
  const user = await StackUser.open();
  await user.deploy(site('web:1'), { wait: false });
  expect(await user.history()).toBe('1 pending');
  for (const image of ['web:2', 'web:3-crash', 'web:4']) {
    await user.deploy(site(image), { wait: false });
    if (image !== 'web:4') await user.cluster.world.runFor(610_000);
  }
  const path = '/apis/apps/v1/namespaces/shop/deployments/web/scale';
  await user.cluster.client.json({ method: 'PUT', path, body: { spec: { replicas: 0 } } });
  await user.cluster.world.runFor(30_000);
  expect(await user.history()).toBe('1 served, 2 served, 3 failed, 4 pending');
});

test.each([
  ['promote', 'served'],
  ['abort', 'failed'],
] as const)('after %s, a manual canary has %s', async (action, result) => {
  const user = await StackUser.open();
  const { client, world } = user.cluster;
  for (const image of ['web:1', 'web:2']) await user.deploy(site(image, { 'x-berth-canary': '20%:manual' }));
  expect(await user.history()).toBe('1 served, 2 pending');
  const web = { namespace: 'shop', name: 'web' };
  await actOnRollout(client, web, action, await readRollout(client, web));
  await world.runFor(60_000);
  expect(await user.history()).toBe(`1 served, 2 ${result}`);
  expect(await user.rollBack()).toBe(0);
  expect(user.running).toEqual(['web:1']);
});

test('a release is recognized in the form in which the server stores it', async () => {
  const user = await StackUser.open();
  const amounts = {
    cpus: 1,
    mem_limit: '1000000000',
    mem_reservation: '1024k',
    tmpfs: ['/run:size=1000000'],
    shm_size: '1g',
  };
  await user.deploy(
    site('web:1', { ...amounts, user: '0', read_only: false, command: ['a', ''], stop_grace_period: '0s' }),
  );
  expect(await user.history()).toBe('1 served');
});

test('the first deploy over a stack without records keeps a way back', async () => {
  const user = await StackUser.open();
  await user.deploy(shop(1));
  await removeReleases(user.context);
  await user.deploy(shop(2));
  expect(await user.rollBack({ yes: true })).toBe(0);
  expect([user.started, user.running]).toEqual([['web:1'], ['web:1']]);
});

test('the images and secrets of a removed service stay as long as its release', async () => {
  const user = await StackUser.open();
  const kept = () => [
    imageUses('shop', (kind) => user.cluster.list(kind)).has('mail:1'),
    user.cluster.list(resources.secrets).some(({ metadata }) => metadata.name.startsWith('token-')),
  ];
  await user.deploy({ ...shop(1), services: { mail: { image: 'mail:1', secrets: ['token'] } } });
  for (let version = 2; version <= 10; version++) await user.deploy(site(`web:${version}`));
  expect(kept()).toEqual([true, true]);
  await user.deploy(site('web:11'));
  expect(kept()).toEqual([false, false]);
});

test('a rollback leaves claims and the registry login alone, and starts no service without its claim', async () => {
  const user = await StackUser.open();
  const { client, world } = user.cluster;
  const login = (text: string) => ({
    metadata: { name: 'shop-registry-auth', labels: { 'berth.dev/stack': 'shop' } },
    type: 'kubernetes.io/dockerconfigjson',
    data: { '.dockerconfigjson': btoa(JSON.stringify({ auths: { 'registry.example.com': { auth: text } } })) },
  });
  const project = (name: string) => ({
    ...site('web:1', { scale: 0, volumes: [`${name}:/data`] }),
    volumes: { [name]: {} },
  });
  await client.json({ method: 'POST', path: secrets, body: login('old') });
  for (const name of ['first', 'second']) await user.deploy(project(name), { services: ['web'] });
  await client.json({ method: 'PUT', path: `${secrets}/shop-registry-auth`, body: login('new') });
  const claims = user.cluster.list(resources.persistentVolumeClaims);
  expect(await user.rollBack()).toBe(0);
  expect(user.cluster.list(resources.persistentVolumeClaims)).toEqual(claims);
  expect(user.cluster.get(resources.secrets, 'shop-registry-auth')).toMatchObject(login('new'));
  await client.json({ method: 'DELETE', path: '/api/v1/namespaces/shop/persistentvolumeclaims/second' });
  await world.runFor(5_000);
  await expect(user.rollBack()).rejects.toThrow(
    'release 2: web mounts PersistentVolumeClaim/second, which no longer exists',
  );
});

test.each(['format', 'plan'])('a record with an unknown %s is listed, but not deployed', async (key) => {
  const user = await StackUser.open();
  await user.deploy(site('web:1'));
  const patch = { contentType: 'application/merge-patch+json', body: { data: { [key]: btoa('2') } } };
  await user.cluster.client.json({ method: 'PATCH', path: `${secrets}/shop.release.1`, ...patch });
  expect(await user.deploy(site('web:2'))).toBe(0);
  await expect(user.rollBack({ number: 1 })).rejects.toThrow('is damaged, or a later version of Berth wrote it');
});

test('a deploy of one service runs its migration, creates its dependencies and changes nothing else', async () => {
  const user = await StackUser.open();
  const others = (version: number) => ({
    db: { image: `db:${version}` },
    mail: { image: `mail:${version}`, secrets: ['token'], ...afterMigration },
  });
  await user.deploy(shop(1, { more: { ...others(1), old: { image: 'old:1' } } }));
  const next = shop(2, { more: { ...others(2), cache: { image: 'cache:2' }, unrelated: { image: 'unrelated:2' } } });
  Object.assign(next.services.web, { links: ['db', 'cache'] });
  await expect(user.deploy(next, { services: ['wob'] })).rejects.toThrow('has no service wob; it has web, migrate');
  expect(await user.deploy(next, { services: ['web'] })).toBe(0);
  expect(user.started.toSorted()).toEqual(['cache:2', 'migrate:2', 'web:2']);
  const mixed = ['cache:2', 'db:1', 'mail:1', 'old:1', 'web:2'];
  expect(user.running).toEqual(mixed);
  expect(user.cluster.list(resources.ingresses)).toMatchObject([{ spec: { rules: [{}, { host: 'v2.example.com' }] } }]);
  await user.deploy(shop(3));
  expect(await user.rollBack({ yes: true })).toBe(0);
  expect(user.running).toEqual(mixed);
});

test('a deploy of one service has not served while another service is failing', async () => {
  const user = await StackUser.open();
  await user.deploy(shop(1, { more: { mail: { image: 'mail:1-crash', restart: 'no' } } }));
  expect(await user.deploy(shop(2), { services: ['web'] })).toBe(0);
  expect(await user.history()).toBe('1 failed, 2 failed');
});

test('a service that is deployed alone is admitted by the services of its networks only', async () => {
  const user = await StackUser.open();
  const on = (network: string) => ({ image: 'app:1', networks: [network] });
  const networks = { front: {}, back: {} };
  await user.deploy({ networks, services: { db: on('back'), web: on('front') } });
  const services = { db: on('back'), web: on('front'), mail: on('back'), later: on('back') };
  await user.deploy({ networks, services }, { services: ['mail'] });
  const admitted = (name: string) =>
    user.cluster.get(resources.networkPolicies, `${name}-networks`)?.spec?.ingress?.[0]?.from?.[0]?.podSelector
      ?.matchExpressions?.[0]?.values;
  expect([admitted('db'), admitted('web')]).toEqual([['db', 'mail'], ['web']]);
});

test('a release with a refused object has failed, although its unchanged workloads serve', async () => {
  const user = await StackUser.open();
  await user.deploy(site('web:1', { ports: ['8080:80'] }));
  const send = RegistryClient.prototype.json;
  const refusing = vi.spyOn(RegistryClient.prototype, 'json').mockImplementation(function (
    this: RegistryClient,
    request,
  ) {
    const isWrite = (request.method ?? 'GET') !== 'GET' && request.query?.['dryRun'] === undefined;
    return isWrite && request.path.includes('/services')
      ? Promise.reject(new ApiFailure(403, 'Forbidden', 'denied'))
      : send.call(this, request);
  });
  const next = site('web:1', { ports: ['8081:80'] });
  await expect(user.deploy(next)).rejects.toThrow('denied');
  expect(await user.history()).toBe('1 served, 2 failed');
  refusing.mockRestore();
  await user.deploy(next);
  expect(await user.history()).toBe('1 served, 2 failed, 3 served');
});
