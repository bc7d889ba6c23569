import { mkdir, mkdtempDisposable, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { KeyToPath, Volume } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { directAccess } from '../../src/volume/files/volume-operations.ts';
import { prepareHostPath } from '../../src/volume/host-path.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { volumePayload } from '../../src/volume/projected-payload.ts';
import { aPod } from '../support/fake-node.ts';

const config = new ConfigStore();
const metadata = { name: 'known', namespace: 'default' };
config.put('ConfigMap', {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata,
  data: { a: '1' },
  binaryData: { b: btoa('2') },
});
config.put('Secret', { apiVersion: 'v1', kind: 'Secret', metadata, data: { a: btoa('1'), b: btoa('2') } });

type Source = Omit<Volume, 'name'>;

/** Each file as `PATH MODE CONTENT`. */
function filesOf(source: Source): readonly string[] {
  const facts = { nodeName: 'n1', hostIps: [], podIp: '', allocatable: {} };
  const sources = { config, facts, tokens: new Map(), certificates: new Map() };
  const payload = volumePayload(aPod(), { name: 'v', ...source }, sources) ?? [];
  return [...payload].map(([path, { bytes, mode }]) => `${path} ${mode.toString(8)} ${Buffer.from(bytes)}`);
}

interface SourceOptions {
  readonly items?: readonly KeyToPath[];
  readonly optional?: boolean;
}

describe.each<[string, (name: string, wish: SourceOptions, mode: { readonly defaultMode?: number }) => Source]>([
  ['a ConfigMap', (name, wish, mode) => ({ configMap: { name, ...wish, ...mode } })],
  ['a Secret', (secretName, wish, mode) => ({ secret: { secretName, ...wish, ...mode } })],
  [
    'a projected ConfigMap',
    (name, wish, mode) => ({ projected: { sources: [{ configMap: { name, ...wish } }], ...mode } }),
  ],
  ['a projected Secret', (name, wish, mode) => ({ projected: { sources: [{ secret: { name, ...wish } }], ...mode } })],
])('the volume of %s', (_what, volume) => {
  test.each([
    [{}, '644'],
    [{ defaultMode: 0o400 }, '400'],
    [{ defaultMode: 0 }, '0'],
  ])('has a file for each key, and %j gives mode %s', (mode, bits) => {
    expect(filesOf(volume('known', {}, mode))).toEqual([`a ${bits} 1`, `b ${bits} 2`]);
  });

  test('has only the keys that it names, at their paths and with their own modes', () => {
    const items = [
      { key: 'b', path: 'deep/one' },
      { key: 'b', path: 'two', mode: 0 },
    ];
    expect(filesOf(volume('known', { items }, { defaultMode: 0o440 }))).toEqual(['deep/one 440 2', 'two 0 2']);
  });

  test('waits for an object or a key that is missing, unless it is optional', () => {
    const items = ['missing', 'a'].map((key) => ({ key, path: key }));
    expect(() => filesOf(volume('unknown', {}, {}))).toThrow('"unknown" not found');
    expect(() => filesOf(volume('known', { items, optional: false }, {}))).toThrow('key: missing');
    expect(filesOf(volume('unknown', { optional: true }, {}))).toEqual([]);
    expect(filesOf(volume('known', { items, optional: true }, {}))).toEqual(['a 644 1']);
  });
});

test('downward API files have their own mode or the default mode, also beside other sources', () => {
  const items = [
    { path: 'name', fieldRef: { fieldPath: 'metadata.name' } },
    { path: 'uid', fieldRef: { fieldPath: 'metadata.uid' }, mode: 0 },
  ];
  const files = ['name 440 web-1', 'uid 0 u1'];
  expect(filesOf({ downwardAPI: { items, defaultMode: 0o440 } })).toEqual(files);
  const sources = [{ downwardAPI: { items } }, { secret: { name: 'known' } }];
  expect(filesOf({ projected: { sources, defaultMode: 0o440 } })).toEqual([...files, 'a 440 1', 'b 440 2']);
});

test.each([
  ['', 'directory', 'directory', 'file'],
  ['DirectoryOrCreate', 'directory', 'directory', 'rejected'],
  ['Directory', 'rejected', 'directory', 'rejected'],
  ['FileOrCreate', 'file', 'rejected', 'file'],
  ['File', 'rejected', 'rejected', 'file'],
  ['Socket', 'rejected', 'rejected', 'rejected'],
  ['CharDevice', 'rejected', 'rejected', 'rejected'],
  ['BlockDevice', 'rejected', 'rejected', 'rejected'],
])('with hostPath type %j, a missing path is %s, a directory %s, a file %s', async (type, ...wanted) => {
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'host-path-'));
  const directories = new PodDirectories({ root: temporary.path, dataDir: '/disk', runtimeDir: '/memory' });
  await mkdir(directories.own('/folder'));
  await writeFile(directories.own('/file'), '');
  const outcomes = ['/missing', '/folder', '/file'].map((path) =>
    prepareHostPath({ access: directAccess(), directories }, 'v', { path, type }).then(
      async () => ((await stat(directories.own(path))).isDirectory() ? 'directory' : 'file'),
      ({ message }: Error) => (message.includes('hostPath type check failed') ? 'rejected' : message),
    ),
  );
  expect(await Promise.all(outcomes)).toEqual(wanted);
});
