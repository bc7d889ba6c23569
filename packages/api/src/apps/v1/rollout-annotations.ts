import { annotationChanges, checkAnnotationValues } from '../../annotation/annotation-changes.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import type { ObjectMeta } from '../../meta/v1/object-meta.ts';

/** Validates the rollout annotations of a Deployment, StatefulSet or DaemonSet. */
export function checkRolloutAnnotations(metadata: ObjectMeta, errors: FieldErrorList, old?: ObjectMeta): void {
  checkAnnotationValues(annotationChanges('Deployment', metadata.annotations, old?.annotations), 'metadata', errors);
}
