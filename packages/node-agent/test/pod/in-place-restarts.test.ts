import { type Pod, type PodSpec, restartAnnotationKey } from '@berth/api';
import {
  dockerBehaviorAnnotation,
  healthCheckCondition,
  pacedRestartCount,
  podCondition,
  repeatedCrashesCondition,
  restartRequestAnnotation,
} from '@berth/api/stack';
import { expect, test } from 'vitest';
import { EngineError } from '../../src/engine/engine-error.ts';
import { isMember } from '../../src/pod-model/observed-container.ts';
import { NodeProber } from '../../src/probe/node-prober.ts';
import { logSource } from '../../src/tunnel/log-source.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';
import { conditionsOf, container, deleted } from '../support/pod-status-helpers.ts';

const second = 1_000;
const crashing = { images: { sandbox: {}, web: { endsAfterMs: 50, exitCode: 3 } } };

function stackPod(spec: Partial<PodSpec> = {}, annotations: Readonly<Record<string, string>> = {}): Pod {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid: 'set', controller: true }];
  return aPod(spec, { ownerReferences, annotations: { [dockerBehaviorAnnotation]: 'true', ...annotations } });
}

const requested = (count: number, spec: Partial<PodSpec> = {}) =>
  stackPod(spec, { [restartRequestAnnotation]: `web=${count}` });
const creations = (node: FakeNode) => node.engine.calls.filter((call) => call.startsWith('create'));
const condition = (node: FakeNode, type: string) => podCondition({ status: node.status('web-1') }, type);
const paced = (node: FakeNode) => pacedRestartCount({ ...stackPod(), status: node.status('web-1') }, container(node));

/** Records the time from each exit of a container to the next start. */
function delaysOf(node: FakeNode): readonly number[] {
  const delays: number[] = [];
  let diedMs: number | undefined;
  const event = ({ atMs, kind }: { readonly atMs: number; readonly kind: string }): void => {
    if (kind === 'started' && diedMs !== undefined) delays.push(atMs - diedMs);
    if (kind === 'died') diedMs = atMs;
  };
  void node.engine.watch({}, { opened: () => undefined, event }, new AbortController().signal);
  return delays;
}

async function crash(node: FakeNode, exitCode = 1): Promise<void> {
  node.engine.end(node.idOf(stackPod(), 'web'), exitCode);
  await node.world.advance(second);
}

test('a crashed container is started again, and its status has the run before', async () => {
  await using node = new FakeNode();
  await node.run(stackPod());
  const { containerID } = container(node);
  for (const exitCode of [1, 2, 3]) {
    node.readTermination = async () => `message ${exitCode}`;
    await crash(node, exitCode);
    expect(container(node)).toMatchObject({
      containerID,
      ready: true,
      restartCount: exitCode,
      lastState: { terminated: { exitCode, message: `message ${exitCode}` } },
    });
  }
  expect([creations(node), node.restarts]).toEqual([['create sandbox/0', 'create web/0'], 3]);
});

test("the delays are Docker's, and start anew after a run of 10 s", async () => {
  await using node = new FakeNode(crashing);
  const delays = delaysOf(node);
  await node.run(stackPod());
  await node.world.advance(170 * second);
  expect(container(node).state?.waiting?.message).toContain('back-off 1m0s');
  node.engine.addImage('web', { endsAfterMs: 10 * second });
  await node.world.advance(70 * second);
  expect(delays).toEqual([100, 200, 400, 800, 1600, 3200, 6400, 12_800, 25_600, 51_200, 60_000, 60_000, 100]);
});

test('a killed agent continues the restart count and the delay without a server', async () => {
  await using node = new FakeNode(crashing);
  const delays = delaysOf(node);
  await node.run(stackPod());
  await node.world.advance(4 * second);
  await node.kill();
  await node.run(stackPod());
  await node.world.advance(10 * second);
  expect([delays, container(node).restartCount]).toEqual([[100, 200, 400, 800, 1600, 3200, 6400], 7]);
});

test.each(['start', 'inspect'] as const)(
  'a restart counts once if the engine restarts during a call of %s',
  async (call) => {
    await using node = new FakeNode();
    await node.run(stackPod());
    await node.world.advance(second);
    node.engine.restartDuring(call, 3 * second);
    await crash(node);
    await node.world.advance(10 * second);
    expect([container(node).restartCount, await node.engine.contents()]).toEqual([
      1,
      ['sandbox/0 running', 'web/0 running'],
    ]);
  },
);

test('an agent that is killed between the rename and the start counts the restart once', async () => {
  await using node = new FakeNode();
  await node.run(stackPod());
  node.engine.failNext('start', new EngineError('unreachable', 'the engine is not responding'));
  await crash(node);
  await node.kill();
  await node.run(stackPod());
  await node.world.advance(second);
  expect(container(node)).toMatchObject({ ready: true, restartCount: 1 });
});

test('each run has its postStart hook, and only a run that was killed for lack of memory is reported so', async () => {
  await using node = new FakeNode();
  const kills = new Set<string>();
  node.oomKills = kills;
  const lifecycle = { postStart: { exec: { command: ['hello'] } } };
  const pod = await node.run(stackPod({ containers: [{ name: 'web', image: 'web', lifecycle }] }));
  kills.add(node.idOf(pod, 'web'));
  await crash(node, 137);
  expect(container(node).lastState?.terminated?.reason).toBe('OOMKilled');
  await crash(node, 137);
  expect([container(node).lastState?.terminated?.reason, node.hooks.length]).toEqual(['Error', 3]);
});

test('the previous log is the part between the last two restarts, or the last run during a back-off', async () => {
  await using node = new FakeNode();
  const pod = await node.run(stackPod());
  const range = (previous: boolean) =>
    logSource(pod, node.status('web-1'), node.table.ofPod('u1').filter(isMember), { container: 'web', previous }).range;
  const firstMs = node.world.clock.wallMs() + 100;
  await crash(node);
  await crash(node);
  expect([range(false), range(true)]).toEqual([undefined, { sinceMs: firstMs, untilMs: firstMs + 1_100 }]);
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(10);
  expect(range(true)).toEqual({ sinceMs: firstMs + 1_100 });
});

test.each<[string, (node: FakeNode) => void]>([
  ['was removed', (node) => node.engine.vanish(node.idOf(stackPod(), 'web'))],
  ['has lost its sandbox', (node) => node.engine.vanish(node.idOf(stackPod(), 'sandbox'))],
  ['has another image', (node) => node.podManager.assign(stackPod({ containers: [{ name: 'web', image: 'next' }] }))],
  [
    'cannot be started again',
    (node) => {
      node.engine.failNext('start', new EngineError('start-failed', 'no such device'));
      node.engine.end(node.idOf(stackPod(), 'web'), 1);
    },
  ],
])('a container that %s is replaced, and the count continues', async (_, change) => {
  await using node = new FakeNode({ images: { sandbox: {}, web: {}, next: {} } });
  await node.run(stackPod());
  await crash(node);
  change(node);
  await node.world.advance(second);
  expect([creations(node).at(-1), container(node)]).toMatchObject(['create web/2', { ready: true, restartCount: 2 }]);
  await crash(node, 9);
  expect(container(node)).toMatchObject({ restartCount: 3, lastState: { terminated: { exitCode: 9 } } });
});

test.each<[string, (node: FakeNode) => Promise<void>]>([
  [
    'a restart of the engine',
    async (node) => {
      for (const name of ['sandbox', 'web']) node.engine.end(node.idOf(stackPod(), name), 0);
    },
  ],
  ['a restart of its sandbox', async (node) => node.engine.startAgain(node.idOf(stackPod(), 'sandbox'))],
  [
    'a graceful shutdown and a boot',
    async (node) => {
      node.podManager.shutDown('u1', 'stop');
      await node.world.advance(5 * second);
      expect(await node.engine.contents()).toEqual(['sandbox/0 exited', 'web/0 exited']);
      expect([node.status('web-1').phase, conditionsOf(node)['Ready']]).toEqual(['Running', 'False']);
      await node.kill();
      await node.run({ ...(node.lastPass?.goal.pod as Pod), status: node.status('web-1') });
    },
  ],
])('a pod keeps its containers and its address after %s, which is no crash', async (_, restart) => {
  await using node = new FakeNode();
  // Servers also exit with 0 when they are stopped.
  await node.run(stackPod({}, { [restartAnnotationKey('web')]: 'OnFailure' }));
  const { podIP } = node.status('web-1');
  await crash(node);
  await restart(node);
  await node.world.advance(5 * second);
  expect(creations(node)).toEqual(['create sandbox/0', 'create web/0']);
  expect(await node.engine.contents()).toEqual(['sandbox/0 running', 'web/0 running']);
  expect([node.status('web-1').podIP, container(node).restartCount]).toEqual([podIP, 2]);
  expect(conditionsOf(node)).toMatchObject({ Ready: 'True', [repeatedCrashesCondition]: 'False' });
});

test.each([
  ['by itself', ['web'], 'true', 'Succeeded'],
  ['at a shutdown', ['web', 'sandbox'], 'true', 'Running'],
  ['at a shutdown', ['web', 'sandbox'], '', 'Succeeded'],
])("a Job that exits with 0 %s (%j), with Docker's behavior %j, is then %s", async (_, ended, behavior, phase) => {
  await using node = new FakeNode();
  const pod = await node.run(stackPod({ restartPolicy: 'OnFailure' }, { [dockerBehaviorAnnotation]: behavior }));
  await node.kill();
  for (const name of ended) node.engine.end(node.idOf(pod, name), 0);
  await node.run({ ...pod, status: node.status('web-1') });
  await node.world.advance(60 * second);
  expect([node.status('web-1').phase, Object.keys(container(node).state ?? {})]).toEqual([
    phase,
    [phase === 'Running' ? 'running' : 'terminated'],
  ]);
});

test('after a boot, a container starts only once its network is attached and its volumes are mounted', async () => {
  await using node = new FakeNode();
  const pod = await node.run(stackPod());
  await node.kill();
  for (const name of ['sandbox', 'web']) node.engine.end(node.idOf(pod, name), 255);
  const [attached, mounted] = [Promise.withResolvers<void>(), Promise.withResolvers<undefined>()];
  const nothing = async () => undefined;
  await node.boot({
    network: { reserve: () => Promise.reject(new Error('no new address')), attach: () => attached.promise },
    files: {
      ...{ writeIdentity: nothing, unmount: nothing, release: nothing, readTermination: async () => '' },
      prepare: () => mounted.promise,
    },
  });
  node.podManager.assign(pod);
  const running: boolean[] = [];
  for (const step of [nothing, attached.resolve, () => mounted.resolve(undefined)]) {
    void step();
    await node.world.advance(second);
    running.push(node.podManager.isRunning('u1'));
  }
  expect(running).toEqual([false, false, true]);
});

test('a deleted pod leaves nothing behind after a shutdown', async () => {
  await using node = new FakeNode();
  const pod = await node.run(stackPod());
  node.podManager.shutDown('u1', 'stop');
  await node.world.advance(second);
  node.podManager.assign(deleted(pod, 1));
  await node.world.advance(second);
  expect([await node.engine.contents(), node.gone]).toEqual([[], ['u1']]);
});

test('a requested restart leaves the endpoints first, runs the preStop hook, and happens once', async () => {
  await using node = new FakeNode();
  const spec = { containers: [{ name: 'web', image: 'web', lifecycle: { preStop: { exec: { command: ['bye'] } } } }] };
  await node.run(stackPod(spec));
  for (const count of [1, 2]) {
    node.served.add('10.244.0.2');
    node.podManager.assign(requested(count, spec));
    await node.world.advance(3 * second);
    expect([conditionsOf(node)['Ready'], node.hooks.length]).toEqual(['False', count - 1]);
    node.served.clear();
    await node.world.advance(20 * second);
    const lastState = { terminated: { exitCode: 143, reason: 'RestartRequested' } };
    expect(container(node)).toMatchObject({ ready: true, restartCount: count, lastState });
  }
  await node.kill();
  await node.run(requested(2, spec));
  await node.world.advance(second);
  expect([container(node).restartCount, paced(node), creations(node).length]).toEqual([2, 0, 2]);
});

test('a request ends a back-off, and a high count causes one restart', async () => {
  await using node = new FakeNode(crashing);
  await node.run(stackPod());
  await node.world.advance(110 * second);
  node.engine.addImage('web', {});
  node.podManager.assign(requested(1_000));
  await node.world.advance(second);
  expect([container(node).restartCount, node.restarts, paced(node)]).toEqual([1_000, 11, 0]);
});

test('a pod without the mark ignores a request, and gets a new container after a crash', async () => {
  await using node = new FakeNode();
  await node.run(aPod({}, { annotations: { [restartRequestAnnotation]: 'web=5' } }));
  await crash(node);
  expect([creations(node).at(-1), condition(node, repeatedCrashesCondition)]).toEqual(['create web/1', undefined]);
});

test('quick crashes count as a crash loop no sooner than with the back-off of Kubernetes', async () => {
  await using node = new FakeNode(crashing);
  await node.run(stackPod());
  const seen = [];
  for (const seconds of [9, 5, 45, 3]) {
    await node.world.advance(seconds * second);
    seen.push([container(node).restartCount, paced(node), condition(node, repeatedCrashesCondition)?.reason]);
  }
  expect(seen).toEqual([
    [6, 1, 'Restarting'],
    [7, 2, 'Restarting'],
    [9, 3, 'Restarting'],
    [9, 3, 'StartLimitExceeded'],
  ]);
  node.engine.addImage('web', {});
  await node.world.advance(660 * second);
  expect([paced(node), condition(node, repeatedCrashesCondition)?.status]).toEqual([0, 'False']);
});

test('a container that crashes after every 15 s is in a crash loop too', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: { endsAfterMs: 15 * second, exitCode: 1 } } });
  await node.run(stackPod());
  await node.world.advance(50 * second);
  expect(paced(node)).toBe(2);
  await node.world.advance(50 * second);
  expect(condition(node, repeatedCrashesCondition)?.reason).toBe('StartLimitExceeded');
});

test('a check does not kill a run that has never been healthy, and the status has its output', async () => {
  await using node = new FakeNode();
  const exec = { command: ['check'] };
  const steady = { exec, periodSeconds: 2, failureThreshold: 3 };
  const probes = { startupProbe: { exec, periodSeconds: 1, failureThreshold: 6 }, livenessProbe: steady };
  const pod = stackPod({ containers: [{ name: 'web', image: 'web', ...probes }] });
  let [isHealthy, checks] = [false, 0];
  const failure = () => ({ ok: false, message: `${'x'.repeat(5_000)}\n\u001b[1m try ${++checks}\n` }) as const;
  using prober = new NodeProber({
    world: node.world,
    checker: { check: async () => (isHealthy ? { ok: true } : failure()) },
    events: { emit: () => undefined },
    hostIps: () => [],
    onReport: (uid, id, report) => node.podManager.probed(uid, id, report),
    onOutcome: () => undefined,
  });
  node.onPass = (situation) => prober.follow(situation);
  await node.run(pod);
  const seen = [];
  for (const seconds of [4, 4, 54]) {
    await node.world.advance(seconds * second);
    const { message = '', reason, status } = condition(node, healthCheckCondition) ?? {};
    expect(message.length).toBeLessThan(500);
    seen.push([status, reason, message.replace(/…x+/, '…')]);
  }
  expect(seen).toEqual([
    ['Unknown', 'Starting', 'the health check of web fails: … [1m try 1'],
    ['False', 'Unhealthy', 'the health check of web fails: … [1m try 1'],
    ['False', 'StartLimitExceeded', 'the health check of web fails: … [1m try 34'],
  ]);
  isHealthy = true;
  await node.world.advance(2 * second);
  expect([container(node).ready, container(node).restartCount]).toEqual([true, 0]);
  expect(condition(node, healthCheckCondition)).toEqual(expect.not.objectContaining({ message: expect.anything() }));
  isHealthy = false;
  await node.world.advance(100 * second);
  expect([container(node).restartCount, creations(node).length]).toEqual([1, 2]);
});
