import { completionAnnotationKey, type Pod, restartAnnotationKey } from '@berth/api';
import { dockerBehaviorAnnotation, restartRequestAnnotation } from '@berth/api/stack';
import { expect, test, vi } from 'vitest';
import { aPod, FakeNode } from '../support/fake-node.ts';
import { container } from '../support/pod-status-helpers.ts';

const marked = { [completionAnnotationKey('web')]: '0' };
const done = { ready: true, state: { terminated: { exitCode: 0 } } };

function script(annotations: Readonly<Record<string, string>> = {}): Pod {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid: 'set', controller: true }];
  const own = { [dockerBehaviorAnnotation]: 'true', [restartAnnotationKey('web')]: 'OnFailure' };
  return aPod({}, { ownerReferences, annotations: { ...own, ...annotations } });
}

const starts = (node: FakeNode) => node.engine.calls.filter((call) => call.startsWith('start web')).length;

async function reboot(node: FakeNode, pod: Pod): Promise<void> {
  await node.kill();
  node.engine.end(node.idOf(pod, 'sandbox'), 255);
  await node.run({ ...pod, status: node.status('web-1') });
  await node.world.advance(60_000);
}

async function completed(node: FakeNode): Promise<void> {
  node.engine.end(node.idOf(await node.run(script()), 'web'), 0);
  await node.world.advance(5_000);
  expect(container(node)).toMatchObject(done);
}

test('a completed script does not run again after a reboot', async () => {
  await using node = new FakeNode();
  await completed(node);
  await reboot(node, script(marked));
  expect([starts(node), container(node)]).toMatchObject([1, done]);
});

test('a new pod skips a completed script, until a restart is requested', async () => {
  await using node = new FakeNode();
  await node.run(script(marked));
  await node.world.advance(60_000);
  expect([starts(node), node.status('web-1').phase, container(node)]).toMatchObject([0, 'Running', done]);
  const pod = script({ ...marked, [restartRequestAnnotation]: 'web=1' });
  node.podManager.assign(pod);
  await node.world.advance(60_000);
  expect([starts(node), container(node)]).toMatchObject([1, { restartCount: 1, state: { running: {} } }]);
  // The mark is that of an earlier run, so it does not cover a stop of this one.
  await node.kill();
  node.engine.end(node.idOf(pod, 'web'), 0);
  await reboot(node, pod);
  expect([starts(node), container(node)]).toMatchObject([2, { state: { running: {} } }]);
});

test.each<[string, (node: FakeNode, id: string) => Promise<void>]>([
  [
    'a signal',
    async (node, id) => {
      await node.engine.signal(id, 'SIGTERM');
      node.engine.end(id, 0);
    },
  ],
  [
    'a shutdown that the agent has missed',
    async (node, id) => {
      await node.kill();
      node.engine.end(id, 0);
      await reboot(node, script());
    },
  ],
])('a server that exits with 0 after %s is never reported as complete, and starts again', async (_, stop) => {
  await using node = new FakeNode({ images: { sandbox: {}, web: { ignoresSignals: true } } });
  const reports = vi.spyOn(node.statuses, 'set');
  await stop(node, node.idOf(await node.run(script()), 'web'));
  await node.world.advance(60_000);
  expect([starts(node), container(node)]).toMatchObject([2, { state: { running: {} } }]);
  const reported = reports.mock.calls.flatMap(([, status]) => status.containerStatuses ?? []);
  expect(reported.filter(({ ready, state }) => ready && state?.terminated)).toEqual([]);
});
