import { resources } from '@berth/api';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type AdmissionCluster, openAdmissionCluster } from './admission-cluster.ts';
import { patched, WebhookServer } from './webhook-server.ts';

const group = 'admissionregistration.k8s.io';
const web = { namespace: 'default', name: 'web' };
const spec = { containers: [{ name: 'c', image: 'c:1' }] };
const fresh = { kind: 'linearizable' } as const;

let cluster: AdmissionCluster;
beforeEach(async () => {
  cluster = await openAdmissionCluster();
});
afterEach(() => cluster[Symbol.asyncDispose]());

function rulesFor(resource: string): readonly object[] {
  return [{ apiGroups: ['*'], apiVersions: ['*'], operations: ['CREATE', 'UPDATE'], resources: [resource] }];
}

async function webhook(role: 'mutating' | 'validating', resource: string, answer: object): Promise<WebhookServer> {
  const server = await WebhookServer.open(() => answer);
  const common = { name: 'gate.example.com', sideEffects: 'None', admissionReviewVersions: ['v1'] };
  const webhooks = [{ ...common, clientConfig: server.client, rules: rulesFor(resource) }];
  await cluster.put(`${role}webhookconfigurations.${group}`, { metadata: { name: 'gate' }, webhooks });
  return server;
}

function setting(resource: string, path: string, value: unknown): Promise<WebhookServer> {
  return webhook('mutating', resource, patched({ op: 'add', path, value }));
}

async function policy(resource: string, expression: string): Promise<void> {
  const metadata = { name: 'change' };
  const mutations = [{ patchType: 'ApplyConfiguration', applyConfiguration: { expression } }];
  const matchConstraints = { resourceRules: rulesFor(resource) };
  await cluster.put(`mutatingadmissionpolicies.${group}`, {
    metadata,
    spec: { matchConstraints, reinvocationPolicy: 'Never', mutations },
  });
  await cluster.put(`mutatingadmissionpolicybindings.${group}`, { metadata, spec: { policyName: 'change' } });
}

const pod = async () => (await cluster.registry.read(resources.pods, web, fresh)).object();

describe('a Scale', () => {
  const labels = { app: 'web' };
  beforeEach(() =>
    cluster.put('deployments.apps', {
      metadata: web,
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    }),
  );
  const scale = (replicas: number) =>
    cluster.registry.scale(resources.deployments, web, (now) => ({ ...now, spec: { replicas } }), cluster.context);
  const stored = async () => (await cluster.registry.read(resources.deployments, web, fresh)).object();

  test('is validated, stored and returned as mutated by a webhook', async () => {
    await using _changes = await setting('deployments/scale', '/spec/replicas', 5);
    await using looks = await webhook('validating', 'deployments/scale', { allowed: true });
    expect((await scale(50)).spec).toEqual({ replicas: 5 });
    expect(await stored()).toMatchObject({ metadata: { generation: 2 }, spec: { replicas: 5, template: { spec } } });
    expect(looks.asked).toMatchObject([
      { object: { kind: 'Scale', spec: { replicas: 5 } }, oldObject: { spec: { replicas: 1 } } },
    ]);
  });

  test('is changed by a policy', async () => {
    await policy('deployments/scale', 'Object{spec: Object.spec{replicas: object.spec.replicas + 1}}');
    expect((await scale(2)).spec).toEqual({ replicas: 3 });
  });

  test('that a webhook has made invalid is rejected with the names of the webhook and the field', async () => {
    await using _changes = await setting('deployments/scale', '/spec/replicas', -1);
    await expect(scale(2)).rejects.toThrow(/"gate.example.com".*spec.replicas: Invalid value: -1/);
    expect((await stored()).spec.replicas).toBe(1);
  });
});

describe('a Binding', () => {
  beforeEach(() => cluster.put('pods', { metadata: web, spec }));
  const bind = () => cluster.registry.bind({ namespace: 'default', pod: 'web', nodeName: 'n1' }, cluster.context);

  test('gives the pod the node and annotations that webhooks and policies set', async () => {
    await policy('pods/binding', 'Object{metadata: Object.metadata{annotations: {"wanted": object.target.name}}}');
    await using _changes = await setting('pods/binding', '/target/name', 'n2');
    await bind();
    expect(await pod()).toMatchObject({ metadata: { annotations: { wanted: 'n1' } }, spec: { nodeName: 'n2' } });
  });

  test('cannot be redirected to another pod', async () => {
    await using _changes = await setting('pods/binding', '/metadata/name', 'other');
    await expect(bind()).rejects.toThrow('the name of the binding (other) does not match');
  });
});

describe('an Eviction', () => {
  beforeEach(() => cluster.put('pods', { metadata: web, spec: { ...spec, nodeName: 'n1' } }));
  const evict = (deleteOptions: object) => cluster.registry.evict(web, { deleteOptions }, cluster.context);

  test('exposes its options to webhooks, and evicts the pod with the mutated options', async () => {
    await using changes = await setting('pods/eviction', '/deleteOptions/gracePeriodSeconds', 90);
    await evict({ gracePeriodSeconds: 5 });
    expect(changes.asked).toMatchObject([{ object: { kind: 'Eviction', deleteOptions: { gracePeriodSeconds: 5 } } }]);
    expect((await pod()).metadata.deletionGracePeriodSeconds).toBe(90);
  });

  test.each([
    { who: 'the client', sent: { dryRun: ['All'] }, changed: {} },
    { who: 'a webhook', sent: {}, changed: { dryRun: ['All'] } },
  ])('does not evict the pod when $who asks for a dry run', async ({ changed, sent }) => {
    await using _changes = await setting('pods/eviction', '/deleteOptions', changed);
    await evict(sent);
    expect((await pod()).metadata.deletionTimestamp).toBeUndefined();
  });

  test('cannot be redirected to another pod', async () => {
    await using _changes = await setting('pods/eviction', '/metadata/name', 'other');
    await expect(evict({})).rejects.toThrow('the name of the eviction (other) does not match');
  });
});

describe('the last finalizer of a namespace that is being deleted', () => {
  const metadata = { name: 'shop' };
  beforeEach(async () => {
    await cluster.put('namespaces', { metadata });
    await cluster.registry.delete(resources.namespaces, metadata, {}, cluster.context);
  });
  const finalize = () => cluster.registry.finalizeNamespace('shop', { metadata, spec: {} }, cluster.context);
  const finalizers = async () =>
    (await cluster.registry.read(resources.namespaces, metadata, fresh)).object().spec?.finalizers;

  test('stays when a webhook denies its removal', async () => {
    await using looks = await webhook('validating', 'namespaces/finalize', { allowed: false });
    await expect(finalize()).rejects.toThrow('admission webhook "gate.example.com" denied the request');
    expect(looks.asked).toMatchObject([{ operation: 'UPDATE', subResource: 'finalize', name: 'shop' }]);
    expect(await finalizers()).toEqual(['kubernetes']);
  });

  test('can be replaced by a mutating webhook', async () => {
    await using _changes = await setting('namespaces/finalize', '/spec', { finalizers: ['example.com/backup'] });
    await finalize();
    expect(await finalizers()).toEqual(['example.com/backup']);
  });

  test('does not trigger a webhook for namespaces without the subresource', async () => {
    await using _looks = await webhook('validating', 'namespaces', { allowed: false });
    expect((await finalize()).kind).toBe('deleted');
  });
});
