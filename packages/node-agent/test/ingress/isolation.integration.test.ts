// Requires: haproxy

import { readFile } from 'node:fs/promises';
import { realThread, realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import {
  type Entries,
  endpoints,
  host,
  ProxyLab,
  prefix,
  route,
  site,
} from '../../../../test/support/node-agent/proxy-lab.ts';
import { CommandError, HostCommands } from '../../src/host/host-commands.ts';
import { type PlanJob, renderedPlan } from '../../src/ingress/plan-job.ts';
import { ProxyPlanner } from '../../src/ingress/proxy-planner.ts';
import { NodeReach } from '../../src/network/node-reach.ts';

const commands = new HostCommands(undefined);
const spin = (limit?: number) => commands.run('sh', ['-c', 'while :; do :; done'], undefined, limit && 1);
const failure = (exitCode: number | undefined, output: string, interruption?: CommandError['interruption']) => () =>
  Promise.reject(new CommandError('haproxy', exitCode, output, interruption));

/** HAProxy's check fails for the configurations that `fails` selects. */
function labWith(
  fails: (config: string, limit: number) => boolean,
  fail: (limit?: number) => Promise<string>,
): Promise<ProxyLab> {
  return ProxyLab.open({
    run: async (program, args, input, limit) =>
      limit !== undefined && fails(await readFile(args[2] ?? '', 'utf8'), limit)
        ? fail(limit)
        : commands.run(program, args, input, limit),
  });
}

/** The namespace `blog` has one path on a host of `shop`. */
function blog(word: string): Entries {
  return {
    blog: route('a', { source: { kind: 'Ingress', namespace: 'blog', name: 'web' } }),
    ...host('web.test', [{ route: 'blog', path: { type: 'regex', value: `/admin/[${word}]*` } }, prefix('/', 'shop')]),
  };
}

const isCostly = (config: string): boolean => config.includes('costly');
const statuses = (lab: ProxyLab) =>
  Promise.all(['/', '/admin/'].map(async (path) => (await lab.get('web.test', path)).status));

test('the kernel ends a program at its limit of CPU time', async () => {
  await expect(spin(1)).rejects.toMatchObject({
    interruption: 'SIGXCPU',
    message: expect.stringContaining('ended by SIGXCPU'),
  });
});

test.each([
  ['takes too long to load', failure(undefined, 'ended by SIGXCPU', 'SIGXCPU'), 'more than 10 s of CPU time'],
  ['is refused without a line number', failure(1, 'out of memory'), 'HAProxy cannot load'],
])('a namespace that %s is closed alone, until it is corrected', async (_name, fail, text) => {
  await using lab = await labWith(isCostly, fail);
  const shop = { shop: route('a'), ...(await lab.service('a')) };
  await lab.serve({ ...shop, ...blog('costly') });
  expect(await statuses(lab)).toEqual([200, 500]);
  expect(lab.report?.status).toHaveProperty('faults', { blog: expect.stringContaining(text) });
  await lab.serve({ ...shop, ...blog('costly2'), ...site('new.test', route('a')) });
  expect([(await lab.get('new.test', '/')).status, ...(await statuses(lab))]).toEqual([200, 200, 500]);
  await lab.serve({ ...shop, ...blog('cheap') });
  await expect.poll(() => statuses(lab)).toEqual([200, 200]);
});

test('namespaces that are slow only together are all served', async () => {
  await using lab = await labWith(
    (config, limit) => limit < 20 && config.includes('backend route1'),
    failure(undefined, 'ended by SIGXCPU', 'SIGXCPU'),
  );
  await lab.serve({ shop: route('a'), ...(await lab.service('a')), ...blog('cheap') });
  expect(await statuses(lab)).toEqual([200, 200]);
});

test.each([
  ['a timeout on a busy machine', isCostly, failure(undefined, 'did not finish within 30 s', 'timeout')],
  ['a fault of the machine', () => true, failure(1, 'out of memory')],
])('%s closes no namespace', async (_name, fails, fail) => {
  let isBroken = true;
  await using lab = await labWith((config) => isBroken && fails(config), fail);
  await expect(lab.serve({ shop: route('a'), ...(await lab.service('a')), ...blog('costly') })).rejects.toThrow();
  isBroken = false;
  await expect.poll(() => statuses(lab)).toEqual([200, 200]);
});

test('a plan that is too slow for the main thread is made in a thread, and stopped there at its limit', async () => {
  using planner = new ProxyPlanner({
    ...realWorld,
    clock: { ...realWorld.clock, thread: { ...realThread, runFor: () => false } },
  });
  const machine = {
    version: { major: 2, minor: 6 },
    hasLua: true,
    threads: 1,
    connectionsMax: 20,
    socketPath: 'socket',
  };
  const settings = {
    ...machine,
    listenAddress: '127.0.0.1',
    nameServer: '127.0.0.1:9',
    clusterDomain: 'cluster.local',
  };
  const jobOf = (length: number): PlanJob => {
    const ports = {
      http: { kind: 'frontend', port: 80, protocol: 'http' },
      binding: { kind: 'binding', frontend: 'http', port: 1 },
    };
    const entries = Object.assign(
      { a: endpoints('a', [length]) },
      ports,
      ...Array.from({ length }, (_, at) => site(`h${at}.test`, route('a'))),
    );
    return { entries, settings, reach: new NodeReach('here').current, rejected: new Map(), closed: new Map() };
  };
  for (const job of [jobOf(300), jobOf(120)]) expect(await planner.plan(job, 60_000)).toEqual(renderedPlan(job));
  expect(await planner.plan(jobOf(5_000), 1)).toBeUndefined();
});
