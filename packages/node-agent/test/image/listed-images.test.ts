import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { archiveOf, digestOf, ImageStore, savedImage } from '../../../../test/support/node-agent/image-store.ts';
import { confinedArchive } from '../../src/image/image-archive.ts';
import {
  findLayerBlobs,
  hasLayerChain,
  listedImages,
  nameKnownImage,
  openBaseImage,
} from '../../src/image/listed-images.ts';

const team = { namespace: 'team', uid: 'u1' };
const layer = digestOf('private code');

async function engineWith(...names: readonly string[]): Promise<ImageStore> {
  const engine = new ImageStore();
  await engine.loadImages(Readable.from([await archiveOf(savedImage('private code', ...names))]));
  return engine;
}

test('a namespace gets the layers of its own image, and an administrator those of any', async () => {
  const engine = await engineWith('berth.local/team/web:1', 'berth.local/team:u1-a');
  for (const sender of [team, 'administrator'] as const)
    expect(String(await buffer(await openBaseImage(engine, sender, [layer])))).toContain('private code');
  await expect(openBaseImage(engine, team, [layer, digestOf('other')])).rejects.toThrow('send the whole archive');
});

test('an image is listed with its layers, and not under its owner tag or digest', async () => {
  const engine = await engineWith('berth.local/team/web:1', 'berth.local/team:u1-a', 'web@sha256:a');
  expect(await listedImages(engine, 'administrator')).toMatchObject([
    { name: 'berth.local/team/web:1', layers: [layer] },
  ]);
});

test.each([
  ['another namespace', ['berth.local/other/web:1']],
  ['an earlier namespace of the same name', ['berth.local/team/web:1', 'berth.local/team:u0-a']],
  ['a registry, which may need credentials', ['registry.example/web:1']],
])('a namespace gets no layer of an image of %s', async (_, names) => {
  await expect(openBaseImage(await engineWith(...names), team, [layer])).rejects.toThrow('none of your images');
});

test('of several images with the layers, the smallest counts against the limit', async () => {
  const engine = await engineWith('web:1');
  const [image = expect.unreachable()] = await engine.listImages();
  const images = [2, 1, 3].map((sizeBytes) => ({ ...image, sizeBytes }));
  Object.assign(engine, { listImages: async () => images });
  const counted: number[] = [];
  await buffer(await openBaseImage(engine, 'administrator', [layer], (bytes) => counted.push(bytes)));
  expect(counted).toEqual([1]);
});

test('a namespace gets the stored blobs of its own images only', async () => {
  const blob = { mediaType: 'tar+gzip', digest: digestOf('compressed'), size: 10 };
  const blobsWith = async (name: string, wanted: string) => {
    const engine = await engineWith(name);
    const inspect = engine.inspectImage.bind(engine);
    Object.assign(engine, { inspectImage: async (id: string) => ({ ...(await inspect(id)), layerBlobs: [blob] }) });
    return await findLayerBlobs(engine, team, [wanted]);
  };
  expect(await blobsWith('berth.local/team/web:1', layer)).toEqual(new Map([[layer, blob]]));
  expect(await blobsWith('berth.local/team/web:1', digestOf('other'))).toBeUndefined();
  expect(await blobsWith('berth.local/other/web:1', layer)).toBeUndefined();
  expect(await findLayerBlobs(await engineWith('berth.local/team/web:1'), team, [layer])).toBeUndefined();
});

test('an engine that reuses layers gets an archive without them, but only for those of the sender', async () => {
  const engine = await engineWith('berth.local/team/web:1');
  const upload = await archiveOf({
    code: 'new code',
    config: JSON.stringify({ rootfs: { diff_ids: [layer, digestOf('new code')] } }),
    'manifest.json': JSON.stringify([{ Config: 'config', Layers: ['absent', 'code'] }]),
  });
  const archiveFor = (sender: typeof team) =>
    buffer(
      confinedArchive(Readable.from([upload]), {
        architecture: 'amd64',
        name: `berth.local/${sender.namespace}/web:2`,
        hasChain: (chain) => hasLayerChain(engine, sender, chain),
        openBase: (layers) => openBaseImage(engine, sender, layers),
      }),
    );
  expect(String(await archiveFor(team))).not.toContain('private code');
  await expect(archiveFor({ namespace: 'other', uid: 'u2' })).rejects.toThrow('none of your images');
});

test('a chain of layers is known only if an image begins with all of them', async () => {
  const engine = await engineWith('berth.local/team/web:1');
  const chains = [[layer], [layer, digestOf('other')], [digestOf('other')]];
  expect(await Promise.all(chains.map((chain) => hasLayerChain(engine, team, chain)))).toEqual([true, false, false]);
  Object.assign(engine, { inspectImage: () => Promise.reject(new Error('damaged')) });
  expect(await hasLayerChain(engine, team, [layer])).toBe(false);
});

test('a content ID gives a new name only to that image of the sender', async () => {
  const engine = await engineWith('berth.local/team/web:1');
  const id = engine.names.get('berth.local/team/web:1') ?? '';
  const contentId = id.replace('sha256:', '');
  async function* upload(chunks: readonly string[]): AsyncGenerator<Buffer> {
    for (const chunk of chunks) yield Buffer.from(chunk);
    if (chunks.join('').length > contentId.length) throw new Error('the agent reads a body of any length');
  }
  const name = (sender: typeof team, ...chunks: string[]) => nameKnownImage(engine, sender, upload(chunks), 'new');
  await expect(name({ namespace: 'other', uid: 'u2' }, contentId)).rejects.toThrow('none of your images');
  await expect(name(team, '0'.repeat(64))).rejects.toThrow('none of your images');
  await expect(name(team, contentId, 'more')).rejects.toThrow('none of your images');
  expect(engine.names.has('new')).toBe(false);
  await name(team, contentId.slice(0, 10), contentId.slice(10));
  expect(engine.names.get('new')).toBe(id);
});

test('a namespace gets the layers of a base image that the registry has served to it', async () => {
  const engine = await engineWith('registry.example/base:1');
  const base = (await engine.inspectImage('registry.example/base:1')) ?? expect.unreachable();
  const sender = { ...team, bases: async () => [base] };
  expect(await hasLayerChain(engine, sender, [layer])).toBe(true);
  expect(await hasLayerChain(engine, sender, [digestOf('other')])).toBe(false);
});
