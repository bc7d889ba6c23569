import { chmod, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { ImageNode } from '@berth/api';
import { realWorld } from '@berth/world';
import { extract } from 'tar-stream';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { outgoingImage, sendImages } from '../src/image/image-transfer.ts';
import { localImage } from '../src/image/local-images.ts';
import type { NodeImages } from '../src/image/node-images.ts';
import { measure, outgoingCopy } from '../src/stack/directory-copies.ts';
import { buildImages } from '../src/stack/image-builds.ts';
import type { StackContext } from '../src/stack/stack-context.ts';
import { recordingTerminal } from './cluster-fixture.ts';

const digest = `sha256:${'d'.repeat(64)}`;
/** Behaves like Docker with the containerd image store, where an attestation gives every build a new ID. */
const dockerScript = `#!/bin/sh
cd "$(dirname "$0")"
case $1 in
  version) echo amd64 ;;
  build) echo "$@" > arguments; echo "$TOKEN" > token; if [ "$BUILDX_NO_DEFAULT_ATTESTATIONS" = 1 ]; then echo 0123456789abcdef > id; else echo $$ > id; fi ;;
  image) echo "{\\"Id\\": \\"sha256:$(cat id)\\", \\"Size\\": 7, \\"Architecture\\": \\"amd64\\", \\"RepoDigests\\": [\\"web@sha256:other\\"]}" ;;
  push) echo "1: digest: ${digest} size: 1" ;;
  save) printf archive; [ "$3" != broken:1 ] || { echo no space >&2; exit 1; } ;;
esac
`;

let directory: string;
const terminal = recordingTerminal();
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'berth-builds-'));
  await writeFile(join(directory, 'docker'), dockerScript, { mode: 0o755 });
  await writeFile(join(directory, 'id'), 'first');
  vi.stubEnv('PATH', `${directory}${delimiter}${process.env['PATH']}`);
  terminal.take();
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await rm(directory, { recursive: true });
});

const nodeOf = (name: string, architecture = 'amd64') => ({
  name,
  address: '',
  ready: name !== 'away',
  schedulable: false,
  architecture,
});

async function built(
  image: string,
  push: boolean,
  nodes: readonly ImageNode[] = [],
  args: readonly string[] = [],
): Promise<string | undefined> {
  const plan = {
    image,
    origin: 'compose.yaml:3:5',
    args,
    context: '.',
    dockerfile: undefined,
    environment: { TOKEN: 'from-file' },
  };
  return (await buildImages({ namespace: 'team', terminal } as unknown as StackContext, [plan], { push, nodes })).get(
    image,
  )?.reference;
}

test('an unchanged build has the same name in the namespace every time, and gets its secrets', async () => {
  expect(await built('registry.example:5000/web:1', false)).toBe(
    'berth.local/team/registry.example_5000/web:0123456789ab',
  );
  expect(await readFile(join(directory, 'token'), 'utf8')).toBe('from-file\n');
});

test('services with the same build share it, and keep their own image names', async () => {
  const common = { origin: '', context: '.', dockerfile: undefined, environment: {} };
  const planOf = (image: string, ...args: string[]) => ({ ...common, image, args: [`--tag=${image}`, ...args] });
  const plans = [planOf('web'), planOf('worker'), planOf('tests', '--target=tests')];
  const context = { namespace: 'team', terminal } as unknown as StackContext;
  const images = await buildImages(context, plans, { push: false, nodes: [] });
  expect(terminal.take().out).toEqual(['building web', 'building tests']);
  expect(images.get('worker')?.reference).toBe('berth.local/team/worker:0123456789ab');
});

test('a pushed image is named by the digest of that push, whatever the engine calls its repository', async () => {
  expect(await built('registry.example/library/web:1', true)).toBe(`registry.example/library/web@${digest}`);
});

test.each([
  { nodes: ['amd64'], args: [], wanted: 'build -- .', warnings: [] },
  { nodes: ['arm64', 'arm64'], args: [], wanted: 'build --platform=linux/arm64 -- .', warnings: [] },
  { nodes: ['arm64'], args: ['--platform=linux/arm'], wanted: 'build --platform=linux/arm -- .', warnings: [] },
  {
    nodes: ['arm64', 'amd64'],
    args: [],
    wanted: 'build -- .',
    warnings: [expect.stringContaining('set `platform: linux/amd64`')],
  },
])('an amd64 machine runs "$wanted" for the nodes $nodes', async ({ args, nodes, wanted, warnings }) => {
  vi.stubEnv('DOCKER_DEFAULT_PLATFORM', '');
  await built(
    'web',
    false,
    nodes.map((architecture) => nodeOf('node', architecture)),
    args,
  );
  expect((await readFile(join(directory, 'arguments'), 'utf8')).replace(/ --load --tag=\S+/, '').trim()).toBe(wanted);
  expect(terminal.take().err).toEqual(warnings);
});

async function sent(
  name: string,
  nodes = ['same', 'other-store', 'older', 'new', 'away'].map((node) => nodeOf(node)),
): Promise<readonly string[]> {
  const received: string[] = [];
  const image = await localImage(name);
  const ids: Readonly<Record<string, { readonly id: string; readonly contentId?: string }>> = {
    same: { id: 'sha256:first' },
    'other-store': { id: 'sha256:manifest', contentId: image.contentId },
    older: { id: 'sha256:before', contentId: 'before' },
  };
  const target: NodeImages = {
    nodes: async () => nodes,
    list: async (node) => (ids[node] === undefined ? [] : [{ name, ...ids[node], sizeBytes: 7 }]),
    load: async (node, _name, archive) => void received.push(`${node} ${await buffer(archive)}`),
  };
  await sendImages({ terminal, world: realWorld }, target, [{ ...outgoingImage(name, image), ids: image }], nodes);
  return received.sort();
}

test('an image is sent to the nodes that lack it, cordoned or not, and nodes that are not ready are reported', async () => {
  expect(await sent('web:1')).toEqual(['new archive', 'older archive']);
  const { err, out } = terminal.take();
  expect(out).toContainEqual(expect.stringMatching(/^✓ web:1 to new 0\.0 MB/));
  expect(err).toEqual([expect.stringContaining('no images were sent to away')]);
});

test('nodes that share an engine get an image once', async () => {
  const nodes = ['a', 'b', 'c'].map((node) => nodeOf(node));
  const loaded: string[] = [];
  const target: NodeImages = {
    nodes: async () => nodes,
    list: async () => loaded.map((name) => ({ name, id: 'sha256:first', sizeBytes: 7 })),
    load: (_node, name, archive) => buffer(archive).then(() => void loaded.push(name)),
  };
  await sendImages({ terminal, world: realWorld }, target, [outgoingImage('web:1', await localImage('web:1'))], nodes);
  expect(loaded).toEqual(['web:1']);
  expect(terminal.take().err).toEqual([]);
});

test('an image is not sent to nodes of another architecture, and is refused if no node can run it', async () => {
  expect(await sent('web:1', [nodeOf('pi', 'arm64'), nodeOf('pc')])).toEqual(['pc archive']);
  expect(terminal.take().err).toEqual(['Warning: web:1 is for amd64, so it is not sent to pi (arm64)']);
  await expect(sent('web:1', [nodeOf('pi', 'arm64')])).rejects.toThrow(
    'web:1 is for amd64, which pi (arm64) cannot run: build or pull it with --platform linux/arm64',
  );
});

test('an archive that docker save does not finish is an error', async () => {
  await expect(sent('broken:1')).rejects.toThrow('docker save broken:1: no space');
});

test('a directory is sent with its modes, links and empty directories, and its digest follows them', async () => {
  const path = join(directory, 'site');
  await mkdir(join(path, 'empty'), { recursive: true });
  await writeFile(join(path, 'run'), 'x'.repeat(200_000));
  await writeFile(join(path, 'zero'), '');
  await symlink('/etc/passwd', join(path, 'link'));
  const before = measure(path).digest;
  await chmod(join(path, 'run'), 0o750);
  expect(measure(path).digest).not.toBe(before);
  const entries = extract();
  entries.end(await buffer(outgoingCopy({ path, image: 'a' }).open()));
  const found: unknown[] = [];
  for await (const entry of entries) {
    const { linkname, mode, name, size, type } = entry.header;
    found.push([name, name === 'files/run' ? [mode, size] : (linkname ?? type)]);
    entry.resume();
  }
  expect(found).toEqual([
    ['files', 'directory'],
    ['files/empty', 'directory'],
    ['files/link', '/etc/passwd'],
    ['files/run', [0o750, 200_000]],
    ['files/zero', 'file'],
  ]);
});
