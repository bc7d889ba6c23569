import {
  copySourceOf,
  formatTime,
  isSharedImage,
  type Node,
  resources,
  sameValue,
  sharedImageNamespace,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import {
  imageOrigins,
  imagePlacement,
  imagePlacementInputs,
  imageUserKinds,
  loadedImagesOf,
  usesOfRecords,
} from '@berth/api/images';
import type { AnyObject, Controller, ReconcileKey, View, Write } from './controller.ts';
import { objectKey } from './object-key.ts';
import { remainingDelayMs } from './stored-time.ts';
import { whenChanged } from './watch-filters.ts';

const { loadedImages, namespaces, nodes } = resources;
const { resource } = loadedImages;

/** A record without a copy and a use stays this long after its load, because a restore writes it before the workloads. */
const unusedMs = 3_600_000;

/** Records where the loaded images of a namespace must be, and deletes the records of images that are gone. */
export const loadedImageController: Controller = {
  name: 'loaded-image',
  watches: [
    { resource: nodes.resource, keys: whenChanged(imagePlacementInputs, namespacesWithImages) },
    {
      resource: nodes.resource,
      keys: whenChanged(
        ({ status }: Node) => status?.images,
        (node, view) => sharedImageKeys(node, view, false),
      ),
    },
    ...[loadedImages, namespaces, resources.stackCopies, ...imageUserKinds].map((kind) => ({
      resource: kind.resource,
      whileAny: [loadedImages.resource],
      keys: (object: AnyObject, view: View) => [
        ...namespacesWithImages(object, view),
        ...sharedImageKeys(object, view, kind === resources.pods),
      ],
    })),
  ],
  reconcile(view, namespace, now) {
    const uses = usesOfRecords(namespace, (kind, within) => view.of(kind).list(within));
    const origins = imageOrigins(namespace === sharedImageNamespace ? view.of(nodes).list() : []);
    const owner = view.of(namespaces).get(namespace)?.metadata;
    const namespaceUid = owner?.deletionTimestamp === undefined ? owner?.uid : undefined;
    const writes: Write[] = [];
    const delays: number[] = [];
    for (const image of view.of(loadedImages).list(namespace)) {
      const { copies, metadata, placement: before, spec } = image;
      // Servers of 0.2.0 delete a namespace without these records.
      const use = spec.namespaceUid === namespaceUid ? uses.get(spec.image) : undefined;
      // Once a node has pulled a shared name, the registry decides which image it stands for.
      const isPulled = isSharedImage(spec.image) && origins.get(spec.image) === true;
      if (isPulled || (use === undefined && !copies?.nodes?.length && !copies?.outdatedNodes?.length)) {
        const delayMs = isPulled
          ? 0
          : remainingDelayMs(spec.loadedAtMs ?? parseTime(metadata.creationTimestamp) ?? 0, unusedMs, now);
        if (delayMs === 0) {
          const { resourceVersion, uid } = metadata;
          writes.push({ kind: 'delete', resource, key: objectKey(image), uid, resourceVersion });
          continue;
        }
        delays.push(delayMs);
      }
      const next = imagePlacement(image, view.of(nodes).list(), use);
      const since = before?.state === next.state ? before?.since : formatTime(now.wallMs);
      const object = { ...image, placement: { ...next, since } };
      if (!sameValue(before, object.placement)) writes.push({ kind: 'update', resource, object });
    }
    return { writes, ...(delays.length > 0 && { requeueAfterMs: Math.min(...delays) }) };
  },
};

/** A pod concerns the shared images only if it names one. */
function sharedImageKeys(object: AnyObject, view: View, isPod: boolean): readonly ReconcileKey[] {
  const images = view.of(loadedImages).list(sharedImageNamespace);
  const names = isPod && images.length > 0 ? loadedImagesOf('', object) : undefined;
  return images.some(({ spec }) => names?.includes(spec.image) ?? true) ? [sharedImageNamespace] : [];
}

/** An object outside namespaces concerns all of them. */
function namespacesWithImages({ metadata: { namespace: own } }: AnyObject, view: View): readonly ReconcileKey[] {
  const namespace = copySourceOf(view.of(namespaces).get(own ?? ''))?.namespace ?? own;
  const images = view.of(loadedImages).list(namespace);
  if (images.length === 0) return [];
  return namespace === undefined ? [...new Set(images.map(({ metadata }) => metadata.namespace ?? ''))] : [namespace];
}
