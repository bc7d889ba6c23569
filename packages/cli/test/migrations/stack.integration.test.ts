import type { Deployment, EndpointSlice, Pod, Service } from '@berth/api';
import { realWorld as world } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { applyObject } from '../../../stack/src/cluster/stack-objects.ts';
import { deploy } from '../../src/stack/deploy.ts';
import { readStack } from '../../src/stack/stack-project.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from '../cluster-fixture.ts';
// A Compose service, and the objects that 0.2.0 made of it.
import recorded from './stack-0.2.0.json' with { type: 'json' };

let cluster: ClusterFixture;
const terminal = recordingTerminal();
beforeAll(async () => {
  cluster = await openCluster();
});
afterAll(() => cluster[Symbol.asyncDispose]());

const contextOf = (namespace: string) => ({ client: cluster.client, terminal, world, stack: namespace, namespace });
const post = (path: string, body: object) => cluster.client.json({ method: 'POST', path, body });
const list = async <T>(path: string) => (await cluster.client.json<{ items: T[] }>({ path })).items;
const templateIn = async (stack: string) =>
  (await list<Deployment>(`/apis/apps/v1/namespaces/${stack}/deployments`))[0]?.spec.template;

async function deployRecorded(stack: string): Promise<void> {
  await post('/api/v1/namespaces', { metadata: { name: stack } });
  for (const item of JSON.parse(JSON.stringify(recorded.items).replaceAll('shop', stack)))
    await applyObject(contextOf(stack), item, { dryRun: false });
}

/** Returns the warnings. */
async function deployChanged(stack: string, changes: object, client = cluster.client): Promise<string> {
  const file = await cluster.file(
    'compose.yaml',
    JSON.stringify({ services: { web: { ...recorded.web, ...changes } } }),
  );
  const read = await readStack(stack, { composeFile: [file], profile: [] }, terminal, { hasLocalNodes: true });
  const options = { dryRun: false, push: false, wait: false, timeoutSeconds: 60 };
  expect(await deploy({ ...contextOf(stack), client }, read ?? expect.unreachable(), options)).toBe(0);
  return terminal.take().err.join('\n');
}

test('an unchanged stack keeps its pods, and they keep their port in its first update', async () => {
  await deployRecorded('shop');
  const before = await templateIn('shop');
  expect(await deployChanged('shop', {})).toContain('until their next update: web.');
  expect(await templateIn('shop')).toEqual(before);
  const [pods, patiently] = ['/api/v1/namespaces/shop/pods', { timeout: 20_000 }];
  await expect.poll(() => list(pods), patiently).toHaveLength(1);
  await deployChanged('shop', { ports: ['8025:90'] });
  expect((await templateIn('shop'))?.spec?.hostnameOverride).toBe('mail.example.test');
  await expect.poll(() => list(pods), patiently).toHaveLength(2);
  for (const { metadata, spec } of await list<Pod>(pods)) {
    const body = { status: { podIP: `10.244.0.${spec.containers[0]?.ports?.[0]?.containerPort}` } };
    await cluster.client.json({
      method: 'PATCH',
      path: `${pods}/${metadata.name}/status`,
      contentType: 'application/merge-patch+json',
      body,
    });
  }
  const endpointsOf = async (name: string) =>
    (await list<EndpointSlice>('/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices'))
      .filter(({ metadata }) => metadata.name?.startsWith(name))
      .flatMap(({ endpoints, ports }) => endpoints?.map(({ addresses }) => `${addresses}:${ports?.[0]?.port}`) ?? [])
      .sort();
  for (const name of ['web-ingress', 'web-published'])
    await expect.poll(() => endpointsOf(name), patiently).toEqual(['10.244.0.80:80', '10.244.0.90:90']);
  const { spec } = await cluster.client.json<Service>({ path: '/api/v1/namespaces/shop/services/web' });
  expect(spec.ports?.map(({ port }) => port).sort()).toEqual([80, 90]);
});

test('a change of only the domain takes effect', async () => {
  await deployRecorded('domain');
  await deployChanged('domain', { hostname: 'mail.other.test' });
  expect((await templateIn('domain'))?.spec?.hostnameOverride).toBe('mail.other.test');
});

test.each([
  [{ hostNetwork: true }, 'when hostNetwork'],
  [{ setHostnameAsFQDN: true }, 'when setHostnameAsFQDN'],
  [{ hostnameOverride: 'x'.repeat(65) }, 'Too long'],
  [{ hostnameOverride: '' }, 'RFC 1123'],
])('hostnameOverride is rejected with %j', async (more, message) => {
  const spec = { containers: [{ name: 'a', image: 'a' }], hostnameOverride: 'a.test', ...more };
  await expect(post('/api/v1/namespaces/default/pods', { metadata: { name: 'a' }, spec })).rejects.toThrow(message);
});
