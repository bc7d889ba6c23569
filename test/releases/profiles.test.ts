import { resources } from '@berth/api';
import { createOneOff, liveServices, resolveService } from '@berth/stack';
import { expect, test } from 'vitest';
import { inspectWorkloads } from '../../packages/api/src/health/workload-health.ts';
import { diffCheckout } from '../../packages/cli/src/stack/checkout-deploy.ts';
import { runInService } from '../../packages/cli/src/stack/stack-run.ts';
import { startStack, stopStack } from '../../packages/cli/src/stack/stack-stop.ts';
import { showStack } from '../../packages/cli/src/stack/stack-tables.ts';
import { Checkouts } from './checkouts.ts';

const waiting = { wait: true, timeoutSeconds: 90 };
const tools = { profile: ['tools'] };

/** One service of every kind in the profile `tools`. */
function release(version: number, more: object = {}) {
  const tool = (name: string, keys: object) => ({
    image: `${name}:${version}`,
    profiles: ['tools'],
    environment: { KEY: `key-${version}` },
    ...keys,
  });
  const services = {
    web: { image: `web:${version}`, restart: 'always', volumes: ['data:/data'] },
    migrate: tool('migrate', { restart: 'no', volumes: ['data:/data', 'dumps:/dumps'], secrets: ['token'] }),
    admin: tool('admin', {
      restart: 'always',
      ports: ['8080:80'],
      'x-berth-host': { host: 'admin.test', port: 80 },
      deploy: { update_config: { failure_action: 'rollback' } },
    }),
    agent: tool('agent', { restart: 'always', deploy: { mode: 'global' } }),
    report: tool('report', { 'x-berth-schedule': '*/10 * * * *' }),
    ...more,
  };
  const file = { services, volumes: { data: {}, dumps: {} }, secrets: { token: { file: 'token' } } };
  return { 'compose.yaml': file, token: `token-${version}` };
}

async function deployed(version: number, flags: object = {}, more: object = {}): Promise<Checkouts> {
  const team = await Checkouts.open();
  team.user.cluster.runTimesMs.set('worker:1', 3_600_000);
  team.enter('laptop', release(version, more));
  expect(await team.deploy(flags), team.user.output).toBe(0);
  return team;
}

/** The image and the key that `berth stack run` would use. */
async function task({ user: { context } }: Checkouts, name: string): Promise<string> {
  const service = resolveService(context, await liveServices(context, [], { includesIdle: true }), name);
  const [container] = (await createOneOff(context, service, { command: [] })).spec.containers;
  return `${container?.image} ${container?.env?.[0]?.value}`;
}

test('the services of other profiles start nothing and open nothing, and run with the present release', async () => {
  const team = await deployed(1);
  const { user } = team;
  const { cluster, context } = user;
  team.enter('laptop', release(2));
  expect(await team.deploy({ forceRecreate: true })).toBe(0);
  await startStack(context, [], waiting);
  await cluster.world.runFor(700_000);
  expect([user.started, team.hosts, await user.history()]).toEqual([['web:2'], [], '1 served, 2 served']);
  expect(cluster.list(resources.services).filter(({ spec }) => spec.type === 'LoadBalancer')).toEqual([]);
  expect(inspectWorkloads((kind) => cluster.list(kind), cluster.world.clock.wallMs()).problems).toEqual([]);
  user.reset();
  expect([await showStack(context), await diffCheckout(context, { registryAuth: false })]).toEqual([0, 0]);
  expect(user.output).not.toMatch(/admin(?!istrator)/);
  for (const name of ['migrate', 'admin', 'agent', 'report']) expect(await task(team, name)).toBe(`${name}:2 key-2`);
  expect([await user.rollBack({ yes: true }), await task(team, 'migrate')]).toEqual([0, 'migrate:1 key-1']);
});

test('a profile starts its services once, and later deploys update those that keep running', async () => {
  const team = await deployed(1);
  const { user } = team;
  expect(await team.deploy(tools), user.output).toBe(0);
  expect([...new Set(user.started)].sort()).toEqual(['admin:1', 'agent:1', 'migrate:1']);
  expect([await team.deploy(), user.started]).toEqual([0, []]);
  team.enter('laptop', release(2));
  expect(await team.deploy(), user.output).toBe(0);
  await user.cluster.world.runFor(600_000);
  expect([...new Set(user.started)].sort()).toEqual(['admin:2', 'agent:2', 'report:2', 'web:2']);
  expect([team.hosts, await task(team, 'migrate')]).toEqual([['admin.test'], 'migrate:2 key-2']);
  await stopStack(user.context, ['admin', 'agent', 'report'], waiting);
  expect([await team.deploy(), user.started, team.hosts]).toEqual([0, [], []]);
});

test('a task that is still running is neither interrupted nor repeated', async () => {
  const worker = (version: number) => ({ worker: { image: `worker:${version}`, restart: 'no', profiles: ['long'] } });
  const team = await deployed(1, { profile: ['long'], wait: false }, worker(1));
  team.enter('laptop', release(1, worker(2)));
  expect(await team.deploy({ timeoutSeconds: 900 })).toBe(0);
  expect(team.user.cluster.get(resources.jobs, 'worker')?.spec?.template.spec?.containers[0]?.image).toBe('worker:1');
  expect(team.user.output).toContain('worker is not updated, because it is still running');
});

test('a service with an error is left out with a warning, and never runs its earlier code', async () => {
  const seed = { image: 'seed:1', profiles: ['dev'] };
  const demo = { image: 'demo:1', profiles: ['dev'], depends_on: ['seed'] };
  const team = await deployed(1, {}, { seed, demo });
  await expect(runInService(team.user.context, 'demo', [], { deps: true })).rejects.toThrow('demo depends on seed');
  await expect(team.deploy({ services: ['seed'] })).rejects.toThrow('select it with --profile');
  team.enter('laptop', release(2, { seed: { ...seed, env_file: 'dev.env' }, demo }));
  expect(await team.deploy()).toBe(0);
  expect(team.user.output).toMatch(/leaves out seed, demo, .*dev\.env does not exist/);
  await expect(task(team, 'seed')).rejects.toThrow('has no service seed');
  expect(await task(team, 'migrate')).toBe('migrate:2 key-2');
});

test('a deploy copies no checkout for a service that it does not start', async () => {
  const tool = (volume: string) => ({ image: 'tool:1', profiles: ['dev'], volumes: [volume] });
  const db = { image: 'db:1', restart: 'always', volumes: ['./data/db:/db'] };
  const team = await Checkouts.open();
  team.enter(
    'laptop',
    release(1, { db, shell: tool('.:/app'), dump: tool('./data:/data'), fix: tool('./data/db:/db') }),
  );
  await team.deploy({ dryRun: true });
  expect(team.user.output.match(/(?<=leaves out )\w+/g)).toEqual(['shell', 'dump']);
});

test('a service of another profile changes no service that is enabled', async () => {
  const script = { image: 'migrate:script', networks: { default: { aliases: ['db'] } } };
  const web = {
    image: 'web:1',
    restart: 'always',
    depends_on: { extra: { condition: 'service_started', required: false } },
  };
  const team = await deployed(1, {}, { script, web, extra: { image: 'extra:1', profiles: ['extra'] } });
  const waiter = {
    image: 'a:1',
    profiles: ['x'],
    depends_on: { script: { condition: 'service_completed_successfully' } },
  };
  const others = { extra: { image: 'extra:2', profiles: ['extra'] }, db: { image: 'db:1', profiles: ['x'] }, waiter };
  team.enter('laptop', release(1, { script, web, ...others }));
  expect([await team.deploy(), team.user.started]).toEqual([0, []]);
  expect(team.user.cluster.get(resources.services, 'db')?.spec.selector).toMatchObject({
    'berth.dev/service': 'script',
  });
});
