import { deepEqual, equal, fail, ok } from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { temporaryDirectory } from '@berth/testing';
import { realWorld as world } from '@berth/world';
import { readerLabel } from '../../../packages/cli/src/image/engine-store.ts';
import { storedExport } from '../../../packages/cli/src/image/partial-archive.ts';
import { DockerEngine } from '../../../packages/node-agent/src/engine/docker-engine.ts';
import { confinedArchive } from '../../../packages/node-agent/src/image/image-archive.ts';
import { findLayerBlobs, hasLayerChain, openBaseImage } from '../../../packages/node-agent/src/image/listed-images.ts';
import { savedWithout } from '../../../packages/node-agent/src/image/upper-layers.ts';
import { attempt, run } from './command.ts';
import { writeTestImageFiles } from './test-image.ts';

const owner = { namespace: 'layers', uid: undefined };
const [first, second] = ['berth.local/layers/web:1', 'berth.local/layers/web:2'];

export interface TestEngine {
  readonly socketPath: string;
  readonly hasContainerdStore: boolean;
  /** The words that run a program in the engine's network, or in another. */
  readonly prefix: readonly string[];
}

interface Versions {
  readonly before: Buffer;
  readonly contentId: string | undefined;
  /** The second version without its base layer: from an export, and from a push or the engine's files. */
  readonly updates: readonly Buffer[];
}

/** Builds two versions of an image on a common layer, and returns their archives. The engine keeps neither. */
export async function savedVersions({ prefix, socketPath }: TestEngine): Promise<Versions> {
  await using directory = await temporaryDirectory('layers');
  const docker = (...args: string[]) =>
    run('docker', [`--host=unix://${socketPath}`, ...args], { cwd: directory.path });
  const engine = new DockerEngine({ socketPath, world });
  await writeTestImageFiles(directory.path);
  const steps = ['ADD image.tar /', 'COPY code /', 'WORKDIR /bin', 'COPY code /again', 'HEALTHCHECK CMD ["true"]'];
  // A hard link, a removed file and a replaced directory.
  steps.push(
    'RUN ["/bin/sh", "-c", "rm -r /bin/tar /etc/passwd /tmp; mkdir /tmp; cat /code >/tmp/a; /bin/busybox ln /tmp/a /tmp/b"]',
  );
  await writeFile(`${directory.path}/Dockerfile`, ['FROM scratch', `LABEL id=${randomUUID()}`, ...steps].join('\n'));
  const archives: Buffer[] = [];
  for (const name of [first, second]) {
    await writeFile(`${directory.path}/code`, name);
    await docker('build', '--network=none', '--tag', name, '.');
    archives.push(await buffer(await engine.saveImage(name)));
  }
  try {
    const inspected = await engine.inspectImage(second);
    const program = [
      process.execPath,
      `${import.meta.dirname}/upper-layers-program.ts`,
      second,
      `${directory.path}/pushed`,
    ];
    const host = prefix.length === 0 ? [`DOCKER_HOST=unix://${socketPath}`] : [];
    await run('env', [...host, ...prefix, ...program]);
    deepEqual((await engine.inspectImage(second))?.names, inspected?.names);
    await using stored = await storedExport(() => Readable.from(archives.slice(1)));
    equal(await docker('ps', '--all', '--quiet', `--filter=label=${readerLabel}`), '');
    const updates = [await buffer(stored.without(1).open()), await readFile(`${directory.path}/pushed`)];
    return { before: archives[0] ?? Buffer.alloc(0), contentId: inspected?.contentId, updates };
  } finally {
    await docker('rmi', first, second);
  }
}

/** Loads each update beside the first version, and runs a copy of the result. */
export async function checkPartialLoads({ before, contentId, updates }: Versions, receiver: TestEngine): Promise<void> {
  const engine = new DockerEngine({ socketPath: receiver.socketPath, world });
  const host = `--host=unix://${receiver.socketPath}`;
  const reuse = receiver.hasContainerdStore
    ? { findBlobs: (layers: readonly unknown[]) => findLayerBlobs(engine, owner, layers) }
    : { hasChain: (layers: readonly unknown[]) => hasLayerChain(engine, owner, layers) };
  // As for an image that an agent of 0.5.0 has loaded.
  const exporting = { openBase: (layers: readonly unknown[]) => openBaseImage(engine, owner, layers) };
  for (const [update, sources] of updates.flatMap((each) => [[each, reuse] as const, [each, exporting] as const])) {
    const load = (name: string, upload: Buffer) =>
      engine.loadImages(confinedArchive(Readable.from([upload]), { architecture: '', name, ...sources }));
    try {
      ok(update.length < 50_000, `the partial archive has ${update.length} bytes`);
      await load(first, before);
      await load(second, update);
      if (sources === reuse) {
        // As for a copy between nodes.
        const upper = await buffer(savedWithout(engine, (await engine.inspectImage(second)) ?? fail(), 1));
        ok(upper.length < 100_000, `the partial copy has ${upper.length} bytes`);
        await run('docker', [host, 'rmi', second]);
        await load(second, upper);
      }
      await run('docker', [host, 'rmi', first]);
      const copy = await buffer(await engine.saveImage(second));
      await run('docker', [host, 'rmi', second]);
      await load(second, copy);
      equal((await engine.inspectImage(second))?.contentId, contentId);
      equal(await run('docker', [host, 'run', '--rm', '--network=none', second, '/bin/cat', '/again']), second);
    } finally {
      await attempt('docker', [host, 'rmi', first, second]);
    }
  }
}
