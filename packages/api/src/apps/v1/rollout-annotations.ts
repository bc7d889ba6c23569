import { annotationChanges, checkAnnotationValues } from '../../annotation/annotation-changes.ts';
import { autoRollbackAnnotation } from '../../annotation/auto-rollback.ts';
import { canaryAnnotation, canaryPreviewAnnotation } from '../../annotation/canary.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import { domainOrderAnnotation, upgradeDomainsAnnotation } from './upgrade-domains.ts';

interface Workload {
  readonly metadata: ObjectMeta;
  readonly spec: { readonly selector?: unknown; readonly strategy?: { readonly type?: string } };
}

/** Validates the rollout annotations of a Deployment, StatefulSet or DaemonSet. */
export function checkRolloutAnnotations(
  kind: string,
  workload: Workload,
  errors: FieldErrorList,
  old?: Workload,
): void {
  const { annotations } = workload.metadata;
  checkAnnotationValues(annotationChanges(kind, annotations, old?.metadata.annotations), 'metadata', errors);
  // An earlier release may have stored a conflict. It must not block other updates.
  const stored = new Set(old === undefined ? [] : conflictsOf(kind, old).map(([, why]) => why));
  for (const [key, why] of conflictsOf(kind, workload))
    if (!stored.has(why)) errors.forbidden(`metadata.annotations[${key}]`, why);
}

function conflictsOf(kind: string, { metadata, spec }: Workload): readonly (readonly [key: string, why: string])[] {
  const { annotations = {} } = metadata;
  const needs = (key: string, other: string) =>
    [key, !(other in annotations), `has no effect without the annotation ${other}`] as const;
  const rules = [
    [canaryAnnotation, kind !== 'Deployment', `needs a Deployment, but this is a ${kind}`],
    [
      canaryAnnotation,
      spec?.strategy?.type === 'Recreate',
      'runs two revisions at once, so spec.strategy.type must be RollingUpdate, not Recreate',
    ],
    [
      canaryAnnotation,
      annotations[autoRollbackAnnotation] === 'false',
      `implies automatic rollback, so ${autoRollbackAnnotation} must not be "false"`,
    ],
    needs(canaryPreviewAnnotation, canaryAnnotation),
    needs(domainOrderAnnotation, upgradeDomainsAnnotation),
  ] as const;
  return rules.flatMap(([key, isBroken, why]) => (isBroken && key in annotations ? [[key, why] as const] : []));
}
