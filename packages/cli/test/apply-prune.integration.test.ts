// The cases of `apply` that need HTTPS, a watch or a webhook. The other cases run in virtual time.
import type { Secret } from '@berth/api';
import { eventually } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, expect, test } from 'vitest';
import { ApiClient, type ApiRequest } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { apply } from '../src/commands/apply.ts';
import { deleteObjects } from '../src/commands/delete.ts';
import { planRequestOf } from '../src/plan/plan-request.ts';
import { configMap, object, openCiCluster, workload } from './ci-cluster.ts';
import { recordingTerminal } from './cluster-fixture.ts';

const cluster = await openCiCluster();
afterAll(() => cluster[Symbol.asyncDispose]());

const pruning = { prune: true, applyset: 'shop' };
const core = (namespace: string, rest: string) => `/api/v1/namespaces/${namespace}/${rest}`;

test('the parent and the labels are those of kubectl', async () => {
  await cluster.apply('shop', [configMap('a'), workload('Deployment', 'web', 'web:1')], pruning);
  // kubectl 1.34 wrote this ID for the Secret shop in the namespace shop.
  const id = 'applyset-GwAbKEnoQdgaoi0MSLuXqidpqgFxJVNssD4MzmoY9us-v1';
  const { metadata } = await cluster.client.json<Secret>({ path: core('shop', 'secrets/shop') });
  expect(metadata).toMatchObject({
    labels: { 'applyset.kubernetes.io/id': id },
    annotations: {
      'applyset.kubernetes.io/tooling': expect.stringMatching(/^kubectl\/[^/]+$/),
      'applyset.kubernetes.io/contains-group-kinds': 'ConfigMap,Deployment.apps',
      'applyset.kubernetes.io/additional-namespaces': '',
    },
    managedFields: [{ manager: 'kubectl-applyset', operation: 'Apply' }],
  });
  expect(
    await cluster.names(`${core('shop', 'configmaps')}?labelSelector=applyset.kubernetes.io/part-of=${id}`),
  ).toEqual(['a']);
});

test('one run takes custom resources before their new or changed definition', async () => {
  const input = (field: string) => {
    const schema = { openAPIV3Schema: { type: 'object', properties: { [field]: { type: 'string' } } } };
    const versions = [{ name: 'v1', served: true, storage: true, schema }];
    const spec = {
      group: 'example.com',
      scope: 'Namespaced',
      names: { kind: 'Database', plural: 'databases' },
      versions,
    };
    return [
      object('Database', field, { [field]: 'a' }, 'example.com/v1'),
      object('CustomResourceDefinition', 'databases.example.com', { spec }, 'apiextensions.k8s.io/v1'),
    ];
  };
  const filename = [
    await cluster.file('kinds.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items: input('a') })),
  ];
  const context = { client: cluster.client, terminal: recordingTerminal(), world: realWorld };
  expect((await planRequestOf(context, { ...pruning, applyset: 'kinds', filename })).steps).toMatchObject([
    { action: { objects: [{ kind: 'CustomResourceDefinition' }, { kind: 'Database' }] } },
  ]);
  for (const field of ['first', 'second']) {
    for (const dryRun of ['client', true, false] as const) {
      const { code, lines } = await cluster.apply('kinds', input(field), { ...pruning, dryRun });
      expect([code, lines.join().includes('was not validated')], lines.join()).toEqual([0, dryRun === true]);
    }
    expect(await cluster.names('/apis/example.com/v1/databases')).toEqual([field]);
  }
  // The command looks for the deleted object only after its kind is gone.
  using late = new (class extends ApiClient {
    override async text(request: ApiRequest): Promise<string> {
      if (request.path.endsWith('/databases'))
        await eventually(() => expect(super.text(request)).rejects.toMatchObject({ code: 404 }));
      return await super.text(request);
    }
  })(loadKubeconfig(cluster.kubeconfig));
  await cluster.file('kinds.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items: input('second') }));
  expect(await deleteObjects(late, recordingTerminal(), [], { filename, namespace: 'kinds', wait: true })).toBe(0);
});

test('an object waits for a webhook of the same run, for a limited time, and for no other webhook', async () => {
  const webhook = {
    name: 'operator.example.com',
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    clientConfig: { service: { name: 'operator', namespace: 'default' } },
    rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['limitranges'] }],
  };
  const group = 'admissionregistration.k8s.io/v1';
  const operator = object('ValidatingWebhookConfiguration', 'operator', { webhooks: [webhook] }, group);
  const limits = (name: string) => object('LimitRange', name, { spec: { limits: [{ type: 'Pod' }] } });
  const run = async (items: readonly object[], onWait?: () => Promise<unknown>) => {
    let waitedMs = 0;
    const sleep = async () => {
      waitedMs += 10_000;
      await onWait?.();
    };
    const clock = { ...realWorld.clock, monotonicMs: () => waitedMs };
    const world = { ...realWorld, clock, timers: { ...realWorld.timers, sleep } };
    const filename = [await cluster.file('operator.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))];
    return { code: await apply(cluster.client, recordingTerminal(), world, { filename, dryRun: false }), waitedMs };
  };
  expect(await run([operator, limits('a'), limits('b')])).toEqual({ code: 1, waitedMs: 120_000 });
  expect(await run([limits('c')])).toEqual({ code: 1, waitedMs: 0 });
  const path = `/apis/${group}/validatingwebhookconfigurations/operator`;
  expect(await run([operator, limits('c')], () => cluster.client.json({ method: 'DELETE', path }))).toMatchObject({
    code: 0,
  });
});

test('a definition that is larger than an annotation can be applied, changed, and applied on the server', async () => {
  const definition = (field: string, more: object = {}) => {
    const properties = { [field]: { type: 'string', description: 'x'.repeat(300_000) } };
    const schema = { openAPIV3Schema: { type: 'object', properties } };
    const versions = [{ name: 'v1', served: true, storage: true, schema }];
    const spec = {
      group: 'example.org',
      scope: 'Cluster',
      names: { kind: 'Pool', plural: 'pools', ...more },
      versions,
    };
    return object('CustomResourceDefinition', 'pools.example.org', { spec }, 'apiextensions.k8s.io/v1');
  };
  const body = definition('kept');
  const outcomes = [];
  for (const each of [definition('removed', { shortNames: ['removed'] }), body, body])
    outcomes.push((await cluster.apply('large', [each])).lines.join().split(' ').at(-1));
  expect(outcomes).toEqual(['created', 'configured', 'unchanged']);
  const path = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/pools.example.org';
  expect(JSON.stringify((await cluster.client.json<{ spec: object }>({ path })).spec).includes('removed')).toBe(false);
  const query = { fieldManager: 'kubectl' };
  await cluster.client.json({ method: 'PATCH', path, query, contentType: 'application/apply-patch+yaml', body });
});
