import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { pack } from 'tar-stream';
import { purposeLabel } from './docker-images.ts';
import type { Engine, ImageContent } from './engine.ts';
import { isUnreachable } from './engine-error.ts';

export interface ImageFile {
  /** Relative to the root. The name of a directory ends with a slash. */
  readonly name: string;
  readonly mode: number;
  readonly content?: Uint8Array | string;
}

/** An image of one layer that Berth builds from local files. */
export interface BuiltImage extends ImageContent {
  readonly reference: string;
  readonly architecture: string;
  /** Further fields of the OCI image configuration. */
  readonly config?: { readonly User: string; readonly ExposedPorts: Readonly<Record<string, object>> };
  /** Called only if the engine lacks the image. */
  files(): Promise<readonly ImageFile[]>;
}

/** After this many failed loads, the last error is thrown. */
const loadsMax = 3;
const epoch = new Date(0);

/**
 * Loads the image unless the engine has one of that name. Processes that share an engine may call this at once: their
 * archives have the same digest, so none replaces the image of another, as an import would.
 */
export async function ensureBuiltImage(
  engine: Pick<Engine, 'inspectImage' | 'loadImages'>,
  image: BuiltImage,
): Promise<void> {
  const failures: unknown[] = [];
  // The containerd image store fails a load if another one has created the tag meanwhile.
  while ((await engine.inspectImage(image.reference)) === undefined) {
    if (failures.length === loadsMax) throw failures.at(-1);
    const archive = await archiveOf(image);
    try {
      return await engine.loadImages(archive);
    } catch (error) {
      if (isUnreachable(error)) throw error;
      failures.push(error);
    } finally {
      archive.destroy();
    }
  }
}

/** The format of `docker save`, which both image stores read. */
async function archiveOf(image: BuiltImage): Promise<Readable> {
  const layer: Uint8Array[] = await tarOf(await image.files()).toArray();
  const hash = createHash('sha256');
  for (const chunk of layer) hash.update(chunk);
  const config = {
    architecture: image.architecture,
    os: 'linux',
    created: epoch,
    config: { ...image.config, Entrypoint: image.entrypoint, Labels: { [purposeLabel]: image.purpose } },
    rootfs: { type: 'layers', diff_ids: [`sha256:${hash.digest('hex')}`] },
    history: [{ created: epoch }],
  };
  const manifest = [{ Config: 'config.json', RepoTags: [image.reference], Layers: ['layer.tar'] }];
  return tarOf([
    { name: 'manifest.json', mode: 0o644, content: JSON.stringify(manifest) },
    { name: 'config.json', mode: 0o644, content: JSON.stringify(config) },
    { name: 'layer.tar', mode: 0o644, content: Buffer.concat(layer) },
  ]);
}

function tarOf(files: readonly ImageFile[]): Readable {
  const archive = pack();
  for (const { name, mode, content = '' } of files) {
    const bytes = Buffer.isBuffer(content) ? content : Buffer.from(content);
    archive.entry({ name, mode, mtime: epoch, type: name.endsWith('/') ? 'directory' : 'file' }, bytes);
  }
  archive.finalize();
  return Readable.from(archive as AsyncIterable<Uint8Array>);
}
