import { resources } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { protobufBody } from '../../src/rest/responses/protobuf-writer.ts';
import { openAdmissionCluster } from '../admission/admission-cluster.ts';
import { openServer } from '../http/server-fixture.ts';
import { type DefinitionServer, definitions, openDefinitionServer } from './definition-server.ts';

const max = 9223372036854775807n;
const id = 1234567890123456789n;
const counters = '/apis/example.com/v1/counters';
const pods = '/api/v1/namespaces/default/pods';
const type = (name: string): Record<string, string> => ({ 'content-type': `application/${name}` });
const apply = type('apply-patch+yaml');

const int64 = { type: 'integer', format: 'int64' };
const spec = {
  type: 'object',
  properties: {
    value: int64,
    bounded: { ...int64, maximum: 9223372036854775000n, multipleOf: 2 },
    chosen: { ...int64, enum: [id], default: id },
    odd: { ...int64, 'x-kubernetes-validations': [{ rule: 'self % 2 == 1 && self < 9223372036854775807' }] },
    ids: { type: 'array', items: int64, 'x-kubernetes-list-type': 'set' },
  },
};
const version = {
  name: 'v1',
  served: true,
  storage: true,
  schema: { openAPIV3Schema: { type: 'object', properties: { spec } } },
  selectableFields: [{ jsonPath: '.spec.value' }],
  additionalPrinterColumns: [{ name: 'Value', type: 'integer', jsonPath: '.spec.value' }],
};
const definition = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'counters.example.com' },
  spec: { group: 'example.com', scope: 'Cluster', names: { plural: 'counters', kind: 'Counter' }, versions: [version] },
};
const counter = (name: string, fields: object): object => ({
  apiVersion: 'example.com/v1',
  kind: 'Counter',
  metadata: { name },
  spec: fields,
});
const podSpec = { containers: [{ name: 'c', image: 'i' }], terminationGracePeriodSeconds: max };

let server: DefinitionServer;
beforeAll(async () => {
  server = await openDefinitionServer();
  await server.define(definition);
});
afterAll(() => server[Symbol.asyncDispose]());

test('a definition with a bound above 2^53 can be applied, and applying it again changes nothing', async () => {
  const applied = await server.call(
    'PATCH',
    `${definitions}/counters.example.com?fieldManager=helm`,
    definition,
    apply,
  );
  expect(applied.text).toContain('"maximum":9223372036854775000');
  expect(applied.json.metadata.generation).toBe(1);
});

test('a custom resource keeps its integers through YAML, every patch, tables and selectors', async () => {
  const path = `${counters}/a`;
  const made = await server.call('POST', counters, `{metadata: {name: a}, spec: {value: ${max}}}`, type('yaml'));
  expect(made.text).toContain(`"spec":{"value":${max},"chosen":${id}}`);
  const merged = await server.call('PATCH', path, { spec: { value: max - 1n } }, type('merge-patch+json'));
  expect(merged.text).toContain(`"value":${max - 1n}`);
  const change = (old: bigint) => [
    { op: 'test', path: '/spec/value', value: old },
    { op: 'replace', path: '/spec/value', value: id },
  ];
  expect((await server.call('PATCH', path, change(max), type('json-patch+json'))).code).toBe(422);
  expect((await server.call('PATCH', path, change(max - 1n), type('json-patch+json'))).code).toBe(200);
  expect((await server.call('GET', path, undefined, { accept: 'application/yaml' })).text).toContain(`value: ${id}\n`);
  const table = { accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' };
  const select = (value: bigint) =>
    server.call('GET', `${counters}?fieldSelector=spec.value=${value}`, undefined, table);
  expect((await select(id)).text).toContain(`"cells":["a",${id}]`);
  expect((await select(id + 1n)).json.rows).toEqual([]);
});

test('server-side apply distinguishes integers that differ in the last digit', async () => {
  const applyAs = (manager: string, fields: object) =>
    server.call('PATCH', `${counters}/b?fieldManager=${manager}`, counter('b', fields), apply);
  await applyAs('one', { value: id, ids: [max] });
  expect((await applyAs('two', { value: id + 1n })).code).toBe(409);
  expect((await applyAs('two', { value: id, ids: [max - 1n] })).text).toContain(`"ids":[${max},${max - 1n}]`);
  expect((await applyAs('one', {})).text).toContain(`"ids":[${max - 1n}]`);
});

test.each([
  [{ odd: max - 2n, bounded: id + 1n, ids: [id, id + 1n] }, 201],
  [{ odd: max - 1n }, 422],
  [{ odd: max }, 422],
  [{ bounded: id }, 422],
  [{ bounded: max - 1n }, 422],
  [{ chosen: id + 1n }, 422],
  [{ ids: [id, id] }, 422],
])('schemas and rules see exact values (%#)', async (fields, code) => {
  expect((await server.call('POST', `${counters}?dryRun=All`, counter('c', fields))).code).toBe(code);
});

test('a pod keeps large integers through protobuf and a strategic merge patch, and can be deleted', async () => {
  // Without controllers, which would delete the pod of a missing node.
  await using server = await openServer();
  const body = protobufBody(resources.pods, { metadata: { name: 'p' }, spec: { ...podSpec, nodeName: 'none' } });
  expect((await server.call('POST', pods, body, type('vnd.kubernetes.protobuf'))).code).toBe(201);
  const tolerations = [{ operator: 'Exists', effect: 'NoExecute', tolerationSeconds: id }];
  const patched = await server.call(
    'PATCH',
    `${pods}/p`,
    { spec: { tolerations } },
    type('strategic-merge-patch+json'),
  );
  expect(patched.text).toContain(`"terminationGracePeriodSeconds":${max}`);
  expect(patched.text).toContain(`"tolerationSeconds":${id}`);
  const deleted = await server.call('DELETE', `${pods}/p`);
  expect(deleted.text).toContain(`"deletionGracePeriodSeconds":${max}`);
  expect(deleted.json.metadata.deletionTimestamp).toMatch(/^2126-/);
  const shortened = await server.call('DELETE', `${pods}/p?gracePeriodSeconds=5`);
  expect(shortened.json.metadata.deletionTimestamp).toBe('2026-05-02T10:00:05Z');
});

test('an integer that does not fit its field is quoted as it was sent', async () => {
  const rejected = await server.call('POST', pods, { metadata: { name: 'q' }, spec: { ...podSpec, priority: id } });
  expect(rejected.json.message).toContain(`cannot unmarshal number ${id} into Go struct field PodSpec.spec.priority`);
});

test('controllers copy large integers from a template to its pods', async () => {
  const labels = { app: 'w' };
  const template = { metadata: { labels }, spec: podSpec };
  await server.call('POST', '/apis/apps/v1/namespaces/default/deployments', {
    metadata: { name: 'w' },
    spec: { selector: { matchLabels: labels }, template },
  });
  await server.call('POST', '/apis/batch/v1/namespaces/default/jobs', {
    metadata: { name: 'j' },
    spec: { activeDeadlineSeconds: max, template: { ...template, spec: { ...podSpec, restartPolicy: 'Never' } } },
  });
  const replicas = async () =>
    (await server.call('GET', `${pods}?labelSelector=app=w`)).text.split(`"terminationGracePeriodSeconds":${max}`)
      .length - 1;
  await expect.poll(replicas, { timeout: 20_000 }).toBe(2);
});

test('an admission policy reads and writes large integers exactly', async () => {
  await using cluster = await openAdmissionCluster();
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] };
  const expression =
    'Object{spec: Object.spec{terminationGracePeriodSeconds: object.spec.terminationGracePeriodSeconds - 1}}';
  await cluster.put('mutatingadmissionpolicies.admissionregistration.k8s.io', {
    metadata: { name: 'less' },
    spec: {
      matchConstraints: { resourceRules: [rule] },
      reinvocationPolicy: 'Never',
      mutations: [{ patchType: 'ApplyConfiguration', applyConfiguration: { expression } }],
    },
  });
  await cluster.put('mutatingadmissionpolicybindings.admissionregistration.k8s.io', {
    metadata: { name: 'less' },
    spec: { policyName: 'less' },
  });
  const pod = await cluster.objects.create(
    'pods',
    'default',
    { metadata: { name: 'p' }, spec: podSpec },
    cluster.context,
  );
  expect(pod).toMatchObject({ spec: { terminationGracePeriodSeconds: max - 1n } });
});
