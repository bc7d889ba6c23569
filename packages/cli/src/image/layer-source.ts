// Docker exports only whole images, but it pushes single layers. So the command receives a push, or else reads the
// engine's files.
import { createInterface } from 'node:readline';
import { parseImage, withDefaultTag } from '@berth/api';
import { isFreePort } from '../machine/server-probe.ts';
import { EngineApi } from './engine-api.ts';
import {
  type OverlayDirectories,
  readContainerdLayers,
  readerLabel,
  readOverlayLayers,
  removeReader,
} from './engine-store.ts';
import { type ArchiveEntry, archiveOf, type LayerFile, type PartialArchive, storeLayer } from './layer-files.ts';
import { type LocalImage, shortId } from './local-images.ts';
import { type PushHandler, PushReceiver } from './push-receiver.ts';

/** An engine that has not connected by then is taken for one that cannot. The time runs during the build. */
const loginTimeoutMs = 2_000;
/** The older image store compresses what it pushes. A larger part of the image is read from its files. */
const compressedMax = { share: 0.2, bytesAtLeast: 20e6 };
const repository = 'berth-transfer';

interface Inspection {
  readonly Architecture?: string;
  readonly Variant?: string;
  readonly Os?: string;
  readonly Author?: string;
  readonly Created?: string;
  readonly Config?: object;
  readonly GraphDriver?: { readonly Data?: OverlayDirectories | null } | null;
}

interface Connection {
  readonly receiver: PushReceiver;
  /** The engine's data directory. */
  readonly root: string;
  readonly isContainerd: boolean;
}

interface PushEvents extends Partial<Pick<PushHandler, 'onManifest'>>, Pick<PushHandler, 'wants'> {
  /** The push is cancelled as soon as this is true. */
  isDone?(): boolean;
  onSize?(shortLayerId: string, bytes: number): void;
}

/** Reads the upper layers of images from this machine's engine. Its archives can be opened until it is disposed. */
export class LayerSource implements AsyncDisposable {
  readonly #parts = new AsyncDisposableStack();
  readonly engine: EngineApi = this.#parts.use(new EngineApi());
  readonly #closed = new AbortController();
  /** By the digests of their content. */
  readonly #files = new Map<string, LayerFile>();
  readonly #connection = this.#connect();
  readonly #cleanups: Promise<unknown>[] = [
    this.#connection.then(() => this.#removeLeftovers()).catch(() => undefined),
  ];
  /** Pushes run one at a time. */
  #last: Promise<unknown> = Promise.resolve();

  /** An archive without this number of the lowest layers. It rejects if only an export can provide the others. */
  without(image: LocalImage, omitted: number): Promise<PartialArchive> {
    const archive = this.#last.then(() => this.#archive(image, omitted));
    this.#last = archive.catch(() => undefined);
    return archive;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed.abort();
    await this.#last;
    await Promise.all(this.#cleanups);
    await Promise.all(this.#files.values().map((file) => file[Symbol.asyncDispose]()));
    await this.#parts.disposeAsync();
  }

  /** A login shows that the engine reaches this process, and no other program, before an image leaves it. */
  async #connect(): Promise<Connection> {
    const receiver = this.#parts.use(await PushReceiver.open());
    const { signal } = this.#closed;
    const info = await this.engine.json<{ readonly DriverStatus?: unknown; readonly DockerRootDir: string }>('/info', {
      signal,
    });
    const limit = AbortSignal.any([signal, AbortSignal.timeout(loginTimeoutMs)]);
    await this.engine.json('/auth', { method: 'POST', body: receiver.login, signal: limit }).catch(() => undefined);
    const isContainerd = String(info.DriverStatus).includes('io.containerd.snapshotter');
    return { receiver, isContainerd, root: info.DockerRootDir };
  }

  /** An interrupted command leaves its tag or container behind. A command that still runs listens on the port in them. */
  async #removeLeftovers(): Promise<void> {
    const list = <T>(path: string, filters: object) =>
      this.engine.json<readonly T[]>(`${path}filters=${encodeURIComponent(JSON.stringify(filters))}`, {
        signal: this.#closed.signal,
      });
    const readers = await list<{ readonly Id: string; readonly Labels: Readonly<Record<string, string>> }>(
      '/containers/json?all=1&',
      { label: { [readerLabel]: true } },
    );
    for (const { Id, Labels } of readers)
      if (await isFreePort('127.0.0.1', Number(Labels[readerLabel]))) await removeReader(this.engine, Id);
    const images = await list<{ readonly RepoTags?: readonly string[] | null }>('/images/json?', {
      reference: { [`127.0.0.1:*/${repository}`]: true },
    });
    for (const tag of images.flatMap(({ RepoTags }) => RepoTags ?? [])) {
      const parts = parseImage(tag);
      const [, port] = (parts.repository === repository && /^127\.0\.0\.1:(\d+)$/.exec(parts.registry ?? '')) || [];
      if (port !== undefined && (await isFreePort('127.0.0.1', Number(port)))) await this.#untag(tag);
    }
  }

  async #untag(tag: string): Promise<void> {
    await this.engine.json(`/images/${tag}?noprune=1`, { method: 'DELETE' }).catch(() => undefined);
  }

  async #archive(image: LocalImage, omitted: number): Promise<PartialArchive> {
    const connection = await this.#connection;
    const found = await this.engine.json<Inspection>(`/images/${image.id}/json`, { signal: this.#closed.signal });
    const upper = [...new Set(image.layers.slice(omitted))];
    const missing = (): readonly string[] => upper.filter((digest) => !this.#files.has(digest));
    if (connection.receiver.isReached && missing().length > 0) {
      const name = `${connection.receiver.login.serveraddress}/${repository}`;
      try {
        await this.engine.json(`/images/${image.id}/tag?repo=${name}&tag=latest`, { method: 'POST' });
        await this.#receive(connection, image, missing);
      } catch {
        // The engine's files may still provide the layers.
      } finally {
        await this.#untag(withDefaultTag(name));
      }
    }
    if (missing().length > 0)
      await this.#readStore(connection, image, found, missing()).catch((cause: Error) => {
        const push = connection.receiver.isReached ? 'has not pushed them' : 'cannot reach this command';
        throw new Error(`the engine ${push}, and its files cannot be read: ${cause.message.trim()}`, { cause });
      });
    const files = upper.flatMap((digest) => this.#files.get(digest) ?? []);
    return archiveOf(entriesOf(image, found, files, omitted));
  }

  async #readStore(connection: Connection, image: LocalImage, found: Inspection, wanted: readonly string[]) {
    const request = {
      ...{ engine: this.engine, image, root: connection.root, signal: this.#closed.signal },
      platform: [found.Os, found.Architecture, found.Variant].filter(Boolean).join('/'),
      port: connection.receiver.login.serveraddress.replace(/.*:/, ''),
      positions: wanted.map((digest) => image.layers.lastIndexOf(digest)),
      keep: async (blob: AsyncIterable<Buffer>) => this.#keep(await storeLayer(blob), wanted),
      defer: (work: Promise<unknown>) => void this.#cleanups.push(work),
    };
    if (connection.isContainerd) await readContainerdLayers(request);
    else await readOverlayLayers(request, found.GraphDriver?.Data ?? {});
    if (!wanted.every((digest) => this.#files.has(digest)))
      throw new Error('they do not have the digests of the layers');
  }

  /** A blob counts only if it has the content of a wanted layer. */
  #keep(file: LayerFile, wanted: readonly string[]): void {
    if (wanted.includes(file.digest) && !this.#files.has(file.digest)) this.#files.set(file.digest, file);
    else void file[Symbol.asyncDispose]();
  }

  async #receive({ isContainerd, receiver }: Connection, image: LocalImage, missing: () => readonly string[]) {
    const wanted = missing();
    const isDone = (): boolean => missing().length === 0;
    if (isContainerd) {
      // This store asks for blobs by their compressed digests. A push that uploads nothing yields their order.
      const blobs = new Set<string>();
      const onManifest = (manifest: Buffer): void => {
        const { layers = [] } = JSON.parse(String(manifest)) as { readonly layers?: readonly { digest: string }[] };
        if (layers.length !== image.layers.length) return;
        for (const [at, { digest }] of layers.entries()) if (wanted.includes(image.layers[at] ?? '')) blobs.add(digest);
      };
      await this.#push(receiver, wanted, { wants: () => false, onManifest });
      if (blobs.size > 0) await this.#push(receiver, wanted, { wants: (digest) => blobs.has(digest), isDone });
      return;
    }
    // The older store pushes the highest layers first, so the others need no answer.
    const sizes = new Map<string, number>();
    const bytesMax = Math.max(compressedMax.bytesAtLeast, compressedMax.share * image.sizeBytes);
    await this.#push(receiver, wanted, {
      wants: () => true,
      onSize: (id, bytes) => void (wanted.map(shortId).includes(id) && sizes.set(id, bytes)),
      isDone: () => isDone() || sizes.values().reduce((sum, bytes) => sum + bytes, 0) > bytesMax,
    });
  }

  async #push(receiver: PushReceiver, wanted: readonly string[], events: PushEvents): Promise<void> {
    const { isDone, onManifest = () => undefined, onSize, wants } = events;
    const ended = new AbortController();
    using _accepted = receiver.accept({
      wants,
      onManifest,
      onError: (error) => ended.abort(error),
      onBlob: (file) => {
        this.#keep(file, ended.signal.aborted ? [] : wanted);
        if (isDone?.()) ended.abort();
      },
    });
    const { login } = receiver;
    const signal = AbortSignal.any([ended.signal, this.#closed.signal]);
    // The engine expects the padding.
    const auth = Buffer.from(JSON.stringify(login)).toString('base64').replaceAll('+', '-').replaceAll('/', '_');
    try {
      const path = `/images/${login.serveraddress}/${repository}/push?tag=latest`;
      const input = await this.engine.open(path, { method: 'POST', headers: { 'x-registry-auth': auth }, signal });
      for await (const line of createInterface({ input, signal })) {
        const { id = '', progressDetail } = JSON.parse(line) as { id?: string; progressDetail?: { total?: number } };
        onSize?.(id, progressDetail?.total ?? 0);
        if (isDone?.()) ended.abort();
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      ended.abort();
    }
  }
}

/** A push sends the configuration last, so it is written from the inspection. It then lacks only the build history. */
function entriesOf(
  { layers }: LocalImage,
  { Architecture, Author, Config, Created, Os, Variant }: Inspection,
  files: readonly LayerFile[],
  omitted: number,
): readonly ArchiveEntry[] {
  const pathOf = (digest: string): string => `blobs/${digest.replace(':', '/')}`;
  const configuration = {
    ...{ architecture: Architecture, variant: Variant || undefined, os: Os },
    ...{ author: Author || undefined, created: Created || undefined, config: Config },
    rootfs: { type: 'layers', diff_ids: layers },
  };
  const Layers = layers.map((digest, at) => (at < omitted ? `omitted/${at}` : pathOf(digest)));
  const documents = Object.entries({
    'config.json': configuration,
    'manifest.json': [{ Config: 'config.json', Layers }],
  });
  return [
    ...files.map(
      ({ content, digest, sizeBytes: size }): ArchiveEntry => ({
        header: { type: 'file', name: pathOf(digest), size },
        content,
      }),
    ),
    ...documents.map(([name, value]): ArchiveEntry => {
      const bytes = Buffer.from(JSON.stringify(value));
      return { header: { type: 'file', name, size: bytes.length }, content: () => [bytes] };
    }),
  ];
}
