// Previews with the real commands, controllers and leader in virtual time.

import { type Kind, resources } from '@berth/api';
import type { copyActivities } from '@berth/api/stack';
import { withInlineValues } from '@berth/stack';
import { expect, test } from 'vitest';
import { storedPreviewSettings } from '../../packages/cli/src/stack/preview-settings.ts';
import { removePreview } from '../../packages/cli/src/stack/stack-preview.ts';
import { RouteCluster } from '../../packages/controllers/test/routes/route-cluster.ts';
import { openShop, shop } from './copied-shop.ts';

const anonymize = { image: 'anonymizer:1', profiles: ['copy'], depends_on: ['db'], 'x-berth-copy': { run: 'prepare' } };
const real = { realData: true };
const allowing = (destination: string) => ({
  worker: { image: 'app:1', restart: 'always', 'x-berth-copy': { allow: [destination] } },
});

test('nothing but the database runs before the preparing service, which runs once for each copy of the data', async () => {
  const { cluster, copies, list, preview, production } = await openShop();
  const [before, order] = [production(), new Map<string, string>()];
  cluster.core.cache.onChange(() => {
    for (const { name } of copies().map(({ metadata }) => metadata)) {
      for (const { metadata, spec } of list(resources.pods, name))
        if (spec.nodeName) order.set(metadata.uid, spec.containers[0]?.image ?? '');
      for (const { metadata } of list(resources.ingresses, name)) order.set(metadata.uid, 'route');
    }
  });
  expect(await preview('pr-1', shop(2, { anonymize }))).toMatchObject({
    code: 0,
    output: expect.stringContaining('http://pr-1.localhost/'),
  });
  expect((await preview('pr-1', shop(3, { anonymize }))).code).toBe(0);
  expect((await preview('pr-1', shop(3, { anonymize }), { fresh: true })).code).toBe(0);
  const first = (version: string) => ['db:1', 'anonymizer:1', version, version, 'route'];
  expect([...order.values()]).toEqual([...first('app:2'), 'app:3', 'app:3', ...first('app:3')]);
  expect(production()).toEqual(before);
});

test('every host gets a name below the wildcard, with the password and without the protections of others', async () => {
  const { cluster, copies, list, preview } = await openShop();
  const labels = {
    'traefik.http.routers.api.rule': 'Host(`api.shop.test`) && PathPrefix(`/v1`)',
    'traefik.http.routers.api.middlewares': 'login,strip',
    'traefik.http.middlewares.strip.stripprefix.prefixes': '/v1',
    'traefik.http.middlewares.login.forwardauth.address': 'https://login.example.com/verify',
    'traefik.http.services.api.loadbalancer.server.port': '80',
  };
  const docs = {
    image: 'app:1',
    'x-berth-host': { host: 'api.other.test', port: 80, redirect_from: ['www.other.test'] },
  };
  const { output } = await preview('pr-1', shop(2, { api: { image: 'app:1', labels }, docs }), real);
  const namespace = copies()[0]?.metadata.name;
  const ingresses = list(resources.ingresses, namespace);
  expect(ingresses.flatMap(({ spec }) => spec?.rules?.map(({ host }) => host)).toSorted(), output).toEqual([
    expect.stringMatching(/^pr-1-\w+\.localhost$/),
    expect.stringMatching(/^pr-1-\w+\.localhost$/),
    'pr-1.localhost',
  ]);
  for (const { metadata } of ingresses)
    expect(metadata.annotations).toMatchObject({ 'nginx.ingress.kubernetes.io/auth-type': 'basic' });
  expect(list(resources.routeMiddlewares, namespace).map(({ spec }) => Object.keys(spec))).toEqual([['stripPrefix']]);
  const [{ metadata, ...route } = {} as never] = ingresses;
  const path = `/apis/networking.k8s.io/v1/namespaces/${namespace}/ingresses/${metadata.name}`;
  await expect(
    cluster.client.json({ method: 'PUT', path, body: { ...route, metadata: { name: metadata.name } } }),
  ).rejects.toThrow('is sealed');
});

test('a preview that would touch production, or show what production hides, is refused and leaves nothing', async () => {
  const { list, preview, run, untilClean } = await openShop();
  expect((await run(shop(1, { anonymize }))).code).toBe(0);
  const refused = async (more: object, name = 'pr-1', domain = 'localhost') =>
    (await preview(name, shop(2, { anonymize, ...more }), { domain })).output;
  expect((await preview('pr-1', shop(2))).output).toContain(
    'the preparing service anonymize is not part of this release',
  );
  const wildcard = { sites: { image: 'app:1', 'x-berth-host': { host: '*.shop.test', port: 80 } } };
  expect(await refused(wildcard, 'pr-1', 'shop.test')).toContain('pr-1.shop.test is a host of the stack itself');
  expect(await refused({}, 'PR_1')).toContain('expected a name of at most 40 lower-case');
  expect(await refused(allowing('shop.test:443'))).toContain('expected no host of the stack itself');
  expect(await refused(allowing('smtp.example.com:587'))).toContain('expected no port for mail');
  expect(await refused(allowing('db.example.com:5432'))).toContain('expected no port of a database');
  for (const each of ['10.0.0.1:443', '*.example.com:443', 'example.com'])
    expect(await refused(allowing(each))).toContain('expected one DNS name');
  expect(await refused({}, 'pr-1', 'preview.test')).toContain('a preview needs HTTPS');
  await expect(run(shop(1, { anonymize: { ...anonymize, profiles: undefined } }))).rejects.toThrow(
    'would change the real data',
  );
  await untilClean();
  expect(list(resources.stackCopies)).toEqual([]);
});

test('real data is served only on request, and does not stay when a preparing service is added', async () => {
  const { copies, list, preview } = await openShop();
  expect(await preview('pr-1', shop(2))).toEqual({ code: 6, output: expect.stringContaining('or pass --real-data') });
  expect(copies()).toEqual([]);
  expect((await preview('pr-1', shop(2), real)).code).toBe(0);
  const claim = () => list(resources.persistentVolumeClaims, copies()[0]?.metadata.name)[0]?.metadata.uid;
  const unprepared = claim();
  expect((await preview('pr-1', shop(2, { anonymize }))).code).toBe(0);
  expect(claim()).not.toBe(unprepared);
});

test('a refused domain is not remembered, and a removal names a stack that does not exist', async () => {
  const { context, preview } = await openShop();
  expect((await preview('pr-1', shop(2), real)).code).toBe(0);
  expect((await preview('pr-2', shop(2), { domain: 'preview.tset' })).code).toBe(6);
  expect((await storedPreviewSettings(context))?.domain).toBe('localhost');
  expect(await removePreview(context, 'pr-3')).toBe(0);
  await expect(removePreview({ ...context, stack: 'sohp' }, 'pr-1')).rejects.toThrow('sohp');
});

test('a stack has five previews, which do not prevent a rehearsal, and expire after their last push', async () => {
  const { cluster, copies, preview, run, untilClean } = await openShop();
  for (const name of 'abcde') expect((await preview(name, shop(2), { ...real, expires: 600 })).code).toBe(0);
  expect((await preview('f', shop(2))).output).toContain('shop already has 5 previews (a, b, c, d, e)');
  expect((await run(shop(2), { rehearse: 'only' })).code).toBe(0);
  await cluster.world.runFor(300_000);
  expect((await preview('a', shop(3), { ...real, expires: 600 })).code).toBe(0);
  await cluster.world.runFor(400_000);
  expect(copies()).toHaveLength(1);
  await cluster.world.runFor(200_000);
  await untilClean();
});

const phases = [
  'Clearing',
  'Copying',
  'PreparingData',
  'Releasing',
  'OpeningRoutes',
] satisfies readonly (keyof typeof copyActivities)[];

test.each(phases)('in the phase %s, a new leader continues, and a removal leaves nothing', async (phase) => {
  const { cluster, context, list, preview, untilClean } = await openShop();
  let action: (() => Promise<unknown>) | undefined;
  cluster.core.cache.onChange(() => {
    if (list(resources.stackCopies)[0]?.status?.phase !== phase) return;
    void action?.();
    action = undefined;
  });
  action = () => cluster.replaceLeader(1_000);
  expect((await preview('pr-1', shop(2, { anonymize }))).code).toBe(0);
  await removePreview(context, 'pr-1');
  await untilClean();
  action = () => removePreview({ ...context, client: cluster.background.client }, 'pr-1');
  expect(await preview('pr-1', shop(2, { anonymize }))).toMatchObject({
    code: 6,
    output: expect.stringContaining('was removed'),
  });
  await untilClean();
});

test('each host has a variable, a service defaults to its own, and the proxy answers the preflights of these hosts', async () => {
  const { copies, list, preview } = await openShop();
  const environment = { OWN: '$BERTH_PREVIEW_URL', API: '$BERTH_PREVIEW_URL_API', SITE: '$BERTH_PREVIEW_HOST_SHOP' };
  const api = { image: 'app:1', restart: 'always', environment };
  const services = { my_api: { ...api, 'x-berth-host': 'api.shop.test' }, worker: api };
  const { code, output } = await preview('pr-1', shop(2, services), real);
  expect([code, output]).toEqual([0, expect.not.stringContaining('is not set')]);
  const namespace = copies()[0]?.metadata.name;
  const variablesOf = (name: string) => {
    const containers = list(resources.pods, namespace).flatMap(({ spec }) => spec.containers);
    const container = containers.find((each) => each.name === name) ?? { name };
    const { env = [] } = withInlineValues(container, list(resources.secrets, namespace));
    return Object.fromEntries(env.map((each) => [each.name, each.value]));
  };
  const [own, main] = ['http://pr-1-api.localhost', 'http://pr-1.localhost'];
  const common = { API: own, SITE: 'pr-1.localhost', BERTH_PREVIEW_URL_API: own, BERTH_PREVIEW_URL_SHOP: main };
  expect(variablesOf('my-api')).toMatchObject({ ...common, OWN: own, BERTH_PREVIEW_URL: own });
  expect(variablesOf('worker')).toMatchObject({ ...common, OWN: main, BERTH_PREVIEW_URL: main });

  const routes = new RouteCluster();
  for (const kind of [resources.ingresses, resources.secrets, resources.services] as readonly Kind[])
    for (const each of list(kind, namespace)) routes.add(kind.kind, `${namespace}/${each.metadata.name}`, { ...each });
  expect(routes.routeFor(own)?.filters?.filter(({ type }) => type !== 'responseHeaders')).toMatchObject([
    { type: 'cors', allowOrigins: [main, own], allowCredentials: true },
    { type: 'basicAuth', needsTls: true },
  ]);
});
