import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FakeWorld } from '@berth/testing';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ImageStore } from '../../../../test/support/node-agent/image-store.ts';
import type { RegistryCredentials } from '../../src/engine/engine.ts';
import { EngineError } from '../../src/engine/engine-error.ts';
import { FakeEngine } from '../../src/engine/fake-engine.ts';
import { ImageCleaner, type ImageCleanerOptions } from '../../src/image/image-cleaner.ts';
import { EngineImageProvider } from '../../src/image/image-provider.ts';
import { ImageUse } from '../../src/image/image-use.ts';
import { silentLog } from '../../src/logging/log.ts';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { aPod, bareSpec } from '../support/fake-node.ts';

const minute = 60_000;
let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'berth-images-'));
});
// The record of used images may still be written.
afterEach(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));

/** Pods have used `old`, then `middle`, then `new`. Each takes 10% of a disk that is otherwise 60% full. */
async function nodeWithImages(change: Partial<ImageCleanerOptions> = {}) {
  const world = new FakeWorld();
  const engine = new FakeEngine({ world, images: { old: {}, middle: {}, new: {}, theirs: {} } });
  const use = await ImageUse.open(join(directory, 'images.json'), world, silentLog);
  const idOf = async (name: string) => (await engine.inspectImage(name))?.id ?? '';
  for (const name of ['old', 'middle', 'new']) {
    use.record(await idOf(name));
    await world.advance(minute);
  }
  const removed: string[] = [];
  const ours = new Set(['old', 'middle', 'new']);
  const cleaner = new ImageCleaner({
    engine,
    use,
    highPercent: 85,
    lowPercent: 75,
    minimumAgeMs: 2 * minute,
    usedNow: () => [],
    wanted: () => [],
    disk: async () => {
      const left = (await engine.listImages()).filter(({ names }) => ours.has(names[0] ?? '')).length;
      return { totalBytes: 100, freeBytes: 40 - 10 * left };
    },
    world,
    log: silentLog,
    onRemoved: () => removed.push('one'),
    ...change,
  });
  const images = async () => (await engine.listImages()).map(({ names }) => names[0]);
  return { world, engine, use, cleaner, images, idOf, removed };
}

test('an image that a pod of the node names is kept, although it has no container yet', async () => {
  const { world, cleaner, images } = await nodeWithImages({ wanted: () => ['old'] });
  await world.advance(5 * minute);
  await cleaner.scan();
  expect(await images()).toEqual(['old', 'theirs']);
});

test('an image that can be pulled again is removed before an older one that cannot', async () => {
  const { world, cleaner, engine, images } = await nodeWithImages({ lowPercent: 80 });
  const listImages = engine.listImages.bind(engine);
  engine.listImages = async () =>
    (await listImages()).map((each) =>
      each.names[0] === 'middle'
        ? { ...each, names: ['middle', 'middle@sha256:1'] }
        : { ...each, names: [...each.names, 'own@sha256:2'], isLocal: true },
    );
  await world.advance(5 * minute);
  await cleaner.scan();
  expect(await images()).toEqual(['old', 'new', 'theirs']);
});

test('a full disk is freed by removing the least recently used images, and no more than needed', async () => {
  const { world, cleaner, images, removed } = await nodeWithImages();
  await world.advance(5 * minute);
  await cleaner.scan();
  expect(await images()).toEqual(['new', 'theirs']);
  expect(removed).toHaveLength(2);
});

test('using an image again moves it to the end of the removal order', async () => {
  const { cleaner, idOf, images, use, world } = await nodeWithImages();
  use.record(await idOf('old'));
  await world.advance(5 * minute);
  await cleaner.scan();
  expect(await images()).toEqual(['old', 'theirs']);
});

test.each([
  { what: 'below the threshold', highPercent: 91 },
  { what: 'image garbage collection is disabled', highPercent: 100 },
])('nothing is removed: $what', async ({ highPercent }) => {
  const { world, cleaner, images } = await nodeWithImages({ highPercent });
  await world.advance(10 * minute);
  await cleaner.scan();
  expect(await images()).toHaveLength(4);
});

test('keeps recently used images, images of containers, and images that no pod has used', async () => {
  const { engine, cleaner, images, idOf } = await nodeWithImages({ lowPercent: 0, minimumAgeMs: 1.5 * minute });
  // An exited container that is not ours.
  await engine.create(bareSpec('theirs', 'old', {}));
  await cleaner.scan();
  expect(await images()).toEqual(['old', 'new', 'theirs']);
  expect(await idOf('middle')).toBe('');
});

test('image usage survives an agent restart, and a damaged file causes no removal', async () => {
  const { use, world } = await nodeWithImages();
  await use.save();
  const path = join(directory, 'images.json');
  const next = await ImageUse.open(path, world, silentLog);
  expect(next.before(world.clock.wallMs())).toEqual(use.before(world.clock.wallMs()));
  writeFileSync(path, readFileSync(path, 'utf8').slice(0, 20));
  expect((await ImageUse.open(path, world, silentLog)).before(world.clock.wallMs())).toEqual([]);
});

test('rejected credentials do not prevent valid ones from being tried', async () => {
  class Registry extends FakeEngine {
    override async pullImage(reference: string, credentials: RegistryCredentials | undefined): Promise<void> {
      if (credentials?.username !== 'good') throw new EngineError('registry', `denied: ${credentials?.username}`);
      this.addImage(reference, {});
    }
  }
  const world = new FakeWorld();
  const engine = new Registry({ world });
  const config = new ConfigStore();
  const secret = (name: string) => {
    const auths = { 'r.example': { username: name, password: 'p' } };
    const data = { '.dockerconfigjson': Buffer.from(JSON.stringify({ auths })).toString('base64') };
    config.put('Secret', { apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace: 'default' }, data });
  };
  for (const name of ['old', 'older', 'good']) secret(name);
  const provider = new EngineImageProvider({
    engine,
    defaultRegistry: 'index.docker.io',
    config,
    events: { emit: () => undefined },
    world,
  });
  const container = { spec: { name: 'web', image: 'r.example/web' }, role: 'container', sidecar: false } as const;
  const podWith = (...names: readonly string[]) => aPod({ imagePullSecrets: names.map((name) => ({ name })) });
  await expect(provider.ensure(podWith('old', 'older'), container)).rejects.toThrow('denied: old; denied: older');
  await provider.ensure(podWith('old', 'good'), container);
});

test('a namespace near its limit loses only its own unused images, and no more than needed', async () => {
  const engine = new ImageStore();
  engine.sizeBytes = 10 * 1024 ** 3;
  const names = ['b/other', 'a/running', 'a/wanted', 'a/shared', 'a/old', 'a/new'].map(
    (name) => `berth.local/${name}:1`,
  );
  const { cleaner, use, world } = await nodeWithImages({
    engine,
    usedNow: () => ['1'],
    wanted: () => names.slice(2, 3),
  });
  for (const [id, name] of names.entries()) {
    engine.names.set(name, `${id}`);
    use.record(`${id}`);
    await world.advance(1);
  }
  engine.names.set('berth.local/b/shared:1', '3');
  await cleaner.makeRoom('a');
  expect(names.filter((name) => !engine.names.has(name))).toEqual([]);
  await world.advance(3 * minute);
  await cleaner.makeRoom('a');
  expect(names.filter((name) => !engine.names.has(name))).toEqual(['berth.local/a/old:1']);
});

test('retained logs are removed before any image', async () => {
  let freeBytes = 10;
  const { cleaner, removed } = await nodeWithImages({
    disk: async () => ({ totalBytes: 100, freeBytes }),
    async releaseLogs(bytes) {
      freeBytes += bytes;
      return bytes > 0;
    },
  });
  await cleaner.scan();
  expect([freeBytes, removed]).toEqual([25, []]);
});
