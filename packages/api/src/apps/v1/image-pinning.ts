import type { Container } from '../../core/v1/container.ts';
import { hasDigest, parseImage, withDigest } from '../../core/v1/image-reference.ts';
import type { Pod } from '../../core/v1/pod.ts';
import type { ObjectMeta } from '../../meta/v1/object-meta.ts';

/** On a pod template, `"true"`: all pods of one revision run the digests that the first of them ran. */
const pinAnnotation = 'berth.dev/pin-image-digests';
/** On the ReplicaSet or ControllerRevision: a JSON object of image references and their digests. */
export const imageDigestsAnnotation = 'berth.dev/image-digests';

const digestShape = /^sha(?:256:[0-9a-f]{64}|512:[0-9a-f]{128})$/;

/** The object that holds the digests of a pod's revision. */
export interface PinnedRevision {
  readonly resource: 'replicasets.apps' | 'controllerrevisions.apps';
  /** `namespace/name`. */
  readonly key: string;
}

/** Undefined unless the pod asks for pinned digests and belongs to a ReplicaSet, StatefulSet or DaemonSet. */
export function pinnedRevisionOf({
  annotations,
  labels,
  namespace,
  ownerReferences,
}: ObjectMeta): PinnedRevision | undefined {
  if (annotations?.[pinAnnotation] !== 'true') return undefined;
  const owner = ownerReferences?.find(({ controller }) => controller === true);
  const revision = labels?.['controller-revision-hash'];
  if (owner?.kind === 'ReplicaSet') return { resource: 'replicasets.apps', key: `${namespace}/${owner.name}` };
  if (owner?.kind !== 'StatefulSet' && owner?.kind !== 'DaemonSet') return undefined;
  const name = owner.kind === 'DaemonSet' ? `${owner.name}-${revision}` : revision;
  return { resource: 'controllerrevisions.apps', key: `${namespace}/${name}` };
}

/** Returns the digests by image reference. Invalid entries are skipped. */
export function recordedDigests({ annotations }: ObjectMeta): ReadonlyMap<string, string> {
  try {
    const entries = Object.entries(JSON.parse(annotations?.[imageDigestsAnnotation] ?? '{}') as object);
    return new Map(
      entries.filter(([image, digest]) => !hasDigest(image) && typeof digest === 'string' && digestShape.test(digest)),
    );
  } catch {
    return new Map();
  }
}

/** The registry digests that a pod's containers run, by image reference. Images that are given by digest already are left out. */
export function runningDigests({ spec, status }: Pod): ReadonlyMap<string, string> {
  const statuses = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  const found = [...(spec.initContainers ?? []), ...spec.containers].flatMap(({ image = '', name }) => {
    const { digest = '' } = parseImage(statuses.find((each) => each.name === name)?.imageID ?? '');
    return digestShape.test(digest) && !hasDigest(image) ? [[image, digest] as const] : [];
  });
  return new Map(found);
}

/** The specification with `@DIGEST` after each image that has one; the same object when there is none. */
export function withPinnedImages(spec: Pod['spec'], digests: ReadonlyMap<string, string>): Pod['spec'] {
  const { containers, initContainers } = spec;
  const isPinned = ({ image = '' }: Container): boolean => digests.has(image);
  if (![...(initContainers ?? []), ...containers].some(isPinned)) return spec;
  const pin = (container: Container): Container =>
    isPinned(container)
      ? { ...container, image: withDigest(container.image ?? '', digests.get(container.image ?? '')) }
      : container;
  return {
    ...spec,
    containers: containers.map(pin),
    ...(initContainers === undefined ? {} : { initContainers: initContainers.map(pin) }),
  };
}
