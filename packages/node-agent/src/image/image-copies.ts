import { addAbortSignal, type Readable } from 'node:stream';
import { hasDigest, isSameRepository, ownerTagPrefix } from '@berth/api';
import type { Engine, ImageRecord } from '../engine/engine.ts';
import type { VolumeSpace } from '../volume/space/volume-space.ts';
import { ArchiveError, confinedArchive, type LayerSources } from './image-archive.ts';
import { findImageFor, type ImageOwner } from './image-ownership.ts';
import type { RecordedImages } from './recorded-images.ts';
import { savedWithout } from './upper-layers.ts';

export interface ImageCopyOptions {
  readonly engine: Pick<Engine, 'inspectImage' | 'loadImages' | 'removeImage' | 'saveImage' | 'tagImage'>;
  readonly architecture: string;
  readonly recorded: Pick<RecordedImages, 'entryOf' | 'refresh' | 'trackLoad'>;
  /** The owner of the free space where the engine stores images. */
  readonly space: Pick<VolumeSpace, 'write'>;
}

interface ImageCopy {
  readonly name: string;
  readonly contentId: string;
  readonly sizeBytes: number;
  readonly owner: ImageOwner;
  /** The number of the lowest layers that the archive lacks. */
  readonly omitted?: number;
}

export async function copiedImage(
  { engine }: ImageCopyOptions,
  { contentId, name, owner }: ImageCopy,
): Promise<ImageRecord> {
  const image = await findImageFor(engine, name, owner);
  if (image?.contentId !== contentId) throw new ArchiveError('the source no longer has the image');
  return image;
}

export async function sendCopy(options: ImageCopyOptions, copy: ImageCopy): Promise<Readable> {
  const image = await copiedImage(options, copy);
  return copy.omitted ? savedWithout(options.engine, image, copy.omitted) : await options.engine.saveImage(image.id);
}

/** Stores the image with only an owner tag, and gives it its name once the engine has confirmed the recorded ID. */
export async function receiveCopy(
  { architecture, engine, recorded, space }: ImageCopyOptions,
  { contentId, name, owner, sizeBytes }: ImageCopy,
  upload: AsyncIterable<Buffer>,
  signal: AbortSignal,
  sources: LayerSources = {},
): Promise<void> {
  const tag = `${ownerTagPrefix(owner.namespace, owner.uid)}-${contentId.slice(0, 12)}`;
  const before = await engine.inspectImage(name);
  // The engine keeps the archive until it has unpacked the layers.
  await space.write({ title: 'the image', bytes: 2 * sizeBytes, signal }, (grant) =>
    storeArchive(
      addAbortSignal(grant.signal, confinedArchive(upload, { architecture, name: tag, ...sources })),
      (archive) => engine.loadImages(archive),
    ),
  );
  const image = await engine.inspectImage(tag);
  if (image?.contentId !== contentId) {
    if (image?.names.every((each) => each === tag || (hasDigest(each) && isSameRepository(each, tag))))
      await engine.removeImage(image.id);
    throw new ArchiveError(`the copy has the content ID ${image?.contentId}, expected ${contentId}`);
  }
  const present = await engine.inspectImage(name);
  if (recorded.entryOf(name)?.contentId !== contentId || ![before?.id, image.id].includes(present?.id))
    throw new ArchiveError('another image was loaded under its name during the copy');
  await engine.tagImage(tag, name);
}

/** The engine only sees a truncated archive, so the archive's own error is preferred. */
export async function storeArchive(archive: Readable, store: (archive: Readable) => Promise<void>): Promise<void> {
  archive.on('error', () => undefined);
  try {
    await store(archive);
  } catch (error) {
    throw archive.errored ?? error;
  } finally {
    archive.destroy();
  }
}
