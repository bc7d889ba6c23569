import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FakeWorld } from '@berth/testing';
import { expect, onTestFinished, test } from 'vitest';
import { digestOf, ImageStore } from '../../../../test/support/node-agent/image-store.ts';
import { EngineImageProvider } from '../../src/image/image-provider.ts';
import { PassedTags } from '../../src/image/passed-tags.ts';
import { silentLog } from '../../src/logging/log.ts';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';

const [earlier, later] = [digestOf('earlier'), digestOf('later')];

/** Its registry has the later image under every tag. The ID of an image is its digest. */
class PullingEngine extends ImageStore {
  resolveImage = async () => later;
  override async pullImage(reference: string): Promise<void> {
    this.names.set(reference, reference.split('@')[1] ?? later);
  }
}

/** Each request goes to an agent that has just started. */
function openNode() {
  const [engine, directory] = [new PullingEngine(), mkdtempDisposableSync(join(tmpdir(), 'berth-tags-'))];
  onTestFinished(() => directory.remove());
  async function provide(name: string, pull: 'always' | 'missing' | 'never' | 'tag') {
    const passedTags = await PassedTags.open(join(directory.path, 'tags'), silentLog);
    const ports = { config: new ConfigStore(), events: { emit() {} }, world: new FakeWorld() };
    const images = new EngineImageProvider({ ...ports, engine, passedTags, defaultRegistry: 'default.example' });
    const owner = { namespace: 'shop', uid: 'u1' };
    const found = await images.provide({ name, pull, pullSecrets: [] }, owner, new AbortController().signal);
    return [found?.id, found?.isPassed];
  }
  return { engine, provide };
}

test.each([
  ['db:1', 'always'],
  [`db:1@${later}`, 'tag'],
] as const)("a pull of %s with %s leaves the tag, and a user's move of it counts", async (name, pull) => {
  const { engine, provide } = openNode();
  engine.names.set('db:1', earlier);
  expect(await provide('db:1', 'never')).toEqual([earlier, undefined]);
  expect(await provide(name, pull)).toEqual([later, undefined]);
  expect(await provide('db:1', 'never')).toEqual([earlier, true]);
  for (const id of [later, earlier]) {
    engine.names.set('db:1', id);
    expect(await provide('db:1', 'never')).toEqual([id, undefined]);
  }
});

test.each(['missing', 'always'] as const)("a tag that a pull with %s has set is no user's choice", async (pull) => {
  const { provide } = openNode();
  await provide('db:1', pull);
  expect(await provide('db:1', 'never')).toEqual([later, true]);
});

test('if the registry gives no digest, the tag is pulled, and is no choice of a user either', async () => {
  const { engine, provide } = openNode();
  engine.names.set('db:1', earlier);
  engine.resolveImage = () => Promise.reject(new Error('refused'));
  expect(await provide('db:1', 'always')).toEqual([later, undefined]);
  expect(await provide('db:1', 'never')).toEqual([later, true]);
});
