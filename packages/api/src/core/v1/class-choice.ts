import type { ObjectMeta } from '../../meta/v1/object-meta.ts';

/** Marks the default class for claims that name none. */
export const defaultClassAnnotation = 'storageclass.kubernetes.io/is-default-class';
/** Older manifests and charts still use this name. */
const oldDefaultAnnotation = 'storageclass.beta.kubernetes.io/is-default-class';
/** The annotation that selected a class before `storageClassName` existed. */
export const oldClassAnnotation = 'volume.beta.kubernetes.io/storage-class';

interface Described {
  readonly metadata: Pick<ObjectMeta, 'annotations' | 'creationTimestamp' | 'name'>;
}

interface ClaimOrVolume extends Described {
  readonly spec?: { readonly storageClassName?: string } | undefined;
}

/** The class that a claim or volume names. An empty string means no class; undefined means the default class. */
export function namedStorageClass({ metadata, spec }: ClaimOrVolume): string | undefined {
  return metadata.annotations?.[oldClassAnnotation] ?? spec?.storageClassName;
}

export function isMarkedDefault({ metadata: { annotations } }: Described): boolean {
  return annotations?.[defaultClassAnnotation] === 'true' || annotations?.[oldDefaultAnnotation] === 'true';
}

/** If several classes are marked as the default, the newest wins. Ties are broken by name. */
export function defaultAmong<T extends Described>(
  classes: readonly T[],
  isDefault: (each: T) => boolean = isMarkedDefault,
): T | undefined {
  const precedes = ({ metadata: left }: T, { metadata: right }: T): boolean =>
    left.creationTimestamp === right.creationTimestamp
      ? (left.name ?? '') < (right.name ?? '')
      : (left.creationTimestamp ?? '') > (right.creationTimestamp ?? '');
  return classes
    .filter(isDefault)
    .reduce<T | undefined>((best, each) => (best === undefined || precedes(each, best) ? each : best), undefined);
}
