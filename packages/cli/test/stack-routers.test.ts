import type { Ingress } from '@berth/api';
import { afterAll, expect, test } from 'vitest';
import { VirtualCluster } from '../../../test/support/commands/virtual-cluster.ts';
import { removeStack } from '../src/stack/stack-removal.ts';
import { stackCommands } from './stack-commands.ts';

const networking = '/apis/networking.k8s.io/v1';
const cluster = await VirtualCluster.open();
afterAll(() => cluster[Symbol.asyncDispose]());
const user = cluster.contextOf();
const { terminal } = user;
const commands = stackCommands(cluster, user);
const { contextOf } = commands;
const post = (path: string, body: object) => cluster.client.json({ method: 'POST', path, body });
const ingressesOf = async (stack: string) =>
  (await cluster.client.json<{ items: Ingress[] }>({ path: `${networking}/namespaces/${stack}/ingresses` })).items;

/** `name` is that of the restricted router and of its middleware. */
async function deployed(stack: string, name: string, middleware = name) {
  const content = `
services:
  blog: {image: a, labels: ["traefik.http.routers.blog.rule=Host(\`b.${stack}\`)"]}
  web:
    image: a
    labels:
      - traefik.http.routers.web.rule=Host(\`web.${stack}\`)
      - traefik.http.routers.${name}.rule=Host(\`web.${stack}\`) && PathPrefix(\`/admin\`)
      - traefik.http.routers.${name}.middlewares=${middleware}
      - traefik.http.middlewares.${name}.ipallowlist.sourcerange=192.0.2.0/24`;
  const { err, out } = await commands.deployed(stack, content, { wait: false, yes: true });
  return { err, changes: out.flatMap((line) => /^(?:ingress|routemiddleware)\S*\/(\S+ \w+)/.exec(line)?.[1] ?? []) };
}

test('a restricted path is protected at every step of a deploy and a removal', async () => {
  expect((await deployed('shop', 'one')).changes).toEqual([
    'one.shop.docker created',
    'web-ingress.one created',
    'web-ingress created',
    'blog-ingress created',
  ]);
  expect((await deployed('shop', 'two')).changes).toEqual([
    'two.shop.docker created',
    'web-ingress.two created',
    'web-ingress.one deleted',
    'one.shop.docker deleted',
  ]);
  await removeStack(contextOf('shop'), { volumes: true });
  const { out } = terminal.take();
  expect(out.findIndex((line) => line.startsWith('ingress'))).toBeGreaterThan(
    out.findLastIndex((line) => /^(?:service|deployment)/.test(line)),
  );
  expect(out.at(-1)).toBe('namespace/shop deleted');
});

test('a deploy warns only of the middlewares that it does not create', async () => {
  expect((await deployed('warned', 'one')).err.join()).not.toContain('middleware one');
  expect((await deployed('warned', 'one', 'other')).err.join()).toContain('middleware other');
});

test('the API rejects a misspelled option of a RouteMiddleware', async () => {
  const body = { metadata: { name: 'm' }, spec: { headers: { framDeny: true } } };
  await expect(post('/apis/berth.dev/v1/namespaces/default/routemiddlewares', body)).rejects.toThrow(
    'did you mean frameDeny?',
  );
});

test("a route finds a Middleware of Traefik's own kind", async () => {
  await deployed('own', 'one', 'own-zip@kubernetescrd');
  const statuses = async () => JSON.stringify(await ingressesOf('own'));
  await cluster.eventually(async () => expect(await statuses()).toContain('kubernetescrd does not exist'));
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  await post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'middlewares.traefik.io' },
    spec: {
      group: 'traefik.io',
      scope: 'Namespaced',
      names: { kind: 'Middleware', plural: 'middlewares' },
      versions: [{ name: 'v1alpha1', served: true, storage: true, schema }],
    },
  });
  const body = {
    apiVersion: 'traefik.io/v1alpha1',
    kind: 'Middleware',
    metadata: { name: 'zip' },
    spec: { compress: {} },
  };
  await cluster.eventually(async () =>
    expect(await post('/apis/traefik.io/v1alpha1/namespaces/own/middlewares', body)).toBeDefined(),
  );
  await cluster.eventually(async () => expect(await statuses()).not.toContain('kubernetescrd does not exist'));
});

test('another controller gets only the services without restrictions, and deployed routers keep their class', async () => {
  await deployed('kept', 'one');
  const annotations = { 'ingressclass.kubernetes.io/is-default-class': 'true' };
  await post(`${networking}/ingressclasses`, {
    metadata: { name: 'another', annotations },
    spec: { controller: 'example.com/another' },
  });
  const { changes, err } = await deployed('late', 'one');
  expect([changes, err.join('\n')]).toEqual([
    ['blog-ingress created'],
    expect.stringContaining('IngressClass another'),
  ]);
  await deployed('kept', 'two');
  expect((await ingressesOf('kept')).map(({ spec }) => spec?.ingressClassName)).toEqual(['berth', 'berth', 'berth']);
});
