import { gatewayDefinitions } from '@berth/api/ingress';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type DefinitionServer, definitions, openDefinitionServer } from './definition-server.ts';

const apiVersion = 'gateway.networking.k8s.io/v1';
const inDefault = `/apis/${apiVersion}/namespaces/default`;
const long = { timeout: 60_000 };

let server: DefinitionServer;
beforeAll(async () => {
  server = await openDefinitionServer();
  const conditionOfClass = async (): Promise<unknown> =>
    (await server.call('GET', `/apis/${apiVersion}/gatewayclasses/berth`)).json?.status?.conditions?.[0];
  await vi.waitFor(
    async () => expect(await conditionOfClass()).toMatchObject({ type: 'Accepted', status: 'True' }),
    long,
  );
});
afterAll(() => server[Symbol.asyncDispose]());

function create(kind: string, name: string, spec: object): ReturnType<DefinitionServer['call']> {
  return server.call('POST', `${inDefault}/${kind.toLowerCase()}s`, { apiVersion, kind, metadata: { name }, spec });
}

test('a new cluster serves Gateway API without stored definitions, with defaults and statuses', async () => {
  expect((await server.call('GET', definitions)).json.items).toEqual([]);
  const listeners = [{ name: 'http', port: 80, protocol: 'HTTP' }];
  expect((await create('Gateway', 'edge', { gatewayClassName: 'berth', listeners })).code).toBe(201);
  const route = await create('HTTPRoute', 'web', { parentRefs: [{ name: 'edge' }] });
  expect(route.json.spec.rules).toEqual([{ matches: [{ path: { type: 'PathPrefix', value: '/' } }] }]);
  const parents = async (): Promise<unknown> =>
    (await server.call('GET', `${inDefault}/httproutes/web`)).json.status?.parents;
  await expect.poll(parents, long).toMatchObject([{ conditions: [{ type: 'Accepted', status: 'True' }, {}] }]);
});

const prefixRewrite = {
  type: 'URLRewrite',
  urlRewrite: { path: { type: 'ReplacePrefixMatch', replacePrefixMatch: '/' } },
};
const listener = { name: 'a', port: 80, protocol: 'HTTP' };

test.each([
  ['HTTPRoute', { rules: [{ matches: [{ path: { value: '/a/../b' } }] }] }, 'must not contain'],
  ['HTTPRoute', { rules: [{ backendRefs: [{ name: 'web' }] }] }, 'port is required for a Service'],
  ['HTTPRoute', { rules: [{ filters: [{ type: 'CORS' }] }] }, 'cors must be set if, and only if, type is CORS'],
  ['HTTPRoute', { rules: [{ matches: [{}, {}], filters: [prefixRewrite] }] }, 'requires exactly one match'],
  ['HTTPRoute', { rules: [{ timeouts: { request: '1s', backendRequest: '2s' } }] }, 'must not be longer than request'],
  ['GRPCRoute', { rules: [{ matches: [{ method: { method: 'a/b' } }] }] }, 'must be a gRPC method name'],
  [
    'TLSRoute',
    { hostnames: ['192.0.2.1'], rules: [{ backendRefs: [{ name: 'a', port: 1 }] }] },
    'not be an IP address',
  ],
  ['Gateway', { gatewayClassName: 'berth', listeners: [listener, { ...listener, name: 'b' }] }, 'must differ in port'],
])('%s %j is rejected', async (kind, spec, message) => {
  const { code, json } = await create(kind, 'invalid', spec);
  expect([code, json.message]).toEqual([422, expect.stringContaining(message)]);
  expect(json.message).not.toContain('compile error');
});

test("a user's own definition replaces the built-in one, and keeps the objects", async () => {
  const grant = { from: [{ group: '', kind: 'Pod', namespace: 'a' }], to: [{ group: '', kind: 'Secret' }] };
  expect((await create('ReferenceGrant', 'before', grant)).code).toBe(201);
  const { metadata, spec } = gatewayDefinitions.find((each) => each.spec.names.kind === 'ReferenceGrant') ?? {};
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  await server.define({
    metadata: { ...metadata, annotations: { 'api-approved.kubernetes.io': 'unapproved, a test' } },
    spec: { ...spec, versions: spec?.versions.map((version) => ({ ...version, schema })) },
  });
  await expect.poll(async () => (await create('ReferenceGrant', 'after', { other: 1 })).code, long).toBe(201);
  expect((await server.call('GET', `${inDefault}/referencegrants`)).json.items).toHaveLength(2);
});
