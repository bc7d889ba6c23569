import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { posix } from 'node:path';
import { Readable, type Transform } from 'node:stream';
import { createGunzip, createZstdDecompress } from 'node:zlib';
import { runsOn } from '@berth/api';
import { extract, type Pack, pack } from 'tar-stream';
import { layerType, layoutFiles, type StoredBlob } from '../engine/layer-blobs.ts';

/** An archive that is not what `docker save` writes for one image. */
export class ArchiveError extends Error {}

/** The size limit of an upload, and of its decompressed layers. */
const archiveBytesMax = 20 * 1024 * 1024 * 1024;
const entriesMax = 2_000;
/** Manifests and configurations are kept in memory. */
const documentBytesMax = 16 * 1024 * 1024;

/** The name that an image gets, and the architecture of the node. */
interface Destination {
  readonly name: string;
  readonly architecture: string;
  /** Opens the archive of an image with these layers. Without it, the upload must have all its layers. */
  readonly openBase?: ((layers: readonly unknown[]) => Promise<Readable>) | undefined;
  /** Whether the engine can take these lowest layers from one of the sender's images, without their files. */
  readonly hasChain?: ((layers: readonly unknown[]) => Promise<boolean>) | undefined;
  /** For the containerd image store: the blobs of these layers in one of the sender's images, if it knows them all. */
  readonly findBlobs?:
    | ((layers: readonly unknown[]) => Promise<ReadonlyMap<unknown, StoredBlob> | undefined>)
    | undefined;
}

export type LayerSources = Pick<Destination, 'findBlobs' | 'hasChain' | 'openBase'>;

interface Blob {
  /** Its name in the archive that the engine gets. */
  readonly path: string;
  /** Of its content after decompression. */
  readonly digest: string;
  readonly document: Buffer | undefined;
  readonly stored: StoredBlob;
}

/**
 * Rewrites the output of `docker save` so that loading it can create one image with one name and nothing else. Every file is renamed, so that no
 * `index.json` or `repositories` reaches the engine, and the manifest is generated at the end, once everything has been checked. The result fails with an
 * `ArchiveError` otherwise.
 */
export function confinedArchive(upload: AsyncIterable<Buffer>, destination: Destination): Readable {
  const output = pack();
  rewrite(upload, output, destination).then(
    () => output.finalize(),
    (error: Error) => output.destroy(error),
  );
  return Readable.from(output);
}

/** The chunks of an upload, which fails when it gets too large. */
export async function* bounded(upload: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let bytes = 0;
  for await (const chunk of upload) {
    bytes += chunk.length;
    if (bytes > archiveBytesMax) throw new ArchiveError(`the archive has more than ${archiveBytesMax} bytes`);
    yield chunk;
  }
}

interface Budget {
  entries: number;
  documentBytes: number;
  layerBytes: number;
}

async function rewrite(
  upload: AsyncIterable<Buffer>,
  output: Pack,
  { architecture, findBlobs, hasChain, name, openBase }: Destination,
): Promise<void> {
  const budget = { entries: entriesMax, documentBytes: documentBytesMax, layerBytes: archiveBytesMax };
  const files = await copyFiles(upload, output, budget);
  const { config, digests, paths } = imageIn(files, architecture);
  const digestAt = (index: number): unknown => (Array.isArray(digests) ? digests[index] : undefined);
  const missing = paths.flatMap((path, index) => (files.has(path) ? [] : [digestAt(index)]));
  const chain = paths.slice(0, paths.findLastIndex((path) => !files.has(path)) + 1).map((_, index) => digestAt(index));
  const reused = chain.length > 0 && (await hasChain?.(chain)) ? chain.length : 0;
  const known = missing.length > 0 ? await findBlobs?.(missing) : undefined;
  const needsBase = openBase !== undefined && missing.length > 0 && reused === 0 && known === undefined;
  const base = needsBase ? await copyFiles(await openBase(missing), output, budget) : undefined;
  const byDigest = new Map<unknown, Blob>(base?.values().map((blob) => [blob.digest, blob]));
  // The load fails if the engine has lost a reused layer, because the archive has no file of that name.
  const layers = paths.map((path, index) => {
    const [digest, stored] = [digestAt(index), known?.get(digestAt(index))];
    return index < reused || stored !== undefined
      ? { path: `reused-${index}`, digest, stored }
      : (byDigest.get(digest) ?? blobAt(files, path));
  });
  // The engine skips layers whose digests it knows. Without this check an archive could claim another tenant's layers.
  if (
    JSON.stringify(digests ?? []) !== JSON.stringify(layers.map(({ digest }) => digest)) ||
    listsLayersTwice(config, digests)
  )
    throw new ArchiveError('the layers of the archive do not match the digests in the configuration of its image');
  const manifest = { Config: config.path, Layers: layers.map(({ path }) => path), RepoTags: [name] };
  const listing =
    findBlobs === undefined
      ? { 'manifest.json': JSON.stringify([manifest]) }
      : layoutFiles(
          name,
          config.stored,
          layers.flatMap(({ stored }) => stored ?? []),
        );
  for (const [path, content] of Object.entries(listing)) output.entry({ name: path }, content);
}

/** Copies the files of an archive to the output, and returns them by their original paths. */
async function copyFiles(
  upload: AsyncIterable<Buffer>,
  output: Pack,
  budget: Budget,
): Promise<ReadonlyMap<string, Blob>> {
  const entries = extract();
  const source = Readable.from(bounded(upload)).on('error', (error) => entries.destroy(error));
  source.pipe(entries);
  const blobs = new Map<string, Blob>();
  const links = new Map<string, string>();
  try {
    for await (const entry of entries) {
      const { linkname, name: written, size = 0, type } = entry.header;
      const own = posix.normalize(written);
      if (--budget.entries < 0) throw new ArchiveError(`the archive has more than ${entriesMax} entries`);
      // Docker writes a layer that an image has twice as a link.
      if (type === 'symlink') links.set(own, posix.join(posix.dirname(own), linkname ?? ''));
      if (type !== 'file') entry.resume();
      else
        blobs.set(
          own,
          await copy(entry as AsyncIterable<Buffer>, output, { path: `blobs/${budget.entries}`, size }, budget),
        );
    }
  } catch (error) {
    if (error instanceof ArchiveError || output.destroyed) throw error;
    throw new ArchiveError(`the archive cannot be read as the output of docker save: ${(error as Error).message}`);
  } finally {
    source.destroy();
  }
  for (const [path, target] of links) {
    const blob = blobs.get(target);
    if (blob !== undefined) blobs.set(path, blob);
  }
  return blobs;
}

function blobAt(files: ReadonlyMap<string, Blob>, path: unknown): Blob {
  const blob = files.get(posix.normalize(String(path)));
  if (blob === undefined) throw new ArchiveError(`the archive has no file ${JSON.stringify(path)}`);
  return blob;
}

/** The archive's only image, with the paths of its layers and the digests that its configuration claims for them. */
function imageIn(
  files: ReadonlyMap<string, Blob>,
  nodeArchitecture: string,
): { readonly config: Blob; readonly digests: unknown; readonly paths: readonly string[] } {
  const manifest = parsed(blobAt(files, 'manifest.json'));
  const images = (Array.isArray(manifest) ? manifest : []) as readonly ({
    Config?: unknown;
    Layers?: unknown;
  } | null)[];
  const count = new Set(images.map((image) => image?.Config)).size;
  if (count !== 1) throw new ArchiveError(`the archive must contain one image, found ${count}`);
  const config = blobAt(files, images[0]?.Config);
  const listed = images[0]?.Layers;
  const paths = (Array.isArray(listed) ? listed : []).map((path) => posix.normalize(String(path)));
  const { architecture, rootfs } = (parsed(config) ?? {}) as {
    readonly architecture?: unknown;
    readonly rootfs?: { readonly diff_ids?: unknown } | null;
  };
  if (typeof architecture === 'string' && !runsOn(architecture, nodeArchitecture))
    throw new ArchiveError(
      `the image is for ${JSON.stringify(architecture.slice(0, 32))}, but the node is ${nodeArchitecture}: build it with --platform linux/${nodeArchitecture}`,
    );
  return { config, digests: rootfs?.diff_ids, paths };
}

/** The engine's parser merges repeated keys and ignores their case, so it could find another list of layers than the one that was checked. */
function listsLayersTwice({ document }: Blob, checked: unknown): boolean {
  const strings = [...(document?.toString() ?? '').matchAll(/("(?:[^"\\]|\\.)*")\s*(:)?/g)];
  const keys = strings.flatMap(([, text = '', colon]) => (colon ? [String(JSON.parse(text)).toUpperCase()] : []));
  return keys.filter((key) => key === 'DIFF_IDS').length !== (checked === undefined ? 0 : 1);
}

function parsed({ document }: Blob): unknown {
  try {
    return JSON.parse(document?.toString() ?? '');
  } catch {
    throw new ArchiveError('the manifest or the configuration in the archive is not JSON');
  }
}

/** Enough to detect the format of a file. */
const headBytes = 4;

async function copy(
  content: AsyncIterable<Buffer>,
  output: Pack,
  { path, size }: { readonly path: string; readonly size: number },
  budget: Budget,
): Promise<Blob> {
  const sink = output.entry({ name: path, size });
  sink.on('error', () => undefined);
  const [hash, storedHash] = [createHash('sha256'), createHash('sha256')];
  let compression: Compression;
  let kept: Buffer[] | undefined;
  let decompressor: Transform | undefined;
  let finished: Promise<unknown> = Promise.resolve();
  let isFirst = true;
  for await (const chunk of withHead(content)) {
    if (isFirst) {
      isFirst = false;
      kept = /^\s*[[{]/.test(chunk.toString('latin1', 0, headBytes)) && size <= budget.documentBytes ? [] : undefined;
      budget.documentBytes -= kept === undefined ? 0 : size;
      compression = compressionOf(chunk);
      decompressor = (compression && decompressors[compression]())?.on('data', (bytes: Buffer) => {
        budget.layerBytes -= bytes.length;
        if (budget.layerBytes < 0)
          decompressor?.destroy(new ArchiveError(`the layers have more than ${archiveBytesMax} bytes`));
        hash.update(bytes);
      });
      finished = decompressor === undefined ? finished : once(decompressor, 'end');
      finished.catch(() => undefined);
    }
    kept?.push(chunk);
    storedHash.update(chunk);
    if (decompressor !== undefined)
      await Promise.race([new Promise((resolve) => decompressor?.write(chunk, resolve)), finished]);
    if (!sink.write(chunk)) await drained(sink);
    if (sink.destroyed) throw new Error('the engine has stopped reading the archive');
  }
  decompressor?.end();
  await finished;
  sink.end(undefined);
  const stored = { mediaType: layerType(compression), digest: `sha256:${storedHash.digest('hex')}`, size };
  const digest = compression === undefined ? stored.digest : `sha256:${hash.digest('hex')}`;
  return { path, digest, document: kept && Buffer.concat(kept), stored };
}

/** The same bytes, with a first chunk of at least `headBytes` if there are so many. */
async function* withHead(content: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let head: Buffer | undefined = Buffer.alloc(0);
  for await (const chunk of content) {
    const joined: Buffer = head === undefined ? chunk : Buffer.concat([head, chunk]);
    head = head !== undefined && joined.length < headBytes ? joined : undefined;
    if (head === undefined) yield joined;
  }
  if (head !== undefined && head.length > 0) yield head;
}

const decompressors = { gzip: createGunzip, zstd: createZstdDecompress };
type Compression = keyof typeof decompressors | undefined;

function compressionOf(head: Buffer): Compression {
  const magic = head.toString('hex', 0, headBytes);
  return magic.startsWith('1f8b') ? 'gzip' : magic === '28b52ffd' ? 'zstd' : undefined;
}

function drained(sink: ReturnType<Pack['entry']>): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  if (sink.destroyed) resolve();
  const done = (): void => {
    sink.off('drain', done);
    sink.off('close', done);
    resolve();
  };
  sink.on('drain', done);
  sink.on('close', done);
  return promise;
}
