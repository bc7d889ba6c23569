import type { Container, PodSpec } from '@berth/api';
import { expect, test } from 'vitest';
import { silentLog } from '../../src/logging/log.ts';
import { DiskGuard } from '../../src/usage/disk-guard.ts';
import { type DiskUse, diskExcess } from '../../src/usage/disk-limits.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';

const MiB = 2 ** 20;

function limited(name: string, limit?: string): Container {
  return { name, image: 'web', ...(limit !== undefined && { resources: { limits: { 'ephemeral-storage': limit } } }) };
}

function use(volumes: Readonly<Record<string, number>>, containers: Readonly<Record<string, number>> = {}): DiskUse {
  return { volumes: new Map(Object.entries(volumes)), containers: new Map(Object.entries(containers)) };
}

test.each<[string, Partial<PodSpec>, DiskUse, string | undefined]>([
  [
    'a volume over its limit',
    { volumes: [{ name: 'cache', emptyDir: { sizeLimit: '1Mi' } }] },
    use({ cache: MiB + 1 }),
    'the volume cache holds more than its limit of 1Mi',
  ],
  [
    'a volume exactly at its limit',
    { volumes: [{ name: 'cache', emptyDir: { sizeLimit: '1Mi' } }] },
    use({ cache: MiB }),
    undefined,
  ],
  [
    'a volume with a limit of 0 (unlimited)',
    { volumes: [{ name: 'cache', emptyDir: { sizeLimit: '0' } }] },
    use({ cache: MiB }),
    undefined,
  ],
  [
    'a container over its limit',
    { containers: [limited('web', '1Mi'), limited('log')] },
    use({}, { web: 2 * MiB, log: 0 }),
    'the container web has written more to the disk than its limit of 1Mi',
  ],
  [
    'the pod total, including volumes without a limit',
    { containers: [limited('web', '1Mi'), limited('log', '2Mi')], volumes: [{ name: 'cache', emptyDir: {} }] },
    use({ cache: 2 * MiB }, { web: MiB, log: MiB }),
    'containers and volumes have written more to the disk than the limit of all containers together, 3Mi',
  ],
])('ephemeral storage limits: %s', (_, spec, used, excess) => {
  expect(diskExcess(aPod(spec), used)?.message).toBe(excess);
});

test('a pod that exceeds its disk limit is evicted at once, and marked as disrupted', async () => {
  await using node = new FakeNode();
  const pod = aPod({ containers: [limited('web', '1Mi')], terminationGracePeriodSeconds: 600 });
  await node.run(pod);
  let written = 0;
  using _guard = new DiskGuard({
    pods: () => node.podManager.reported(),
    measure: async () => use({}, { web: written }),
    evict: ({ metadata: { uid = '' } }, { message }) => node.podManager.evict(uid, message),
    world: node.world,
    log: silentLog,
  });
  await node.world.advance(30_000);
  expect(node.status('web-1').phase).toBe('Running');
  written = 2 * MiB;
  await node.world.advance(10_000);
  const message = 'the container web has written more to the disk than its limit of 1Mi';
  expect(node.status('web-1')).toMatchObject({ phase: 'Failed', reason: 'Evicted', message });
  expect(node.status('web-1').conditions).toContainEqual(
    expect.objectContaining({ type: 'DisruptionTarget', status: 'True', reason: 'TerminationByKubelet' }),
  );
  expect(node.engine.calls).toContain('signal SIGKILL web/0');
  expect(node.events).toContainEqual(expect.objectContaining({ type: 'Warning', reason: 'Evicted', message }));
  // The server may send the pod again before it knows of the eviction.
  node.podManager.assign(pod);
  await node.world.advance(60_000);
  expect(node.status('web-1')).toMatchObject({ phase: 'Failed', reason: 'Evicted' });
  expect(node.events.filter(({ reason }) => reason === 'Evicted')).toHaveLength(1);
});
