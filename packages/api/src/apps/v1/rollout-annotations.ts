import { annotationChanges, checkAnnotationValues } from '../../annotation/annotation-changes.ts';
import type { FaultList } from '../../errors/fault-list.ts';
import type { ObjectMeta } from '../../meta/v1/object-meta.ts';

/** Validates the rollout annotations of a Deployment, StatefulSet or DaemonSet. */
export function checkRolloutAnnotations(metadata: ObjectMeta, errors: FaultList, old?: ObjectMeta): void {
  checkAnnotationValues(annotationChanges('Deployment', metadata.annotations, old?.annotations), 'metadata', errors);
}
