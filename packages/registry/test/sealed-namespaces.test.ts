import { copyOfAnnotation, type Kind, type PodSpec, resources, sealAnnotation, sealObstacle } from '@berth/api';
import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  admin,
  deployment,
  type Fixture,
  openTestRegistry,
  pod,
  rejectionOf,
  service,
} from '../../../test/support/registry/registry-fixture.ts';
import { sealedContents, sealMarks } from '../src/admission/namespace-seal.ts';
import type { WriteContext } from '../src/index.ts';

const server: WriteContext = {
  requester: { user: 'system:controller:test', groups: ['system:servers'] },
  cause: 'test',
};
const source = JSON.stringify({ namespace: 'shop', namespaceUid: 'a', name: 'first', uid: 'b' });
const seal = { [sealAnnotation]: 'true' };
const marks = { ...seal, [copyOfAnnotation]: source };
const namespace = (name: string, annotations: object = {}) => ({ metadata: { name, annotations } });

let engine: Fixture;
beforeEach(async () => {
  engine = await openTestRegistry();
  await engine.registry.create('namespaces', undefined, namespace('sealed', seal), server);
  await engine.registry.create('namespaces', undefined, namespace('copy', marks), server);
});
afterEach(() => engine[Symbol.asyncDispose]());

const update = (name: string, annotations: object, context: WriteContext) =>
  engine.registry.update({ resource: 'namespaces', name }, namespace(name, annotations), context);
const refusal = async (work: Promise<unknown>) => (await rejectionOf(work)).message;

test.each([
  ['an administrator', admin],
  ['a restore', { ...admin, restore: {} }],
])('%s can neither set, change nor drop the annotations of a seal', async (_, context) => {
  for (const [key, value] of Object.entries(marks)) {
    const message = `only servers write metadata.annotations[${key}]`;
    const created = engine.registry.create('namespaces', undefined, namespace('new', { [key]: value }), context);
    expect(await refusal(created)).toContain(message);
    expect(await refusal(update('default', { [key]: value }, context))).toContain(message);
    expect(await refusal(update('copy', { ...marks, [key]: 'false' }, context))).toContain(message);
  }
  expect((await update('copy', { team: 'a' }, context)).metadata.annotations).toEqual({ ...marks, team: 'a' });
  expect((await update('copy', {}, context)).metadata.annotations).toEqual(marks);
});

test('a server sets and removes a seal', async () => {
  expect((await update('default', seal, server)).metadata.annotations).toEqual(seal);
  expect((await update('default', {}, server)).metadata.annotations ?? {}).toEqual({});
});

const container = (fields: object) => ({ containers: [{ name: 'c', image: 'web:1', ...fields }] });
const mounting = (path: string, mount: object = {}, source: object = {}) => ({
  ...container({ volumeMounts: [{ name: 'v', mountPath: '/v', ...mount }] }),
  volumes: [{ name: 'v', hostPath: { path, ...source } }],
});
const readOnly = { readOnly: true };

test.each<[string, object, object?]>([
  ['hostNetwork', { hostNetwork: true }],
  ['hostPID', { hostPID: true }],
  ['hostIPC', { hostIPC: true }],
  ['privileged container', { initContainers: [{ name: 'i', image: 'i', securityContext: { privileged: true } }] }],
  ['capability NET_ADMIN', container({ securityContext: { capabilities: { add: ['CHOWN', 'NET_ADMIN'] } } })],
  ['host port 80', container({ ports: [{ containerPort: 81 }, { containerPort: 80, hostPort: 80 }] })],
  ['device example.com/gpu', container({ resources: { limits: { cpu: '1', 'example.com/gpu': '1' } } })],
  ['device /v', mounting('/srv/a', readOnly), { annotations: { 'engine.berth.dev/c': '{"devices":["/v"]}' } }],
  ['probe or hook for the host a.test', container({ readinessProbe: { tcpSocket: { host: 'a.test', port: 1 } } })],
  [
    'probe or hook for the host b.test',
    container({ lifecycle: { preStop: { httpGet: { host: 'b.test', port: 1 } } } }),
  ],
  ['nfs volume v', { volumes: [{ name: 'v', nfs: { server: 'files.test', path: '/a' } }] }],
  ['csi volume v', { volumes: [{ name: 'v', csi: { driver: 'files.test' } }] }],
  ['mount of the host path /srv/data', mounting('/srv/data')],
  ['mount of the host path /srv/data.copy-sealed2', mounting('/srv/data.copy-sealed2')],
  ['mount of the host path /etc/localtime', mounting('/etc/localtime')],
  ['mount of the host path /run/docker.sock', mounting('/run/docker.sock', readOnly)],
  ['mount of the host path /srv/api', mounting('/srv/api', readOnly, { type: 'Socket' })],
])('a sealed namespace refuses a pod with: %s', async (obstacle, spec, metadata = {}) => {
  for (const context of [admin, server])
    expect(await refusal(engine.registry.create('pods', 'sealed', pod('a', spec, metadata), context))).toContain(
      `the namespace sealed is sealed, and the pod's ${obstacle} could have an effect outside it`,
    );
  await engine.registry.create('pods', 'default', pod('a', spec, metadata), admin);
});

test.each([
  container({ securityContext: { capabilities: { add: ['NET_RAW', 'cap_sys_nice'] } } }),
  container({ resources: { limits: { cpu: '1' } }, readinessProbe: { tcpSocket: { port: 1 } } }),
  mounting('/srv/config', readOnly),
  mounting('/etc/localtime', readOnly),
  mounting('/etc/timezone', readOnly),
  {
    ...container({
      volumeMounts: [
        { name: 'v', mountPath: '/v', readOnly: true },
        { name: 'w', mountPath: '/w' },
      ],
    }),
    volumes: [
      { name: 'v', hostPath: { path: '/srv/config' } },
      { name: 'w', emptyDir: {} },
    ],
  },
  { volumes: [{ name: 'v', emptyDir: {} }] },
])('a copy admits the pod %#', async (spec) => {
  await engine.registry.create('pods', 'copy', pod('a', spec), admin);
});

test('only a restored namespace may write to its host directories, not the copy of a stack', async () => {
  await engine.registry.create('pods', 'sealed', pod('a', mounting('/srv/data.copy-sealed/files')), admin);
  await engine.registry.create('pods', 'sealed', pod('b', mounting('/srv/data.copy-sealed.claim')), admin);
  const inCopy = engine.registry.create('pods', 'copy', pod('a', mounting('/srv/data.copy-copy')), admin);
  expect(await refusal(inCopy)).toContain('mount of the host path /srv/data.copy-copy');
});

test('an update cannot give a workload access to its node', async () => {
  const web = deployment('web');
  await engine.registry.create('deployments.apps', 'sealed', web, admin);
  const template = { metadata: { labels: { app: 'web' } }, spec: { ...container({}), hostPID: true } };
  const changed = { ...web, spec: { ...(web['spec'] as object), template } };
  const ref = { resource: 'deployments.apps', namespace: 'sealed', name: 'web' };
  expect(await refusal(engine.registry.update(ref, changed, admin))).toContain('hostPID');
});

test.each([
  [{ type: 'NodePort' }, 'the type NodePort'],
  [{ type: 'LoadBalancer' }, 'the type LoadBalancer'],
  [{ externalIPs: ['192.0.2.1'] }, 'an external IP address'],
])('a Service cannot be published with %j', async (spec, obstacle) => {
  expect(await refusal(engine.registry.create('services', 'sealed', service('a', spec), admin))).toContain(obstacle);
  await engine.registry.create('services', 'sealed', service('a'), admin);
  const ref = { resource: 'services', namespace: 'sealed', name: 'a' };
  expect(await refusal(engine.registry.update(ref, service('a', spec), admin))).toContain(obstacle);
});

test('a Service that was published before the seal can still get a label', async () => {
  const stored = await engine.registry.create('services', 'default', service('a', { type: 'NodePort' }), admin);
  await update('default', seal, server);
  const labelled = { ...stored, metadata: { ...stored.metadata, labels: { a: 'b' } } };
  await engine.registry.update({ resource: 'services', namespace: 'default', name: 'a' }, labelled, admin);
});

test('users create no routes, backups or endpoints there, but policies', async () => {
  const metadata = { name: 'a' };
  const defaultBackend = { service: { name: 'a', port: { number: 80 } } };
  for (const [resource, kind, fields] of [
    ['ingresses.networking.k8s.io', 'Ingress', { spec: { defaultBackend } }],
    ['backups.berth.dev', 'Backup', { spec: { target: 'a' } }],
    ['endpoints', 'Endpoints', {}],
  ] as const)
    expect(await refusal(engine.registry.create(resource, 'sealed', { metadata, ...fields }, admin))).toContain(
      `an object of the kind ${kind} could have an effect`,
    );
  await engine.registry.create('endpoints', 'sealed', { metadata }, server);
  await engine.registry.create('configmaps', 'sealed', { metadata }, admin);
  await engine.registry.create('networkpolicies.networking.k8s.io', 'sealed', { metadata, spec: {} }, admin);
});

test('a workload with a restored directory can be updated, but not to use its node', async () => {
  const web = (spec: object) => ({
    metadata: { name: 'web' },
    spec: { selector: { matchLabels: { a: 'b' } }, template: { metadata: { labels: { a: 'b' } }, spec } },
  });
  const own = mounting('/srv/data.copy-sealed');
  await engine.registry.create('deployments.apps', 'sealed', web(own), admin);
  const ref = { resource: 'deployments.apps', namespace: 'sealed', name: 'web' };
  expect(await refusal(engine.registry.update(ref, web({ ...own, hostPID: true }), admin))).toContain('hostPID');
});

test('an annotation cannot add a device to an existing pod', async () => {
  const stored = await engine.registry.create('pods', 'sealed', pod('a', mounting('/srv/a', readOnly)), admin);
  const changed = {
    ...stored,
    metadata: { ...stored.metadata, annotations: { 'engine.berth.dev/c': '{"devices":["/v"]}' } },
  };
  const ref = { resource: 'pods', namespace: 'sealed', name: 'a' };
  expect(await refusal(engine.registry.update(ref, changed, admin))).toContain('device /v');
});

const onHost = (host: string) => ({ httpGet: { host, port: 1 } });

test.each<[object, string]>([
  [
    { containers: [], ephemeralContainers: [{ name: 'e', securityContext: { privileged: true } }] },
    'privileged container',
  ],
  [{ containers: [], hostNetwork: true, hostIPC: true }, 'hostNetwork'],
  [container({ securityContext: { capabilities: { add: ['SYS_ADMIN', 'NET_ADMIN'] } } }), 'capability SYS_ADMIN'],
  [container({ ports: [{ hostPort: 1 }, { hostPort: 2 }] }), 'host port 1'],
  [container({ livenessProbe: onHost('a'), startupProbe: onHost('b') }), 'probe or hook for the host a'],
  [container({ startupProbe: onHost('b') }), 'probe or hook for the host b'],
  [container({ lifecycle: { postStart: onHost('c') } }), 'probe or hook for the host c'],
  [{ containers: [], volumes: [{ name: 'v', nfs: {}, csi: {} }] }, 'nfs volume v'],
  [mounting('/srv/own2'), 'mount of the host path /srv/own2'],
])('the first obstacle of the pod %# is named', (spec, obstacle) => {
  expect(sealObstacle(spec as PodSpec, ['/srv/own'])).toBe(obstacle);
});

test('deploys, restores and nodes can write their own kinds, but a custom resource cannot pass for one', () => {
  const isRefused = (kind: Kind) => sealedContents.appliesTo(kind, 'create');
  const custom = (resource: string, kind: string): Kind => ({ ...resources.roles, isCustom: true, resource, kind });
  const { events, eventsV1, leases, loadedImages, podCertificateRequests, podGroups, restores, stackReleases } =
    resources;
  const snapshots = custom('volumesnapshots.snapshot.storage.k8s.io', 'VolumeSnapshot');
  const own = [events, eventsV1, leases, loadedImages, podCertificateRequests, podGroups, restores, stackReleases];
  expect([...own, snapshots, resources.roles, resources.nodes].filter(isRefused)).toEqual([]);
  expect(isRefused(custom('roles.example.com', 'Role'))).toBe(true);
  expect(isRefused({ ...resources.roles, group: 'example.com' })).toBe(true);
});

test('the seal checks no deletion, no status and no other kind with its annotation', () => {
  expect(sealMarks.appliesTo(resources.namespaces, 'delete')).toBe(false);
  expect(sealMarks.appliesTo(resources.configMaps, 'update')).toBe(false);
  for (const operation of ['delete', 'status'] as const)
    for (const kind of [resources.pods, resources.ingresses])
      expect(sealedContents.appliesTo(kind, operation)).toBe(false);
});

test('only a server changes the route of a preview, also if just an annotation goes', async () => {
  const ref = { resource: 'ingresses.networking.k8s.io', namespace: 'copy', name: 'web' };
  const spec = { defaultBackend: { service: { name: 'web', port: { number: 80 } } } };
  const route = (annotations: object) => ({ metadata: { name: 'web', annotations }, spec });
  await engine.registry.create(ref.resource, 'copy', route({ 'example.com/password': 'on' }), server);
  expect(await refusal(engine.registry.update(ref, route({}), admin))).toContain('the kind Ingress');
  await engine.registry.update(ref, route({}), server);
  const kinds = [resources.routeMiddlewares, resources.endpoints];
  expect(kinds.map((kind) => sealedContents.appliesTo(kind, 'update'))).toEqual([true, false]);
});
