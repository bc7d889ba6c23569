import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { eventually, temporaryDirectory } from '@berth/testing';
import { realWorld as world } from '@berth/world';
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { type ArchiveFiles, archiveOf, digestOf } from '../../../test/support/node-agent/image-store.ts';
import { ImageCleaner } from '../../node-agent/src/image/image-cleaner.ts';
import { ImageUse } from '../../node-agent/src/image/image-use.ts';
import { silentLog } from '../../node-agent/src/logging/log.ts';
import type { ApiClient } from '../src/client/api-client.ts';
import { createToken } from '../src/client/token.ts';
import { sendImages } from '../src/image/image-transfer.ts';
import { clusterImages, NamespaceImages, type NodeImages } from '../src/image/node-images.ts';
import { storedExport } from '../src/image/partial-archive.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';
import { type ImageNode, joinImageNode } from './image-node.ts';

const open = new AsyncDisposableStack();
const base = randomBytes(600_000).toString('hex');
let node: ImageNode;
let admin: ApiClient;
let own: NodeImages;
let shared: NodeImages;
let builds = 0;

beforeAll(async () => {
  const servers = open.use(await EmbeddedServers.open());
  const server = await servers.start('s1', []);
  await server.ready();
  admin = open.use(servers.client('s1'));
  const { token } = await createToken(admin, { role: 'agent' });
  node = open.use(await joinImageNode({ url: server.url, gateway: servers.gatewayAddress('s1'), token }, 'a'));
  await admin.json({ method: 'POST', path: '/api/v1/namespaces', body: { metadata: { name: 'shop' } } });
  [own, shared] = [new NamespaceImages(admin, 'shop'), clusterImages(admin)];
});
beforeEach(() => node.engine.names.clear());
afterAll(() => open.disposeAsync());

type Format = (layer: string, index: number, all: readonly string[]) => readonly [string, ArchiveFiles[string]];

const blob = (content: string | Buffer) => [`blobs/${digestOf(content).replace(':', '/')}`, content] as const;
const legacy: Format = (layer, index, all) => [
  `${index}/layer.tar`,
  all.indexOf(layer) === index ? layer : { link: `../${all.indexOf(layer)}/layer.tar` },
];

/** Checks that the engine gets all layers, and returns whether each upload was large enough for the base layer. */
async function sent(layers: readonly string[], format: Format, images = own, list = images.list.bind(images)) {
  const name = `${images === own ? 'berth.local/shop/' : ''}web:${++builds}`;
  const files = layers.map(format);
  const archive = await archiveOf({
    ...Object.fromEntries(files),
    config: JSON.stringify({ rootfs: { diff_ids: layers.map(digestOf) } }),
    'manifest.json': JSON.stringify([{ Config: 'config', Layers: files.map(([path]) => path), RepoTags: [name] }]),
  });
  const uploads: string[] = [];
  const load: NodeImages['load'] = async (to, _name, stream, content) => {
    const bytes = await buffer(stream);
    uploads.push(bytes.length > 20_000 ? 'large' : 'small');
    await images.load(to, name, Readable.from([bytes]), content);
  };
  const nodes = [{ name: 'a', address: '', ready: true, schedulable: true }];
  await sendImages(
    { terminal: recordingTerminal(), world },
    { list, load, nodes: async () => nodes },
    [{ name, layers: layers.map(digestOf), sizeBytes: 1, content: 'image', open: () => Readable.from([archive]) }],
    nodes,
  );
  expect((await node.engine.inspectImage(name))?.layers).toEqual(layers.map(digestOf));
  return uploads;
}

test.each<[string, Format]>([
  ['before Docker 25', legacy],
  ['OCI', blob],
  ['OCI with compression', (layer) => blob(gzipSync(layer))],
])('a node gets only the layers that it lacks, and stores a complete image (%s)', async (_, format) => {
  expect(await sent([base, 'empty', 'code 1'], format)).toEqual(['large']);
  expect(await sent([base, 'empty', 'code 2', 'empty'], format)).toEqual(['small']);
  expect(await sent([base, 'empty', 'code 2', 'empty'], legacy)).toEqual(['small']);
  expect(await sent([base, `${base} 2`], format)).toEqual(['large']);
});

test('a shared image is sent in the same way', async () => {
  expect(await sent([base, 'code 1'], legacy, shared)).toEqual(['large']);
  expect(await sent([base, 'code 2'], legacy, shared)).toEqual(['small']);
});

test('the whole archive follows if the node has lost the layers', async () => {
  await sent([base, 'code 1'], legacy);
  const list = (name: string) => own.list(name).finally(() => node.engine.names.clear());
  expect(await sent([base, 'code 2'], legacy, own, list)).toEqual(['small', 'large']);
});

test('an agent that lists no layers gets the whole archive', async () => {
  await sent([base, 'code 1'], legacy);
  const list = async (name: string) => (await own.list(name))?.map(({ layers: _, ...image }) => image);
  expect(await sent([base, 'code 2'], legacy, own, list)).toEqual(['large']);
});

test('nodes that lack the same layers share one read of the image', async () => {
  const files = [base, 'code'].map(legacy);
  const manifest = JSON.stringify([{ Layers: files.map(([path]) => path) }]);
  const archive = await archiveOf({ ...Object.fromEntries(files), 'manifest.json': manifest });
  await sent([base, 'code 1'], legacy);
  const nodes = ['a', 'b', 'c'].map((name) => ({ name, address: '', ready: true, schedulable: true }));
  const [read, uploads] = [vi.fn(() => Readable.from([archive])), [] as Buffer[]];
  const load: NodeImages['load'] = async (_to, _name, stream) => void uploads.push(await buffer(stream));
  await sendImages(
    { terminal: recordingTerminal(), world },
    { list: () => own.list('a'), load, nodes: async () => nodes },
    [{ name: 'web:0', layers: [base, 'code'].map(digestOf), sizeBytes: 1, content: 'image', open: read }],
    nodes,
  );
  expect(read).toHaveBeenCalledOnce();
  expect(uploads.map((bytes) => bytes.length < 20_000 && bytes.includes('code'))).toEqual([true, true, true]);
});

const target = [{ name: 'a', address: '', ready: true, schedulable: true }];

/** An image with the layers `base` and `code`, and the function that exports it. */
async function imageWith(code: string, bottom = base) {
  const layers = [bottom, code];
  const files = layers.map(legacy);
  const config = JSON.stringify({ rootfs: { diff_ids: layers.map(digestOf) } });
  const manifest = JSON.stringify([{ Config: 'config', Layers: files.map(([path]) => path) }]);
  const archive = await archiveOf({ ...Object.fromEntries(files), config, 'manifest.json': manifest });
  const open = vi.fn(() => Readable.from([archive]));
  const contentId = digestOf(config).slice('sha256:'.length);
  const named = (name: string) =>
    ({ name, contentId, layers: layers.map(digestOf), sizeBytes: 1, content: 'image', open }) as const;
  return { contentId, named, open };
}

test('an image is exported once for all its names, and not at all if the node has it', async () => {
  const { contentId, named, open } = await imageWith('code');
  const [web = '', cron = '', later = ''] = ['web', 'cron', 'later'].map((name) => `berth.local/shop/${name}:1`);
  const output = { terminal: recordingTerminal(), world };
  await sendImages(output, own, [named(web), named(cron)], target);
  await sendImages(output, own, [named(later)], target);
  await sendImages(output, shared, [named('web:1')], target);
  expect(open).toHaveBeenCalledOnce();
  for (const name of [web, cron, later, 'web:1'])
    expect(await node.engine.inspectImage(name)).toMatchObject({ contentId });
  const stranger = new NamespaceImages(admin, 'default');
  const naming = stranger.load('a', 'berth.local/default/web:1', Readable.from([contentId]), 'known');
  await expect(naming).rejects.toThrow('none of your images on this node has the content ID');
});

test('an image is exported only if its upper layers cannot be read alone', async () => {
  const error = vi.fn();
  const output = { terminal: { ...recordingTerminal(), error }, world };
  const exportsOf = async (code: string, isPushed: boolean): Promise<number> => {
    const { named, open } = await imageWith(code);
    await using stored = await storedExport((await imageWith(code)).open);
    const without = async (omitted: number) =>
      isPushed ? stored.without(omitted) : Promise.reject(new Error('it is remote'));
    await sendImages(output, own, [{ ...named(`berth.local/shop/${code}:1`), without }], target);
    expect(node.engine.names.has(`berth.local/shop/${code}:1`)).toBe(true);
    return open.mock.calls.length;
  };
  expect([await exportsOf('first', true), await exportsOf('pushed', true), await exportsOf('remote', false)]).toEqual([
    1, 0, 1,
  ]);
  expect(error).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/remote:1 is exported as a whole.*it is remote/));
});

test('an agent of 0.4.0, which cannot name a known image, gets all names from one export', async () => {
  const { named, open } = await imageWith('code');
  const load: NodeImages['load'] = (to, name, stream, content) =>
    own.load(to, name, stream, content === 'known' ? ('later' as never) : content);
  const images = ['web', 'cron'].map((name) => named(`berth.local/shop/${name}:2`));
  const earlier = { list: own.list.bind(own), load, nodes: async () => target };
  await sendImages({ terminal: recordingTerminal(), world }, earlier, images, target);
  expect(open).toHaveBeenCalledOnce();
  for (const { name } of images) expect(node.engine.names.has(name)).toBe(true);
});

test('after 30 deploys, a node has only the images of the kept releases, of the next one, and of the user', async () => {
  await using directory = await temporaryDirectory('images');
  const send = async (name: string, stack?: string) => {
    const { named } = await imageWith(name, 'small');
    const images = new NamespaceImages(admin, 'default', stack);
    await sendImages({ terminal: recordingTerminal(), world }, images, [named(name)], target);
  };
  const builds = Array.from({ length: 31 }, (_, index) => `berth.local/default/web:${index}`);
  const others = ['berth.local/default/mine:1', 'berth.local/default/blog:1'] as const;
  await send(others[0]);
  await send(others[1], 'blog');
  for (const name of builds) await send(name, 'shop');
  const stringData = { images: builds.slice(20, 30).join('\n') };
  const body = { metadata: { name: 'releases' }, type: 'berth.dev/release', stringData };
  await admin.json({ method: 'POST', path: '/api/v1/namespaces/default/secrets', body });
  await using cleaner = new ImageCleaner({
    ...node,
    ...{ highPercent: 85, lowPercent: 80, minimumAgeMs: 0, disk: async () => node.disk, log: silentLog, world },
    use: await ImageUse.open(`${directory.path}/images.json`, world, silentLog),
    usedNow: () => [],
    wanted: () => [],
    onRemoved: () => undefined,
  });
  await eventually(async () => {
    await cleaner.scan();
    expect([...node.engine.names.keys()].filter((name) => name.includes('default/'))).toEqual([
      ...others,
      ...builds.slice(20),
    ]);
  });
});
