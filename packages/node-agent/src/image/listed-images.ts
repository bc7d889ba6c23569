import type { Readable } from 'node:stream';
import { hasDigest, isNamespaceImage, isOwnerTag, type ListedImage } from '@berth/api';
import type { Engine, ImageRecord } from '../engine/engine.ts';
import type { StoredBlob } from '../engine/layer-blobs.ts';
import { ArchiveError } from './image-archive.ts';
import { type ImageOwner, mayUse } from './image-ownership.ts';

type ImageEngine = Pick<Engine, 'inspectImage' | 'listImages' | 'saveImage'>;
type Viewer = ImageOwner | 'administrator';
/** `bases` gives the images that a registry has let the namespace read. */
type Sender = (ImageOwner & { bases?(): Promise<readonly ImageRecord[]> }) | 'administrator';
type LayerHolder = Pick<ListedImage, 'id' | 'layers' | 'sizeBytes'>;

/** The images that a namespace has loaded onto this node, or all of them for an administrator. */
export async function listedImages(engine: ImageEngine, viewer: Viewer): Promise<readonly ListedImage[]> {
  const items: ListedImage[] = [];
  for (const { id, names, sizeBytes } of await engine.listImages()) {
    const listed = visibleNames(names, viewer);
    if (listed.length === 0) continue;
    // A damaged image must not fail the whole list.
    const { contentId, layers } = (await engine.inspectImage(id).catch(() => undefined)) ?? {};
    items.push(
      ...listed.map((name) => ({ name, id, sizeBytes, ...(contentId && { contentId }), ...(layers && { layers }) })),
    );
  }
  return items;
}

function visibleNames(names: readonly string[], viewer: Viewer): readonly string[] {
  if (viewer === 'administrator') return names.filter((name) => !hasDigest(name) && !isOwnerTag(name));
  return names.filter((name) => isNamespaceImage(viewer.namespace, name) && mayUse({ names }, viewer));
}

/**
 * The images with fitting layers from which an upload may take them: those that are listed for the sender, or else its
 * proven bases. So a digest gives no access to the layer of another.
 */
async function holdersFor(
  engine: ImageEngine,
  sender: Sender,
  fits: (layers: readonly unknown[]) => boolean,
): Promise<readonly LayerHolder[]> {
  const isFitting = ({ layers }: LayerHolder): boolean => layers !== undefined && fits(layers);
  const listed = (await listedImages(engine, sender)).filter(isFitting);
  if (listed.length > 0 || sender === 'administrator') return listed;
  return ((await sender.bases?.()) ?? []).filter(isFitting);
}

function hasAll(wanted: readonly unknown[]): (layers: readonly unknown[]) => boolean {
  return (layers) => new Set(wanted).isSubsetOf(new Set(layers));
}

/** Opens the smallest image with the layers that an upload has left out. `count` can refuse its size by throwing. */
export async function openBaseImage(
  engine: ImageEngine,
  sender: Sender,
  missing: readonly unknown[],
  count?: (bytes: number) => void,
): Promise<Readable> {
  const [base] = (await holdersFor(engine, sender, hasAll(missing))).toSorted(
    (one, other) => one.sizeBytes - other.sizeBytes,
  );
  if (base === undefined)
    throw new ArchiveError(
      'none of your images on this node has the layers that the archive lacks: send the whole archive',
    );
  count?.(base.sizeBytes);
  return await engine.saveImage(base.id);
}

/** Whether an image of the sender begins with these layers. */
export async function hasLayerChain(engine: ImageEngine, sender: Sender, chain: readonly unknown[]): Promise<boolean> {
  return (await holdersFor(engine, sender, (layers) => chain.every((digest, at) => digest === layers[at]))).length > 0;
}

/** The blobs of the layers that an upload has left out, from one image of the sender. `onUse` gets its ID. */
export async function findLayerBlobs(
  engine: ImageEngine,
  sender: Sender,
  missing: readonly unknown[],
  onUse?: (imageId: string) => void,
): Promise<ReadonlyMap<unknown, StoredBlob> | undefined> {
  for (const { id, layers = [] } of await holdersFor(engine, sender, hasAll(missing))) {
    const blobs = (await engine.inspectImage(id))?.layerBlobs;
    if (blobs?.length !== layers.length) continue;
    onUse?.(id);
    return new Map(blobs.map((blob, index) => [layers[index], blob]));
  }
  return undefined;
}

const contentIdLength = 64;

/** Gives another name to the image whose content ID is in the upload. Only the images that are listed for the sender count. */
export async function nameKnownImage(
  engine: ImageEngine & Pick<Engine, 'tagImage'>,
  sender: Viewer,
  upload: AsyncIterable<Buffer>,
  name: string,
): Promise<void> {
  let wanted = '';
  for await (const chunk of upload) {
    wanted += chunk.toString('latin1');
    if (wanted.length > contentIdLength) break;
  }
  const known = (await listedImages(engine, sender)).find(({ contentId }) => contentId === wanted);
  if (known === undefined)
    throw new ArchiveError('none of your images on this node has the content ID in the body: send the whole archive');
  await engine.tagImage(known.name, name);
}
