import {
  imageDigestsAnnotation,
  type PinnedRevision,
  pinnedRevisionOf,
  recordedDigests,
  resources,
  runningDigests,
  withDigest,
  withPinnedImages,
} from '@berth/api';
import type { AnyObject, Controller, Plan, ReconcileKey, View } from './controller.ts';
import { objectKey } from './object-key.ts';
import { isDeleting } from './ownership.ts';

const revisionResources: readonly PinnedRevision['resource'][] = ['replicasets.apps', 'controllerrevisions.apps'];

/**
 * Makes all pods of a revision run one digest of each image, where the pod template asks for it. The first digest that a pod reports is recorded on
 * the revision, and added to the images of its pods. A node restarts a container for that only if it runs another digest. Admission adds the digest to
 * pods that are created later.
 */
export const imagePinningController: Controller = {
  name: 'image-pinning',
  watches: [
    { resource: 'pods', keys: (pod) => (pinnedRevisionOf(pod.metadata) === undefined ? [] : [objectKey(pod)]) },
    ...revisionResources.map((resource) => ({ resource, keys: podsOfRevision })),
  ],
  reconcile(view, key): Plan {
    const pod = view.of(resources.pods).get(key);
    const place = pod === undefined || isDeleting(pod) ? undefined : pinnedRevisionOf(pod.metadata);
    const revision = place === undefined ? undefined : view.of(place.resource).get(place.key);
    if (pod === undefined || place === undefined || revision === undefined) return { writes: [] };
    const recorded = recordedDigests(revision.metadata);
    const found = [...runningDigests(pod)].filter(([image]) => !recorded.has(image));
    if (found.length > 0) {
      const digests = JSON.stringify(Object.fromEntries([...recorded, ...found]));
      const annotations = { ...revision.metadata.annotations, [imageDigestsAnnotation]: digests };
      const object = { ...revision, metadata: { ...revision.metadata, annotations } };
      const message = `Pinned ${found.map((entry) => withDigest(...entry)).join(', ')}`;
      const event = { about: revision, type: 'Normal', reason: 'ImagePinned', message } as const;
      return { writes: [{ kind: 'update', resource: place.resource, object, event }] };
    }
    const object = { ...pod, spec: withPinnedImages(pod.spec, recorded) };
    return { writes: object.spec === pod.spec ? [] : [{ kind: 'update', resource: 'pods', object }] };
  },
};

function podsOfRevision(revision: AnyObject, view: View): readonly ReconcileKey[] {
  const { annotations, ownerReferences = [], uid } = revision.metadata;
  if (annotations?.[imageDigestsAnnotation] === undefined) return [];
  // A ReplicaSet owns its pods. A ControllerRevision has the same owner as they do.
  const pods = [uid, ...ownerReferences.map((owner) => owner.uid)].flatMap((owner) =>
    view.of(resources.pods).ownedBy(owner),
  );
  return pods.filter(({ metadata }) => pinnedRevisionOf(metadata)?.key === objectKey(revision)).map(objectKey);
}
