import type { ObjectMeta, Pod, Stored } from '@berth/api';

/** On a pod that replaces a lost pod: the name of the lost pod. */
const replacesAnnotation = 'berth.dev/replaces';

export function replacedPod({ metadata }: { readonly metadata: ObjectMeta }): string | undefined {
  return metadata.annotations?.[replacesAnnotation];
}

/** The names of lost pods that have no active replacement yet, in order. */
export function unreplaced(lost: readonly Stored<Pod>[], active: readonly Stored<Pod>[]): readonly string[] {
  const replaced = new Set(active.map(replacedPod));
  return lost.map(({ metadata }) => metadata.name).filter((name) => !replaced.has(name));
}

export function markReplacement(metadata: ObjectMeta, original: string | undefined): ObjectMeta {
  if (original === undefined) return metadata;
  return { ...metadata, annotations: { ...metadata.annotations, [replacesAnnotation]: original } };
}
