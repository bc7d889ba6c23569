import type { VolumePlacement } from '@berth/api';
import { realWorld } from '@berth/world';
import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  addNode,
  admin,
  type Fixture,
  openTestRegistry,
  pod,
  rejectionOf,
} from '../../../../test/support/registry/registry-fixture.ts';
import { ClaimFeed } from '../../src/scheduling/claim-feed.ts';
import { claimView } from '../../src/scheduling/claim-view.ts';
import { volumeBinding } from '../../src/scheduling/volume-admission.ts';

let engine: Fixture;
const create = (resource: string, namespace: string | undefined, object: object) =>
  engine.registry.create(resource, namespace, object, admin);

beforeEach(async () => {
  engine = await openTestRegistry({
    admission: (cache) => [volumeBinding({ cache, world: realWorld, recordEvent: () => undefined })],
  });
  for (const name of ['n1', 'n2']) await addNode(engine.registry, name);
  const storageClass = {
    metadata: { name: 'standard' },
    provisioner: 'folder.berth.dev',
    volumeBindingMode: 'WaitForFirstConsumer',
  };
  await create('storageclasses.storage.k8s.io', undefined, storageClass);
});
afterEach(() => engine[Symbol.asyncDispose]());

/** A claim, and a pod of the same name that uses it. */
async function addUser(name: string, placement: VolumePlacement | undefined, others = {}): Promise<void> {
  const annotations = { ...others, ...(placement && { 'berth.dev/volume-placement': JSON.stringify(placement) }) };
  const spec = {
    accessModes: ['ReadWriteOnce'],
    storageClassName: 'standard',
    resources: { requests: { storage: '1Gi' } },
  };
  await create('persistentvolumeclaims', 'default', { metadata: { name, annotations }, spec });
  await create('pods', 'default', pod(name, { volumes: [{ name, persistentVolumeClaim: { claimName: name } }] }));
}

const bind = (name: string, nodeName: string) =>
  engine.registry.typed.bind({ namespace: 'default', pod: name, nodeName }, admin);

async function view(name: string) {
  const { cache, store } = engine;
  await cache.waitFor((await store.range({ from: '/', consistency: { kind: 'linearizable' } })).revision);
  const claim = cache.of('persistentvolumeclaims').get(`default/${name}`);
  if (claim === undefined) throw new Error(`there is no claim ${name}`);
  return claimView(cache, claim);
}

test('the first claim of a group needs capacity and labels for all, and the others follow it', async () => {
  const requirements = [{ key: 'disk', operator: 'In', values: ['fast'] }];
  for (const name of ['db', 'web']) await addUser(name, { group: 'shop', requests: { cpu: '2' }, requirements });
  await addUser('other', { group: 'blog' });
  expect(await view('web')).toMatchObject({
    groupRequests: { cpu: '2' },
    nodeAffinity: { nodeSelectorTerms: [{ matchExpressions: requirements }] },
  });
  await bind('db', 'n2');
  const after = await view('web');
  expect([after.groupRequests, after.nodeAffinity?.nodeSelectorTerms[0]?.matchFields?.[0]?.values]).toEqual([
    undefined,
    ['n2'],
  ]);
  expect((await rejectionOf(bind('web', 'n1'))).message).toContain('claim web has to be on node n2');
  await bind('web', 'n2');
  await bind('other', 'n1');
});

test('of two pods that start a group on different nodes at once, one is rejected', async () => {
  for (const name of ['db', 'web']) await addUser(name, { group: 'shop' });
  const results = await Promise.allSettled([bind('db', 'n1'), bind('web', 'n2')]);
  expect(results.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
});

test('a claim whose data is already on a node determines the node of its group', async () => {
  await addUser('db', { group: 'shop', node: 'n2' });
  await addUser('web', { group: 'shop' });
  for (const name of ['db', 'web'])
    expect((await rejectionOf(bind(name, 'n1'))).message).toContain('has to be on node n2');
});

test('the scheduler learns the node of a restored claim when the claim that it follows is bound', async () => {
  const texts = ['id', 'target', 'backup', 'backupUid', 'namespace', 'snapshot', 'directory', 'replaces', 'signature'];
  const needs = { requests: { cpu: '400m' } };
  const source = { ...Object.fromEntries(texts.map((key) => [key, ''])), bytes: 1, placedWith: ['db'], needs };
  await addUser('db', {});
  await addUser('wal', undefined, { 'berth.dev/restore-from': JSON.stringify(source) });
  const { groupRequests, nodeAffinity } = await view('wal');
  expect([groupRequests, nodeAffinity]).toEqual([needs.requests, undefined]);
  const feed = new ClaimFeed(engine.cache);
  const sent = [...feed.restart()];
  using _ = engine.cache.onChange((change) => void sent.push(...feed.follow(change)));
  await bind('db', 'n2');
  const claim = await view('wal');
  expect(claim.nodeAffinity?.nodeSelectorTerms[0]?.matchFields?.[0]?.values).toEqual(['n2']);
  expect(sent).toContainEqual({ kind: 'claim', claim });
});
