import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { base64Encode } from '@berth/api';
import { eventually } from '@berth/testing';
import { realWorld as world } from '@berth/world';
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { deployment } from '../../../test/support/fork/forked-state.ts';
import { archiveOf, digestOf, savedImage } from '../../../test/support/node-agent/image-store.ts';
import type { RegistryCredentials } from '../../node-agent/src/engine/engine.ts';
import { EngineError } from '../../node-agent/src/engine/engine-error.ts';
import type { ApiClient } from '../src/client/api-client.ts';
import { createToken } from '../src/client/token.ts';
import { BaseImages } from '../src/image/base-images.ts';
import { EngineRefusal } from '../src/image/engine-api.ts';
import type { FinalStage } from '../src/image/final-stage.ts';
import { sendImages } from '../src/image/image-transfer.ts';
import { NamespaceImages, type NodeImages } from '../src/image/node-images.ts';
import { storedExport } from '../src/image/partial-archive.ts';
import { BasePulls } from '../src/stack/base-pulls.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';
import { type ImageNode, joinImageNode } from './image-node.ts';

const open = new AsyncDisposableStack();
const base = randomBytes(100_000).toString('hex');
const nodes = [{ name: 'a', address: '', ready: true, schedulable: true }];
const auth = base64Encode(new TextEncoder().encode('ann:secret'));
let node: ImageNode;
let joinNode: (name: string) => Promise<ImageNode>;
let client: ApiClient;
let registry: { layer: string; isPrivate: boolean; readonly users: (string | undefined)[] };
let reference: string;
let count = 0;

function serve(credentials: RegistryCredentials | undefined): void {
  registry.users.push(credentials?.username);
  if (registry.isPrivate && credentials?.password !== 'secret') throw new EngineError('registry', 'access denied');
}

beforeAll(async () => {
  const servers = open.use(await EmbeddedServers.open());
  const server = await servers.start('s1', []);
  await server.ready();
  client = open.use(servers.client('s1'));
  const { token } = await createToken(client, { role: 'agent' });
  const address = { url: server.url, gateway: servers.gatewayAddress('s1'), token };
  joinNode = async (name) => withRegistry(open.use(await joinImageNode(address, name)));
  node = await joinNode('a');
});

function withRegistry(own: ImageNode): ImageNode {
  Object.assign(own.engine, {
    resolveImage: async (_name: string, credentials?: RegistryCredentials) => {
      serve(credentials);
      return reference.split('@')[1];
    },
    async pullImage(name: string, credentials?: RegistryCredentials) {
      serve(credentials);
      await own.engine.loadImages(Readable.from([await archiveOf(savedImage(registry.layer, name))]));
    },
  });
  return own;
}

beforeEach(() => {
  node.engine.names.clear();
  registry = { layer: base, isPrivate: false, users: [] };
  reference = `registry.test/base@${digestOf(String(++count))}`;
});
afterAll(() => open.disposeAsync());

async function newNamespace(): Promise<string> {
  const name = `team-${++count}`;
  await client.json({ method: 'POST', path: '/api/v1/namespaces', body: { metadata: { name } } });
  return name;
}

/** The output of `docker save` for an image on the base layer. */
async function builtImage() {
  const code = `code ${++count}`;
  const layers = [base, code].map(digestOf);
  const archive = await archiveOf({
    ...{ base, code, config: JSON.stringify({ rootfs: { diff_ids: layers } }) },
    'manifest.json': JSON.stringify([{ Config: 'config', Layers: ['base', 'code'] }]),
  });
  return { layers, open: () => Readable.from([archive]) };
}

interface Laptop {
  readonly hasLogin?: boolean;
  /** BuildKit keeps a base image out of the engine's list. */
  readonly listsBase?: boolean;
  readonly stage?: FinalStage;
}

/** Checks that the node has the whole image afterwards. */
async function deploy(namespace: string, { hasLogin = false, listsBase = true, stage }: Laptop = {}) {
  const [built, name] = [await builtImage(), `berth.local/${namespace}/web:${count}`];
  const local = { Id: 'sha256:b', RepoDigests: [reference], RootFS: { Layers: [digestOf(base)] } };
  const json = async (path: string) => {
    if (!listsBase) throw new EngineRefusal(404, 'no such image');
    return path === '/images/json' ? [local] : local;
  };
  const bases = new BaseImages({ json } as never);
  const errors: string[] = [];
  const terminal = { ...recordingTerminal(), error: (text: string) => void errors.push(text) };
  const program = { logins: async () => (hasLogin ? [['registry.test', { auth }] as const] : []) };
  const context = { client, namespace, stack: 'shop', terminal, world };
  const pulls = new BasePulls(context, { program, timeoutMs: 60_000, signal: new AbortController().signal });
  const images = new NamespaceImages(client, namespace);
  let sentBytes = 0;
  const load: NodeImages['load'] = async (to, _name, stream, content) => {
    const bytes = await buffer(stream);
    sentBytes += bytes.length;
    await images.load(to, name, Readable.from([bytes]), content);
  };
  await sendImages(
    { terminal, world, pullBase: (on, image) => pulls.pull(on, image) },
    { list: (on) => images.list(on), load, nodes: async () => nodes },
    [{ ...built, name, sizeBytes: 1, content: 'image', findBase: () => bases.of(built as never, stage) }],
    nodes,
  );
  expect((await node.engine.inspectImage(name))?.layers).toEqual(built.layers);
  return { sendsBase: sentBytes > base.length, errors };
}

const named = { base: 'registry.test/base:1', layersMax: 1 };

test.each<[string, Laptop]>([
  ['the Dockerfile names', { stage: named }],
  ['only its layers show', {}],
  ['only the builder has', { stage: named, listsBase: false }],
])('a node pulls a base image that %s, and the next deploy asks no registry', async (_, laptop) => {
  const namespace = await newNamespace();
  expect(await deploy(namespace, { ...laptop, hasLogin: true })).toEqual({ sendsBase: false, errors: [] });
  expect(registry.users.splice(0)).toEqual([undefined, undefined]);
  expect(await deploy(namespace, laptop)).toEqual({ sendsBase: false, errors: [] });
  expect(registry.users).toEqual([]);
});

test('a new stack takes the layers from the node once the registry has answered', async () => {
  await deploy(await newNamespace());
  registry.users.length = 0;
  expect(await deploy(await newNamespace())).toEqual({ sendsBase: false, errors: [] });
  expect(registry.users).toHaveLength(1);
});

test('a namespace without the login gets no layer of a private base image that the node has', async () => {
  registry.isPrivate = true;
  expect(await deploy(await newNamespace(), { hasLogin: true })).toEqual({ sendsBase: false, errors: [] });
  const other = await newNamespace();
  const images = new NamespaceImages(client, other);
  const inspect = (name: string, pull: 'base' | 'never') => images.inspect('a', { name, pull, pullSecrets: [] });
  await expect(inspect(reference, 'base')).rejects.toThrow('access denied');
  for (const name of [reference, node.engine.names.get(reference) ?? ''])
    expect(await inspect(name, 'never')).toBeUndefined();
  await using stored = await storedExport((await builtImage()).open);
  const loading = images.load('a', `berth.local/${other}/web:1`, stored.without(1).open(), 'partial');
  await expect(loading).rejects.toThrow('none of your images');
  expect(await deploy(other)).toEqual({
    sendsBase: true,
    errors: [
      expect.stringMatching(/base image .* are sent from this machine, because a cannot pull it: access denied/),
    ],
  });
});

test('the answer of the registry counts only for the namespace that has asked', async () => {
  const inspection = { name: reference, pull: 'base', pullSecrets: [] } as const;
  await new NamespaceImages(client, await newNamespace()).inspect('a', inspection);
  const other = await newNamespace();
  await using stored = await storedExport((await builtImage()).open);
  const images = new NamespaceImages(client, other);
  const loading = images.load('a', `berth.local/${other}/web:1`, stored.without(1).open(), 'partial');
  await expect(loading).rejects.toThrow('none of your images');
});

test('the layers are sent if the tag of the base image has moved since the build', async () => {
  registry.layer = 'newer';
  expect(await deploy(await newNamespace(), { stage: named, listsBase: false })).toEqual({
    sendsBase: true,
    errors: [expect.stringContaining('because its registry gives a other layers')],
  });
});

test("the target of a copy pulls the base image with the namespace's login, and without one gets it from the source", async () => {
  registry.isPrivate = true;
  const target = await joinNode('b');
  const copied = async (hasSecret: boolean): Promise<readonly boolean[]> => {
    const namespace = await newNamespace();
    const post = (path: string, body: object) => client.json({ method: 'POST', path, body });
    const stringData = { '.dockerconfigjson': JSON.stringify({ auths: { 'registry.test': { auth } } }) };
    const secret = { metadata: { name: 'login' }, type: 'kubernetes.io/dockerconfigjson', stringData };
    if (hasSecret) await post(`/api/v1/namespaces/${namespace}/secrets`, secret);
    await deploy(namespace, { hasLogin: true });
    const image = `berth.local/${namespace}/web:${count}`;
    using exports = vi.spyOn(target.engine, 'saveImage');
    const workload = { ...deployment('web', 0, { image }), metadata: { name: 'web', namespace } };
    await post(`/apis/apps/v1/namespaces/${namespace}/deployments`, workload);
    await eventually(() => expect(target.engine.names.get(image)).toBe(node.engine.names.get(image)));
    expect((await target.engine.inspectImage(image))?.layers?.[0]).toBe(digestOf(base));
    return exports.mock.calls.map(([id]) => id === target.engine.names.get(reference));
  };
  // The target reads its own base image only if the copy lacks the layer.
  expect(await copied(true)).toEqual([true]);
  expect(await copied(false)).toEqual([]);
});
