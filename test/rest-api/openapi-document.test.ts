import { untilResult } from '@berth/testing';
import { Validator } from '@seriousme/openapi-schema-validator';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { endpoints } from '../../packages/control-plane/src/endpoints/endpoint-table.ts';
import {
  type Answer,
  accountToken,
  newKey,
  realCluster,
  type ServedCluster,
  simulatedCluster,
} from './served-clusters.ts';

// The requests are built from the served document, as a generated client would build them.

type Values = Readonly<Record<string, unknown>>;
interface Schema {
  readonly $ref?: string;
  readonly type?: string;
  readonly enum?: readonly string[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly examples?: readonly Values[];
}
type Content = Readonly<Record<string, { readonly schema?: Schema }>>;
interface Operation {
  readonly operationId: string;
  readonly parameters: readonly { name: string; in: string; required: boolean; schema: Schema }[];
  readonly requestBody?: { readonly content: Content };
  readonly responses: Readonly<Record<string, { readonly content?: Content }>>;
}
interface Document {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
}

const parts = new AsyncDisposableStack();
const ajv = new Ajv2020({ keywords: ['components'] });
let real: ServedCluster;
let simulated: ServedCluster;
let document: Document;
beforeAll(async () => {
  real = parts.use(await realCluster());
  simulated = parts.use(await simulatedCluster({ demo: true }));
  const as = { token: await accountToken(real) };
  document = (await real.send({ path: '/berth/v1/openapi.json', as })).body as unknown as Document;
  ajv.addSchema({ components: document.components }, 'request');
  // A field that a response has and its schema lacks is an error here, although clients must tolerate it.
  const closed = (_key: string, value: Schema) =>
    value?.type === 'object' && value.properties ? { additionalProperties: false, ...value } : value;
  ajv.addSchema({ components: JSON.parse(JSON.stringify(document.components), closed) }, 'response');
});
afterAll(() => parts.disposeAsync());

function operationOf(id: string): Operation & { readonly method: string; readonly path: string } {
  for (const [path, operations] of Object.entries(document.paths))
    for (const [method, operation] of Object.entries(operations))
      if (operation.operationId === id) return { ...operation, method: method.toUpperCase(), path };
  throw new Error(`the document has no operation ${id}`);
}

const schemaNamed = (name = ''): Schema => document.components.schemas[name.split('/').at(-1) ?? ''] ?? {};

/** Sends a request, and checks the response against the document. */
async function send(cluster: ServedCluster, id: string, values: Values, body?: unknown): Promise<Answer> {
  const { method, parameters, path, responses } = operationOf(id);
  expect(parameters.map(({ name }) => name)).toEqual(expect.arrayContaining(Object.keys(values)));
  const given = parameters.filter((each) => each.in === 'query' && values[each.name] !== undefined);
  const query = new URLSearchParams(given.map(({ name }) => [name, String(values[name])] as [string, string]));
  const filled = path.replaceAll(/\{(\w+)\}/g, (_, name) => String(values[name]));
  const answer = await cluster.send({ method, path: `${filled}?${query}`, body });
  const { content = {} } = responses[answer.status] ?? responses['default'] ?? {};
  expect(Object.keys(content), id).toEqual(answer.mediaType === undefined ? [] : [answer.mediaType]);
  const reference = content['application/json']?.schema?.$ref;
  if (reference !== undefined && !ajv.validate(`response${reference}`, answer.body))
    expect.fail(`${id}: ${JSON.stringify(ajv.errors)}`);
  return answer;
}

const called = new Set<string>();

/** Expects a status that the operation lists, by default its success. Then tries what the document forbids. */
async function call(cluster: ServedCluster, id: string, values: Values = {}, body?: Values, failure?: number) {
  const { parameters, requestBody, responses } = operationOf(id);
  const reference = requestBody?.content['application/json']?.schema?.$ref;
  if (reference !== undefined) expect(ajv.validate(`request${reference}`, body), id).toBe(true);
  const answer = await send(cluster, id, values, body);
  const listed = Object.keys(responses);
  expect(listed, id).toContain(String(answer.status));
  expect(answer.status, `${id}: ${answer.body['message']}`).toBe(failure ?? Number(listed[0]));
  called.add(id);
  const rejects = async (name: string, value: unknown, sent: Promise<Answer>) =>
    expect((await sent).status, `${id} with ${name}=${value}`).toBe(400);
  for (const { name, required, schema } of parameters.filter((each) => each.in === 'query'))
    for (const value of invalidValues(schema, required))
      await rejects(name, value, send(cluster, id, { ...values, [name]: value }, body));
  const { properties = {}, required = [] } = schemaNamed(reference);
  for (const [name, schema] of Object.entries(properties))
    for (const value of [true, ...invalidValues(schema, required.includes(name))])
      await rejects(name, value, send(cluster, id, values, { ...body, [name]: value }));
  return answer.body;
}

function invalidValues({ enum: values, maximum, minimum }: Schema, isRequired: boolean): readonly unknown[] {
  return [
    ...(isRequired ? [undefined] : []),
    ...(values === undefined ? [] : ['other']),
    ...(minimum === undefined ? [] : [minimum - 1]),
    ...(maximum === undefined ? [] : [maximum + 1]),
  ];
}

test('the document is valid OpenAPI, and a simulated cluster serves the same', async () => {
  const validator = new Validator();
  expect(await validator.validate(structuredClone(document) as unknown as Values)).toEqual({ valid: true });
  expect(validator.version).toBe('3.1');
  expect(JSON.stringify(document)).not.toMatch(/\]\([^)]*\.md/);
  expect(await call(simulated, 'getOpenApiDocument')).toEqual(document);
});

test('users, sessions and join tokens', async () => {
  const { certificateRequest } = await newKey();
  for (const type of ['Admin', 'User']) {
    const name = type.toLowerCase();
    await call(real, `create${type}`, {}, { name, certificateRequest, ttlSeconds: 60 });
    await call(real, `list${type}s`);
    await call(real, `revoke${type}`, { name });
    await call(real, `revoke${type}`, { name: 'unknown' }, undefined, 404);
    await call(real, `list${type}s`);
  }
  const { code } = await call(real, 'createSessionLink');
  await call(real, 'createSession', {}, { code });
  await call(real, 'createSession', {}, { token: await accountToken(real) });
  await call(real, 'createSession', {}, { code }, 401);
  await call(real, 'getSession');
  await call(real, 'deleteSession');
  const { id } = await call(real, 'createJoinToken', {}, schemaNamed('JoinTokenRequest').examples?.[0]);
  await call(real, 'listJoinTokens');
  await call(real, 'revokeJoinToken', { id });
  await call(real, 'revokeJoinToken', { id }, undefined, 404);
});

test('servers, upgrades and keys', async () => {
  for (const id of ['getHealth', 'listServers', 'listMembers', 'getSnapshot', 'getCaCertificate']) await call(real, id);
  await call(real, 'changeMember', { name: 's1', action: 'demote' }, undefined, 409);
  await real.send({ method: 'POST', path: '/api/v1/nodes', body: { metadata: { name: 'n1' } } });
  await call(real, 'getUpgrade');
  await call(real, 'rebootNodes', {}, { nodes: [], slots: 2 });
  await call(real, 'cancelUpgrade');
  await call(real, 'finalizeUpgrade', {}, undefined, 409);
  await call(real, 'removeNode', { name: 'n1' });
  await untilResult(
    () => send(real, 'finalizeUpgrade', {}),
    ({ status }) => status === 200,
  );
  await untilResult(
    () => send(real, 'getSecretKeys', {}),
    ({ body }) => body['phase'] === 'resting',
  );
  for (const id of ['getSecretKeys', 'rotateSecretKey', 'getCaRotation']) await call(real, id);
  await call(real, 'endCaRotation', { abandon: true }, undefined, 409);
  for (const id of ['beginCaRotation', 'getCaRotation']) await call(real, id);
});

test('the objects, network and usage of a cluster with applications', async () => {
  const namespace = 'shop';
  const { body } = await simulated.send({ path: '/api/v1/namespaces/shop/pods?fieldSelector=status.phase=Running' });
  const [running] = body['items'] as readonly { metadata: { name: string }; spec: { nodeName: string } }[];
  const { metadata, spec } = running ?? expect.unreachable('no pod is running');
  const { name } = metadata;
  const pod = { namespace, name };
  const connection = { from: `pod/shop/${name}`, to: `pod/shop/${name}`, port: 80 };
  const calls: Readonly<Record<string, Values>> = {
    getHealth: {},
    listServers: {},
    getSimulation: {},
    listChanges: { namespace, limit: 500 },
    search: { q: 'web' },
    exportObjects: {},
    explainPod: pod,
    getHeadroom: pod,
    getNodeLoss: { names: spec.nodeName },
    getRebalancing: { gain: 0 },
    getNetwork: {},
    getSiteNetwork: {},
    listRouteCertificates: {},
    getPolicyStatus: {},
    explainConnection: connection,
    getClusterUsage: {},
    listClusterConsumers: {},
    getNodeUsage: { name: spec.nodeName },
    getNamespaceUsage: { namespace },
    listNamespaceConsumers: { namespace },
    getWorkloadUsage: { namespace, resource: 'deployments.apps', name: 'web' },
    getPodUsage: pod,
    getClaimUsage: { namespace, name: 'data' },
    getRouteTraffic: { namespace },
    listRequests: { namespace },
    summarizeRequests: { namespace },
    getRequestHistory: { namespace },
    listStackSurvival: { namespace },
    listUsualPages: { namespace },
    listUnroutedRequests: {},
    summarizeUnroutedRequests: {},
    getRevisionTraffic: { namespace, replicaSets: 'web' },
  };
  for (const [id, values] of Object.entries(calls)) await call(simulated, id, values);
  await call(simulated, 'tryConnection', connection, undefined, 503);
  await call(simulated, 'runPlan', {}, schemaNamed('PlanRequest').examples?.[0]);
});

test('the tests above have called every stable endpoint', () => {
  const stable = endpoints.filter(({ stability }) => stability === 'stable').map(({ id }) => id);
  expect(stable.filter((id) => !called.has(id))).toEqual([]);
});
