import { deepEqual, equal, ok } from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { temporaryDirectory } from '@berth/testing';
import { realWorld as world } from '@berth/world';
import { storedExport } from '../../../packages/cli/src/image/partial-archive.ts';
import { DockerEngine } from '../../../packages/node-agent/src/engine/docker-engine.ts';
import { confinedArchive } from '../../../packages/node-agent/src/image/image-archive.ts';
import { openBaseImage } from '../../../packages/node-agent/src/image/listed-images.ts';
import { attempt, run } from '../../system/support/command.ts';
import { writeTestImageFiles } from '../../system/support/test-image.ts';

const owner = { namespace: 'layers', uid: undefined };
const [first, second] = ['berth.local/layers/web:1', 'berth.local/layers/web:2'];

/** Builds two versions of an image on a common layer, and returns their archives. The engine keeps neither. */
async function savedVersions(socketPath: string): Promise<readonly Buffer[]> {
  await using directory = await temporaryDirectory('layers');
  const docker = (...args: string[]) =>
    run('docker', [`--host=unix://${socketPath}`, ...args], { cwd: directory.path });
  await writeTestImageFiles(directory.path);
  await writeFile(
    `${directory.path}/Dockerfile`,
    `FROM scratch\nLABEL id=${randomUUID()}\nADD image.tar /\nCOPY code /`,
  );
  const archives: Buffer[] = [];
  for (const name of [first, second]) {
    await writeFile(`${directory.path}/code`, name);
    await docker('build', '--tag', name, '.');
    archives.push(await buffer(await new DockerEngine({ socketPath, world }).saveImage(name)));
  }
  await docker('rmi', first, second);
  return archives;
}

/** Sends an update without its base layer between the engines with these sockets, and runs a copy of the result. */
export async function checkPartialLoad(sender: string, receiver: string): Promise<void> {
  const [before, update] = await savedVersions(sender);
  const engine = new DockerEngine({ socketPath: receiver, world });
  const host = `--host=unix://${receiver}`;
  const openBase = (layers: readonly unknown[]) => openBaseImage(engine, owner, layers);
  const load = (name: string, upload: Readable) =>
    engine.loadImages(confinedArchive(upload, { architecture: '', name, openBase }));
  try {
    await load(first, Readable.from([before]));
    await using stored = await storedExport(() => Readable.from([update]));
    const partial = stored.without(1);
    ok(partial.sizeBytes < 50_000, `the partial archive has ${partial.sizeBytes} bytes`);
    await load(second, partial.open());
    const { layers } = (await engine.inspectImage(second)) ?? {};
    equal(layers?.length, 2);
    await run('docker', [host, 'rmi', first]);
    const copy = await buffer(await engine.saveImage(second));
    await run('docker', [host, 'rmi', second]);
    await load(second, Readable.from([copy]));
    deepEqual((await engine.inspectImage(second))?.layers, layers);
    equal(await run('docker', [host, 'run', '--rm', '--network=none', second, '/bin/cat', '/code']), second);
  } finally {
    await attempt('docker', [host, 'rmi', first, second]);
  }
}
