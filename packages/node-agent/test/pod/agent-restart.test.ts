import { expect, test } from 'vitest';
import { aPod, FakeNode } from '../support/fake-node.ts';
import { container } from '../support/pod-status-helpers.ts';

const second = 1000;

test('a restarted agent adopts running containers untouched, and keeps readiness and restart counts', async () => {
  await using node = new FakeNode();
  await node.boot();
  const readinessProbe = { httpGet: { port: 80 } };
  const pod = aPod({
    containers: [{ name: 'web', image: 'web', readinessProbe, lifecycle: { postStart: { exec: { command: ['x'] } } } }],
  });
  node.podManager.assign(pod);
  await node.world.advance(10);
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(10);
  node.podManager.probed('u1', node.idOf(pod, 'web'), { readiness: true });
  await node.world.advance(10);
  const status = node.status('web-1');
  expect(container(node)).toMatchObject({ ready: true, restartCount: 1 });
  const calls = [...node.engine.calls];
  const hooks = [...node.hooks];
  await node.kill();
  await node.boot();
  node.podManager.assign({ ...pod, status });
  await node.world.advance(60 * second);
  expect(node.engine.calls).toEqual(calls);
  expect(node.hooks).toEqual(hooks);
  expect(node.status('web-1')).toEqual(status);
});

test('the backoff survives an agent restart', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(10);
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(10);
  const status = node.status('web-1');
  await node.kill();
  await node.boot();
  node.podManager.assign({ ...pod, status });
  await node.world.advance(5 * second);
  expect(container(node).state?.waiting?.reason).toBe('CrashLoopBackOff');
  await node.world.advance(6 * second);
  expect(container(node)).toMatchObject({ restartCount: 2, state: { running: {} } });
});

test('a container that exited while no agent ran is restarted', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  const web = node.idOf(pod, 'web');
  const status = node.status('web-1');
  await node.kill();
  node.engine.end(web, 255);
  await node.boot();
  node.podManager.assign({ ...pod, status });
  await node.world.advance(10);
  expect(container(node)).toMatchObject({ restartCount: 1, state: { running: {} } });
});

test('a container that a crashed agent created but did not start is used by the next agent', async () => {
  await using node = new FakeNode();
  await node.boot({ starts: { run: () => new Promise(() => undefined) } as never });
  const pod = aPod();
  node.podManager.assign(pod);
  await node.world.advance(10);
  expect(node.engine.calls).toEqual(['create sandbox/0', 'create web/0']);
  await node.kill();
  await node.boot();
  node.podManager.assign(pod);
  await node.world.advance(10);
  expect(node.engine.calls).toEqual(['create sandbox/0', 'create web/0', 'start sandbox/0', 'start web/0']);
});

test('containers of unassigned pods are removed, but only after the server has sent the full pod list', async () => {
  await using node = new FakeNode();
  await node.run(aPod());
  await node.kill();
  await node.boot();
  await node.world.advance(60 * second);
  expect(node.table.ofPod('u1')).toHaveLength(2);
  node.podManager.retainOnly(new Set(), []);
  await node.world.advance(10);
  expect(node.table.ofPod('u1')).toEqual([]);
});

test('containers of a deleted pod are removed when they reappear, e.g. after the engine returns to its former storage', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  const forgotten = node.engine.specOf(node.idOf(pod, 'web')) ?? expect.fail('no container');
  node.podManager.retainOnly(new Set(['u1']), []);
  node.podManager.unassign('u1');
  await node.world.advance(10 * second);
  expect(node.gone).toEqual(['u1']);
  await node.engine.start(await node.engine.create(forgotten));
  await node.world.advance(10 * second);
  expect(await node.engine.list({})).toEqual([]);
});

test('an image change replaces the container and counts as a restart', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: {}, 'web:2': {} } });
  await node.run(aPod());
  node.podManager.assign(aPod({ containers: [{ name: 'web', image: 'web:2' }] }));
  await node.world.advance(10);
  expect(container(node)).toMatchObject({ restartCount: 1, image: 'web:2', state: { running: {} } });
  expect(node.events.find(({ reason }) => reason === 'Killing')?.message).toBe(
    'Container web definition changed, will be restarted',
  );
});
