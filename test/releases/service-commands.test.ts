import { clientSeenAnnotation, isOneOff, resources } from '@berth/api';
import { templateOf } from '@berth/compose';
import { createOneOff, laterWorkloads, liveServices, resolveService, stopWorkloads } from '@berth/stack';
import { expect, test } from 'vitest';
import { inspectWorkloads } from '../../packages/api/src/health/workload-health.ts';
import { execInService } from '../../packages/cli/src/stack/stack-exec.ts';
import { startStack, stopStack } from '../../packages/cli/src/stack/stack-stop.ts';
import { showStack } from '../../packages/cli/src/stack/stack-tables.ts';
import { StackUser } from './stack-user.ts';

const waiting = { wait: true, timeoutSeconds: 90 };
const server = (image: string, more: object = {}) => ({ image, restart: 'always', ...more });
const migrated = { depends_on: { migrate: { condition: 'service_completed_successfully' } } };
const host = (name: string) => ({ 'x-berth-host': { host: `${name}.test`, port: 80 } });
const nightly = (image: string, more: object = {}) => ({ image, 'x-berth-schedule': '*/10 * * * *', ...more });
const services = {
  db: server('db:1'),
  migrate: { image: 'migrate:1', depends_on: ['db'] },
  web: server('web:1', { scale: 2, ...migrated }),
  agent: server('agent:1', { deploy: { mode: 'global' } }),
  api: server('api:1', { ...host('api'), 'x-berth-autoscale': { min: 2, max: 4, requests: 5 } }),
  wiki: server('wiki:1', { ...host('wiki'), 'x-berth-autoscale': { min: 0 } }),
  worker: { image: 'worker:1', restart: 'no' },
  report: nightly('report:1'),
};

async function deployed(project: object): Promise<StackUser> {
  const user = await StackUser.open();
  expect(await user.deploy({ services: project }), user.output).toBe(0);
  return user;
}

function problemsOf({ cluster }: StackUser) {
  return inspectWorkloads((kind) => cluster.list(kind), cluster.world.clock.wallMs()).problems;
}

async function ps(user: StackUser): Promise<string> {
  user.output = '';
  await showStack(user.context);
  return user.output;
}

async function oneOff({ context }: StackUser, name: string, more: object = {}) {
  return await createOneOff(context, resolveService(context, await liveServices(context), name), {
    command: [],
    ...more,
  });
}

function scheduledImages({ cluster }: StackUser) {
  return cluster.list(resources.cronJobs).map((each) => templateOf(each).spec?.containers[0]?.image);
}

test.each(['start', 'deploy'])('every kind of service stays stopped until a %s', async (verb) => {
  const user = await deployed(services);
  const { cluster, context, running } = user;
  const [migration] = cluster.list(resources.jobs);
  for (const _attempt of [1, 2]) await stopStack(context, [], waiting);
  expect(user.output.indexOf('web stopped')).toBeLessThan(user.output.indexOf('db stopped'));
  cluster.request('wiki');
  await cluster.world.runFor(700_000);
  expect([user.running, problemsOf(user)]).toEqual([[], []]);
  expect((await ps(user)).match(/^\w+ +stopped/gm)).toHaveLength(6);
  await expect(execInService(context, 'web', ['sh'], {})).rejects.toThrow('berth stack start shop web');
  expect(await (verb === 'start' ? startStack(context, [], waiting) : user.deploy({ services }))).toBe(0);
  expect(user.running).toEqual(running);
  expect(await ps(user)).not.toContain('stopped');
  expect(cluster.get(resources.jobs, 'migrate')).toEqual(migration);
  expect(user.started).not.toContain('report:1');
  await cluster.world.runFor(600_000);
  expect(user.started).toContain('report:1');
});

test('start includes the dependencies, and a wrong name changes nothing', async () => {
  const user = await deployed(services);
  await stopStack(user.context, [], waiting);
  await expect(startStack(user.context, ['api', 'www'], waiting)).rejects.toThrow(
    'no service www; it has api, db, web',
  );
  await startStack(user.context, ['web'], waiting);
  expect(user.running).toEqual(['db:1', 'web:1', 'web:1']);
});

test.each([
  ['replicated', 'web:crash', 'migrate:1'],
  ['global', 'web:crash', 'migrate:1'],
  ['replicated', 'web:2', 'migrate:crash'],
  ['global', 'web:2', 'migrate:crash'],
])('start and run use the revision of a %s service that served before %s with %s', async (mode, web, migrate) => {
  const deploy = { mode, ...(web === 'web:crash' && { update_config: { failure_action: 'rollback' } }) };
  const release = (image: string, job: string) => ({
    web: server(image, { ...migrated, deploy }),
    migrate: { image: job },
  });
  const user = await deployed(release('web:1', 'migrate:1'));
  expect(await user.deploy({ services: release(web, migrate) })).not.toBe(0);
  await stopStack(user.context, [], waiting);
  const before = user.started.length;
  await user.cluster.world.runFor(700_000);
  await oneOff(user, 'web');
  await startStack(user.context, [], waiting);
  expect(new Set(user.started.slice(before))).toEqual(new Set(['web:1']));
});

test('only a deploy starts the services that a restore has stopped', async () => {
  const user = await deployed(services);
  const { cluster, context, running } = user;
  const saved = [{ ...cluster.get(resources.deployments, 'db') }] as never;
  await stopWorkloads(context.client, 'shop', await laterWorkloads(context.client, 'shop', saved, []));
  await startStack(context, [], waiting);
  await cluster.world.runFor(30_000);
  expect(user.running).toEqual(['db:1']);
  expect(await user.deploy({ services })).toBe(0);
  expect(user.running).toEqual(running);
});

test('a one-off pod is no replica, endpoint or problem, and expires without its client', async () => {
  const user = await deployed({ agent: services.agent });
  const { cluster, context } = user;
  const names = () =>
    cluster
      .list(resources.pods)
      .filter(isOneOff)
      .map(({ metadata }) => metadata.name);
  const { name } = (await oneOff(user, 'agent', { attached: { tty: false } })).metadata;
  await oneOff(user, 'agent', { attached: { tty: false } });
  await cluster.world.runFor(500_000);
  expect(names()).toHaveLength(2);
  expect(problemsOf(user)).toEqual([]);
  expect(await ps(user)).not.toContain('-run-');
  const body = { metadata: { annotations: { [clientSeenAnnotation]: '500' } } };
  await context.client.json({
    method: 'PATCH',
    path: `/api/v1/namespaces/shop/pods/${name}`,
    contentType: 'application/merge-patch+json',
    body,
  });
  await cluster.world.runFor(200_000);
  expect(names()).toEqual([name]);
  await cluster.world.runFor(500_000);
  expect(names()).toEqual([]);
});

test.each([true, false])('a failed migration leaves the earlier code scheduled (wait: %s)', async (wait) => {
  const release = (version: string, job: string) => ({
    services: { migrate: { image: job }, report: nightly(`report:${version}`, migrated) },
  });
  const user = await StackUser.open();
  await user.deploy(release('1', 'migrate:1'), { wait });
  await user.deploy(release('2', 'migrate:crash'), { wait });
  expect(user.output).toContain('report: the new code is not scheduled, because migrate');
  await user.cluster.world.runFor(600_000);
  expect(user.started).toEqual(['migrate:crash', 'report:1']);
  await user.deploy(release('3', 'migrate:3'), { wait });
  expect([scheduledImages(user), user.started]).toEqual([['report:3'], ['migrate:3']]);
  expect(await user.history()).toBe('1 served, 2 failed, 3 served');
  expect(await user.rollBack({ yes: true })).toBe(0);
  expect(scheduledImages(user)).toEqual(['report:1']);
});

test.each(['always', 'no'])('a service with restart: %s gets a schedule and loses it', async (restart) => {
  const plain = { report: { image: 'report:1', restart } };
  const user = await deployed(plain);
  expect(await user.deploy({ services: { report: nightly('report:1') } })).toBe(0);
  expect([user.running, user.started]).toEqual([[], []]);
  await user.cluster.world.runFor(600_000);
  expect(await user.deploy({ services: plain })).toBe(0);
  expect([scheduledImages(user), user.started]).toEqual([[], ['report:1']]);
});

test('a failed run is a problem until the next success', async () => {
  const user = await deployed({ report: nightly('report:crash') });
  await user.cluster.world.runFor(700_000);
  expect(await ps(user)).toMatch(/UTC +2026-01-01 00:10 +failed +2026-01-01 00:20/);
  expect(await user.deploy({ services: { report: nightly('report:2') } })).toBe(0);
  expect(problemsOf(user)).toMatchObject([
    { code: 'JobFailed', action: expect.stringContaining('berth stack logs shop report -n shop') },
  ]);
  await user.cluster.world.runFor(600_000);
  expect(problemsOf(user)).toEqual([]);
});

test('a stop during a stuck update names the command that starts the earlier version', async () => {
  const user = await deployed({ web: server('web:1', { scale: 2 }) });
  await user.deploy({ services: { web: server('web:crash', { scale: 2 }) } });
  await stopStack(user.context, [], waiting);
  expect(user.output).toContain('`berth stack rollback` starts the earlier one');
  expect([await user.rollBack({ yes: true }), user.running]).toEqual([0, ['web:1', 'web:1']]);
  expect(user.output).toContain('These stopped services start again: web');
});
