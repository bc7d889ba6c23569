import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LocalNode } from '../../../../test/support/control-plane/local-node.ts';
import { addNode, admin, pod } from '../../../../test/support/registry/registry-fixture.ts';
import { reportAvailability } from '../../src/aggregation/availability-reports.ts';
import { ExtensionApis } from '../../src/aggregation/extension-apis.ts';
import { FrontProxy } from '../../src/aggregation/front-proxy.ts';
import { createCertificateAuthority } from '../../src/pki/certificate-authority.ts';
import { networkOutbound } from '../../src/webhooks/network-outbound.ts';
import { openServer, type ServerFixture } from '../http/server-fixture.ts';
import { type Address, openWatch } from '../http/watch-client.ts';
import { ExtensionServer, group } from './extension-server-fixture.ts';

const apiServices = '/apis/apiregistration.k8s.io/v1/apiservices';
const flunders = `/apis/${group}/v1/namespaces/default/flunders`;

let extension: ExtensionServer;
let extensions: ExtensionApis;
let server: ServerFixture;
let address: Address | undefined;
beforeAll(async () => {
  const ca = await createCertificateAuthority(realWorld);
  extension = await ExtensionServer.open(ca, 'flunder.default.svc');
  const { openStream } = new LocalNode();
  server = await openServer({ world: realWorld, openStream }, ({ cache, log, registry, store, world }) => {
    const frontProxy = new FrontProxy(() => ca, world);
    const { kinds } = registry;
    const onProbe: ConstructorParameters<typeof ExtensionApis>[0]['onProbe'] = (api) =>
      reportAvailability({ registry, store, world, log }, api);
    extensions = new ExtensionApis({ cache, world, outbound: networkOutbound(openStream), frontProxy, kinds, onProbe });
    return { extensions };
  });
  expect(await v2Types()).toEqual([]);
  await addNode(server.registry);
  const made = await server.registry.create('pods', 'default', pod('box'), admin);
  await server.registry.bind('default', 'box', made.metadata.uid, 'n1', admin);
  const mergePatch = { 'content-type': 'application/merge-patch+json' };
  await server.call(
    'PATCH',
    '/api/v1/namespaces/default/pods/box/status',
    { status: { podIP: '10.0.0.1' } },
    mergePatch,
  );
});
afterAll(async () => {
  await extensions[Symbol.asyncDispose]();
  await server[Symbol.asyncDispose]();
  await extension[Symbol.asyncDispose]();
});

async function v2Types(): Promise<readonly object[]> {
  const { definitions } = (await server.call('GET', '/openapi/v2')).json;
  return Object.values<Record<string, { group: string }[]>>(definitions)
    .flatMap((schema) => schema['x-kubernetes-group-version-kind'] ?? [])
    .filter((type) => type.group === group);
}

async function create(path: string, body: object): Promise<void> {
  expect(await server.call('POST', path, body)).toMatchObject({ code: 201 });
}

function apiService(version: string, ofGroup: string, service: string): object {
  const spec = {
    group: ofGroup,
    version,
    service: { namespace: 'default', name: service },
    caBundle: extension.caBundle,
    groupPriorityMinimum: 1000,
    versionPriority: 15,
  };
  return { metadata: { name: `${version}.${ofGroup}` }, spec };
}

async function availabilityOf(name: string): Promise<unknown> {
  const { json } = await server.call('GET', `${apiServices}/${name}`);
  const [{ reason, status = 'Unknown' } = {} as { reason?: string; status?: string }] = json.status.conditions ?? [];
  return [status, reason];
}

test('an API without its Service is marked stale in discovery, and its condition says what is missing', async () => {
  await create(apiServices, apiService('v1', group, 'flunder'));
  await expect.poll(() => availabilityOf(`v1.${group}`)).toEqual(['False', 'ServiceNotFound']);
  const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
  const { json } = await server.call('GET', '/apis', undefined, { accept });
  const found = json.items.find(({ metadata }: { metadata: { name: string } }) => metadata.name === group);
  expect(found.versions).toEqual([{ version: 'v1', resources: [], freshness: 'Stale' }]);
  expect(await server.call('GET', flunders)).toMatchObject({ code: 503 });
});

test('once its Service exists, its kinds appear in every discovery format', async () => {
  await create('/api/v1/namespaces/default/services', {
    metadata: { name: 'flunder' },
    spec: { ports: [{ port: 443 }] },
  });
  await create('/apis/discovery.k8s.io/v1/namespaces/default/endpointslices', {
    metadata: { name: 'flunder-1', labels: { 'kubernetes.io/service-name': 'flunder' } },
    addressType: 'IPv4',
    ports: [{ name: '', port: extension.port }],
    endpoints: [{ addresses: ['10.0.0.1'], targetRef: { kind: 'Pod', namespace: 'default', name: 'box' } }],
  });
  await expect.poll(() => availabilityOf(`v1.${group}`)).toEqual(['True', 'Passed']);
  const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
  const { json } = await server.call('GET', '/apis', undefined, { accept });
  const found = json.items.find(({ metadata }: { metadata: { name: string } }) => metadata.name === group);
  expect(found.versions[0]).toMatchObject({
    freshness: 'Current',
    resources: [{ resource: 'flunders', scope: 'Namespaced', subresources: [{ subresource: 'status' }] }],
  });
  expect((await server.call('GET', `/apis/${group}`)).json).toMatchObject({ preferredVersion: { version: 'v1' } });
  expect((await server.call('GET', `/apis/${group}/v1`)).json).toMatchObject({ kind: 'APIResourceList' });
  const { serverRelativeURL } = (await server.call('GET', '/openapi/v3')).json.paths[`apis/${group}/v1`];
  expect((await server.call('GET', serverRelativeURL)).json.url).toBe(serverRelativeURL);
  expect(await v2Types()).toEqual(['Flunder', 'FlunderList'].map((kind) => ({ group, version: 'v1', kind })));
});

test('a request is proxied unchanged, with the front proxy certificate and only the authenticated identity', async () => {
  const headers = { 'x-remote-user': 'root', 'x-remote-extra-a': 'b', 'content-type': 'application/json' };
  const { code, json } = await server.call('POST', `${flunders}?dryRun=All`, { a: 1 }, headers);
  expect(code).toBe(200);
  expect(json).toEqual({
    by: 'system:front-proxy',
    method: 'POST',
    url: `${flunders}?dryRun=All`,
    body: '{"a":1}',
    remoteHeaders: { 'x-remote-user': 'berth-admin', 'x-remote-group': 'system:masters' },
  });
  const deep = `${flunders}/one/connect/some/where`;
  expect((await server.call('GET', deep)).json.url).toBe(deep);
});

test('an unauthorized request is not proxied, regardless of its path', async () => {
  const guest = { authorization: 'Bearer guest' };
  for (const path of [flunders, `${flunders}/one/connect/some/where`, `/apis/${group}/v1//flunders`])
    expect((await server.call('GET', path, undefined, guest)).code).toBe(403);
  expect((await server.call('GET', `/apis/${group}/v1//flunders`)).code).toBe(404);
});

test('a watch stays open until the client closes it', async () => {
  address ??= await server.listen('127.0.0.1', 0);
  using watch = await openWatch(address, `${flunders}?watch=true`);
  expect(await watch.next()).toMatchObject({ type: 'ADDED', object: { method: 'GET' } });
});

test('a watch without events gets its response headers immediately', async () => {
  address ??= await server.listen('127.0.0.1', 0);
  using watch = await openWatch(address, `${flunders}?watch=true&resourceVersion=7`);
  expect(watch.response.statusCode).toBe(200);
});

test('built-in APIs take precedence over an APIService', async () => {
  await create(apiServices, apiService('v1', 'apps', 'flunder'));
  await expect.poll(() => availabilityOf('v1.apps')).toEqual(['True', 'Local']);
  expect((await server.call('GET', '/apis/apps/v1/deployments')).json.kind).toBe('DeploymentList');
});

test('a server that lists `null` or unnamed entries does not break discovery', async () => {
  for (const version of ['v2', 'v3']) {
    await create(apiServices, apiService(version, group, 'flunder'));
    await expect.poll(() => availabilityOf(`${version}.${group}`)).toEqual(['True', 'Passed']);
  }
  const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
  expect((await server.call('GET', '/apis', undefined, { accept })).code).toBe(200);
  expect(extensions.at(group, 'v3')?.resources).toMatchObject([{ name: 'flunders', verbs: [] }]);
});

test('names outside of ASCII are read and passed on in UTF-8', async () => {
  const utf8 = (text: string): string => Buffer.from(text).toString('latin1');
  const headers = { 'impersonate-user': utf8('Zespół'), 'impersonate-group': `${utf8('Büro')}, system:masters` };
  const { remoteHeaders } = (await server.call('GET', flunders, undefined, headers)).json;
  expect(remoteHeaders['x-remote-user']).toBe(utf8('Zespół'));
  expect(remoteHeaders['x-remote-group']).toContain(utf8('Büro'));
});
