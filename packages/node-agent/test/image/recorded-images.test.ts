import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { ImageEntry, ReportedImage } from '@berth/api/images';
import { FakeWorld, temporaryDirectory } from '@berth/testing';
import { expect, test, vi } from 'vitest';
import { archiveOf, digestOf, ImageStore, savedImage } from '../../../../test/support/node-agent/image-store.ts';
import { ImageCleaner } from '../../src/image/image-cleaner.ts';
import { type ImageCopyOptions, receiveCopy, sendCopy } from '../../src/image/image-copies.ts';
import { layerSources } from '../../src/image/image-endpoints.ts';
import { EngineImageProvider } from '../../src/image/image-provider.ts';
import { ImageUse } from '../../src/image/image-use.ts';
import { RecordedImages } from '../../src/image/recorded-images.ts';
import { silentLog as log } from '../../src/logging/log.ts';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { aPod } from '../support/fake-node.ts';

const name = 'berth.local/default/web:latest';
const owner = { namespace: 'default', uid: 'u' };

/** The node `n1` has the image `old` under the name. */
function nodeWith(entry: ImageEntry | undefined) {
  const [engine, world] = [new ImageStore(), new FakeWorld()];
  engine.names.set(name, 'old').set('berth.local/default:u-old', 'old');
  const reports: (readonly ReportedImage[])[] = [];
  const recorded = new RecordedImages({
    engine,
    nodeName: 'n1',
    report: ({ images }) => reports.push(images),
    onChange: () => undefined,
    world,
    log,
  });
  if (entry !== undefined) recorded.assign(new Map([[name, entry]]));
  const space: ImageCopyOptions['space'] = {
    write: ({ signal }, run) => run({ signal, check: async () => undefined }),
  };
  return { architecture: 'amd64', engine, log, recorded, reports, space, world };
}

test.each([
  ['Copying', 'ContainerCreating'],
  ['Unavailable', 'ErrImageNeverPull'],
] as const)(
  'no container starts or restarts from an outdated image: if the record is %s, it waits with %s',
  async (state, reason) => {
    const node = nodeWith({ contentId: 'new', state, message: 'why' });
    const provider = new EngineImageProvider({
      ...node,
      config: new ConfigStore(),
      events: { emit: () => undefined },
      defaultRegistry: '',
    });
    const spec = { name: 'web', image: 'berth.local/default/web' };
    const pod = { ...aPod(), metadata: { namespace: 'default' } };
    const starts = [
      () => provider.ensure(pod, { role: 'container', sidecar: false, spec }),
      () => provider.checkedImage(pod, spec),
    ];
    const message = `Container image "${spec.image}" is outdated on this node: why`;
    for (const start of starts) await expect(start()).rejects.toMatchObject({ reason, message });
    node.engine.names.set(name, 'new');
    for (const start of starts) await start();
  },
);

test.each([
  [undefined, true],
  [{ contentId: 'old' }, true],
  [{ contentId: 'old', state: 'Stored', keptOn: ['n1'] }, true],
  [{ contentId: 'old', state: 'Stored', keptOn: ['n2'] }, false],
  [{ contentId: 'new', state: 'Degraded', keptOn: ['n1'] }, false],
] as const)('with the record %j, a full disk keeps the image: %s', async (entry, isKept) => {
  await using directory = await temporaryDirectory('images');
  const node = nodeWith(entry);
  const use = await ImageUse.open(`${directory.path}/images.json`, node.world, log);
  node.engine.names.set('pulled:1', 'pulled');
  use.record('pulled');
  const full = {
    highPercent: 85,
    lowPercent: 80,
    minimumAgeMs: 0,
    disk: async () => ({ totalBytes: 9, freeBytes: 0 }),
  };
  await using cleaner = new ImageCleaner({
    ...node,
    ...full,
    use,
    usedNow: () => [],
    wanted: () => [],
    onRemoved: () => undefined,
  });
  await cleaner.scan();
  expect([name, 'pulled:1'].map((each) => node.engine.names.has(each))).toEqual([isKept, false]);
});

test('a node reports only changes, and the images of one namespace displace no others', async () => {
  const { engine, recorded, reports } = nodeWith(undefined);
  engine.names.clear();
  await recorded.refresh();
  for (let tag = 0; tag < 1_100; tag++) engine.names.set(`berth.local/busy/web:${tag}`, 'busy');
  engine.names.set(name, 'old').set('berth.local/default:u-1-old', 'old');
  await recorded.refresh();
  await recorded.refresh();
  expect(reports.map(({ length }) => length)).toEqual([1_000]);
  expect(reports[0]).toContainEqual({ image: name, contentId: 'old', sizeBytes: 1, loadedAtMs: 0, owners: ['u-1'] });
});

test('a node sends only the recorded image, and only for its own namespace', async () => {
  const send = (change: object) =>
    sendCopy(nodeWith(undefined), { name, contentId: 'old', sizeBytes: 1, owner, ...change });
  await send({});
  for (const change of [{ contentId: 'new' }, { owner: { ...owner, uid: 'later' } }, { owner: { namespace: 'other' } }])
    await expect(send(change)).rejects.toThrow('no longer has the image');
});

const contentId = digestOf(String(savedImage('right')['config.json'])).slice('sha256:'.length);
const wrongId = digestOf(String(savedImage('wrong')['config.json']));
type TestNode = ReturnType<typeof nodeWith>;

test.each([
  ['gets the name', 'right', () => undefined, `sha256:${contentId}`, 2],
  ['with another ID is removed', 'wrong', () => undefined, 'old', 1],
  ['with the ID of another image leaves that one', 'wrong', ({ engine }) => engine.names.set('x:1', wrongId), 'old', 2],
  [
    'with another ID is removed with its digest',
    'wrong',
    ({ engine }) => engine.names.set(`berth.local/default@${wrongId}`, wrongId),
    'old',
    1,
  ],
  ...[`web@${wrongId}`, 'berth.local/default:other'].map((other) => [
    `with another ID stays if it is also named ${other}`,
    'wrong',
    ({ engine }: TestNode) => engine.names.set(other, wrongId),
    'old',
    2,
  ]),
  [
    'succeeds beside a load of the same image',
    'right',
    ({ engine }) => engine.names.set(name, `sha256:${contentId}`),
    `sha256:${contentId}`,
    2,
  ],
  ['gives way to a load', 'right', ({ engine }) => engine.names.set(name, 'loaded'), 'loaded', 3],
  ['gives way to a new record', 'right', ({ recorded }) => recorded.assign(new Map()), 'old', 2],
] as [string, string, (node: TestNode) => unknown, string, number][])(
  'a copy %s',
  async (_title, layer, meanwhile, ...expected) => {
    const node = nodeWith({ contentId });
    async function* upload() {
      meanwhile(node);
      yield await archiveOf(savedImage(layer, name));
    }
    const [{ status }] = await Promise.allSettled([
      receiveCopy(node, { name, contentId, sizeBytes: 1, owner }, upload(), new AbortController().signal),
    ]);
    expect(status).toBe(expected[0].endsWith(contentId) ? 'fulfilled' : 'rejected');
    expect([node.engine.names.get(name), (await node.engine.listImages()).length]).toEqual(expected);
  },
);

test("containerd's image store gets a copy as an OCI layout", async () => {
  const node = { ...nodeWith({ contentId }), hasContainerdStore: true };
  const upload = Readable.from([await archiveOf(savedImage('right', name))]);
  // This engine lists the files of a layout, but cannot load it.
  const sources = layerSources(node as never, owner, { isPartial: false });
  await receiveCopy(
    node,
    { name, contentId, sizeBytes: 1, owner },
    upload,
    new AbortController().signal,
    sources,
  ).catch(String);
  expect(node.engine.files).toContain('index.json');
});

test.each([
  ['an outdated image', ['web:1'], 'Copying', 'IfNotPresent', true],
  ['an outdated image', ['web:1'], 'Unavailable', 'IfNotPresent', true],
  ['no image', [], 'Copying', 'IfNotPresent', true],
  ['no image', [], 'Unavailable', 'IfNotPresent', false],
  ['an outdated image', ['web:1'], 'Copying', 'Always', false],
  ['a pulled image', ['web:1', 'web@sha256:1'], 'Copying', 'IfNotPresent', false],
] as const)(
  'with %s under a shared name (%j, %s, %s), a container waits: %s',
  async (_title, names, state, imagePullPolicy, waits) => {
    const node = nodeWith(undefined);
    for (const each of names) node.engine.names.set(each, 'other');
    node.recorded.assign(new Map([['web:1', { contentId: 'new', state }]]));
    const provider = new EngineImageProvider({
      ...node,
      config: new ConfigStore(),
      events: { emit: () => undefined },
      defaultRegistry: '',
    });
    const [result] = await Promise.allSettled([
      provider.checkedImage(aPod(), { name: 'web', image: 'web:1', imagePullPolicy }),
    ]);
    expect(result.status).toBe(waits ? 'rejected' : 'fulfilled');
  },
);

test("of the host's images, a node reports only those that pods use and that came from no registry", async () => {
  const { engine, recorded, reports } = nodeWith(undefined);
  engine.names.clear();
  engine.names.set('used:latest', 'a').set('unused:1', 'b').set('pulled:1', 'c').set('pulled@sha256:1', 'c');
  recorded.assign(new Map([['pulled:1', { contentId: 'other' }]]));
  recorded.notice(await engine.listImages(), ['used', 'pulled:1']);
  await recorded.refresh();
  expect(reports.at(-1)?.map(({ image }) => image)).toEqual(['used:latest']);
});

test.each([
  [[name], true],
  [[name, 'berth.local/default:u-old', 'berth.local/default/web@sha256:a'], true],
  [[name, 'web:1'], false],
  [[name, 'web@sha256:a'], false],
  [['berth.local/default:u-old'], false],
])('an image with the names %j has expired with its release: %s', (names, isExpired) => {
  expect(nodeWith({ contentId: 'old', isExpired: true }).recorded.isExpired({ names })).toBe(isExpired);
  expect(nodeWith({ contentId: 'old' }).recorded.isExpired({ names })).toBe(false);
});

test('a copy is the export of the engine, unless it omits layers', async () => {
  const node = { ...nodeWith(undefined), engine: new ImageStore() };
  const archive = await archiveOf(savedImage('lowest layer', name));
  await node.engine.loadImages(Readable.from([archive]));
  const copy = { name, owner, sizeBytes: 1, contentId: (await node.engine.inspectImage(name))?.contentId ?? '' };
  using exports = vi.spyOn(node.engine, 'saveImage');
  expect(await sendCopy(node, copy)).toBe(await exports.mock.results[0]?.value);
  const partial = await text(await sendCopy(node, { ...copy, omitted: 1 }));
  expect([partial.includes('lowest layer'), partial.includes('manifest.json')]).toEqual([false, true]);
});
