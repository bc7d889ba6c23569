// Requires: restic

import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { Deployment } from '@berth/api';
import { type Backup, isBackupFinished } from '@berth/api/backup';
import type { HealthResponse } from '@berth/api/health';
import { listLoadedImages } from '@berth/client';
import { eventually, until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { deployment } from '../../../test/support/fork/forked-state.ts';
import { archiveOf, savedImage } from '../../../test/support/node-agent/image-store.ts';
import { storedPath } from '../src/backup/backups.ts';
import { restoreNamespace } from '../src/backup/namespace-restore.ts';
import { setTarget } from '../src/backup/targets.ts';
import type { ApiClient } from '../src/client/api-client.ts';
import { createToken } from '../src/client/token.ts';
import { removeNode } from '../src/commands/node-removal.ts';
import { listImages } from '../src/image/image-commands.ts';
import { shortId } from '../src/image/local-images.ts';
import { clusterImages, NamespaceImages } from '../src/image/node-images.ts';
import { removeStack } from '../src/stack/stack-removal.ts';
import { useCheapTarget } from './cheap-restic-keys.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';
import { type ImageNode, joinImageNode } from './image-node.ts';

// One ordered scenario with a real server and real restic.

const image = 'berth.local/shop/web:1';
const terminal = recordingTerminal();
const open = new AsyncDisposableStack();
let servers: EmbeddedServers;
let admin: ApiClient;
let joinNode: (name: string, freeBytes?: number) => Promise<ImageNode>;
let a: ImageNode;
let b: ImageNode;
let savedId: string | undefined;

const pathIn = (name: string): string => join(servers.directory, name);
const post = (path: string, body: object) => admin.json({ method: 'POST', path, body });
const output = (): string => Object.values(terminal.take()).flat().join('\n');
const snapshots = () => readdir(pathIn('target/volumes/shop/snapshots'));
const verification = (name: string) => admin.text({ method: 'POST', path: `${storedPath('shop', name)}/verify` });
const load = async (node: string, layer: string, name = image, stack?: string) =>
  new NamespaceImages(admin, 'shop', stack).load(
    node,
    name,
    Readable.from([await archiveOf(savedImage(layer))]),
    'image',
  );
const restore = (flags: object, backup = 'second') =>
  restoreNamespace(admin, terminal, realWorld, backup, {
    namespace: 'shop',
    target: 'default',
    yes: true,
    wait: false,
    ...flags,
  });
const untilStoredOn = (nodes: readonly string[], namespace = 'shop') =>
  eventually(async () =>
    expect(await listLoadedImages(admin, namespace)).toMatchObject([
      { copies: { nodes }, placement: { state: 'Stored' } },
    ]),
  );
const untilProblem = (expected: RegExp) =>
  eventually(async () => {
    const { problems } = await admin.json<HealthResponse>({ path: '/berth/v1/health' });
    expect(problems.map(({ code, message }) => `${code} ${message}`).join('\n')).toMatch(expected);
  });

async function backUp(name: string, verify = false): Promise<string> {
  const path = '/apis/berth.dev/v1/namespaces/shop/backups';
  const read = () => admin.json<Backup>({ path: `${path}/${name}` });
  await post(path, { metadata: { name }, spec: { verify } });
  await until(async () => isBackupFinished(await read()));
  const { message, phase, warning = '' } = (await read()).status ?? {};
  return `${phase}: ${message}${warning}`;
}

beforeAll(async () => {
  servers = open.use(await EmbeddedServers.open());
  const server = await servers.start('s1', []);
  await server.ready();
  admin = open.use(servers.client('s1'));
  const { token } = await createToken(admin, { role: 'agent' });
  const address = { url: server.url, gateway: servers.gatewayAddress('s1'), token };
  joinNode = async (name, freeBytes) => open.use(await joinImageNode(address, name, freeBytes));
  await post('/api/v1/namespaces', { metadata: { name: 'shop' } });
  await post('/apis/apps/v1/namespaces/shop/deployments', deployment('web', 0, { image }));
  await mkdir(pathIn('target'));
  await writeFile(pathIn('password'), 'right\n');
  await setTarget(admin, terminal, pathIn('target'), { name: 'default', passwordFile: pathIn('password') });
  await useCheapTarget(pathIn('target'), ['shop']);
});
afterAll(() => open.disposeAsync());

test('the removal of the node with the only copy needs a confirmation', async () => {
  a = await joinNode('a');
  await load('a', 'first');
  await untilStoredOn(['a']);
  expect(await removeNode(admin, terminal, realWorld, 'a', { drain: true, timeout: 60 }).catch(() => 1)).toBe(1);
  const printed = output();
  expect(printed).toContain(`a holds the only copy of these images:\n  ${image}`);
  expect(printed).toContain(`backups are in ${pathIn('target')}. If that is on a disk of a, copy it`);
});

test('an image belongs to the stack whose deploy has sent it, until someone loads it by hand', async () => {
  const owner = async () => (await listLoadedImages(admin, 'shop'))?.[0]?.metadata.labels?.['berth.dev/stack'];
  await load('a', 'first', image, 'site');
  expect(await owner()).toBe('site');
  await load('a', 'first');
  expect(await owner()).toBeUndefined();
});

test('the removal of a stack deletes a build of the node, but not a loaded image with a similar tag', async () => {
  const removal = async (stack: string, tag: string): Promise<string> => {
    await post('/api/v1/namespaces', { metadata: { name: stack, labels: { 'berth.dev/stack': stack } } });
    const archive = Readable.from([await archiveOf(savedImage('first'))]);
    await new NamespaceImages(admin, stack).load('a', `berth.local/${stack}/web:${tag}`, archive, 'image');
    await eventually(async () =>
      expect(await listLoadedImages(admin, stack)).toMatchObject([{ copies: { nodes: ['a'] } }]),
    );
    await removeStack({ client: admin, terminal, world: realWorld, stack, namespace: stack }, { volumes: true });
    return output();
  };
  expect(await removal('built', shortId(a.engine.names.get(image) ?? ''))).toBe('namespace/built deleted');
  expect(await removal('loaded', '0123456789ab')).toContain('namespace/loaded was kept: it still contains loadedimage');
  await admin.json({ method: 'DELETE', path: '/api/v1/namespaces/loaded' });
  await eventually(async () => expect(await listLoadedImages(admin)).toHaveLength(1));
});

test('a new node refuses a copy that does not fit, or that has another ID', async () => {
  a.engine.archives.set(a.engine.names.get(image) ?? '', await archiveOf(savedImage('other')));
  b = await joinNode('b', 1e9);
  await untilProblem(/ImageDegraded .*web:1: it could not be copied to b: .*free some space/);
  b.disk.freeBytes = 1e11;
  await untilProblem(/ImageDegraded .*the copy has the content ID \w+, expected \w+ \(from a\)/);
  expect(b.engine.names.size).toBe(0);
});

test('each load under the same tag replaces the other copy', async () => {
  for (const layer of ['second', 'third'.repeat(500_000)]) {
    await load('a', layer);
    savedId = a.engine.names.get(image);
    await untilStoredOn(['a', 'b']);
    expect(b.engine.names.get(image)).toBe(savedId);
  }
  await listImages({ client: admin, terminal, world: realWorld }, { namespace: 'shop' });
  expect(output()).toMatch(/web:1 .* all 2 +Stored/);
});

test('backups share the snapshot of an image, which outlasts the first of them', async () => {
  expect(await backUp('first', true)).toMatch(/^Completed: .*, with 1 image$/);
  expect(await backUp('second')).toMatch(/^Completed: .*, with 1 image$/);
  expect(await snapshots()).toHaveLength(1);
  await admin.json({ method: 'DELETE', path: storedPath('shop', 'first') });
  expect(await verification('second')).toContain(`"passed","text":"image ${image}`);
});

test('an archive that breaks off is not stored, and the backup says so', async () => {
  await load('a', 'fourth');
  await untilStoredOn(['a', 'b']);
  async function* broken() {
    for (let count = 0; count < 20; count++) yield Buffer.alloc(100_000);
    throw new Error('the engine has stopped');
  }
  for (const { engine } of [a, b]) engine.saveImage = async () => Readable.from(broken());
  expect(await backUp('third')).toMatch(/^PartiallyFailed: .*web:1 is not in the backup: /);
  expect(await snapshots()).toHaveLength(1);
  expect(await verification('third')).toContain(`"failed","text":"image ${image}: it is not in the backup`);
  for (const { engine } of [a, b]) Reflect.deleteProperty(engine, 'saveImage');
});

test('a backup gets the image although every agent restarts during its transfer', async () => {
  for (const node of [a, b])
    node.engine.saveImage = async () => {
      Reflect.deleteProperty(node.engine, 'saveImage');
      open.use(realWorld.timers.after(1_200, node.disconnect()));
      throw new Error('the agent is stopping');
    };
  expect(await backUp('during-upgrade', true)).toMatch(/^Completed: .*, with 1 image$/);
  await admin.json({ method: 'DELETE', path: storedPath('shop', 'during-upgrade') });
});

test('a restore overwrites a newer image only with --replace', async () => {
  await restore({});
  expect(output()).toContain(`Not restored: image ${image}: another image has this name now`);
  expect(await restore({ replace: true })).toBe(0);
  expect(output()).toMatch(/keep the present build of \S+web:1 until they restart.*kubectl rollout restart .* -n shop/);
  await untilStoredOn(['a', 'b']);
  expect(b.engine.names.get(image)).toBe(savedId);
});

test('after the loss of all copies, the namespace and a copy of it get the image from the backup', async () => {
  for (const { engine } of [a, b]) engine.names.clear();
  for (const { recorded } of [a, b]) await recorded.refresh();
  await untilProblem(/ImageUnavailable .*web:1: no ready .* node has it/);
  for (const into of ['copy', 'shop']) {
    expect(await restore({ into })).toBe(0);
    expect(output()).not.toContain('keep the present build');
    await untilStoredOn(['a', 'b'], into);
    const { spec } = await admin.json<Deployment>({ path: `/apis/apps/v1/namespaces/${into}/deployments/web` });
    expect(spec.template.spec?.containers[0]?.image).toBe(`berth.local/${into}/web:1`);
    expect(a.engine.names.get(`berth.local/${into}/web:1`)).toBe(savedId);
  }
});

test('a shared image is copied, follows a change on a node, and returns from the backup of a namespace that uses it', async () => {
  const name = 'tool:1';
  const path = '/apis/apps/v1/namespaces/shop/deployments';
  const archive = async (layer: string) => Readable.from([await archiveOf(savedImage(layer, name))]);
  const untilBothHave = async (id: string | undefined) => {
    await until(() => [a, b].every(({ engine }) => engine.names.get(name) === id));
    await untilStoredOn(['a', 'b'], 'kube-system');
  };
  await post(path, deployment('tool', 0, { image: name }));
  await clusterImages(admin).load('a', name, await archive('tool'), 'image');
  await untilBothHave(a.engine.names.get(name));
  await b.engine.loadImages(await archive('changed'));
  const id = b.engine.names.get(name);
  await b.recorded.refresh();
  await untilBothHave(id);

  expect(await backUp('shared')).toMatch(/^Completed: .*, with 2 images$/);
  for (const { engine } of [a, b]) await engine.removeImage(id ?? '');
  for (const { recorded } of [a, b]) await recorded.refresh();
  await untilProblem(/ImageUnavailable tool:1/);
  expect(await restore({}, 'shared')).toBe(0);
  await untilBothHave(id);

  await clusterImages(admin).load('a', name, await archive('later'), 'image');
  await untilBothHave(a.engine.names.get(name));
  await restore({ replace: true }, 'shared');
  expect(output()).toContain('image tool:1: another image has this name now, and all namespaces share it');
  await admin.json({ method: 'DELETE', path: storedPath('shop', 'shared') });
});

test('a build with several names is saved, stored, counted and verified once, and all names are restored', async () => {
  const path = '/apis/apps/v1/namespaces/shop/deployments';
  const names = ['api', 'worker'].map((service) => `berth.local/shop/${service}:1`);
  await admin.json({ method: 'DELETE', path: `${path}/tool` });
  for (const [at, name] of names.entries()) {
    await post(path, deployment(`service-${at}`, 0, { image: name }));
    await load('a', 'one build', name);
  }
  const id = a.engine.names.get('berth.local/shop/api:1') ?? '';
  const untilCopies = (count: number) =>
    eventually(async () => {
      const records = (await listLoadedImages(admin, 'shop'))?.filter(({ spec }) => names.includes(spec.image));
      expect(records?.map(({ copies }) => copies?.nodes?.length ?? 0)).toEqual([count, count]);
    });
  await untilCopies(2);
  await eventually(async () =>
    expect(await admin.text({ path: '/apis/apps/v1/namespaces/shop/replicasets' })).not.toContain('tool:1'),
  );
  const saves = [a, b].map(({ engine }) => vi.spyOn(engine, 'saveImage'));

  const message = await backUp('names');
  expect(saves.flatMap(({ mock }) => mock.calls.filter(([saved]) => saved === id))).toHaveLength(1);
  // The other image is web:1.
  expect(await snapshots()).toHaveLength(2);
  expect(message).toMatch(/^Completed: .*, with 2 images$/);
  expect((await verification('names')).match(/"passed","text":"image /g)).toHaveLength(2);

  for (const { engine } of [a, b]) await engine.removeImage(id);
  for (const { recorded } of [a, b]) await recorded.refresh();
  await untilCopies(0);
  expect(await restore({}, 'names')).toBe(0);
  await untilCopies(2);
  expect(names.map((name) => b.engine.names.get(name))).toEqual([id, id]);
  await admin.json({ method: 'DELETE', path: storedPath('shop', 'names') });
});

test('a drain ends when the image has two other copies', async () => {
  const c = await joinNode('c');
  expect(await removeNode(admin, terminal, realWorld, 'a', { drain: true, timeout: 60 })).toBe(0);
  expect(c.engine.names.get(image)).toBe(savedId);
});

test('the verification finds an image that the target has lost', async () => {
  await rm(pathIn(`target/volumes/shop/snapshots/${(await snapshots())[0]}`));
  expect(await verification('second')).toContain(`"failed","text":"image ${image}`);
});
