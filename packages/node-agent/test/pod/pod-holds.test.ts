import { localVolumeDriver, type Pod, type PodSpec } from '@berth/api';
import { dockerBehaviorAnnotation, podCondition } from '@berth/api/stack';
import { expect, test } from 'vitest';
import type { ConfigView } from '../../src/pod-spec/config-store.ts';
import { VolumeUsers } from '../../src/volume/file-system/volume-users.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';
import { deleted } from '../support/pod-status-helpers.ts';

const images = { sandbox: {}, web: {}, slow: { ignoresSignals: true } };
const sources: Readonly<Record<string, object>> = {
  local: { csi: { driver: localVolumeDriver, volumeHandle: 'a' } },
  nfs: { nfs: { server: 'nas', path: '/' } },
  inside: { hostPath: { path: '/volumes/a' } },
};
const config = {
  get: (kind: string, _namespace: string, name: string) =>
    kind === 'PersistentVolume'
      ? sources[name] && { metadata: {}, spec: sources[name] }
      : { spec: { volumeName: name } },
} as unknown as ConfigView;

function podOf(
  name: string,
  claimName: string | undefined,
  spec: Partial<PodSpec> = {},
  { isOfStack = false } = {},
): Pod {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name, uid: name, controller: true }];
  const volumes = claimName === undefined ? [] : [{ name: 'data', persistentVolumeClaim: { claimName } }];
  const annotations = isOfStack ? { [dockerBehaviorAnnotation]: 'true' } : {};
  return aPod(
    { containers: [{ name, image: 'web' }], volumes, ...spec },
    { name, uid: name, ownerReferences, annotations },
  );
}

async function nodeWith(node: FakeNode, ...pods: readonly Pod[]): Promise<VolumeUsers> {
  await node.boot();
  for (const pod of pods) node.podManager.assign(pod);
  node.podManager.retainOnly(new Set(pods.map(({ metadata }) => metadata.uid ?? '')), []);
  await node.world.advance(1_000);
  return new VolumeUsers({ pods: node.podManager, config, path: '/volumes' });
}

const running = (node: FakeNode) =>
  node.podManager.pods().flatMap(({ metadata: { uid = '' } }) => (node.podManager.isRunning(uid) ? uid : []));

test('the pods that can use a local volume stop without a final phase, and start again', async () => {
  await using node = new FakeNode({ images });
  const hostPath = (path: string) => ({ volumes: [{ name: 'data', hostPath: { path } }] });
  const stopping = [
    podOf('plain', 'local'),
    podOf('stack', 'local', {}, { isOfStack: true }),
    podOf('on-failure', 'local', { restartPolicy: 'OnFailure' }, { isOfStack: true }),
    podOf('unknown', 'unbound'),
    podOf('by-volume', 'inside'),
    podOf('by-path', undefined, hostPath('/volumes/a')),
  ];
  const others = [
    podOf('stateless', undefined),
    podOf('nfs', 'nfs'),
    podOf('beside', undefined, hostPath('/volumes-2')),
  ];
  const users = await nodeWith(node, ...stopping, ...others);
  const stackContainer = node.idOf(podOf('stack', 'local'), 'stack');
  expect(users.obstacle()).toBeUndefined();
  const hold = users.hold();
  expect(hold.isAtRest()).toBe(false);
  node.podManager.assign(podOf('late', 'local'));
  await node.world.advance(60_000);
  expect([hold.isAtRest(), running(node)]).toEqual([true, ['stateless', 'nfs', 'beside']]);
  expect(node.status('plain').phase).toBe('Running');
  expect(podCondition({ status: node.status('plain') }, 'Ready')).toMatchObject({
    status: 'False',
    reason: 'StorageConversion',
  });
  hold[Symbol.dispose]();
  await node.world.advance(2_000);
  expect(running(node)).toHaveLength(10);
  for (const { metadata } of stopping)
    expect(podCondition({ status: node.status(metadata.name ?? '') }, 'Ready')?.status, metadata.name).toBe('True');
  // As after a reboot, a stack's container keeps its files.
  expect(node.idOf(podOf('stack', 'local'), 'stack')).toBe(stackContainer);
});

test('a pod gets its grace period, and one that is deleted or evicted meanwhile does not return', async () => {
  await using node = new FakeNode({ images });
  const slow = podOf('slow', 'local', { containers: [{ name: 'slow', image: 'slow' }] });
  const users = await nodeWith(node, slow, podOf('deleted', 'local'), podOf('evicted', 'local'));
  const hold = users.hold();
  await node.world.advance(20_000);
  expect([hold.isAtRest(), running(node)]).toEqual([false, ['slow']]);
  node.podManager.assign(deleted(podOf('deleted', 'local'), 30));
  node.podManager.evict('evicted', 'for a failover');
  await node.world.advance(20_000);
  expect(hold.isAtRest()).toBe(true);
  hold[Symbol.dispose]();
  await node.world.advance(2_000);
  expect([running(node), node.status('evicted').reason]).toEqual([['slow'], 'Evicted']);
});

test.each(['Never', 'OnFailure'])('a running job with the restart policy %s is waited for', async (restartPolicy) => {
  await using node = new FakeNode({ images: { ...images, web: { endsAfterMs: 5_000, exitCode: 0 } } });
  const waiting = podOf('waiting', 'local', {
    restartPolicy,
    containers: [{ name: 'a', image: 'missing', imagePullPolicy: 'Never' }],
  });
  const users = await nodeWith(
    node,
    podOf('stateless', undefined, { restartPolicy }),
    waiting,
    podOf('job', 'local', { restartPolicy }),
  );
  expect(users.obstacle()).toMatch(/^the end of the pod \w+\/job, which would not start again$/);
  await node.world.advance(6_000);
  expect(users.obstacle()).toBeUndefined();
});

test('an init container that runs is waited for if it would not start again', async () => {
  await using node = new FakeNode({ images });
  const containers = [{ name: 'main', image: 'web', restartPolicy: 'Always' }];
  const spec = { restartPolicy: 'Never', initContainers: [{ name: 'init', image: 'web' }], containers };
  expect((await nodeWith(node, podOf('job', 'local', spec))).obstacle()).toContain('/job');
});

test('nothing is stopped before the node knows all its pods', async () => {
  await using node = new FakeNode({ images });
  await node.boot();
  expect(new VolumeUsers({ pods: node.podManager, config, path: '/volumes' }).obstacle()).toBe(
    "the list of the node's pods",
  );
});
