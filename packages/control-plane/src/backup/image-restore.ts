import { isSharedImage, namespaceImage, nodeImages, recordNamespace, resources } from '@berth/api';
import { imageRecordKey, imageSources, type LoadedImage, withImage } from '@berth/api/images';
import { writeImageRecord } from '../images/record-writes.ts';
import type { CatalogEntry, SavedImage } from './backup-catalog.ts';
import type { ContentsRequest } from './backup-contents.ts';
import { missingImageText } from './backup-images.ts';

interface RestorableImage extends SavedImage {
  /** Whether another build has its name now. */
  readonly overwrites: boolean;
}

/** The record with the saved image, which nodes then get from the backup. */
export function restoredImage(
  before: LoadedImage | undefined,
  { namespace, snapshot, spec }: SavedImage,
  { target, uid: backupUid }: Pick<CatalogEntry, 'target' | 'uid'>,
): LoadedImage {
  const image = withImage(before, spec);
  return { ...image, copies: { ...image.copies, backup: { target, backupUid, namespace, snapshot } } };
}

/** The images that the destination lacks, under their names there, and why others are not restored. */
export async function imagesToRestore(
  request: ContentsRequest,
): Promise<{ readonly images: readonly RestorableImage[]; readonly withheld: readonly string[] }> {
  const { authorize, claim, context, into, manifest, namespace, replaces, requester } = request;
  const { cache, world } = context.dependencies;
  const isOwn = (each: { readonly namespace: string }): boolean => claim === undefined && each.namespace === namespace;
  const loading = { ...nodeImages, version: 'v1', subresource: 'load', namespace: into };
  const images: RestorableImage[] = [];
  const withheld = (manifest.missingImages ?? []).filter(isOwn).map(missingImageText);
  for (const saved of (manifest.images ?? []).filter(isOwn)) {
    const isShared = isSharedImage(saved.spec.image);
    const image = isShared ? saved.spec.image : namespaceImage(into, saved.spec.image);
    const namespaceUid = cache.of(resources.namespaces).get(recordNamespace(image))?.metadata.uid ?? '';
    const resource = isShared ? { group: '', version: 'v1', plural: 'nodes', subresource: 'proxy' } : loading;
    const spec = { ...saved.spec, image, namespaceUid, loadedAtMs: Math.floor(world.clock.wallMs()) };
    const present = cache.of(resources.loadedImages).get(imageRecordKey(spec));
    const isSame = present?.spec.contentId === spec.contentId;
    if (isSame && imageSources(present, cache.of(resources.nodes).list()).length > 0) continue;
    if (present !== undefined && !isSame && isShared)
      withheld.push(`image ${image}: another image has this name now, and all namespaces share it`);
    else if (present !== undefined && !isSame && !replaces)
      withheld.push(`image ${image}: another image has this name now; --replace overwrites it`);
    else if ((await authorize(requester, { verb: 'create', path: '', resource })).allowed)
      images.push({ ...saved, spec, overwrites: present !== undefined && !isSame });
    else withheld.push(`image ${image}: you may not create ${isShared ? 'nodes/proxy' : `nodeimages/load in ${into}`}`);
  }
  return { images, withheld };
}

export async function restoreImages(request: ContentsRequest): Promise<object> {
  const { images } = await imagesToRestore(request);
  for (const saved of images)
    await writeImageRecord(request.context.dependencies, imageRecordKey(saved.spec), (before) =>
      restoredImage(before, saved, request.entry),
    );
  return { images: images.map(({ spec }) => spec.image) };
}
