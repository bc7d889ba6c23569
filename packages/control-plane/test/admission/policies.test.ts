import { customKinds } from '@berth/api';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { draftOf } from '../../../../test/support/api/definitions.ts';
import { type AdmissionCluster, openAdmissionCluster } from './admission-cluster.ts';

const group = 'admissionregistration.k8s.io';
const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE', 'UPDATE'], resources: ['configmaps'] };

let cluster: AdmissionCluster;
beforeEach(async () => {
  cluster = await openAdmissionCluster();
});
afterEach(() => cluster[Symbol.asyncDispose]());

async function create(name: string, data: object): Promise<unknown> {
  return await cluster.objects.create('configmaps', 'default', { metadata: { name }, data }, cluster.context);
}

test('a policy denies requests that fail its validations, using parameters from another object', async () => {
  await cluster.put('configmaps', { metadata: { name: 'limit' }, data: { max: '2' } });
  await cluster.put(`validatingadmissionpolicies.${group}`, {
    metadata: { name: 'small' },
    spec: {
      paramKind: { apiVersion: 'v1', kind: 'ConfigMap' },
      matchConstraints: { resourceRules: [rule] },
      matchConditions: [{ name: 'prod', expression: 'namespaceObject.metadata.labels.env == "prod"' }],
      variables: [{ name: 'size', expression: 'object.data.size()' }],
      validations: [
        {
          expression: 'variables.size <= int(params.data.max)',
          messageExpression: '"at most " + params.data.max + ", not " + string(variables.size)',
        },
      ],
    },
  });
  await create('free', { a: '1', b: '2', c: '3' });
  await cluster.put(`validatingadmissionpolicybindings.${group}`, {
    metadata: { name: 'all' },
    spec: {
      policyName: 'small',
      validationActions: ['Deny'],
      paramRef: { name: 'limit', parameterNotFoundAction: 'Deny' },
    },
  });
  await create('good', { a: '1', b: '2' });
  await expect(create('bad', { a: '1', b: '2', c: '3' })).rejects.toMatchObject({
    code: 422,
    message: `configmaps "bad" is forbidden: ValidatingAdmissionPolicy 'small' with binding 'all' denied request: at most 2, not 3`,
  });
});

test('a mutating policy changes the stored object', async () => {
  await cluster.put(`mutatingadmissionpolicies.${group}`, {
    metadata: { name: 'stamp' },
    spec: {
      matchConstraints: { resourceRules: [rule] },
      reinvocationPolicy: 'Never',
      mutations: [
        {
          patchType: 'ApplyConfiguration',
          applyConfiguration: { expression: 'Object{data: {"by": request.userInfo.username}}' },
        },
        { patchType: 'JSONPatch', jsonPatch: { expression: '[JSONPatch{op: "remove", path: "/data/a"}]' } },
      ],
    },
  });
  await cluster.put(`mutatingadmissionpolicybindings.${group}`, {
    metadata: { name: 'all' },
    spec: { policyName: 'stamp' },
  });
  expect(await create('x', { a: '1', b: '2' })).toMatchObject({ data: { b: '2', by: 'ann' } });
  await expect(create('y', { b: '2' })).rejects.toThrow(/MutatingAdmissionPolicy 'stamp' with binding 'all' denied/);
});

test('a policy merges into the lists of a custom resource by the keys of its schema', async () => {
  const items = { type: 'object', required: ['name'], properties: { name: { type: 'string' } } };
  const parts = { type: 'array', items, 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['name'] };
  const schema = { openAPIV3Schema: { type: 'object', properties: { parts } } };
  const versions = [{ name: 'v1', served: true, storage: true, schema }];
  const names = { plural: 'things', kind: 'Thing' };
  const definition = {
    metadata: { name: 'things.example.com' },
    spec: { group: 'example.com', scope: 'Namespaced', names, versions },
  };
  await cluster.put('customresourcedefinitions.apiextensions.k8s.io', definition);
  cluster.registry.kinds.replace([], customKinds(draftOf(definition)));
  await cluster.put(`mutatingadmissionpolicies.${group}`, {
    metadata: { name: 'more' },
    spec: {
      matchConstraints: { resourceRules: [{ ...rule, apiGroups: ['example.com'], resources: ['things'] }] },
      reinvocationPolicy: 'Never',
      mutations: [
        { patchType: 'ApplyConfiguration', applyConfiguration: { expression: 'Object{parts: [{"name": "b"}]}' } },
      ],
    },
  });
  await cluster.put(`mutatingadmissionpolicybindings.${group}`, {
    metadata: { name: 'all' },
    spec: { policyName: 'more' },
  });
  const thing = { metadata: { name: 'x' }, parts: [{ name: 'a' }] };
  expect(await cluster.objects.create('things.example.com', 'default', thing, cluster.context)).toMatchObject({
    parts: [{ name: 'a' }, { name: 'b' }],
  });
});

test('Pod Security denies privileged pods in a namespace and warns about workloads', async () => {
  const secured = { metadata: { name: 'default', labels: { 'pod-security.kubernetes.io/enforce': 'baseline' } } };
  const container = { name: 'c', image: 'c:1', securityContext: { privileged: true } };
  const spec = { containers: [container] };
  await cluster.put('pods', { metadata: { name: 'old' }, spec });
  await cluster.objects.update({ resource: 'namespaces', name: 'default' }, secured, cluster.context);
  expect(cluster.warnings).toEqual([
    'existing pods in namespace "default" violate the new PodSecurity enforce level "baseline:latest"',
    'old: privileged',
  ]);
  await expect(cluster.put('pods', { metadata: { name: 'new' }, spec })).rejects.toThrow(
    'pods "new" is forbidden: violates PodSecurity "baseline:latest": privileged (container "c" must not set securityContext.privileged=true)',
  );
  const wrong = { metadata: { name: 'x', labels: { 'pod-security.kubernetes.io/warn': 'strict' } } };
  await expect(cluster.put('namespaces', wrong)).rejects.toThrow(/must be one of privileged, baseline, restricted/);
});

test('a pod that predates a stricter Pod Security level can be updated but not made more privileged', async () => {
  const container = { name: 'c', image: 'c:1', securityContext: { privileged: true } };
  await cluster.put('pods', { metadata: { name: 'old' }, spec: { containers: [container] } });
  const secured = { metadata: { name: 'default', labels: { 'pod-security.kubernetes.io/enforce': 'baseline' } } };
  await cluster.objects.update({ resource: 'namespaces', name: 'default' }, secured, cluster.context);
  const annotate = (annotations: object) =>
    cluster.objects.modify(
      { resource: 'pods', namespace: 'default', name: 'old' },
      'object',
      (now) => ({ ...now, metadata: { ...now.metadata, annotations } }),
      cluster.context,
    );
  await expect(annotate({ note: 'to be replaced' })).resolves.toBeDefined();
  await expect(annotate({ 'container.apparmor.security.beta.kubernetes.io/c': 'unconfined' })).rejects.toThrow(
    /violates PodSecurity .*AppArmor/,
  );
});
