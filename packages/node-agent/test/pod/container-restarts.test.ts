import { expect, test } from 'vitest';
import { EngineError } from '../../src/engine/engine-error.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';
import { conditionsOf, container } from '../support/pod-status-helpers.ts';

const second = 1000;

test('a killed container restarts at once, then after 10 s, then after 20 s', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  node.engine.end(node.idOf(pod, 'web'), 137);
  await node.world.advance(10);
  expect(container(node)).toMatchObject({ restartCount: 1, state: { running: {} } });
  expect(container(node).lastState?.terminated).toMatchObject({ exitCode: 137, reason: 'Error' });

  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(9 * second);
  expect(container(node)).toMatchObject({ restartCount: 1, ready: false });
  expect(container(node).state?.waiting).toEqual({
    reason: 'CrashLoopBackOff',
    message: 'back-off 10s restarting failed container=web pod=web-1_default(u1)',
  });
  expect(node.status('web-1').phase).toBe('Running');
  await node.world.advance(1 * second + 10);
  expect(container(node).restartCount).toBe(2);

  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(19 * second);
  expect(container(node).restartCount).toBe(2);
  await node.world.advance(1 * second + 10);
  expect(container(node).restartCount).toBe(3);
  expect(node.restarts).toBe(3);
  expect(node.events.filter(({ reason }) => reason === 'BackOff')).toHaveLength(2);
});

test.each([-3600, 3600])('a clock change of %i s does not affect the backoff', async (errorSeconds) => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(10);
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(10);
  node.world.wallErrorMs = errorSeconds * second;
  node.podManager.retryAll();
  await node.world.advance(9 * second);
  expect(container(node).restartCount).toBe(1);
  await node.world.advance(1 * second);
  expect(container(node).restartCount).toBe(2);
});

test('running for ten minutes resets the backoff', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(601 * second);
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(10);
  expect(container(node).restartCount).toBe(2);
  expect(container(node).state?.running).toBeDefined();
});

test('a done-on-success container stays done after it exits with 0 by itself, also after an agent restart', async () => {
  await using node = new FakeNode();
  const plain = aPod();
  const once = { ...plain, metadata: { ...plain.metadata, annotations: { 'restart.berth.dev/web': 'OnFailure' } } };
  const pod = await node.run(once);
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(10);
  expect(container(node)).toMatchObject({ restartCount: 1, state: { running: {} } });

  node.engine.end(node.idOf(pod, 'web'), 0);
  await node.world.advance(60 * second);
  const done = { restartCount: 1, ready: true, state: { terminated: { exitCode: 0, reason: 'Completed' } } };
  expect(container(node)).toMatchObject(done);
  expect(node.status('web-1').phase).toBe('Running');
  expect(conditionsOf(node)).toMatchObject({ Ready: 'True' });

  const status = node.status('web-1');
  await node.kill();
  await node.boot();
  node.podManager.assign({ ...once, status });
  await node.world.advance(60 * second);
  expect(container(node)).toMatchObject(done);

  // As in an engine restart, when servers also exit with 0.
  node.engine.end(node.idOf(pod, 'sandbox'), 0);
  await node.world.advance(60 * second);
  expect(container(node)).toMatchObject({ restartCount: 2, state: { running: {} } });
});

test('only the newest exited run is kept for its log', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  for (let round = 0; round < 3; round += 1) {
    node.engine.end(node.idOf(pod, 'web'), 1);
    await node.world.advance(60 * second);
  }
  const kept = node.table.ofPod('u1').filter(({ identity }) => identity.role === 'container');
  expect(kept.map(({ identity }) => identity.attempt).sort()).toEqual([2, 3]);
});

test('an externally removed container is recreated and counts as a restart', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  node.engine.vanish(node.idOf(pod, 'web'));
  await node.world.advance(10);
  expect(container(node)).toMatchObject({ restartCount: 1, state: { running: {} } });
  expect(container(node).lastState?.terminated?.exitCode).toBe(137);
});

test('an externally removed container is recreated without backoff and does not count as a crash', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(10);
  node.engine.vanish(node.idOf(pod, 'web'));
  await node.world.advance(10);
  expect(container(node)).toMatchObject({ restartCount: 2, state: { running: {} } });
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(10);
  expect(container(node).state?.waiting?.message).toMatch(/^back-off 10s restarting/);

  // Removing the exited container does not extend the wait either.
  node.engine.vanish(node.idOf(pod, 'web'));
  await node.world.advance(10);
  expect(container(node)).toMatchObject({ restartCount: 3, state: { running: {} } });
});

test('when a sandbox is removed externally, all its containers restart with a new address', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  node.engine.vanish(node.idOf(pod, 'sandbox'));
  await node.world.advance(10);
  expect(node.engine.calls).toContain('signal SIGTERM web/0');
  expect(node.engine.calls).toContain('create sandbox/1');
  expect(container(node)).toMatchObject({ restartCount: 1, state: { running: {} } });
  expect(node.status('web-1').podIP).toBe('10.244.0.3');
  expect(node.events.map(({ reason }) => reason)).toContain('SandboxChanged');
});

test.each([
  { restartPolicy: 'Never', exitCode: 0, phase: 'Succeeded', restarts: 0 },
  { restartPolicy: 'Never', exitCode: 3, phase: 'Failed', restarts: 0 },
  { restartPolicy: 'OnFailure', exitCode: 0, phase: 'Succeeded', restarts: 0 },
  { restartPolicy: 'OnFailure', exitCode: 3, phase: 'Running', restarts: 1 },
  { restartPolicy: 'Always', exitCode: 0, phase: 'Running', restarts: 1 },
])('restartPolicy $restartPolicy and exit code $exitCode make the pod $phase', async (row) => {
  await using node = new FakeNode({ images: { sandbox: {}, web: { endsAfterMs: 100, exitCode: row.exitCode } } });
  await node.boot();
  node.podManager.assign(aPod({ restartPolicy: row.restartPolicy }));
  await node.world.advance(150);
  expect(node.status('web-1').phase).toBe(row.phase);
  expect(container(node).restartCount).toBe(row.restarts);
});

test('an unhealthy container is restarted, with the grace period that its probe grants', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: { ignoresSignals: true } } });
  await node.boot();
  const livenessProbe = { terminationGracePeriodSeconds: 3 };
  const pod = aPod({ containers: [{ name: 'web', image: 'web', livenessProbe }], terminationGracePeriodSeconds: 60 });
  node.podManager.assign(pod);
  await node.world.advance(10);
  node.podManager.probed('u1', node.idOf(pod, 'web'), {
    unhealthy: 'Container web failed liveness probe, will be restarted',
  });
  await node.world.advance(3 * second + 10);
  expect(container(node)).toMatchObject({ restartCount: 1, state: { running: {} } });
});

test.each([0, 500])(
  'a container restarted externally within %i ms keeps running and counts as a restart, and no other is started',
  async (pauseMs) => {
    await using node = new FakeNode();
    const postStart = { exec: { command: ['hook'] } };
    const pod = await node.run(aPod({ containers: [{ name: 'web', image: 'web', lifecycle: { postStart } }] }));
    await node.world.advance(1 * second);
    const web = node.idOf(pod, 'web');
    const calls = [...node.engine.calls];
    if (pauseMs === 0) node.engine.startAgain(web);
    else node.engine.restart(web, pauseMs);
    await node.world.advance(60 * second);
    expect(container(node)).toMatchObject({ restartCount: 1, state: { running: {} }, containerID: `docker://${web}` });
    expect(node.hooks).toEqual(['web: hook', 'web: hook']);
    expect(node.engine.calls).toEqual(calls);
    node.engine.end(web, 1);
    await node.world.advance(10 * second + 10);
    expect(container(node).restartCount).toBe(2);
  },
);

test('an older run that is started externally beside the newest is stopped with its grace period', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  const first = node.idOf(pod, 'web');
  node.engine.end(first, 1);
  await node.world.advance(10);
  node.engine.startAgain(first);
  await node.world.advance(10);
  expect(node.engine.calls.at(-1)).toBe('signal SIGTERM web/0');
  const running = node.table.ofPod('u1').filter(({ state }) => state.kind === 'running');
  expect(running.map(({ identity }) => identity.attempt)).toEqual([0, 1]);
  expect(container(node)).toMatchObject({ restartCount: 1, state: { running: {} } });
});

test('when a sandbox is restarted externally, all its containers restart in a new one', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  await node.world.advance(1 * second);
  node.engine.startAgain(node.idOf(pod, 'sandbox'));
  await node.world.advance(10);
  expect(node.engine.calls).toContain('create sandbox/1');
  expect(container(node)).toMatchObject({ restartCount: 1, state: { running: {} } });
  expect(node.status('web-1').podIP).toBe('10.244.0.3');
});

test('a container that keeps losing its sandbox waits 10 s each time, which does not count as a crash', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  node.engine.end(node.idOf(pod, 'sandbox'), 137);
  await node.world.advance(10);
  for (let restartCount = 1; restartCount < 6; restartCount++) {
    node.engine.end(node.idOf(pod, 'sandbox'), 137);
    await node.world.advance(9 * second);
    expect(container(node)).toMatchObject({ restartCount, ready: false });
    await node.world.advance(1 * second + 10);
    expect(container(node)).toMatchObject({ restartCount: restartCount + 1, ready: true });
  }
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(10);
  expect(container(node).state?.waiting?.message).toContain('back-off 10s');
});

test('a new sandbox gives a crash-looping container an early retry without resetting its backoff', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  for (const waitSeconds of [0, 10, 20]) {
    node.engine.end(node.idOf(pod, 'web'), 1);
    await node.world.advance(waitSeconds * second + 10);
  }
  node.engine.end(node.idOf(pod, 'sandbox'), 137);
  await node.world.advance(10 * second + 10);
  expect(container(node)).toMatchObject({ restartCount: 4, ready: true });
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(10);
  expect(container(node).state?.waiting?.message).toContain('back-off 40s');
});

test('a restarted agent detects that a sandbox or container was restarted in the meantime', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  await node.world.advance(5 * second);
  const status = node.status('web-1');
  await node.kill();
  node.engine.startAgain(node.idOf(pod, 'web'));
  await node.boot();
  node.podManager.assign({ ...pod, status });
  await node.world.advance(10);
  expect(container(node)).toMatchObject({ restartCount: 1, state: { running: {} } });
  await node.kill();
  await node.boot({ processes: { shareNetwork: async () => false, enableOomGroupKill: async () => undefined } });
  node.podManager.assign({ ...pod, status: node.status('web-1') });
  await node.world.advance(10);
  expect(node.engine.calls).toContain('create sandbox/1');
});

test('a pruned sandbox image is rebuilt', async () => {
  await using node = new FakeNode();
  await node.boot();
  node.engine.pruneImage('sandbox');
  node.podManager.assign(aPod());
  await node.world.advance(10);
  expect(container(node).state?.running).toBeDefined();
});

test('a start that the engine rejects leads to a new container with the current configuration', async () => {
  await using node = new FakeNode();
  await node.boot();
  node.engine.failNext('start', new EngineError('start-failed', 'no sandbox yet'));
  node.podManager.assign(aPod());
  await node.world.advance(10);
  node.engine.failNext('start', new EngineError('start-failed', 'bind source path does not exist'));
  await node.world.advance(30 * second);
  expect(node.engine.calls.filter((call) => call.includes(' web/'))).toEqual([
    'create web/0',
    'remove web/0',
    'create web/1',
    'start web/1',
  ]);
  expect(container(node)).toMatchObject({ restartCount: 1, state: { running: {} } });
});

test('an externally stopped container is restarted after a second', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  node.engine.restart(node.idOf(pod, 'web'), 60 * second);
  await node.world.advance(1 * second - 10);
  expect(container(node).state?.terminated?.exitCode).toBe(137);
  await node.world.advance(20);
  expect(container(node)).toMatchObject({ restartCount: 1, state: { running: {} } });
});

test('init containers run again in a new sandbox, even if they were removed externally', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: {}, quick: { endsAfterMs: 50 } } });
  const pod = await node.run(aPod({ initContainers: [{ name: 'setup', image: 'quick' }] }));
  await node.world.advance(second);
  node.engine.vanish(node.idOf(pod, 'setup'));
  node.engine.vanish(node.idOf(pod, 'sandbox'));
  await node.world.advance(30 * second);
  const starts = node.engine.calls.filter((call) => call.startsWith('start'));
  expect(starts).toEqual(
    ['sandbox/0', 'setup/0', 'web/0', 'sandbox/1', 'setup/1', 'web/1'].map((name) => `start ${name}`),
  );
});

test('a removed init container stays completed, also after an agent restart', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: {}, quick: { endsAfterMs: 50 } } });
  const pod = await node.run(aPod({ initContainers: [{ name: 'setup', image: 'quick' }] }));
  await node.world.advance(second);
  const status = node.status('web-1');
  expect(status.initContainerStatuses).toMatchObject([{ ready: true, state: { terminated: { reason: 'Completed' } } }]);
  node.engine.vanish(node.idOf(pod, 'setup'));
  await node.world.advance(second);
  await node.kill();
  await node.boot();
  node.podManager.assign({ ...pod, status });
  await node.world.advance(second);
  expect(node.status('web-1').initContainerStatuses).toEqual(status.initContainerStatuses);
  expect(node.engine.calls.filter((call) => call.startsWith('create'))).toHaveLength(3);
});

const endOf = (exitCode: number) => ({ terminated: { exitCode, reason: exitCode === 0 ? 'Completed' : 'Error' } });

test.each([
  { what: 'running', reported: { state: { running: {} } }, lastState: {} },
  { what: 'failed', reported: { state: endOf(1) }, lastState: endOf(1) },
  { what: 'waiting', reported: { state: { waiting: {} }, lastState: endOf(0) }, lastState: {} },
])(
  'a removed init container counts as completed once the next one runs, although its last report was $what',
  async ({ lastState, reported }) => {
    await using node = new FakeNode({ images: { sandbox: {}, web: {}, quick: { endsAfterMs: 50 } } });
    const pod = await node.run(aPod({ initContainers: [{ name: 'setup', image: 'quick' }] }));
    await node.world.advance(second);
    const setup = { name: 'setup', image: 'quick', imageID: '', ready: false, restartCount: 0, ...reported };
    const status = { ...node.status('web-1'), initContainerStatuses: [setup] };
    await node.kill();
    node.engine.vanish(node.idOf(pod, 'setup'));
    await node.boot();
    node.podManager.assign({ ...pod, status });
    await node.world.advance(second);
    const [shown] = node.status('web-1').initContainerStatuses ?? [];
    expect(shown).toMatchObject({ ready: true, state: endOf(0) });
    expect(shown?.lastState).toEqual(lastState);
  },
);

test.each([
  { restartPolicy: 'Always', next: 'web' },
  { restartPolicy: 'Never', next: 'web' },
  { restartPolicy: 'Always', next: 'second' },
  { restartPolicy: 'Never', next: 'second' },
] as const)(
  'an init container stays completed if it is rerun externally beside $next and fails ($restartPolicy)',
  async ({ restartPolicy, next }) => {
    await using node = new FakeNode({ images: { sandbox: {}, web: {}, quick: { endsAfterMs: 50 } } });
    const later = next === 'web' ? [] : [{ name: next, image: 'web' }];
    const pod = await node.run(aPod({ restartPolicy, initContainers: [{ name: 'setup', image: 'quick' }, ...later] }));
    await node.world.advance(second);
    const { phase } = node.status('web-1');
    const calls = node.engine.calls.length;
    node.engine.startAgain(node.idOf(pod, 'setup'));
    node.engine.end(node.idOf(pod, 'setup'), 255);
    await node.world.advance(60 * second);
    expect(node.status('web-1').phase).toBe(phase);
    expect(node.status('web-1').initContainerStatuses?.[0]).toMatchObject({
      ready: true,
      state: { terminated: { exitCode: 0, reason: 'Completed' } },
    });
    expect(node.engine.calls.slice(calls).filter((call) => call.startsWith('create') || call.includes(next))).toEqual(
      [],
    );
  },
);
