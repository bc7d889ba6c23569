import type { Pod } from '@berth/api';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { addNode, admin, openTestRegistry, pod } from '../../../../test/support/registry/registry-fixture.ts';
import { claimView } from '../../src/scheduling/claim-view.ts';
import { ClusterFeed } from '../../src/scheduling/cluster-feed.ts';
import { volumeBinding } from '../../src/scheduling/volume-admission.ts';

test('the scheduler learns which nodes can run the pods of a claim, and why others cannot', async () => {
  await using engine = await openTestRegistry({
    admission: (cache) => [volumeBinding({ cache, world: realWorld, recordEvent: () => undefined })],
  });
  const { cache, registry } = engine;
  const create = (resource: string, namespace: string | undefined, object: object) =>
    registry.create(resource, namespace, object, admin);
  const view = async () => {
    await cache.waitFor((await engine.store.range({ from: '/', consistency: { kind: 'linearizable' } })).revision);
    const [claim] = cache.of('persistentvolumeclaims').list();
    if (claim === undefined) throw new Error('there is no claim');
    return claimView(cache, claim);
  };
  for (const name of ['n1', 'n2']) await addNode(registry, name);
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } }, storageClassName: 'net' };
  await create('persistentvolumeclaims', 'default', { metadata: { name: 'data' }, spec });
  expect(await view()).toEqual({ namespace: 'default', name: 'data', state: 'pending' });

  const provisioner = 'kubernetes.io/no-provisioner';
  const late = { metadata: { name: 'net' }, provisioner, volumeBindingMode: 'WaitForFirstConsumer' };
  await create('storageclasses.storage.k8s.io', undefined, late);
  expect(await view()).toMatchObject({
    state: 'waiting',
    nodeAffinity: { nodeSelectorTerms: [] },
    reason: "node(s) didn't find available persistent volumes to bind",
  });

  const share = { ...spec, resources: undefined, capacity: { storage: '1Gi' }, nfs: { server: 'files', path: '/a' } };
  await create('persistentvolumes', undefined, { metadata: { name: 'share' }, spec: share });
  expect(await view()).toEqual({ namespace: 'default', name: 'data', state: 'waiting' });

  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
  await create('pods', 'default', pod('writer', { volumes }));
  await registry.typed.bind({ namespace: 'default', pod: 'writer', nodeName: 'n2' }, admin);
  expect(await view()).toMatchObject({
    state: 'bound',
    reason: 'node(s) may not use claim "data" while pod writer uses it on node n2',
  });

  const ended = (now: object) => ({ ...now, status: { ...(now as Pod).status, phase: 'Succeeded' } });
  await registry.modify({ resource: 'pods', namespace: 'default', name: 'writer' }, 'status', ended, admin);
  expect(await view()).toEqual({ namespace: 'default', name: 'data', state: 'bound' });
});

test("the scheduler learns a claim's driver and each node's volume limit", async () => {
  await using engine = await openTestRegistry();
  const { cache, registry, store } = engine;
  const ignore = () => undefined;
  using feed = new ClusterFeed(cache, { onChanges: ignore, onAssigned: ignore, onGone: ignore });
  const drivers = [{ name: 'disk', nodeID: 'i-1', allocatable: { count: 3 } }];
  const spec = {
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: '1Gi' } },
    storageClassName: 'fast',
  };
  await registry.create('csinodes.storage.k8s.io', undefined, { metadata: { name: 'n1' }, spec: { drivers } }, admin);
  await registry.create(
    'storageclasses.storage.k8s.io',
    undefined,
    { metadata: { name: 'fast' }, provisioner: 'disk' },
    admin,
  );
  await registry.create('persistentvolumeclaims', 'default', { metadata: { name: 'data' }, spec }, admin);
  await cache.waitFor(store.status().revision);
  const changes = () => feed.take(100).filter(({ kind }) => kind !== 'namespace');
  const expected = [{ nodeName: 'n1', drivers: [{ name: 'disk', volumesMax: 3 }] }, { claim: { driver: 'disk' } }];
  expect(changes()).toMatchObject(expected);
  feed.restart();
  expect(changes()).toMatchObject(expected);
});
