import { resources } from '@berth/api';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  admin,
  at,
  deployment,
  type Fixture,
  newest,
  openTestRegistry,
  pod,
  rejectionOf,
} from '../../../test/support/registry/registry-fixture.ts';
import type { StoredObject, WriteContext } from '../src/index.ts';

type Texts = Readonly<Record<string, string>>;

const engineKey = 'engine.berth.dev/c';
const appArmorKey = 'container.apparmor.security.beta.kubernetes.io/c';
const gpu = { 'berth.dev/devices': '{"nvidia.com/gpu":[0]}' };

let engine: Fixture;
let warnings: string[];
const user: WriteContext = {
  requester: { user: 'ed', groups: [] },
  cause: 'user:ed',
  warn: (text) => warnings.push(text),
};
const controller: WriteContext = { requester: { user: 'system:controller:x', groups: ['system:servers'] }, cause: 'x' };

beforeEach(async () => {
  warnings = [];
  engine = await openTestRegistry();
  await engine.registry.create('namespaces', undefined, { metadata: { name: 'kube-system' } }, admin);
});
afterEach(() => engine[Symbol.asyncDispose]());

function createPod(
  annotations: Texts,
  context = user,
  spec: object = {},
  namespace = 'default',
): Promise<StoredObject> {
  return engine.registry.create('pods', namespace, pod('p', spec, { annotations }), context);
}

function createDeployment(annotations: Texts): Promise<StoredObject> {
  const sent = structuredClone(deployment('d')) as unknown as { spec: { template: { metadata: object } } };
  Object.assign(sent.spec.template.metadata, { annotations });
  return engine.registry.create('deployments.apps', 'default', sent, user);
}

const podRef = { resource: 'pods', namespace: 'default', name: 'p' };
type Part = Parameters<Fixture['registry']['modify']>[1];

function annotatePod(annotations: Texts, context = user, part: Part = 'object'): Promise<unknown> {
  return engine.registry.modify(
    podRef,
    part,
    (now) => ({ ...now, metadata: { ...now.metadata, annotations } }),
    context,
  );
}

function changeSpec(change: object, part: Part = 'object'): Promise<unknown> {
  return engine.registry.modify(
    podRef,
    part,
    (now) => ({ ...now, spec: { ...(now['spec'] as object), ...change } }),
    user,
  );
}

function changeNamespace(name: string, metadata: object, context = admin): Promise<unknown> {
  return engine.registry.update({ resource: 'namespaces', name }, { metadata: { name, ...metadata } }, context);
}

function enforce(level: string): Promise<unknown> {
  return changeNamespace('default', { labels: { 'pod-security.kubernetes.io/enforce': level } });
}

describe('values', () => {
  test.each([
    [engineKey, '{"init":"yes"}'],
    [appArmorKey, 'strict'],
    ['controller.kubernetes.io/pod-deletion-cost', 'high'],
  ])('%s: %s is rejected in pods and in templates', async (key, value) => {
    const [ofPod, ofTemplate] = [
      await rejectionOf(createPod({ [key]: value })),
      await rejectionOf(createDeployment({ [key]: value })),
    ];
    expect(ofPod).toMatchObject({
      code: 422,
      message: expect.stringContaining(` metadata.annotations[${key}]: Invalid`),
    });
    expect(ofTemplate.message).toContain(`spec.template.metadata.annotations[${key}]: Invalid value`);
  });

  test.each([
    ['berth.dev/gang-size', 'three', 'must be an integer from 1 to 2147483647'],
    ['berth.dev/gangsize', '3', 'Berth does not know this annotation, so it has no effect'],
    [
      'berth.dev/depends-on',
      'deployments db',
      'pods cannot be created: must be KIND/NAME with one of deployment, statefulset, daemonset, job, e.g. "deployment/db, job/migrate", got "deployments db"',
    ],
  ])('%s: %s is accepted in a template, with a warning', async (key, value, warning) => {
    await createDeployment({ [key]: value });
    expect(warnings).toEqual([`spec.template.metadata.annotations[${key}]: ${warning}`]);
  });

  test('valid values and the annotations of other programs cause no warning', async () => {
    await createDeployment({ 'berth.dev/depends-on': 'deployment/db, job/migrate', 'example.com/any': 'thing' });
    expect(warnings).toEqual([]);
  });

  test('a stored template with an invalid value still gets pods, and they can be updated', async () => {
    await createPod({ 'engine.berth.dev/removed': '{' }, controller);
    await expect(annotatePod({ 'engine.berth.dev/removed': '{', note: 'x' })).resolves.toBeDefined();
  });

  test('the legacy AppArmor annotation becomes the field of its container', async () => {
    expect(at(await createPod({ [appArmorKey]: 'localhost/strict' }), 'spec', 'containers')).toMatchObject([
      { securityContext: { appArmorProfile: { type: 'Localhost', localhostProfile: 'strict' } } },
    ]);
  });
});

describe('permissions for annotations', () => {
  test('a user cannot choose GPUs: not in a new pod, a template, an update or a status', async () => {
    const rejections = [
      await rejectionOf(createPod(gpu, user, { nodeName: 'n1' })),
      await rejectionOf(createDeployment(gpu)),
    ];
    await createPod({});
    rejections.push(
      await rejectionOf(annotatePod(gpu)),
      await rejectionOf(annotatePod(gpu, user, 'status-and-labels')),
    );
    for (const rejection of rejections)
      expect(rejection).toMatchObject({ code: 403, message: expect.stringContaining('is set by the scheduler') });
  });

  test('an administrator can, and a user can still annotate that pod', async () => {
    await createPod(gpu, admin, { nodeName: 'n1' });
    await expect(annotatePod({ ...gpu, note: 'x' })).resolves.toBeDefined();
    expect((await rejectionOf(annotatePod({}))).code).toBe(403);
  });

  test('a binding can set the GPU annotation', async () => {
    await createPod({});
    await engine.registry.typed.bind({ namespace: 'default', pod: 'p', nodeName: 'n1', annotations: gpu }, user);
    expect((await engine.registry.get(podRef, newest)).metadata.annotations).toEqual(gpu);
  });

  test('only an administrator changes the engine settings of an existing container', async () => {
    await createPod({});
    expect((await rejectionOf(annotatePod({ [engineKey]: '{"init":true}' }))).message).toContain('cannot be changed');
    await expect(annotatePod({ 'engine.berth.dev/debugger': '{"init":true}' })).resolves.toBeDefined();
    await expect(annotatePod({ [engineKey]: '{"init":true}' }, admin)).resolves.toBeDefined();
  });
});

describe.each(['baseline', 'restricted'])('Pod Security %s', (level) => {
  const limit = (name: string, value: number) => JSON.stringify({ ulimits: { [name]: { soft: 0, hard: value } } });
  const securityContext = {
    runAsNonRoot: true,
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
    seccompProfile: { type: 'RuntimeDefault' },
  };
  const spec = { containers: [{ name: 'c', image: 'web:1', securityContext }] };
  beforeEach(() => enforce(level).then(() => undefined));

  test.each([
    ['{"devices":["/v"]}', 'host devices'],
    [limit('rtprio', 99), 'must not set rtprio above 0'],
    [limit('nice', 40), 'must not set nice above 0'],
    [limit('memlock', -1), 'must not set memlock above 67108864'],
  ])('denies %s, also from a controller and in an update', async (settings, text) => {
    expect((await rejectionOf(createPod({ [engineKey]: settings }, controller, spec))).message).toContain(text);
    await createPod({}, user, spec);
    for (const part of ['object', 'status-and-labels'] as const)
      expect((await rejectionOf(annotatePod({ 'engine.berth.dev/later': settings }, user, part))).message).toContain(
        text,
      );
  });

  test('allows init, fill and harmless limits', async () => {
    const ulimits = { nofile: { soft: 1024, hard: 65_536 }, core: { soft: -1, hard: -1 } };
    const settings = JSON.stringify({ init: true, fill: ['/data'], ulimits });
    await expect(createPod({ [engineKey]: settings }, user, spec)).resolves.toBeDefined();
  });
});

const privileged = { containers: [{ name: 'c', image: 'web:1', securityContext: { privileged: true } }] };

test('a pod that violates a level set after its creation cannot be made to run anything else', async () => {
  const [container] = at(await createPod({}, user, privileged), 'spec', 'containers') as readonly object[];
  await enforce('baseline');
  const rejections = [
    await rejectionOf(changeSpec({ containers: [{ ...container, image: 'other:1' }] })),
    await rejectionOf(
      changeSpec({ ephemeralContainers: [{ name: 'debug', image: 'other:1' }] }, 'ephemeralcontainers'),
    ),
    await rejectionOf(annotatePod({ 'engine.berth.dev/debug': '{"init":true}' })),
  ];
  for (const { message } of rejections) expect(message).toContain('violates PodSecurity "baseline:latest": privileged');
  await expect(changeSpec({ activeDeadlineSeconds: 5 })).resolves.toBeDefined();
  await expect(annotatePod({ note: 'to be replaced' })).resolves.toBeDefined();
});

describe('the default level of the cluster', () => {
  const configure = (settings: Texts, context = admin) => {
    const entries = Object.entries(settings).map(([name, value]) => [`pod-security.berth.dev/${name}`, value]);
    return changeNamespace('kube-system', { annotations: Object.fromEntries(entries) }, context);
  };

  test('applies to namespaces without a label, except kube-system', async () => {
    await configure({ 'default-enforce': 'baseline:v1.30', 'default-warn': 'restricted' });
    expect((await rejectionOf(createPod({}, user, privileged))).message).toContain(
      'violates PodSecurity "baseline:v1.30"',
    );
    await expect(createPod({}, user, privileged, 'kube-system')).resolves.toBeDefined();
    await enforce('privileged');
    await createPod({}, user, privileged);
    expect(warnings).toEqual([expect.stringContaining('would violate PodSecurity "restricted:latest"')]);
  });

  test.each([
    ['exempt-namespaces', 'other, default'],
    ['exempt-users', 'ed'],
    ['exempt-runtime-classes', 'vm'],
  ])('does not apply with %s=%s', async (name, value) => {
    await engine.registry.create(
      resources.runtimeClasses.resource,
      undefined,
      { metadata: { name: 'vm' }, handler: 'vm' },
      admin,
    );
    const create = () => createPod({}, user, { ...privileged, runtimeClassName: 'vm' });
    await configure({ 'default-enforce': 'baseline', [name]: 'other' });
    expect((await rejectionOf(create())).code).toBe(403);
    await configure({ 'default-enforce': 'baseline', [name]: value });
    await expect(create()).resolves.toBeDefined();
  });

  test('must be a level, and is set or removed only by an administrator', async () => {
    expect((await rejectionOf(configure({ 'default-enforce': 'strict' }))).code).toBe(422);
    await configure({ 'default-enforce': 'baseline' });
    expect((await rejectionOf(configure({}, user))).message).toContain('lacks the permission "override"');
  });
});
