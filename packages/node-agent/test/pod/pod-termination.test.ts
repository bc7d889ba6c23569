import { barrierTimeoutMs } from '@berth/api';
import { expect, test } from 'vitest';
import { aPod, FakeNode } from '../support/fake-node.ts';
import { container, deleted } from '../support/pod-status-helpers.ts';

const second = 1000;

test('a deleted pod is stopped and cleaned up before it is reported gone', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  node.podManager.assign(deleted(pod, 30));
  await node.world.advance(10);
  expect(node.engine.calls.slice(-3)).toEqual(['signal SIGTERM web/0', 'remove sandbox/0', 'remove web/0']);
  expect(node.gone).toEqual(['u1']);
  expect(node.table.ofPod('u1')).toEqual([]);
  expect(container(node).state?.terminated?.exitCode).toBe(143);
});

test('an agent that is shutting down leaves every pod unchanged, despite further events and messages', async () => {
  await using node = new FakeNode();
  const containers = ['web', 'side'].map((name) => ({ name, image: 'web' }));
  const pod = await node.run(aPod({ containers }));
  node.podManager.retainOnly(new Set(['u1']), []);
  const calls = [...node.engine.calls];
  node.podManager[Symbol.dispose]();
  node.engine.end(node.idOf(pod, 'side'), 1);
  node.podManager.assign(aPod({}, { name: 'web-2', uid: 'u2' }));
  await node.world.advance(60 * second);
  expect(node.engine.calls).toEqual(calls);
  expect(node.gone).toEqual([]);
});

test('a container that ignores the stop signal is killed when the grace period expires', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: { ignoresSignals: true } } });
  const pod = await node.run(aPod());
  node.podManager.assign(deleted(pod, 30));
  await node.world.advance(29 * second);
  expect(node.engine.calls).not.toContain('signal SIGKILL web/0');
  await node.world.advance(1 * second + 10);
  expect(node.engine.calls).toContain('signal SIGKILL web/0');
  expect(node.gone).toEqual(['u1']);
});

test('a second deletion with a shorter grace period shortens the first', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: { ignoresSignals: true } } });
  const pod = await node.run(aPod());
  node.podManager.assign(deleted(pod, 600));
  await node.world.advance(5 * second);
  node.podManager.assign(deleted(pod, 2));
  await node.world.advance(10);
  expect(node.gone).toEqual(['u1']);
});

test('a pod that is still a service endpoint is stopped only after it has been removed from the service', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  node.served.add('10.244.0.2');
  node.podManager.assign(deleted(pod, 30));
  await node.world.advance(300);
  expect(node.engine.calls).not.toContain('signal SIGTERM web/0');
  node.served.clear();
  node.podManager.networkChanged();
  await node.world.advance(110);
  expect(node.engine.calls).toContain('signal SIGTERM web/0');
});

test('a pod that has just become ready is stopped only after all nodes have seen its deletion', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  node.confirmedRevision = 8;
  node.podManager.assign(deleted({ ...pod, metadata: { ...pod.metadata, resourceVersion: '9' } }, 30));
  await node.world.advance(300);
  expect(node.engine.calls).not.toContain('signal SIGTERM web/0');
  node.confirmedRevision = 9;
  await node.world.advance(110);
  expect(node.engine.calls).toContain('signal SIGTERM web/0');
});

test.each([
  { factor: 1, limitMs: 5_000 },
  { factor: 17, limitMs: 19_400 },
])(
  'a pod that is never removed from its service is stopped after $limitMs ms at the heartbeat factor $factor',
  async ({ factor, limitMs }) => {
    await using node = new FakeNode();
    node.barrierTimeoutMs = barrierTimeoutMs(factor);
    const pod = await node.run(aPod());
    node.served.add('10.244.0.2');
    node.podManager.assign(deleted(pod, 30));
    await node.world.advance(limitMs - 100);
    expect(node.gone).toEqual([]);
    await node.world.advance(110);
    expect(node.gone).toEqual(['u1']);
  },
);

test('the preStop hook runs before the signal', async () => {
  await using node = new FakeNode();
  await node.boot();
  const lifecycle = { preStop: { exec: { command: ['drain'] } } };
  const pod = aPod({ containers: [{ name: 'web', image: 'web', lifecycle }] });
  node.podManager.assign(pod);
  await node.world.advance(10);
  node.podManager.assign(deleted(pod, 30));
  await node.world.advance(10);
  expect(node.hooks).toEqual(['web: drain']);
  expect(node.gone).toEqual(['u1']);
});

test('a preStop hook that uses the whole grace period leaves the container two seconds', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: { ignoresSignals: true } } });
  const hooks = {
    run: (_: unknown, __: unknown, timeoutMs: number) =>
      node.world.timers.sleep(timeoutMs).then(() => Promise.reject(new Error('too slow'))),
  };
  await node.boot({ hooks });
  const lifecycle = { preStop: { exec: { command: ['drain'] } } };
  const pod = aPod({ containers: [{ name: 'web', image: 'web', lifecycle }] });
  node.podManager.assign(pod);
  await node.world.advance(10);
  node.podManager.assign(deleted(pod, 10));
  await node.world.advance(10 * second + 10);
  expect(node.engine.calls).toContain('signal SIGTERM web/0');
  expect(node.engine.calls).not.toContain('signal SIGKILL web/0');
  await node.world.advance(2 * second);
  expect(node.engine.calls).toContain('signal SIGKILL web/0');
  expect(node.events.map(({ reason }) => reason)).toContain('FailedPreStopHook');
});

test('sidecars get the rest of the grace period, but at least two seconds', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: { ignoresSignals: true } } });
  const initContainers = [{ name: 'proxy', image: 'web', restartPolicy: 'Always' }];
  const pod = await node.run(aPod({ initContainers }));
  node.podManager.assign(deleted(pod, 10));
  await node.world.advance(10 * second + 10);
  expect(node.engine.calls).toContain('signal SIGKILL web/0');
  expect(node.gone).toEqual([]);
  await node.world.advance(2 * second + 10);
  expect(node.gone).toEqual(['u1']);
});

test('the containers of a pod whose object is gone are stopped promptly', async () => {
  await using node = new FakeNode({ images: { sandbox: {}, web: { ignoresSignals: true } } });
  await node.run(aPod({ terminationGracePeriodSeconds: 3600 }));
  node.podManager.unassign('u1');
  await node.world.advance(2 * second);
  expect(node.gone).toEqual(['u1']);
});

test('a pod is terminated when its active deadline expires', async () => {
  await using node = new FakeNode();
  await node.boot();
  node.podManager.assign(aPod({ activeDeadlineSeconds: 30 }));
  await node.world.advance(29 * second);
  expect(node.status('web-1').phase).toBe('Running');
  await node.world.advance(1 * second);
  expect(node.status('web-1')).toMatchObject({ phase: 'Failed', reason: 'DeadlineExceeded' });
  expect(node.engine.calls).toContain('signal SIGTERM web/0');
});

test('the termination of a deleted pod is reported, however long its termination message takes to read', async () => {
  await using node = new FakeNode();
  node.readTermination = () => node.world.timers.sleep(second).then(() => 'bye');
  const pod = await node.run(aPod());
  node.podManager.assign(deleted(pod, 30));
  await node.world.advance(2 * second);
  expect(node.gone).toEqual(['u1']);
  expect(container(node).state?.terminated).toMatchObject({ exitCode: 143, message: 'bye' });
});

test('a pod that is deleted before it ever ran is Failed, because its Job waits for a terminal phase', async () => {
  await using node = new FakeNode({ images: { sandbox: {} } });
  const pod = await node.run(aPod());
  const phase = () => node.status(pod.metadata.name ?? '').phase;
  expect(phase()).toBe('Pending');
  node.podManager.assign(deleted(pod, 30));
  await node.world.advance(2 * second);
  expect([phase(), node.gone]).toEqual(['Failed', ['u1']]);
});

test('a container that exits because its pod is deleted is not reported as restarting', async () => {
  await using node = new FakeNode();
  const pod = await node.run(aPod());
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(10);
  node.podManager.assign(deleted(pod, 30));
  await node.world.advance(10);
  expect(node.gone).toEqual(['u1']);
  expect(node.events.map(({ reason }) => reason)).not.toContain('BackOff');
});

test.each(['is deleted', 'has ended'])('a pod that %s reports once why its volumes stay mounted', async (how) => {
  await using node = new FakeNode();
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
  const pod = await node.run(aPod({ restartPolicy: 'Never', volumes }));
  node.unmountFailure = new Error('the disk is busy');
  if (how === 'is deleted') node.podManager.assign(deleted(pod, 30));
  else node.engine.end(node.idOf(pod, 'web'), 0);
  await node.world.advance(5 * second);
  expect(node.events.filter(({ type }) => type === 'Warning')).toMatchObject([
    { reason: 'FailedUnmount', message: "cannot unmount the pod's volumes yet: the disk is busy" },
  ]);
  node.unmountFailure = undefined;
  await node.world.advance(2 * second);
  expect(node.gone).toEqual(how === 'is deleted' ? ['u1'] : []);
});
