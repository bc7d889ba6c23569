import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { resources } from '@berth/api';
import { actOnRollout, readRollout } from '@berth/client';
import { expect, onTestFinished, test } from 'vitest';
import { inspectWorkloads } from '../../packages/api/src/health/workload-health.ts';
import { restore } from '../../packages/cli/src/restore/restore.ts';
import { deploy } from '../../packages/cli/src/stack/deploy.ts';
import { watchStack } from '../../packages/cli/src/stack/release-watch.ts';
import { readStack } from '../../packages/cli/src/stack/stack-project.ts';
import { DeployingTool } from './deploying-tool.ts';
import { namespace, ReleaseCluster } from './release-cluster.ts';
import type { Setup } from './sequences.ts';
import { firstCommit } from './shop-files.ts';

const setup: Setup = {
  ...{ tool: 'applySet', kind: 'Deployment', strategy: 'rolling', config: 'generated', historyLimit: 10, replicas: 1 },
  ...{ sleeps: false, hasBudget: false, hasBackend: false },
};

async function open() {
  const directory = mkdtempDisposableSync(join(tmpdir(), 'berth-updates-'));
  const cluster = await ReleaseCluster.open();
  onTestFinished(() => cluster[Symbol.asyncDispose]().finally(directory.remove));
  const log: string[] = [];
  const tool = new DeployingTool(cluster, setup, directory.path, log);
  /** `meanwhile` runs whenever the command waits. */
  const deployed = async (services: object, meanwhile?: () => unknown): Promise<number> => {
    const [file, { terminal }, usual] = [join(directory.path, 'compose.json'), tool, tool.stackContext.world];
    writeFileSync(file, JSON.stringify({ services }));
    const read = await readStack(namespace, { composeFile: [file] }, terminal, { hasLocalNodes: false });
    if (read === undefined) throw new Error(log.join('\n'));
    const sleep = async (ms: number): Promise<void> => void (await usual.timers.sleep(ms).then(meanwhile));
    const world = { ...usual, timers: { ...usual.timers, sleep } };
    const accept = ['lost-host', 'lost-protection'];
    const options = { accept, dryRun: false, push: false, registryAuth: false, wait: true, timeoutSeconds: 90 };
    return await deploy({ client: cluster.client, terminal, world, stack: namespace, namespace }, read, options);
  };
  /** Each route as `PATH SERVICE MIDDLEWARES`. */
  const routes = (): string =>
    cluster
      .list(resources.ingresses)
      .flatMap(({ metadata, spec }) => {
        const names = metadata.annotations?.['traefik.ingress.kubernetes.io/router.middlewares'] ?? '';
        const paths = spec?.rules?.flatMap(({ http }) => http?.paths ?? []) ?? [];
        return paths.map(({ backend, path }) => `${path} ${backend.service?.name} ${names}`.trim());
      })
      .sort()
      .join('; ')
      .replaceAll(/-ingress|\.shop@docker/g, '');
  return { cluster, deployed, log, routes, tool };
}

const update_config = { order: 'start-first', failure_action: 'rollback' };

function service(name: string, image: string, path: string, middlewares = '', prefix = '/a'): object {
  const labels = {
    [`traefik.http.routers.${name}.rule`]: `Host(\`shop.test\`) && PathPrefix(\`${path}\`)`,
    ...(middlewares && { [`traefik.http.routers.${name}.middlewares`]: middlewares }),
    'traefik.http.middlewares.add.addprefix.prefix': prefix,
    'traefik.http.middlewares.lan.ipallowlist.sourcerange': '192.0.2.0/24',
    'traefik.http.middlewares.few.inflightreq.amount': '1',
  };
  return { [name]: { image, expose: [80], deploy: { labels, update_config } } };
}
const web = (image: string, middlewares?: string, prefix?: string) => service('web', image, '/', middlewares, prefix);
const split = (ofWeb: string, ofApi: string) => (image: string) => ({
  ...web('v1', ofWeb),
  ...service('api', image, '/api', ofApi),
});

test.each<[string, string, (image: string) => object, string, string]>([
  ['a new path', '', split('', ''), '/ web', '/ web; /api api'],
  ['a protected path', 'few', split('few', 'lan,add'), '/ web few; /api web lan,few', '/ web few; /api api lan,add'],
  ['a moved protection', 'lan', split('', 'lan'), '/ web; /api web lan', '/ web; /api api lan'],
  ['a renamed service', '', (image) => service('app', image, '/'), '/ web', '/ app'],
  ['a new rewriting', '', (image) => web(image, 'add'), '/ web', '/ web add'],
  ['a rewriting and a protection', '', (image) => web(image, 'add,lan'), '/ web lan', '/ web add,lan'],
  ['a removed rewriting', 'add,few', (image) => web(image, 'lan'), '/ web lan,add,few', '/ web lan'],
  ['a removed rewriting and protection', 'lan,add', (image) => web(image), '/ web lan,add', '/ web'],
])(
  '%s changes only the protection of served requests until the update succeeds',
  async (_case, first, file, held, last) => {
    const { cluster, deployed, log, routes, tool } = await open();
    await deployed(web('v1', first));
    for (const image of ['a-crash', 'b-crash']) {
      expect(await deployed(file(image), () => expect(routes()).toBe(held))).not.toBe(0);
      expect(routes()).toBe(held);
    }
    await cluster.world.runFor(610_000);
    await watchStack(tool.stackContext, { timeoutSeconds: 0 });
    expect([routes(), log.join()]).toEqual([held, expect.stringContaining('keep their earlier backend')]);
    expect([await deployed(file('v2')), routes()]).toEqual([0, last]);
  },
);

test('a changed middleware applies once its service is updated, even if another one fails', async () => {
  const { cluster, deployed } = await open();
  const prefix = () => cluster.get(resources.routeMiddlewares, 'add.shop.docker')?.spec.addPrefix?.prefix;
  await deployed(web('v1', 'add'));
  expect([await deployed(web('crash', 'add', '/b')), prefix()]).toEqual([3, '/a']);
  expect(await deployed({ ...web('v2', 'add', '/b'), worker: { image: 'crash' } })).not.toBe(0);
  await cluster.world.runFor(610_000);
  expect(prefix()).toBe('/b');
});

test('a failed deploy names the protection that it has added', async () => {
  const { deployed, log } = await open();
  await deployed(web('v1'));
  await deployed(web('crash', 'lan'));
  expect(log.join()).toContain('Warning: ingress.networking.k8s.io/web-ingress: changed by this deploy');
});

test('a deploy fails if a write outside a release replaces its template', async () => {
  const { cluster, deployed } = await open();
  await deployed(web('v1'));
  const path = '/apis/apps/v1/namespaces/shop/deployments/web';
  const body = [{ op: 'replace', path: '/spec/template/spec/containers/0/image', value: 'v3' }];
  const replace = () =>
    cluster.client.json({ method: 'PATCH', path, contentType: 'application/json-patch+json', body });
  await expect(deployed(web('crash'), replace)).rejects.toThrow('web: a later change has replaced');
});

test('a deploy does not remove the protection that a later one has added', async () => {
  const { deployed, routes } = await open();
  await deployed(web('v1'));
  let later: Promise<number> | undefined;
  await deployed(web('v2', 'add'), () => (later ??= deployed(web('v2', 'add,lan'))));
  expect(routes()).toBe('/ web add,lan');
});

test.each([
  ['replicated', 'global'],
  ['global', 'replicated'],
])('with start-first, a %s service serves until the %s one is ready', async (from, to) => {
  const { cluster, deployed, log } = await open();
  const file = (image: string, mode: string) => ({ web: { image, deploy: { mode, update_config } } });
  const pods = () =>
    cluster.list(resources.pods).map(({ metadata, spec }) => `${spec.containers[0]?.image} ${metadata.uid}`);
  await deployed(file('v1', from));
  const first = pods();
  expect(await deployed(file('crash', to))).not.toBe(0);
  expect(log.filter((line) => line.includes('failed requests cause no rollback'))).toHaveLength(1);
  expect(pods()).toEqual(expect.arrayContaining(first));
  expect([await deployed(file('v1', from)), pods()]).toEqual([0, first]);
  expect(await deployed(file('v2', to))).toBe(0);
  expect(new Set(pods().map((each) => each.split(' ')[0]))).toEqual(new Set(['v2']));
});

test('a failed apply prints the command that restores its Services and routes', async () => {
  const { cluster, log, tool } = await open();
  const specs = () =>
    [...cluster.list(resources.services), ...cluster.list(resources.ingresses)].map(({ spec }) => spec);
  await tool.deploy(firstCommit(setup));
  const before = specs();
  await tool.deploy({ ...firstCommit(setup), image: 'crash', portName: 'web', without: 'host' });
  const [, names = '', at = ''] = /berth restore (.*) --at (\d+) -n shop/.exec(log.join('\n')) ?? [];
  expect(names).toBe('service/web ingress.networking.k8s.io/web');
  await restore(cluster.client, tool.terminal, names.split(' '), { at, yes: true });
  await cluster.world.runFor(1_000);
  expect(specs()).toEqual(before);
});

test('a held route applies after a promotion, without another deploy', async () => {
  const { cluster, deployed, routes } = await open();
  const problems = () => inspectWorkloads((kind) => cluster.list(kind), 0).problems.map(({ message }) => message);
  const site = { 'x-berth-host': 'shop.test', expose: [80], 'x-berth-canary': '0%:manual', deploy: { update_config } };
  const file = { web: { ...site, image: 'v2' }, ...service('api', 'v1', '/api') };
  await deployed({ web: { ...site, image: 'v1' } });
  expect([await deployed(file), problems(), routes()]).toEqual([5, [], '/ web']);
  const target = { namespace, name: 'web' };
  await actOnRollout(cluster.client, target, 'promote', await readRollout(cluster.client, target));
  await cluster.world.runFor(60_000);
  expect([problems(), routes()]).toEqual([[], '/ web; /api api']);
});

test('an update that removes a routed port must answer requests, and succeeds once it does', async () => {
  const { cluster, deployed } = await open();
  const file = (image: string, ports: number[]) => {
    const hosts = ports.map((port) => ({ host: `h${port}.test`, port }));
    return { web: { image, deploy: { update_config }, 'x-berth-host': hosts } };
  };
  const images = () => cluster.list(resources.pods).map(({ spec }) => spec.containers[0]?.image);
  await deployed(file('v1', [80, 90]));
  cluster.recentTraffic = { image: 'v2', requests: 0 };
  expect(await deployed(file('v2', [80]))).not.toBe(0);
  expect(images()).toContain('v1');
  // The remedy of the manual: the earlier program loses the route first.
  expect(await deployed(file('v1', [80]))).toBe(0);
  expect(JSON.stringify(cluster.list(resources.ingresses).map(({ spec }) => spec))).not.toContain('h90.test');
  cluster.recentTraffic = { image: 'v2', requests: 10 };
  expect(await deployed(file('v2', [80]))).toBe(0);
});

test('a stop-first update never shows a failure after the rollback of a canary', async () => {
  const { cluster, deployed } = await open();
  const web = { image: 'web:1-80', 'x-berth-host': 'shop.test', 'x-berth-canary': '50%:60s' };
  expect(await deployed({ web })).toBe(0);
  expect(await deployed({ web: { ...web, image: 'web:2-80-crash' } })).toBe(3);
  await cluster.world.runFor(30_000);
  const failed = cluster.list(resources.deployments)[0]?.status?.observedGeneration;
  const reasons = new Set<string | undefined>();
  using _watch = cluster.core.cache.onChange(() => {
    const { conditions = [], observedGeneration } = cluster.list(resources.deployments)[0]?.status ?? {};
    if (observedGeneration !== failed) for (const { reason } of conditions) reasons.add(reason);
  });
  expect(await deployed({ web: { ...web, image: 'web:3-80', 'x-berth-canary': undefined } })).toBe(0);
  expect(reasons).not.toContain('ProgressDeadlineExceeded');
});
