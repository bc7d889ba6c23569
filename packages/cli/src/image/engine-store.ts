// Reads layers from the engine's own files, through a container that mounts them read-only and never starts. That needs
// only the engine's API. The layout of these files is not a documented one, so the caller checks each layer's digest.
import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { createGunzip, createGzip } from 'node:zlib';
import type { EngineApi } from './engine-api.ts';
import { type ArchiveEntry, chunkBytes, temporaryFile } from './layer-files.ts';
import type { LocalImage } from './local-images.ts';
import { storeEntries } from './partial-archive.ts';

/** Its value is the port of the command that has created the container. */
export const readerLabel = 'berth.dev/transfer-port';
const mountPoint = 'berth-layers';
/** Those of containerd as a service and in Docker Desktop. The engine does not tell which one it uses. */
const containerdRoots = ['/var/lib/containerd', '/var/lib/desktop-containerd/daemon'];

export interface StoreRequest {
  readonly engine: EngineApi;
  readonly image: LocalImage;
  readonly platform: string;
  /** The engine's data directory. */
  readonly root: string;
  readonly port: string;
  /** The positions of the wanted layers. */
  readonly positions: readonly number[];
  readonly signal: AbortSignal;
  /** Gets the content of each wanted layer, which may be compressed. */
  keep(blob: AsyncIterable<Buffer>): Promise<void>;
  /** Gets work that the caller need not wait for. */
  defer(work: Promise<unknown>): void;
}

export interface OverlayDirectories {
  readonly UpperDir?: string;
  readonly LowerDir?: string;
}

/** Gives the entries of a path below the mount point, by their names from the last part of that path on. */
type ReadPath = (path: string) => Promise<ReadonlyMap<string, ArchiveEntry>>;

/** `mounts` are the engine's paths, by their names below the mount point. */
async function withMounts(
  { defer, engine, image, platform, port, signal }: StoreRequest,
  mounts: readonly (readonly [name: string, source: string])[],
  use: (read: ReadPath) => Promise<void>,
): Promise<void> {
  const Mounts = mounts.map(([name, Source]) => ({
    ...{ Type: 'bind', Source, Target: `/${mountPoint}/${name}`, ReadOnly: true },
  }));
  const body = {
    ...{ Image: image.id, Entrypoint: ['/none'], Labels: { [readerLabel]: port } },
    HostConfig: { Mounts, NetworkMode: 'none' },
  };
  const { Id } = await engine.json<{ Id: string }>(`/containers/create?platform=${platform}`, { method: 'POST', body });
  await using files = new AsyncDisposableStack();
  files.defer(() => defer(removeReader(engine, Id)));
  await use(async (path) => {
    const archive = await engine.open(`/containers/${Id}/archive?path=/${posix.join(mountPoint, path)}`, { signal });
    const entries = await storeEntries(archive, files.use(await temporaryFile()));
    return new Map(entries.map((entry) => [entry.header.name, entry]));
  });
}

export async function removeReader(engine: EngineApi, id: string): Promise<void> {
  await engine.json(`/containers/${id}?v=1`, { method: 'DELETE' }).catch(() => undefined);
}

/** Docker's older image store keeps a layer unpacked, beside a record of its archive without the contents of the files. */
export async function readOverlayLayers(
  request: StoreRequest,
  { LowerDir, UpperDir }: OverlayDirectories,
): Promise<void> {
  const { image, keep, positions, root } = request;
  if (UpperDir === undefined) throw new Error('its storage driver is not overlay2');
  const directories = [UpperDir, ...(LowerDir?.split(':') ?? [])].reverse();
  const mounts = positions.flatMap((at) => {
    const record = `${root}/image/overlay2/layerdb/${chainId(image.layers.slice(0, at + 1)).replace(':', '/')}`;
    return [[`${at}/files`, directories[at] ?? ''] as const, [`${at}/record`, record] as const];
  });
  await withMounts(request, mounts, async (read) => {
    const entries = await read('');
    for (const at of positions) {
      const archive = Readable.from(reassembled((path) => contentAt(entries, posix.join(mountPoint, `${at}`, path))));
      await keep(archive.compose(createGzip({ chunkSize: chunkBytes })));
    }
  });
}

function chainId(layers: readonly string[]): string {
  return layers.reduce((chain, layer) => `sha256:${createHash('sha256').update(`${chain} ${layer}`).digest('hex')}`);
}

function contentAt(entries: ReadonlyMap<string, ArchiveEntry>, path: string): Readable {
  const named = entries.get(path);
  const entry = named?.header.type === 'link' ? entries.get(named.header.linkname ?? '') : named;
  if (entry === undefined) throw new Error(`it has no file ${path}`);
  return Readable.from(entry.content());
}

/** A line of the record, in the format of tar-split: either bytes of the archive, or a file whose content belongs there. */
type RecordLine = { readonly type: 2; readonly payload: string | null } | { type: 1; name?: string; size?: number };

async function* reassembled(open: (path: string) => Readable): AsyncGenerator<Buffer> {
  const input = open('record/tar-split.json.gz').compose(createGunzip());
  for await (const text of createInterface({ input })) {
    const line = JSON.parse(text) as RecordLine;
    if (line.type === 2) yield Buffer.from(line.payload ?? '', 'base64');
    else if (line.size) yield* open(`files/${line.name}`);
  }
}

interface Manifest {
  readonly digest: string;
  readonly platform?: { readonly architecture?: string };
  readonly manifests?: readonly Manifest[];
  readonly layers?: readonly { readonly digest: string }[];
}

/** The containerd image store keeps each blob as a file. The ID of an image is the digest of its manifest or index. */
export async function readContainerdLayers(request: StoreRequest): Promise<void> {
  const { image, keep, positions, root, signal } = request;
  const readBlobs = async (read: ReadPath): Promise<void> => {
    const open = async (digest: string) =>
      contentAt(await read(`blobs/${digest.replace(':', '/')}`), digest.replace(/^\w+:/, ''));
    let manifest = (await json(await open(image.id))) as Manifest;
    const own = manifest.manifests?.find(({ platform }) => platform?.architecture === image.architecture);
    if (own !== undefined) manifest = (await json(await open(own.digest))) as Manifest;
    for (const at of positions) await keep(await open(manifest.layers?.[at]?.digest ?? 'sha256:none'));
  };
  let failure: unknown;
  for (const directory of [`${root}/containerd/daemon`, ...containerdRoots])
    try {
      return await withMounts(request, [['blobs', `${directory}/io.containerd.content.v1.content/blobs`]], readBlobs);
    } catch (error) {
      signal.throwIfAborted();
      failure ??= error;
    }
  throw failure;
}
