import { resources } from '@berth/api';
import { clusterHealth } from '@berth/api/health';
import { expect, test } from 'vitest';
import { cancelRelease, watchStack } from '../../packages/cli/src/stack/release-watch.ts';
import { showStack } from '../../packages/cli/src/stack/stack-tables.ts';
import { stopServices } from '../../packages/stack/src/services/stopped-services.ts';
import { StackUser } from './stack-user.ts';

const patient = { timeoutSeconds: 900 };
const host = { 'x-berth-host': 'shop.test', expose: [80] };
const data = { volumes: ['/srv/shop:/data'], 'x-berth-pin': false };

function shop(image: string, more: object = {}, migration?: string) {
  const depends_on = migration && { migrate: { condition: 'service_completed_successfully' } };
  const migrate = migration ? { image: migration, restart: 'no' } : undefined;
  return { services: { web: { image, ...host, depends_on, ...more }, migrate } };
}

function problemsOf({ cluster }: StackUser): readonly string[] {
  const { problems } = clusterHealth(
    (kind) => cluster.list(kind),
    { servers: [], problems: [] },
    cluster.moment.wallMs,
  );
  return problems
    .filter(({ code }) => code.startsWith('Release'))
    .map(({ action, message }) => `${message}. ${action}`);
}

test('a host that gives only errors fails the release, and returns to its last version', async () => {
  const user = await StackUser.open();
  await user.deploy(shop('web:1'));
  expect(await user.deploy(shop('web:2-500'))).toBe(3);
  expect(user.output).toContain('✗ web: rolled back: shop.test/ answers with the status 500');
  expect([user.running, await user.history()]).toEqual([['web:1'], '1 served, 2 failed']);
  expect(problemsOf(user)).toEqual([
    expect.stringMatching(/^release 2 by admin of the stack shop has failed: web: .*500/),
  ]);
  expect(await showStack(user.context)).toBe(0);
  expect(await watchStack(user.context, patient)).toBe(3);
  expect([await user.deploy(shop('web:3')), problemsOf(user)]).toEqual([0, []]);
});

test('a new host name that the program rejects fails the release, and the earlier one stays', async () => {
  const user = await StackUser.open();
  const hosts = () =>
    user.cluster.list(resources.ingresses).flatMap(({ spec }) => spec?.rules?.map(({ host }) => host));
  const renaming = { accept: ['lost-host:shop.test'] };
  await user.deploy(shop('web:1'));
  for (let attempt = 0; attempt < 2; attempt++) {
    expect(await user.deploy(shop('web:1', { 'x-berth-host': 'unknown.test' }), renaming)).toBe(1);
    expect(user.output).toContain('unknown.test/ answers with the status 400');
    expect(hosts()).toContain('shop.test');
  }
  expect([await user.deploy(shop('web:1', { 'x-berth-host': 'store.test' }), renaming), hosts()]).toEqual([
    0,
    ['store.test'],
  ]);
});

test('a crashing service with a host name returns to its last version', async () => {
  const user = await StackUser.open();
  await user.deploy(shop('web:1'));
  expect([await user.deploy(shop('web:2-crash'), patient), user.running]).toEqual([3, ['web:1']]);
});

test.each([undefined, 'migrate:1'])('the schedules return with a service, with the migration %s', async (migration) => {
  const user = await StackUser.open();
  const file = (tag: string) => {
    const report = { image: `report:${tag}`, 'x-berth-schedule': '0 0 29 2 *' };
    return { services: { ...shop(`web:${tag}`, {}, migration).services, report } };
  };
  await user.deploy(file('1'));
  expect(await user.deploy(file('2-500'))).toBe(3);
  const { spec } = user.cluster.get(resources.cronJobs, 'report')?.spec.jobTemplate ?? {};
  expect(spec?.template.spec?.containers[0]?.image).toBe('report:1');
});

test.each<[string, (version: string) => object, string]>([
  ['after a migration', (tag) => shop(`web:${tag}`, {}, `migrate:${tag[0]}`), 'migrate may have migrated its data'],
  ['with data and a new image', (tag) => shop(`web:${tag}`, data), 'its new image may have changed its data'],
  ['with `pause`', (tag) => shop(`web:${tag}`, { deploy: { update_config: { failure_action: 'pause' } } }), ''],
])('%s, the failed version stays, and fails each deploy until a rollback', async (_case, file, cause) => {
  const user = await StackUser.open();
  const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' };
  const patch = { method: 'PATCH', contentType: 'application/merge-patch+json' } as const;
  await user.cluster.client.json({ ...patch, path: '/api/v1/namespaces/shop', body: { metadata: { labels } } });
  await user.deploy({ ...file('1') });
  expect([await user.deploy({ ...file('2-500') }), user.running]).toEqual([1, ['web:2-500']]);
  expect(user.output).toContain(cause);
  expect(user.output).toMatch(
    /the release has failed: shop.test\/ answers with the status 500.*\nTo return to release 1/,
  );
  expect([await showStack(user.context), await user.deploy({ ...file('2-500') })]).toEqual([1, 1]);
  expect([await user.rollBack(), await showStack(user.context), problemsOf(user)]).toEqual([0, 0, []]);
  expect(await user.history()).toBe('1 served, 2 failed, 3 failed, 4 served');
});

test('errors fail no release if the host gave them before, or if the file accepts them', async () => {
  const user = await StackUser.open();
  const accepting = { deploy: { update_config: { failure_action: 'continue' } } };
  for (const file of [shop('web:1-500', accepting), shop('web:2-500'), shop('web:3'), shop('web:4-500', accepting)])
    expect(await user.deploy(file)).toBe(0);
});

test('a second deploy names the running migration, and waits for its end', async () => {
  const ann = await StackUser.open();
  using bob = new StackUser(ann.cluster, 'bob');
  ann.cluster.runTimesMs.set('migrate:2', 200_000);
  await ann.deploy(shop('web:1', {}, 'migrate:1'));
  expect(await ann.deploy(shop('web:2', {}, 'migrate:2'), { timeoutSeconds: 10 })).toBe(4);
  expect(problemsOf(ann)).toEqual([expect.stringContaining('"berth stack cancel shop -n shop"')]);
  expect(await bob.rollBack({ timeoutSeconds: 10 })).toBe(4);
  expect(bob.output).toContain('nothing was changed: release 2 by admin is running its migration migrate');
  const { uid } = ann.cluster.get(resources.jobs, 'migrate')?.metadata ?? {};
  expect(await bob.deploy(shop('web:3', {}, 'migrate:2'), patient)).toBe(0);
  expect(ann.cluster.get(resources.jobs, 'migrate')?.metadata.uid).toBe(uid);
  expect(bob.running).toEqual(['web:3']);
});

test('a cancel stops the migration, and the next deploy runs it again', async () => {
  const user = await StackUser.open();
  user.cluster.runTimesMs.set('migrate:2', 3_600_000);
  await user.deploy(shop('web:1', {}, 'migrate:1'));
  await user.deploy(shop('web:2', {}, 'migrate:2'), { timeoutSeconds: 10 });
  await cancelRelease(user.context, patient);
  expect(user.output).toMatch(/job.batch\/migrate was stopped.*release 2 was cancelled/s);
  await user.cluster.world.runFor(5_000);
  expect([user.running, await user.history()]).toEqual([['web:1'], '1 served, 2 failed']);
  expect(problemsOf(user)).toEqual([expect.stringContaining('has failed: it was cancelled')]);
  user.cluster.runTimesMs.clear();
  expect([await user.deploy(shop('web:2', {}, 'migrate:2')), user.started]).toEqual([0, ['migrate:2', 'web:2']]);
});

test.each([
  [['web'], ['migrate:2'], '1 served, 2 failed'],
  [[], [], '1 served, 2 failed'],
  [['mail'], ['migrate:2'], '1 served, 2 served'],
])('a stop of %j during a migration leaves %j running, and the history is %s', async (names, migrating, history) => {
  const user = await StackUser.open();
  const version = (tag: number) => ({
    services: { ...shop(`web:${tag}`, {}, `migrate:${tag}`).services, mail: { image: 'mail:1' } },
  });
  user.cluster.runTimesMs.set('migrate:2', 120_000);
  await user.deploy(version(1));
  await user.deploy(version(2), { timeoutSeconds: 10 });
  await stopServices(user.context, names, { timeoutMs: 60_000 });
  await user.cluster.world.runFor(5_000);
  expect(user.running.filter((image) => image?.startsWith('migrate'))).toEqual(migrating);
  await user.cluster.world.runFor(180_000);
  expect(await user.history()).toBe(history);
  expect(await user.deploy(version(2), patient)).toBe(0);
});

test('a deploy that another one overtakes while it plans is planned again', async () => {
  const ann = await StackUser.open();
  using bob = new StackUser(ann.cluster, 'bob');
  await ann.deploy(shop('web:1'));
  const { client } = ann.context;
  const send = client.json.bind(client);
  let overtaking: Promise<number> | undefined;
  client.json = async (request) => {
    if (request.method === 'POST' && request.path.endsWith('/secrets')) {
      overtaking ??= bob.deploy({ services: { ...shop('web:2').services, mail: { image: 'mail:2' } } });
      await overtaking;
    }
    return await send(request);
  };
  expect(await ann.deploy(shop('web:3'))).toBe(0);
  expect([ann.running, await ann.history()]).toEqual([['web:3'], '1 served, 2 served, 3 served']);
});

test('a deploy to servers that are older than the minimum version changes nothing', async () => {
  const user = await StackUser.open();
  const { client } = user.context;
  const send = client.json.bind(client);
  client.json = (request) => (request.path === '/apis/berth.dev' ? Promise.resolve({} as never) : send(request));
  await expect(user.deploy(shop('web:1'))).rejects.toThrow('a server is of an earlier release: upgrade it');
  expect(user.cluster.list(resources.deployments)).toEqual([]);
});
