import { type Kind, kinds } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { sampleBody, sampleName } from '../../../../test/support/api/sample-objects.ts';
import { openServer, type ServerFixture } from './server-fixture.ts';

// What Kubernetes added or changed from 1.34 to 1.37.

let server: ServerFixture;
beforeAll(async () => {
  server = await openServer({ flags: { zone: 'dc-1' } });
});
afterAll(() => server[Symbol.asyncDispose]());

const patch = (path: string, body: object) =>
  server.call('PATCH', path, body, { 'content-type': 'application/merge-patch+json' });
const containers = [{ name: 'c', image: 'i' }];
let count = 0;

/** Creates the sample of a kind, with some of its top-level fields replaced. */
async function create(kindName: string, fields: object = {}) {
  const kind = kinds.find((each) => each.kind === kindName && each.apiVersion !== 'autoscaling/v1') as Kind;
  const collection = `/${kind.group ? 'apis' : 'api'}/${kind.apiVersion}${kind.namespaced ? '/namespaces/default' : ''}/${kind.plural}`;
  const metadata = { name: sampleName(kind, `o${count++}`) };
  const reply = await server.call('POST', collection, { metadata, ...sampleBody(kind), ...fields });
  expect(reply.code, reply.text).toBe(201);
  return { ...reply, collection, kind, path: `${collection}/${reply.json.metadata.name}` };
}

test.each(
  `ClusterTrustBundle DeviceClass DeviceTaintRule IPAddress MutatingAdmissionPolicy MutatingAdmissionPolicyBinding
   PodCertificateRequest ResourceClaim ResourceClaimTemplate ResourceSlice ServiceCIDR StorageVersionMigration
   VolumeAttributesClass`.split(/\s+/),
)('a %s can be created, patched, replaced, listed and deleted', async (kindName) => {
  const { collection, kind, path } = await create(kindName);
  const { json } = await patch(path, { metadata: { labels: { step: 'patched' } } });
  expect(json.metadata.labels).toEqual({ step: 'patched' });
  const replaced = await server.call('PUT', path, {
    ...json,
    metadata: { ...json.metadata, labels: { step: 'replaced' } },
  });
  const selected = `${collection}?labelSelector=step%3Dreplaced`;
  expect((await server.call('GET', selected)).json.items).toMatchObject([{ metadata: replaced.json.metadata }]);
  expect((await server.call('PUT', `${path}/status`, replaced.json)).code).toBe(kind.hasStatus ? 200 : 404);
  await server.call('DELETE', selected);
  expect((await server.call('GET', path)).code).toBe(404);
});

test('the name of a Service may begin with a digit, also in an Ingress', async () => {
  expect((await create('Service', { metadata: { name: '2fa' } })).json.spec.clusterIP).toMatch(/^10\./);
  await create('Ingress', { spec: { defaultBackend: { service: { name: '2fa', port: { number: 80 } } } } });
});

const aliased = (ip: string) => ({ containers, hostAliases: [{ ip, hostnames: ['a'] }] });
const scaling = (kind: string, apiVersion?: string) => ({
  maxReplicas: 2,
  scaleTargetRef: { kind, apiVersion, name: 'a' },
});
const properties = {
  a: { type: 'integer', format: 'int32' },
  b: { type: 'string', format: 'k8s-short-name' },
  c: { type: 'array', items: { type: 'string', format: 'emial' } },
};
const versions = [
  { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object', properties } } },
];

test.each<[string, object, ...string[]]>([
  ['Pod', aliased('10.0.0.1')],
  ['Pod', aliased('010.0.0.1'), 'hostAliases.*leading zeros'],
  ['Pod', aliased('::ffff:10.0.0.1'), 'IPv4-mapped'],
  ['Service', { ports: [{ port: 80 }], trafficDistribution: 'PreferClose' }, 'PreferSameZone'],
  ['HorizontalPodAutoscaler', scaling('Deployment'), 'spec.scaleTargetRef.apiVersion'],
  ['HorizontalPodAutoscaler', scaling('Deployment', 'apps/v1')],
  ['HorizontalPodAutoscaler', scaling('ReplicationController', 'v1')],
  [
    'ResourceQuota',
    { scopes: ['Terminating'], hard: { cpu: '1', 'requests.cpu': '2', 'limits.cpu': '1' } },
    'requests.cpu',
  ],
  [
    'CustomResourceDefinition',
    { group: 'example.com', scope: 'Cluster', names: { plural: 'widgets', kind: 'Widget' }, versions },
    'emial',
  ],
])('a %s with %j is accepted with its warnings', async (kind, spec, ...warnings) => {
  const { headers } = await create(kind, { spec });
  expect([headers['warning'] ?? []].flat()).toEqual(warnings.map((each) => expect.stringMatching(each)));
});

test('a token request for another UID and an unsafe deletion cause warnings', async () => {
  const { path } = await create('ServiceAccount');
  const token = await server.call('POST', `${path}/token`, { metadata: { uid: 'other' }, spec: {} });
  expect([token.code, String(token.headers['warning'])]).toEqual([201, expect.stringContaining('metadata.uid')]);
  const deletion = await server.call('DELETE', `${path}?ignoreStoreReadErrorWithClusterBreakingPotential=true`);
  expect(String(deletion.headers['warning'])).toContain('is ignored');
});

const startTime = '2026-05-02T09:00:00Z';
const conditions = [{ type: 'Suspended', status: 'True' }];

test.each([
  [true, {}, 200, 200],
  [true, { startTime, conditions }, 200, 200],
  [true, { active: 1 }, 422, 200],
  [true, { startTime, conditions, active: 1 }, 422, 422],
  [true, { startTime }, 422, 422],
  [false, {}, 422, 422],
])(
  'a Job with suspend: %s and the status %j: %i for new resources, %i for a new placement',
  async (suspend, status, sized, placed) => {
    const { path } = await create('Job', {
      spec: { suspend, template: { spec: { containers, restartPolicy: 'Never' } } },
    });
    expect((await patch(`${path}/status`, { status })).code).toBe(200);
    const change = async (spec: object) => (await patch(path, { spec: { template: { spec } } })).code;
    expect(await change({ containers: [{ ...containers[0], resources: { requests: { cpu: '1' } } }] })).toBe(sized);
    expect(await change({ nodeSelector: { disk: 'ssd' } })).toBe(placed);
    expect(await change({ containers: [{ name: 'c', image: 'other' }] })).toBe(422);
  },
);

test.each([
  ['HorizontalPodAutoscaler', { maxReplicas: 99 }],
  ['Pod', { tolerations: [{ operator: 'Exists' }] }],
])('the generation of a %s starts at 1, and counts changes of the spec and the deletion', async (kind, spec) => {
  const { path } = await create(kind, {
    metadata: { name: 'counted', generation: 100, finalizers: ['example.com/a'] },
  });
  const replies = [
    await patch(path, { metadata: { labels: { a: 'b' } } }),
    await patch(path, { spec }),
    await server.call('DELETE', path),
  ];
  expect(replies.map(({ json }) => json.metadata.generation)).toEqual([1, 2, 3]);
});

test('ResourceSlices can be selected by their pool', async () => {
  const { collection, json } = await create('ResourceSlice');
  const inPool = async (name: string) =>
    (await server.call('GET', `${collection}?fieldSelector=spec.pool.name%3D${name}`)).json.items.length;
  expect([await inPool(json.spec.pool.name), await inPool('other')]).toEqual([1, 0]);
});

test.each([
  ['Statusz', 'emulationVersion: 1.37', { startTime: '2026-05-02T10:00:00Z', binaryVersion: '1.37.0+berth' }],
  ['Flagz', 'zone: dc-1', { flags: { zone: 'dc-1' } }],
])('%s is served as text or as an object, with a permission', async (kind, line, fields) => {
  const get = (headers = {}) => server.call('GET', `/${kind.toLowerCase()}`, undefined, headers);
  for (const headers of [{}, { accept: 'application/json, */*' }]) expect((await get(headers)).text).toContain(line);
  const { json } = await get({ accept: `application/json;g=config.k8s.io;v=v1beta1;as=${kind}` });
  expect(json).toMatchObject({ kind, apiVersion: 'config.k8s.io/v1beta1', ...fields });
  const refused = [{ accept: 'application/json' }, { authorization: 'Bearer guest' }, { authorization: '' }];
  expect((await Promise.all(refused.map(get))).map(({ code }) => code)).toEqual([406, 403, 401]);
});
