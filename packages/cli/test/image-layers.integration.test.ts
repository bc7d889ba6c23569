import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { realWorld as world } from '@berth/world';
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { type ArchiveFiles, archiveOf, digestOf } from '../../../test/support/node-agent/image-store.ts';
import { createToken } from '../src/client/token.ts';
import { sendImages } from '../src/image/image-transfer.ts';
import { clusterImages, NamespaceImages, type NodeImages } from '../src/image/node-images.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';
import { type ImageNode, joinImageNode } from './image-node.ts';

const open = new AsyncDisposableStack();
const base = randomBytes(600_000).toString('hex');
let node: ImageNode;
let own: NodeImages;
let shared: NodeImages;
let builds = 0;

beforeAll(async () => {
  const servers = open.use(await EmbeddedServers.open());
  const server = await servers.start('s1', []);
  await server.ready();
  const admin = open.use(servers.client('s1'));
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
