import type { ObjectMeta } from './object-meta.ts';

/** Only the metadata of an object, for clients that request `as=PartialObjectMetadata`. */
export interface PartialObjectMetadata {
  readonly kind?: string;
  readonly apiVersion?: string;
  readonly metadata?: ObjectMeta;
}

export function partialObjectMetadata(metadata: ObjectMeta): PartialObjectMetadata {
  return { kind: 'PartialObjectMetadata', apiVersion: 'meta.k8s.io/v1', metadata };
}
