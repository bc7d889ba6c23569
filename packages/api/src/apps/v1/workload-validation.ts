import type { PodSpec } from '../../core/v1/pod-spec.ts';
import type { PodTemplateSpec } from '../../core/v1/pod-template.ts';
import { checkTemplate, checkTemplateLabels } from '../../core/v1/template-validation.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { isValidSelector, type LabelSelector } from '../../meta/v1/label-selector.ts';
import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import { percentOf } from '../../quantity/int-or-string.ts';
import { labelSelectorTerms } from '../../selector/label-selector-match.ts';
import type { DaemonSetSpec, DaemonSetUpdateStrategy } from './daemon-set.ts';
import type { DeploymentSpec, DeploymentStrategy } from './deployment-spec.ts';
import type { ReplicaSetSpec } from './replica-set.ts';
import type { StatefulSetSpec, StatefulSetUpdateStrategy } from './stateful-set-spec.ts';

export function checkReplicaSetSpec({ selector, template }: ReplicaSetSpec, errors: FieldErrorList): void {
  checkSelector(selector, template, errors);
  checkTemplate(template, errors);
}

export function checkDeploymentSpec(spec: DeploymentSpec, errors: FieldErrorList): void {
  checkSelector(spec.selector, spec.template, errors);
  checkTemplate(spec.template, errors);
  const { progressDeadlineSeconds, minReadySeconds = 0 } = spec;
  if (progressDeadlineSeconds !== undefined && progressDeadlineSeconds <= minReadySeconds) {
    errors.invalid('progressDeadlineSeconds', progressDeadlineSeconds, 'must be greater than minReadySeconds');
  }
}

export function checkDeploymentStrategy({ type, rollingUpdate }: DeploymentStrategy, errors: FieldErrorList): void {
  if (rollingUpdate === undefined) return;
  if (type === 'Recreate') {
    errors.forbidden('rollingUpdate', "may not be specified when strategy `type` is 'Recreate'");
    return;
  }
  const { maxUnavailable = 0, maxSurge = 0 } = rollingUpdate;
  checkCountOrPercentUpTo100('rollingUpdate.maxUnavailable', maxUnavailable, errors);
  checkCountOrPercent('rollingUpdate.maxSurge', maxSurge, errors);
  if (isZero(maxUnavailable) && isZero(maxSurge)) {
    errors.invalid('rollingUpdate.maxUnavailable', maxUnavailable, 'may not be 0 when `maxSurge` is 0');
  }
}

export function checkDaemonSetSpec({ selector, template }: DaemonSetSpec, errors: FieldErrorList): void {
  checkSelector(selector, template, errors);
  checkTemplate(template, errors);
}

export function checkDaemonSetStrategy({ type, rollingUpdate }: DaemonSetUpdateStrategy, errors: FieldErrorList): void {
  if (rollingUpdate === undefined || type !== 'RollingUpdate') return;
  const { maxSurge = 0, maxUnavailable = 0 } = rollingUpdate;
  checkCountOrPercentUpTo100('rollingUpdate.maxUnavailable', maxUnavailable, errors);
  checkCountOrPercentUpTo100('rollingUpdate.maxSurge', maxSurge, errors);
  if (isZero(maxUnavailable) && isZero(maxSurge))
    errors.required('rollingUpdate.maxUnavailable', 'cannot be 0 when maxSurge is 0');
  if (!isZero(maxUnavailable) && !isZero(maxSurge))
    errors.invalid('rollingUpdate.maxSurge', maxSurge, 'may not be set when maxUnavailable is non-zero');
}

export function checkStatefulSetSpec(
  { selector, template, volumeClaimTemplates = [] }: StatefulSetSpec,
  errors: FieldErrorList,
): void {
  checkSelector(selector, template, errors);
  checkTemplate(template, errors);
  if (volumeClaimTemplates.length > 0) findClaims(template.spec, new Set(volumeClaimTemplates.map(nameOf)), errors);
}

const nameOf = ({ metadata }: { readonly metadata: ObjectMeta }): string | undefined => metadata.name;

/** Containers can mount volume claim templates, although the pod template does not list them as volumes. */
function findClaims(spec: PodSpec | undefined, claims: ReadonlySet<string | undefined>, errors: FieldErrorList): void {
  for (const field of ['initContainers', 'containers'] as const)
    spec?.[field]?.forEach((container, index) => {
      for (const uses of ['volumeMounts', 'volumeDevices'] as const)
        container[uses]?.forEach(({ name }, use) => {
          if (claims.has(name)) errors.found(`template.spec.${field}[${index}].${uses}[${use}].name`);
        });
    });
}

export function checkStatefulSetStrategy(
  { type, rollingUpdate }: StatefulSetUpdateStrategy,
  errors: FieldErrorList,
): void {
  if (rollingUpdate === undefined) return;
  if (type === 'OnDelete')
    errors.invalid('rollingUpdate', rollingUpdate, "only allowed for updateStrategy 'RollingUpdate'");
  checkCountOrPercentUpTo100('rollingUpdate.maxUnavailable', rollingUpdate.maxUnavailable, errors);
  if (rollingUpdate.maxUnavailable !== undefined && isZero(rollingUpdate.maxUnavailable))
    errors.invalid('rollingUpdate.maxUnavailable', rollingUpdate.maxUnavailable, 'cannot be 0');
}

function checkSelector(
  selector: LabelSelector | undefined,
  template: PodTemplateSpec | undefined,
  errors: FieldErrorList,
): void {
  if (selector !== undefined && !isValidSelector(selector)) errors.unfit('selector', 'invalid label selector');
  else if (selector !== undefined && labelSelectorTerms(selector).length === 0)
    errors.invalid('selector', selector, 'empty selector is invalid for deployment');
  else checkTemplateLabels(selector, template, errors);
}

/** A number of pods, or a percentage up to 100. */
export function checkCountOrPercentUpTo100(
  field: string,
  value: number | string | undefined,
  errors: FieldErrorList,
): void {
  checkCountOrPercent(field, value, errors);
  if (typeof value === 'string' && (percentOf(value) ?? 0) > 100)
    errors.invalid(field, value, 'must not be greater than 100%');
}

function checkCountOrPercent(field: string, value: number | string | undefined, errors: FieldErrorList): void {
  if (value === undefined) return;
  if (typeof value === 'number') {
    if (value < 0) errors.invalid(field, value, 'must be greater than or equal to 0');
  } else if (percentOf(value) === undefined) {
    const rule =
      "a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or '93%', regex used for validation is '[0-9]+%')";
    errors.invalid(field, value, rule);
  }
}

function isZero(value: number | string): boolean {
  return (typeof value === 'number' ? value : (percentOf(value) ?? (Number(value) || 0))) === 0;
}
