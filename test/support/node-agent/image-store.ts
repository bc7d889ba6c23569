import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { realWorld } from '@berth/world';
import { extract, pack } from 'tar-stream';
import type { ImageRecord } from '../../../packages/node-agent/src/engine/engine.ts';
import { FakeEngine } from '../../../packages/node-agent/src/engine/fake-engine.ts';

export const digestOf = (content: string | Buffer): string =>
  `sha256:${createHash('sha256').update(content).digest('hex')}`;

/** By name: the content of a file, or the target of a symbolic link. */
export type ArchiveFiles = Readonly<Record<string, string | Buffer | { readonly link: string }>>;

export function archiveOf(files: ArchiveFiles): Promise<Buffer> {
  const archive = pack();
  for (const [name, content] of Object.entries(files)) {
    if (typeof content === 'object' && 'link' in content)
      archive.entry({ name, type: 'symlink', linkname: content.link });
    else archive.entry({ name }, content);
  }
  archive.finalize();
  return buffer(Readable.from(archive));
}

/** What `docker save` writes for an image of one layer. */
export function savedImage(layer: string, ...RepoTags: readonly string[]): ArchiveFiles {
  return {
    'a/layer.tar': layer,
    'config.json': JSON.stringify({ rootfs: { diff_ids: [digestOf(layer)] } }),
    'manifest.json': JSON.stringify([{ Config: 'config.json', Layers: ['a/layer.tar'], RepoTags }]),
  };
}

/** Keeps images as Docker does: by id, under several names, and found by a prefix of the id too. */
export class ImageStore extends FakeEngine {
  /** The id that each name has. */
  readonly names: Map<string, string> = new Map();
  /** The names of the files of the last archive. */
  files: readonly string[] = [];
  /** Of each image. */
  sizeBytes = 1;
  /** By id: the archive of an imported image. */
  readonly #imported = new Map<string, Buffer>();

  /** By id: the archive of a loaded image. */
  readonly archives: Map<string, Buffer> = new Map();

  /** By id. */
  readonly #layers = new Map<string, readonly string[]>();

  constructor() {
    super({ world: realWorld });
  }

  override async loadImages(archive: Readable): Promise<void> {
    const entries = extract();
    const bytes = await buffer(archive);
    entries.end(bytes);
    const files = new Map<string, string>();
    for await (const entry of entries) {
      const content = await buffer(entry as AsyncIterable<Buffer>);
      files.set(entry.header.name, String(content.toString('hex', 0, 2) === '1f8b' ? gunzipSync(content) : content));
    }
    this.files = [...files.keys()];
    for (const { Config, Layers = [], RepoTags } of JSON.parse(files.get('manifest.json') ?? '') as {
      Config: string;
      Layers?: string[];
      RepoTags: string[];
    }[])
      for (const name of RepoTags) {
        const id = digestOf(files.get(Config) ?? '');
        this.names.set(name, id);
        this.archives.set(id, bytes);
        this.#layers.set(
          id,
          Layers.map((path) => digestOf(files.get(path) ?? '')),
        );
      }
  }

  override async saveImage(imageId: string): Promise<Readable> {
    return Readable.from([this.archives.get(imageId)]);
  }

  override async importImage(archive: Uint8Array | Readable, name: string): Promise<void> {
    const bytes = archive instanceof Readable ? await buffer(archive) : Buffer.from(archive);
    this.#imported.set(digestOf(bytes), bytes);
    this.names.set(name, digestOf(bytes));
  }

  override async imageFiles(name = ''): Promise<AsyncIterable<Uint8Array>> {
    return Readable.from([this.#imported.get(this.names.get(name) ?? '')]);
  }

  override async tagImage(reference: string, name: string): Promise<void> {
    this.names.set(name, this.names.get(reference) ?? '');
  }

  override async listImages(): Promise<readonly ImageRecord[]> {
    const byId = Map.groupBy(this.names.keys(), (name) => this.names.get(name) ?? '');
    return [...byId].map(([id, names]) => ({ id, names, sizeBytes: this.sizeBytes, user: '' }));
  }

  override async inspectImage(reference: string): Promise<ImageRecord | undefined> {
    const name = reference.replace(/^default\.example\//, '');
    const found = (await this.listImages()).find(
      ({ id, names }) =>
        [id, ...names].includes(name) || names.includes(`${name}:latest`) || id.startsWith(`sha256:${name}`),
    );
    const layers = this.#layers.get(found?.id ?? '');
    return found && { ...found, ...(layers && { layers }), contentId: found.id.replace('sha256:', '') };
  }

  override async removeImage(imageId: string): Promise<'removed'> {
    for (const [name, id] of this.names) if (id === imageId) this.names.delete(name);
    return 'removed';
  }
}
