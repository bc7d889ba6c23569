import { expect, test } from 'vitest';
import { EngineError } from '../../src/engine/engine-error.ts';
import { PodStepError } from '../../src/pod-model/pod-ports.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';
import { conditionsOf, container, deleted } from '../support/pod-status-helpers.ts';

const second = 1000;

test('a pod gets its sandbox, then its container, and reports Ready', async () => {
  await using node = new FakeNode();
  await node.boot();
  node.podManager.assign(aPod());
  await node.world.advance(10);
  expect(node.engine.calls.filter((call) => call.startsWith('create'))).toEqual(['create sandbox/0', 'create web/0']);
  expect(node.engine.calls.filter((call) => call.startsWith('start'))).toEqual(['start sandbox/0', 'start web/0']);
  expect(node.status('web-1')).toMatchObject({ phase: 'Running', podIP: '10.244.0.2', hostIP: '192.0.2.1' });
  expect(conditionsOf(node)).toEqual({
    PodReadyToStartContainers: 'True',
    Initialized: 'True',
    Ready: 'True',
    ContainersReady: 'True',
  });
  expect(node.events.map(({ reason }) => reason)).toEqual(['Created', 'Started']);
});

test('a converged pod causes no engine calls', async () => {
  await using node = new FakeNode();
  await node.boot();
  node.podManager.assign(aPod());
  await node.world.advance(10);
  const calls = node.engine.calls.length;
  node.podManager.assign(aPod());
  node.podManager.retryAll();
  await node.world.advance(3600 * second);
  expect(node.engine.calls.length).toBe(calls);
});

test('a finished pod loses its sandbox, keeps its container for the log, and never starts again', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: { endsAfterMs: 100 } } });
  await node.boot();
  node.podManager.assign(aPod({ restartPolicy: 'Never' }));
  await node.world.advance(200);
  expect(node.table.ofPod('u1').map(({ identity }) => identity.role)).toEqual(['container']);
  const status = node.status('web-1');
  await node.kill();
  await node.boot();
  node.podManager.assign({ ...aPod({ restartPolicy: 'Never' }), status });
  await node.world.advance(60 * second);
  expect(node.engine.calls.filter((call) => call.startsWith('start web'))).toHaveLength(1);
  expect(node.status('web-1').phase).toBe('Succeeded');
});

test('init containers run one after the other, each until it has succeeded, before the others', async () => {
  const images = { sandbox: {}, web: {}, quick: { endsAfterMs: 50 } };
  await using node = new FakeNode({ images });
  await node.boot();
  const initContainers = ['one', 'two'].map((name) => ({ name, image: 'quick' }));
  node.podManager.assign(aPod({ initContainers }));
  await node.world.advance(10);
  expect(node.status('web-1').phase).toBe('Pending');
  expect(container(node).state?.waiting?.reason).toBe('PodInitializing');
  expect(node.status('web-1').conditions?.find(({ type }) => type === 'Initialized')).toMatchObject({
    status: 'False',
    reason: 'ContainersNotInitialized',
    message: 'containers with incomplete status: [one two]',
  });
  await node.world.advance(200);
  const starts = node.engine.calls.filter((call) => call.startsWith('start'));
  expect(starts).toEqual(['start sandbox/0', 'start one/0', 'start two/0', 'start web/0']);
  expect(node.status('web-1').initContainerStatuses?.map(({ state }) => state?.terminated?.reason)).toEqual([
    'Completed',
    'Completed',
  ]);
  expect(conditionsOf(node)['Initialized']).toBe('True');
});

test('a failing init container is retried with backoff, or fails the pod if it must not be restarted', async () => {
  const images = { sandbox: {}, web: {}, broken: { endsAfterMs: 10, exitCode: 1 } };
  const initContainers = [{ name: 'setup', image: 'broken' }];
  for (const [restartPolicy, phase] of [
    ['Always', 'Pending'],
    ['Never', 'Failed'],
  ] as const) {
    await using node = new FakeNode({ images });
    await node.boot();
    node.podManager.assign(aPod({ initContainers, restartPolicy }));
    await node.world.advance(5 * second);
    expect(node.status('web-1').phase).toBe(phase);
    expect(container(node, 'setup').restartCount).toBe(restartPolicy === 'Always' ? 1 : 0);
    expect(node.engine.calls.some((call) => call.includes('web'))).toBe(false);
  }
});

test('sidecars start before the app containers, run beside them, and stop after them in reverse order', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: {}, proxy: {} } });
  await node.boot();
  const initContainers = ['proxy', 'logger'].map((name) => ({ name, image: 'proxy', restartPolicy: 'Always' }));
  const pod = aPod({ initContainers });
  node.podManager.assign(pod);
  await node.world.advance(10);
  expect(node.engine.calls.filter((call) => call.startsWith('start'))).toEqual([
    'start sandbox/0',
    'start proxy/0',
    'start logger/0',
    'start web/0',
  ]);
  expect(conditionsOf(node)['Ready']).toBe('True');
  node.engine.end(node.idOf(pod, 'proxy'), 1);
  await node.world.advance(10);
  expect(container(node, 'proxy').restartCount).toBe(1);
  node.podManager.assign(deleted(pod, 30));
  await node.world.advance(10);
  expect(node.engine.calls.filter((call) => call.startsWith('signal'))).toEqual([
    'signal SIGTERM web/0',
    'signal SIGTERM logger/0',
    'signal SIGTERM proxy/1',
  ]);
});

test('a failed pull reports the registry error, then a backoff, and is then retried', async () => {
  await using node = new FakeNode({ images: { sandbox: {} } });
  const pulls: number[] = [];
  await node.boot({
    images: {
      ensure: async () => {
        pulls.push(node.world.clock.wallMs());
        const { PodStepError } = await import('../../src/pod-model/pod-ports.ts');
        throw new PodStepError('ErrImagePull', 'manifest unknown');
      },
    },
  });
  node.podManager.assign(aPod());
  await node.world.advance(100);
  expect(container(node).state?.waiting).toEqual({ reason: 'ErrImagePull', message: 'manifest unknown' });
  expect(node.status('web-1').phase).toBe('Pending');
  await node.world.advance(3 * second);
  expect(container(node).state?.waiting).toEqual({
    reason: 'ImagePullBackOff',
    message: 'Back-off pulling image "web": ErrImagePull: manifest unknown',
  });
  await node.world.advance(600 * second);
  const gaps = pulls.slice(1).map((at, index) => Math.round((at - (pulls[index] ?? 0)) / second));
  expect(gaps).toEqual([10, 20, 40, 80, 160]);
});

test('missing configuration keeps a container waiting until it arrives', async () => {
  await using node = new FakeNode();
  await node.boot();
  const env = [{ name: 'A', valueFrom: { configMapKeyRef: { name: 'settings', key: 'a' } } }];
  const pod = aPod({ containers: [{ name: 'web', image: 'web', env }] });
  node.engine.failNext('create', new EngineError('failed', 'engine trouble'));
  node.podManager.assign(pod);
  await node.world.advance(100);
  expect(node.status('web-1').phase).toBe('Pending');
  await node.world.advance(11 * second);
  expect(node.status('web-1').phase).toBe('Running');
});

test('a program that cannot be run counts as a failed start, with the reason of the engine', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: { startError: 'exec: "nope": not found' } } });
  await node.boot();
  node.podManager.assign(aPod());
  await node.world.advance(1 * second);
  expect(container(node)).toMatchObject({ restartCount: 1, ready: false });
  expect(container(node).lastState?.terminated).toMatchObject({
    reason: 'StartError',
    exitCode: 127,
    message: 'exec: "nope": not found',
  });
  expect(container(node).state?.waiting?.reason).toBe('CrashLoopBackOff');
});

test('a container that exceeded its memory limit reports OOMKilled', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  node.engine.end(node.idOf(pod, 'web'), 137, { oomKilled: true });
  await node.world.advance(10);
  expect(container(node).lastState?.terminated?.reason).toBe('OOMKilled');
});

test.each([
  [{}, { memory: '64Mi' }, 'its limit is 64Mi, which resources.limits.memory of the container raises'],
  [{ 'berth.dev/stack': 'shop', 'berth.dev/service': 'web' }, { memory: '64Mi' }, 'its limit is 64Mi, which mem_limit'],
  [{}, {}, 'it has no limit, so node'],
])('with the labels %j and the limits %j, a kill for lack of memory is one event', async (labels, limits, text) => {
  await using node = new FakeNode();
  const plain = aPod({ containers: [{ name: 'web', image: 'web', resources: { limits } }] });
  const pod = await node.run({ ...plain, metadata: { ...plain.metadata, labels } });
  node.engine.end(node.idOf(pod, 'web'), 137, { oomKilled: true });
  await node.world.advance(60_000);
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(60_000);
  expect(node.events.filter(({ reason }) => reason === 'OOMKilled').map(({ message }) => message)).toEqual([
    expect.stringContaining(`container web was killed for lack of memory: ${text}`),
  ]);
});

test('a pod with a forbidden sysctl is rejected before anything is created', async () => {
  const sysctls = ['net.core.somaxconn', 'kernel.msgmax'].map((name) => ({ name, value: '1' }));
  await using node = new FakeNode();
  await node.boot();
  node.podManager.assign(aPod({ securityContext: { sysctls } }));
  await node.world.advance(10);
  expect(node.status('web-1')).toMatchObject({
    phase: 'Failed',
    reason: 'SysctlForbidden',
    message: 'forbidden sysctl: "kernel.msgmax" not allowlisted',
  });
  expect(node.engine.calls).toEqual([]);
});

test('a transient engine failure only delays a pod', async () => {
  await using node = new FakeNode();
  await node.boot();
  node.engine.failNext('start', new EngineError('unreachable', 'gone'));
  node.podManager.assign(aPod());
  await node.world.advance(60 * second);
  expect(node.status('web-1').phase).toBe('Running');
});

test('an ephemeral container joins a running pod once, and its exit does not affect the pod', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: {}, tools: { endsAfterMs: 100, exitCode: 2 } } });
  await node.boot();
  node.podManager.assign(aPod());
  await node.world.advance(10);
  node.podManager.assign(aPod({ ephemeralContainers: [{ name: 'look', image: 'tools' }] }));
  await node.world.advance(10);
  expect(node.status('web-1').ephemeralContainerStatuses).toMatchObject([{ name: 'look', state: { running: {} } }]);
  await node.world.advance(3600 * second);
  expect(node.status('web-1')).toMatchObject({
    phase: 'Running',
    ephemeralContainerStatuses: [{ name: 'look', state: { terminated: { exitCode: 2 } } }],
  });
  expect(conditionsOf(node)).toMatchObject({ Ready: 'True' });
  expect(node.engine.calls.filter((call) => call.startsWith('start'))).toEqual([
    'start sandbox/0',
    'start web/0',
    'start look/0',
  ]);
});

test('containers start in order, each after the previous postStart hook, but an ephemeral container does not wait', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: {} } });
  const hook = Promise.withResolvers<void>();
  const images = {
    ensure: async (_: unknown, { spec }: { spec: { image?: string } }) => {
      if (spec.image === 'nowhere') throw new PodStepError('ErrImagePull', 'manifest unknown');
    },
  };
  await node.boot({ hooks: { run: () => hook.promise }, images });
  const containers = [
    { name: 'proxy', image: 'web', lifecycle: { postStart: { exec: { command: ['wait-until-ready'] } } } },
    { name: 'broken', image: 'nowhere' },
    { name: 'web', image: 'web' },
  ];
  node.podManager.assign(aPod({ containers, ephemeralContainers: [{ name: 'look', image: 'web' }] }));
  await node.world.advance(5 * second);
  const started = () => node.engine.calls.filter((call) => call.startsWith('start ')).map((call) => call.slice(6));
  expect(started()).toEqual(['sandbox/0', 'proxy/0', 'look/0']);
  hook.resolve();
  await node.world.advance(5 * second);
  expect(started()).toEqual(['sandbox/0', 'proxy/0', 'look/0', 'web/0']);
});

test('a pod with nodeName is rejected if its host port is taken, unless it has already started', async () => {
  await using node = new FakeNode();
  await node.boot();
  const ports = [{ containerPort: 80, hostPort: 8080 }];
  const wanting = (uid: string, name: string) => {
    const pod = aPod({ containers: [{ name: 'web', image: 'web', ports }] });
    return { ...pod, metadata: { ...pod.metadata, uid, name } };
  };
  node.podManager.assign(wanting('u1', 'first'));
  await node.world.advance(10);
  node.podManager.assign(wanting('u2', 'second'));
  node.podManager.assign({ ...wanting('u3', 'third'), status: { startTime: '2026-01-01T00:00:00Z' } });
  await node.world.advance(10);
  expect(node.status('second')).toMatchObject({
    phase: 'Failed',
    reason: 'NodePorts',
    message: 'Pod was rejected: host port 8080/tcp of this node is taken by pod default/first',
  });
  expect(node.table.ofPod('u2')).toEqual([]);
  expect(['first', 'third'].map((name) => node.status(name).phase)).toEqual(['Running', 'Running']);
});

test.each([
  [{}, 'False'],
  [{ a: 'True' }, 'False'],
  [{ a: 'True', b: 'False' }, 'False'],
  [{ a: 'Unknown', b: 'True' }, 'False'],
  [{ a: 'True', b: 'True', other: 'False' }, 'True'],
])('a pod with readiness gates a and b and conditions %j is Ready: %s', async (said, Ready) => {
  await using node = new FakeNode();
  const pod = aPod({ readinessGates: [{ conditionType: 'a' }, { conditionType: 'b' }] });
  await node.run({ ...pod, status: { conditions: Object.entries(said).map(([type, status]) => ({ type, status })) } });
  expect(conditionsOf(node)).toMatchObject({ ContainersReady: 'True', Ready });
});

test('a False readiness gate is distinguished from a missing condition', async () => {
  await using node = new FakeNode();
  const pod = aPod({ readinessGates: [{ conditionType: 'a' }, { conditionType: 'b' }] });
  await node.run({ ...pod, status: { conditions: [{ type: 'a', status: 'False' }] } });
  expect(node.status('web-1').conditions?.find(({ type }) => type === 'Ready')?.message).toBe(
    'the status of pod readiness gate "a" is not "True", but False, corresponding condition of pod readiness gate "b" does not exist.',
  );
});

test('a running pod follows changes of its readiness gate', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod({ readinessGates: [{ conditionType: 'a' }] }));
  for (const status of ['True', 'False']) {
    const reported = node.status('web-1');
    node.podManager.assign({
      ...pod,
      status: { ...reported, conditions: [...(reported.conditions ?? []), { type: 'a', status }] },
    });
    await node.world.advance(10);
    expect(conditionsOf(node)['Ready']).toBe(status);
  }
});

test('a pod that waits for an image starts as soon as one is loaded for its namespace', async () => {
  await using node = new FakeNode();
  let isLoaded = false;
  const ensure = async () => {
    if (!isLoaded) throw new PodStepError('ErrImageNeverPull', 'not loaded');
  };
  await node.boot({ images: { ensure } });
  node.podManager.assign(aPod());
  await node.world.advance(100 * second);
  isLoaded = true;
  const phaseAfterLoad = async (namespace: string) => {
    node.podManager.imageLoaded(namespace);
    await node.world.advance(10);
    return node.status('web-1').phase;
  };
  expect([await phaseAfterLoad('other'), await phaseAfterLoad('default')]).toEqual(['Pending', 'Running']);
});
