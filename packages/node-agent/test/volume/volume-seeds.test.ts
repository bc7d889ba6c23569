// Requires: root

import { lstat, mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { Volume, VolumeSeed } from '@berth/api';
import { pack } from 'tar-stream';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { archiveOf, ImageStore } from '../../../../test/support/node-agent/image-store.ts';
import { handOver, seedVolumes } from '../../src/container/volume-seeds.ts';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { directAccess } from '../../src/volume/files/volume-operations.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { volumePath } from '../../src/volume/pod-files.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';

const image = 'berth.local/default/volumes/data:1';
const owner = { namespace: 'default', uid: 'u1' };
const claim: Volume = { name: 'data', persistentVolumeClaim: { claimName: 'data' } };
const handingOver = {
  annotations: { 'berth.dev/volume-handover': JSON.stringify([{ container: 'web', path: '/data', image }]) },
};

let root: string;
let path: string;
let engine: ImageStore;
let config: ConfigStore;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'berth-seeds-'));
  engine = new ImageStore();
  config = new ConfigStore();
});
afterEach(() => rm(root, { recursive: true }));

/** Returns the names in the volume afterwards. */
async function seed(
  given: VolumeSeed,
  { volume = claim, present = '', list = engine.list.bind(engine) } = {},
): Promise<readonly string[]> {
  const directories = new PodDirectories({ root, dataDir: '/disk', runtimeDir: '/memory' });
  const pod = aPod({ volumes: [volume] });
  path = directories.own(volumePath(directories, pod, claim));
  await mkdir(path, { recursive: true });
  if (present !== '') await writeFile(join(path, present), '');
  engine.list = list;
  await seedVolumes({ engine, access: directAccess(), directories, labels: {}, owner, config }, pod, { data: given });
  return readdir(path);
}

test('an empty volume is filled from the image; a used one needs no image', async () => {
  await expect(seed({ image, path: '/files' })).rejects.toThrow('this node does not have the image');
  await engine.importImage(await archiveOf({ 'files/rows': 'x' }), image);
  expect(await seed({ image, path: '/files' })).toEqual(['rows']);
  engine.names.clear();
  expect(await seed({ image, path: '/files' }, { present: 'more' })).toEqual(['more', 'rows']);
});

test.each<[string, readonly object[], readonly string[]]>([
  ['no record', [], ['501', '501', '501', '501']],
  ['root', [{ image: 'app' }], ['501', '501', '501', '501']],
  ['root without capabilities', [{ image: 'app', lacksOverride: true }], ['0', '0', '0', '501']],
  ['root and a named user', [{ image: 'app' }, { image: 'app', user: 'www' }], ['33', '33', '33', '501']],
  ['a member of the group', [{ image: 'absent', user: '3000000:20' }], ['3000000', '501', '3000000', '501']],
  [
    'the owner and another user',
    [
      { image: 'app', user: 'www' },
      { image: 'app', user: '501' },
    ],
    ['501', '501', '501', '501'],
  ],
  ['a user of one part', [{ image: 'app', user: '7', subPath: 'sub' }], ['501', '7', '7', '501']],
])('a copy whose writers are %s gets owners that let them write', async (_, writers, owners) => {
  const entries = { '': 0o755, sub: 0o775, 'sub/file': 0o644, open: 0o666 };
  const archive = pack();
  for (const [name, mode] of Object.entries(entries))
    archive.entry({ name: `files/${name}`, mode, uid: 501, gid: 20, type: mode & 1 ? 'directory' : 'file' }, '');
  archive.entry({ name: 'files/link', type: 'symlink', linkname: 'sub/file' });
  archive.finalize();
  await engine.importImage(Readable.from(archive), image);
  await engine.importImage(await archiveOf({ 'etc/passwd': 'www:x:33:33::/:' }), 'app');
  const metadata = {
    name: 'data',
    namespace: 'default',
    annotations: { 'berth.dev/copy-writers': JSON.stringify(writers) },
  };
  config.put('PersistentVolumeClaim', { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata });
  expect(await seed({ image, path: '/files' })).toEqual(['link', 'open', 'sub']);
  const found = await Promise.all(Object.keys(entries).map((name) => lstat(join(path, name))));
  expect(found.map(({ uid }) => String(uid))).toEqual(owners);
  expect(found.map(({ mode }) => mode & 0o777)).toEqual(Object.values(entries));
});

test.each<[string, Volume, string]>([
  ['postgres:17', claim, 'must be an image of the namespace'],
  ['berth.local/others/data:1', claim, 'must be an image of the namespace'],
  [image, { name: 'data', hostPath: { path: '/srv' } }, 'must be an emptyDir or a writable claim'],
  [
    image,
    { name: 'data', persistentVolumeClaim: { claimName: 'data', readOnly: true } },
    'must be an emptyDir or a writable claim',
  ],
])('%s does not seed %j', async (name, volume, message) => {
  await expect(seed({ image: name, path: '/files' }, { volume })).rejects.toThrow(message);
});

test('data that a pod hands over reaches the volume once its containers are gone, and the image is removed', async () => {
  await using node = new FakeNode();
  const old = await node.run(aPod({}, handingOver));
  const given = { image, path: '/data', fromPod: old.metadata.name ?? '' };
  const list = engine.list.bind(engine);
  await expect(seed(given, { list: node.engine.list.bind(node.engine) })).rejects.toThrow('to hand its data over');
  engine.containerFiles = async () => Readable.from([await archiveOf({ 'data/rows': 'x' })]);
  await handOver(engine, old, { id: 'c1', name: 'web' }, owner);
  expect(await seed(given, { list })).toEqual(['rows']);
  expect([...engine.names]).toEqual([]);
});

test('a container is removed only after it has stopped and handed its data over', async () => {
  await using node = new FakeNode();
  let isFull = true;
  await node.boot({
    async handOver(_pod, { id }) {
      if (isFull) throw new Error('no space left on device');
      node.engine.calls.push(`hand over, ${(await node.engine.inspect(id)).state.kind}`);
    },
  });
  const pod = aPod({}, handingOver);
  node.podManager.assign(pod);
  await node.world.advance(10);
  node.podManager.assign({
    ...pod,
    metadata: { ...pod.metadata, deletionTimestamp: '2026-01-01T00:00:00Z', deletionGracePeriodSeconds: 1 },
  });
  const steps = () => node.engine.calls.filter((call) => /^(?:hand over|remove web)/.test(call));
  await node.world.advance(10_000);
  expect(steps()).toEqual([]);
  isFull = false;
  await node.world.advance(10_000);
  expect(steps()).toEqual(['hand over, exited', 'remove web/0']);
});
