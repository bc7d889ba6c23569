import type { ObjectMeta } from '../../meta/v1/object-meta.ts';

/** Of the class that claims get which name none. */
export const defaultClassAnnotation = 'storageclass.kubernetes.io/is-default-class';
/** Older manifests and charts still say it so. */
const oldDefaultAnnotation = 'storageclass.beta.kubernetes.io/is-default-class';
/** Where claims and volumes named their class before there was a field for it. */
export const oldClassAnnotation = 'volume.beta.kubernetes.io/storage-class';

interface Described {
  readonly metadata: Pick<ObjectMeta, 'annotations' | 'creationTimestamp' | 'name'>;
}

interface ClaimOrVolume extends Described {
  readonly spec?: { readonly storageClassName?: string } | undefined;
}

/** The class that a claim or volume names. Empty: it asks for none; undefined: it leaves that to the cluster. */
export function namedStorageClass({ metadata, spec }: ClaimOrVolume): string | undefined {
  return metadata.annotations?.[oldClassAnnotation] ?? spec?.storageClassName;
}

export function wantsToBeDefault({ metadata: { annotations } }: Described): boolean {
  return annotations?.[defaultClassAnnotation] === 'true' || annotations?.[oldDefaultAnnotation] === 'true';
}

/** Of several classes that want to be the default, the newest is; of those of one second the first by name. */
export function defaultAmong<T extends Described>(
  classes: readonly T[],
  isDefault: (each: T) => boolean = wantsToBeDefault,
): T | undefined {
  const precedes = ({ metadata: left }: T, { metadata: right }: T): boolean =>
    left.creationTimestamp === right.creationTimestamp
      ? (left.name ?? '') < (right.name ?? '')
      : (left.creationTimestamp ?? '') > (right.creationTimestamp ?? '');
  return classes
    .filter(isDefault)
    .reduce<T | undefined>((best, each) => (best === undefined || precedes(each, best) ? each : best), undefined);
}
