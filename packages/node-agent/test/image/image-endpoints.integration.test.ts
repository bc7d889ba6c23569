import type { AddressInfo } from 'node:net';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { realWorld } from '@berth/world';
import { Registry } from 'prom-client';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { imageForms } from '../../../../test/support/image-forms.ts';
import {
  type ArchiveFiles,
  archiveOf,
  digestOf,
  ImageStore,
  savedImage,
} from '../../../../test/support/node-agent/image-store.ts';
import { EngineError } from '../../src/engine/engine-error.ts';
import { ImageAllowance } from '../../src/image/image-allowance.ts';
import { EngineImageProvider } from '../../src/image/image-provider.ts';
import { ProvenBases } from '../../src/image/proven-bases.ts';
import { agentEndpoints } from '../../src/metrics/metrics-server.ts';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { aPod } from '../support/fake-node.ts';

const known = { registry: new Registry(), notReady: () => [] };

interface Pages extends AsyncDisposable {
  ask(path: string, body?: string | Buffer): Promise<readonly [code: number, text: string]>;
}

async function opened(server: ReturnType<typeof agentEndpoints>): Promise<Pages> {
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  const { port } = server.address() as AddressInfo;
  return {
    async ask(path, body) {
      const sent = body === undefined ? {} : { method: 'POST', body: new Uint8Array(Buffer.from(body)) };
      const response = await fetch(`http://127.0.0.1:${port}${path}`, sent);
      return [response.status, (await response.text()).trim()];
    },
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((closed) => server.close(closed));
    },
  };
}

let engine: ImageStore;
let config: ConfigStore;
let provider: EngineImageProvider;
let pages: Pages;
let loadedFor: (string | undefined)[];
beforeEach(async () => {
  loadedFor = [];
  engine = new ImageStore();
  config = new ConfigStore();
  const events = { emit: () => undefined };
  provider = new EngineImageProvider({ engine, config, events, defaultRegistry: 'default.example', world: realWorld });
  pages = await opened(
    agentEndpoints({
      ...known,
      images: {
        engine,
        architecture: 'amd64',
        recorded: { entryOf: () => undefined, refresh: async () => undefined, trackLoad: (load) => load() },
        space: { write: () => expect.unreachable() },
        allowance: new ImageAllowance(engine, async () => undefined),
        bases: new ProvenBases(realWorld.clock),
        onLoaded: (namespace) => loadedFor.push(namespace),
        provide: provider.provide.bind(provider),
      },
    }),
  );
});
afterEach(() => pages[Symbol.asyncDispose]());

const own = 'berth.local/team/web:1';
const load = async (files: ArchiveFiles, name = own) =>
  pages.ask(`/images/team/load?uid=u1&name=${name}`, await archiveOf(files));
const listed = async (path: string) =>
  (JSON.parse((await pages.ask(path))[1]) as { items: { name: string }[] }).items.map(({ name }) => name);

test('an administrator sends a node an image under any name', async () => {
  expect(await pages.ask('/images?name=web:1')).toEqual([204, '']);
  expect(await pages.ask('/images', await archiveOf(savedImage('x', 'web:1')))).toEqual([200, 'loaded']);
  expect(await pages.ask('/images?name=web:1')).toEqual([200, 'web:1']);
  expect(await listed('/images')).toEqual(['web:1']);
  expect(loadedFor).toEqual([undefined]);
});

test("a namespace's images have a total size limit, which does not affect other namespaces", async () => {
  engine.sizeBytes = 20 * 1024 ** 3;
  for (const tag of 'abc') expect(await load(savedImage(tag), own + tag)).toEqual([200, 'loaded']);
  const rejected = [
    400,
    expect.stringMatching(/images of the namespace team .* the limit is 64424509440; delete pods/),
  ];
  expect(await load(savedImage('d'))).toEqual(rejected);
  expect(await pages.ask(`/images/team/load?name=${own}&content=files`, 'files')).toEqual(rejected);
  const archive = await archiveOf(savedImage('d'));
  expect(await pages.ask('/images/other/load?name=berth.local/other/web:1', archive)).toEqual([200, 'loaded']);
  expect(loadedFor).toEqual(['team', 'team', 'team', 'other']);
});

test("the layers that an upload leaves out count towards the namespace's limit, and must be its own", async () => {
  await load(savedImage('x'));
  const { 'a/layer.tar': _, ...partial } = savedImage('x');
  const path = '/images/other/load?name=berth.local/other/web:1&content=partial';
  expect(await pages.ask(path, await archiveOf(partial))).toEqual([400, expect.stringContaining('none of your')]);
  expect(await load(partial, `${own}&content=partial`)).toEqual([200, 'loaded']);
  engine.sizeBytes = 31 * 1024 ** 3;
  expect(await load(partial, `${own}&content=partial`)).toEqual([400, expect.stringContaining('the limit is')]);
});

test('the client gets the error of the engine for a rejected image', async () => {
  engine.loadImages = () => Promise.reject(new EngineError('failed', 'no space left on device'));
  expect(await pages.ask('/images', 'web:1\n')).toEqual([500, 'no space left on device']);
  expect(await load(savedImage('x'))).toEqual([500, 'no space left on device']);
});

test('host processes cannot load images', async () => {
  await using local = await opened(agentEndpoints(known));
  for (const path of ['/images', `/images/team/load?name=${own}`])
    expect((await local.ask(path, 'web:1\n'))[0]).toBe(404);
});

describe('an archive for a namespace', () => {
  test('gets the name of the request and no name that it carries itself', async () => {
    const foreign = 'berth.local/others/web:1';
    engine.names.set(foreign, 'theirs').set('berth.dev/sandbox:1', 'system');
    const extras = { repositories: '{}', 'index.json': '{}', 'oci-layout': '{}', './x/../manifest.json': '[]' };
    expect(await load({ ...extras, ...savedImage('x', foreign, 'berth.dev/sandbox:1') })).toEqual([200, 'loaded']);
    expect([...engine.names].filter(([name]) => !/^berth\.local\/team[/:]/.test(name))).toEqual([
      [foreign, 'theirs'],
      ['berth.dev/sandbox:1', 'system'],
    ]);
    expect(engine.files.filter((name) => !/^blobs\/\d+$/.test(name))).toEqual(['manifest.json']);
    expect(await listed('/images/team?uid=u1')).toEqual([own]);
  });

  test.each([
    'web:1',
    'berth.local/others/web:1',
    'berth.local/team-b/web:1',
    'berth.local/team/../others/web:1',
    'berth.local/team:u2-0',
    'berth.local/team/web',
  ])('cannot be named %s', async (name) => {
    expect(await load(savedImage('x'), name)).toEqual([
      400,
      expect.stringContaining('name: must be berth.local/team/NAME:TAG'),
    ]);
  });

  const layer = 'x'.repeat(300_000);
  test.each<[string, ArchiveFiles]>([
    ['gzip', { 'a/layer.tar': gzipSync(layer) }],
    ['zstd', { 'a/layer.tar': zstdCompressSync(layer) }],
    ['a link', { 'a/layer.tar': { link: '../b/layer.tar' }, 'b/layer.tar': layer }],
  ])('may have a layer as %s', async (_, files) => {
    expect(await load({ ...savedImage(layer), ...files })).toEqual([200, 'loaded']);
  });

  const theirs = JSON.stringify([digestOf('theirs')]);
  test.each<[string, ArchiveFiles, string]>([
    [
      'two images',
      { 'manifest.json': '[{"Config": "config.json"}, {"Config": "other.json"}]' },
      'must contain one image, found 2',
    ],
    [
      'a layer that is referenced but not included',
      { 'config.json': `{"rootfs": {"diff_ids": ${theirs}}}` },
      'do not match',
    ],
    [
      'a second list of layers',
      { 'config.json': `{"rootfs": {"diff_ids": ["${digestOf('x')}"], "DIFF_\\u0049DS": ${theirs}}}` },
      'do not match',
    ],
    ['a link to a file of the node', { 'a/layer.tar': { link: '/etc/passwd' } }, 'has no file "a/layer.tar"'],
    ['a damaged layer', { 'a/layer.tar': gzipSync('x').subarray(0, 12) }, 'cannot be read'],
    ['a manifest that is not JSON', { 'manifest.json': '[' }, 'is not JSON'],
  ])('is rejected with %s', async (_, files, message) => {
    expect(await load({ ...savedImage('x'), ...files })).toEqual([400, expect.stringContaining(message)]);
    expect([...engine.names]).toEqual([]);
  });

  test('is rejected when it is truncated', async () => {
    const half = (await archiveOf(savedImage(layer))).subarray(0, 100_000);
    expect(await pages.ask(`/images/team/load?uid=u1&name=${own}`, half)).toEqual([
      400,
      expect.stringContaining('cannot be read'),
    ]);
  });
});

describe('an image of a namespace', () => {
  let id: string;
  beforeEach(async () => {
    await load(savedImage('first'));
    id = engine.names.get(own)?.slice('sha256:'.length) ?? '';
  });

  function start(namespace: string, uid: string, image: string, imagePullPolicy = 'Never'): Promise<string> {
    config.put('Namespace', { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace, uid } });
    const container = { spec: { name: 'c', image, imagePullPolicy }, role: 'container', sidecar: false } as const;
    return provider.ensure(aPod({}, { namespace }), container).then(
      () => 'runs',
      (error: { readonly reason: string }) => error.reason,
    );
  }

  test('runs there, and is never pulled', async () => {
    expect(await start('team', 'u1', own, 'Always')).toBe('runs');
    expect(await start('team', 'u1', 'berth.local/team/missing:1', 'Always')).toBe('ErrImageNeverPull');
    expect(engine.calls).toEqual([]);
  });

  test('cannot be run or inspected elsewhere, by any name, and not after its name has moved on', async () => {
    for (const reference of [own, `default.example/${own}`, id, id.slice(0, 2)]) {
      expect(await start('others', 'u2', reference)).toBe('ErrImageNeverPull');
      expect((await pages.ask('/images/others/inspect?uid=u2', JSON.stringify({ name: reference })))[0]).toBe(204);
    }
    await load(savedImage('second'));
    expect(await start('others', 'u2', id)).toBe('ErrImageNeverPull');
    expect(await listed('/images/others?uid=u2')).toEqual([]);
  });

  test('does not pass to a later namespace of the same name', async () => {
    expect(await start('team', 'u2', own)).toBe('ErrImageNeverPull');
    expect(await listed('/images/team?uid=u2')).toEqual([]);
  });
});

test.each([
  ['{"name": "../containers/x"}', 'name: must be the name of an image'],
  ['{"name": "a/../../containers/x"}', 'name: must be the name of an image'],
  ['{"name": "a", "pull": "often"}', 'pull: must be always, base, missing, never, resolve or tag'],
  ['{"name": "a", "pullSecrets": [1]}', 'pullSecrets: must be a list'],
  ['{', 'the body must be JSON'],
  ['{"name": "a", "pull": "missing"}', 'manifest unknown'],
])('the inspection %s is rejected', async (body, message) => {
  expect(await pages.ask('/images/team/inspect?uid=u1', body)).toEqual([400, expect.stringContaining(message)]);
});

test('every form of a reference can be inspected', async () => {
  for (const { image } of imageForms)
    expect((await pages.ask('/images/team/inspect?uid=u1', JSON.stringify({ name: image })))[0], image).toBe(204);
});

test('a node refuses an image for another architecture', async () => {
  const imageFor = (architecture: string) => ({
    ...savedImage('x'),
    'config.json': JSON.stringify({ architecture, rootfs: { diff_ids: [digestOf('x')] } }),
  });
  expect(await load(imageFor('arm64'))).toEqual([
    400,
    'the image is for "arm64", but the node is amd64: build it with --platform linux/amd64',
  ]);
  expect(await listed('/images')).toEqual([]);
  for (const architecture of ['amd64', '386']) expect(await load(imageFor(architecture))).toEqual([200, 'loaded']);
});

test("the agent's other endpoints ignore the query that kubectl --request-timeout adds", async () => {
  expect(await pages.ask('/readyz?timeout=10s')).toEqual([200, 'ok']);
});
