import { resources } from '@berth/api';
import { memoryStore, type Store } from '@berth/store';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import {
  addNode,
  admin,
  configMap,
  type Fixture,
  newest,
  openTestRegistry,
  pod,
  rejectionOf,
} from '../../../test/support/registry/registry-fixture.ts';
import {
  createRegistry,
  decodeStored,
  openObjectCache,
  parsedObjectCount,
  selectionOf,
  type WriteContext,
} from '../src/index.ts';

const { configMaps, namespaces, pods } = resources;
const controller: WriteContext = {
  requester: { user: 'system:controller:test', groups: ['system:servers'] },
  cause: 'test',
};
const container = { name: 'c', image: 'web:1', resources: { requests: { cpu: '100m' } } };
const template = { metadata: { generateName: 'web-', labels: { b: '1', a: '2' } }, spec: { containers: [container] } };

/** Creates one pod and then the others together, as a controller's plan does. */
async function createSiblings({ registry }: Fixture, count: number) {
  const context = { ...controller, siblings: {} };
  const create = async () => (await registry.typed.create(pods, 'default', template, context)).object();
  const first = await Promise.allSettled([create()]);
  return [...first, ...(await Promise.allSettled(Array.from({ length: count - 1 }, create)))];
}

test('siblings are admitted as the first pod was, and each has its own name, UID and resourceVersion', async () => {
  await using engine = await openTestRegistry();
  const created = (await createSiblings(engine, 20)).flatMap((result) =>
    result.status === 'fulfilled' ? [result.value] : [],
  );
  for (const field of ['name', 'uid', 'resourceVersion'] as const)
    expect(new Set(created.map(({ metadata }) => metadata[field])).size).toBe(20);
  expect(created.at(-1)).toMatchObject({
    spec: { serviceAccountName: 'default', priority: 0 },
    status: { phase: 'Pending' },
  });
});

test('siblings stay within a quota', async () => {
  await using engine = await openTestRegistry();
  const quota = { metadata: { name: 'q' }, spec: { hard: { 'requests.cpu': '700m' } } };
  await engine.registry.create('resourcequotas', 'default', quota, admin);
  const results = await createSiblings(engine, 20);
  expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(7);
});

test('a webhook or policy judges every sibling', async () => {
  const judged: string[] = [];
  const session = { mutates: false, mutate: async () => undefined };
  await using engine = await openTestRegistry({
    dynamicAdmission: {
      admissionSession: ({ resource }) =>
        resource === 'pods' ? { ...session, validate: async ({ name }) => void judged.push(name.name) } : undefined,
    },
  });
  await createSiblings(engine, 5);
  expect(new Set(judged).size).toBe(5);
});

test("the cache gets the writer's object, which equals the parsed bytes, through a pod's whole life", async () => {
  await using engine = await openTestRegistry();
  const { cache, registry, store } = engine;
  await addNode(registry);
  const name = { namespace: 'default', name: 'web' };
  const client = { ...admin, fieldValidation: 'Warn', fieldManager: { name: 'test', subresource: '' } } as const;
  const patch = (part: 'object' | 'status', value: object) =>
    registry.typed.patch(pods, name, part, { type: 'strategic', value }, client);
  const steps = [
    () =>
      registry.typed.create(pods, 'default', pod('web', template.spec, { labels: template.metadata.labels }), client),
    () => registry.typed.bind({ namespace: 'default', pod: 'web', nodeName: 'n1' }, controller),
    () => patch('status', { status: { podIP: '10.244.0.2', phase: 'Running' } }),
    () => patch('object', { metadata: { annotations: { z: '1', y: '2' } } }),
    () => patch('object', { spec: { containers: [{ name: 'c', image: 'web:2' }] } }),
    () => registry.typed.delete(pods, name, {}, client),
  ];
  for (const step of steps) {
    const parsedBefore = parsedObjectCount();
    await step();
    await cache.waitFor(store.status().revision);
    expect(parsedObjectCount()).toBe(parsedBefore);
    const { modRevision, value } = await registry.typed.read(pods, name, newest);
    const parsed = decodeStored({ modRevision, value: value.slice() });
    expect(JSON.stringify(cache.of(pods).get('default/web'))).toBe(JSON.stringify(parsed));
    expect(cache.of(pods).get('default/web')).toStrictEqual(parsed);
  }
});

test("a patch of a pod's metadata is validated, although its spec is not validated again", async () => {
  await using engine = await openTestRegistry();
  await engine.registry.create('pods', 'default', pod('web'), admin);
  const patch = { type: 'merge', value: { metadata: { labels: { app: 'not valid' } } } } as const;
  const patched = engine.registry.typed.patch(pods, { namespace: 'default', name: 'web' }, 'object', patch, admin);
  expect(await rejectionOf(patched)).toMatchObject({ code: 422, message: expect.stringContaining('metadata.labels') });
});

test("a client's write is sent before the waiting writes of controllers", async () => {
  await using memory = memoryStore(realWorld);
  const sent: string[] = [];
  let disk = Promise.withResolvers<void>();
  const txn: Store['txn'] = async (request) => {
    sent.push(request.cause ?? '');
    await disk.promise;
    return await memory.txn(request);
  };
  const store = new Proxy(memory, {
    get: (target, name) => (name === 'txn' ? txn : Reflect.get(target, name)?.bind?.(target)),
  });
  const registry = createRegistry({ store, world: realWorld });
  disk.resolve();
  await registry.create(namespaces, undefined, { metadata: { name: 'default' } }, admin);
  [disk, sent.length] = [Promise.withResolvers<void>(), 0];

  const writes = Array.from({ length: 1000 }, (_, at) =>
    registry.create(configMaps, 'default', configMap(`c-${at}`), controller),
  );
  await expect.poll(() => registry.isCongested()).toBe(true);
  writes.push(registry.create(configMaps, 'default', configMap('client'), admin));
  await expect.poll(() => sent.indexOf(admin.cause)).toBe(256);
  disk.resolve();
  await Promise.all(writes);
  expect([sent.length, registry.isCongested()]).toEqual([1001, false]);
});

test('a list by label gives the same page from the index as from a scan', async () => {
  await using store = memoryStore(realWorld);
  await using cache = openObjectCache({ store, world: realWorld });
  const [indexed, scanning] = [
    createRegistry({ store, cache, world: realWorld }),
    createRegistry({ store, world: realWorld }),
  ];
  await indexed.create(namespaces, undefined, { metadata: { name: 'default' } }, admin);
  for (let at = 0; at < 250; at++) {
    const labels = { app: `a${at % 25}`, ...(at % 2 === 0 ? { even: 'true' } : {}) };
    await indexed.create(pods, 'default', pod(`p-${at}`, {}, { labels }), admin);
  }
  await cache.waitFor(store.status().revision);
  let checked = 0;
  for (const [labelSelector, options, count] of [
    ['app=a3', {}, 10],
    ['app in (a3),!even', { limit: 500 }, 5],
    ['app=none', {}, 0],
    ['app=a3', { limit: 4 }, 4],
    ['even=true', {}, 125],
  ] as const) {
    const selection = selectionOf(pods, { namespace: 'default', labelSelector });
    const counting = {
      ...selection,
      selects: (object: Parameters<NonNullable<typeof selection.selects>>[0]) =>
        ++checked > 0 && selection.selects?.(object) === true,
    };
    const page = await indexed.list(pods, counting, options, newest);
    if (count === 10) expect(checked).toBe(10);
    expect(page.items).toHaveLength(count);
    const { items, revision } = await scanning.list(pods, selection, options, newest);
    expect(page).toMatchObject({ items, revision });
  }
});
