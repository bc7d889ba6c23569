import { chmod, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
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
  build) echo "$TOKEN" > token; if [ "$BUILDX_NO_DEFAULT_ATTESTATIONS" = 1 ]; then echo 0123456789abcdef > id; else echo $$ > id; fi ;;
  image) echo "{\\"Id\\": \\"sha256:$(cat id)\\", \\"Size\\": 7, \\"RepoDigests\\": [\\"web@sha256:other\\"]}" ;;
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

async function built(image: string, push: boolean): Promise<string | undefined> {
  const plan = { image, args: [], context: '.', dockerfile: undefined, environment: { TOKEN: 'from-file' } };
  return (await buildImages({ namespace: 'team', terminal } as unknown as StackContext, [plan], { push })).get(image)
    ?.reference;
}

test('an unchanged build has the same name in the namespace every time, and gets its secrets', async () => {
  expect(await built('registry.example:5000/web:1', false)).toBe(
    'berth.local/team/registry.example_5000/web:0123456789ab',
  );
  expect(await readFile(join(directory, 'token'), 'utf8')).toBe('from-file\n');
});

test('a pushed image is named by the digest of that push, whatever the engine calls its repository', async () => {
  expect(await built('registry.example/library/web:1', true)).toBe(`registry.example/library/web@${digest}`);
});

async function sent(name: string): Promise<readonly string[]> {
  const received: string[] = [];
  const ids: Readonly<Record<string, string>> = { same: 'sha256:first', older: 'sha256:before' };
  const nodes = ['same', 'older', 'new', 'away'].map((node) => ({
    name: node,
    address: '',
    ready: node !== 'away',
    schedulable: false,
  }));
  const target: NodeImages = {
    nodes: async () => nodes,
    list: async (node) => (ids[node] === undefined ? [] : [{ name, id: ids[node], sizeBytes: 7 }]),
    load: async (node, _name, archive) => void received.push(`${node} ${await buffer(archive)}`),
  };
  const image = await localImage(name);
  await sendImages({ terminal, world: realWorld }, target, [{ ...outgoingImage(name, image), id: image.id }], nodes);
  return received.sort();
}

test('an image is sent to the nodes that lack it, cordoned or not, and nodes that are not ready are reported', async () => {
  expect(await sent('web:1')).toEqual(['new archive', 'older archive']);
  const { err, out } = terminal.take();
  expect(out).toContainEqual(expect.stringMatching(/^✓ web:1 to new 0\.0 MB/));
  expect(err).toEqual([expect.stringContaining('no images were sent to away')]);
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
