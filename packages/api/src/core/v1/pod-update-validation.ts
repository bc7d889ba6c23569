import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import type { Container } from './container.ts';
import type { Pod } from './pod.ts';
import type { PodSpec } from './pod-spec.ts';
import type { Toleration } from './taint.ts';

const rule =
  'pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,' +
  '`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),' +
  '`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)';

/** Most of a pod's spec is immutable. Binding and status changes use their own subresources. */
export function checkPodUpdate({ spec }: Pod, { spec: old }: Pod, errors: FieldErrorList): void {
  const resized = (['containers', 'initContainers'] as const).find(
    (field) => spec[field]?.length !== old[field]?.length,
  );
  if (resized !== undefined) {
    errors.forbidden(`spec.${resized}`, 'pod updates may not add or remove containers');
    return;
  }
  const isGated = old.schedulingGates !== undefined;
  if (isGated) checkNarrowedPlacement(spec, old, errors);
  checkDeadline(spec.activeDeadlineSeconds, old.activeDeadlineSeconds, errors);
  checkTolerations(spec.tolerations ?? [], old.tolerations ?? [], errors);
  checkGates(spec, old, errors);
  const changed = Object.keys({ ...spec, ...old }).filter(
    (field) => !deepEqual(immutablePart(spec, field, { isGated }), immutablePart(old, field, { isGated })),
  );
  if (changed.length > 0) {
    const list = changed.sort().map((field) => `spec.${field}`);
    errors.forbidden('spec', `${rule}; changed: ${list.join(', ')}`);
  }
}

/** The part of a field that may not change. */
function immutablePart(spec: PodSpec, field: string, { isGated }: { readonly isGated: boolean }): unknown {
  switch (field) {
    case 'nodeSelector':
      return isGated ? undefined : spec.nodeSelector;
    case 'affinity':
      return isGated ? { ...spec.affinity, nodeAffinity: undefined } : spec.affinity;
    case 'containers':
    case 'initContainers':
      return (spec[field] ?? []).map((container: Container) => ({ ...container, image: undefined }));
    case 'activeDeadlineSeconds':
    case 'tolerations':
    case 'schedulingGates':
      return undefined;
    default:
      return spec[field as keyof PodSpec];
  }
}

/** While a pod has scheduling gates, its set of eligible nodes can be narrowed but not widened. */
function checkNarrowedPlacement(spec: PodSpec, old: PodSpec, errors: FieldErrorList): void {
  if (Object.entries(old.nodeSelector ?? {}).some(([key, value]) => spec.nodeSelector?.[key] !== value))
    errors.invalid('spec.nodeSelector', spec.nodeSelector, 'only additions to spec.nodeSelector are allowed');
  const [terms = [], before = []] = [spec, old].map(
    ({ affinity }) => affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms,
  );
  const field = 'spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms';
  if (before.length > 0 && terms.length !== before.length) {
    errors.invalid(field, terms, 'terms may not be added or removed');
    return;
  }
  for (const [index, term] of before.entries()) {
    const isKept = (list: 'matchExpressions' | 'matchFields'): boolean =>
      (term[list] ?? []).every((requirement, at) => deepEqual(requirement, terms[index]?.[list]?.[at]));
    const wasEmpty = term.matchExpressions === undefined && term.matchFields === undefined;
    if (wasEmpty ? !deepEqual(term, terms[index]) : !isKept('matchExpressions') || !isKept('matchFields'))
      errors.invalid(`${field}[${index}]`, terms[index], 'only additions are allowed, to a term that is not empty');
  }
}

function checkDeadline(next: number | undefined, old: number | undefined, errors: FieldErrorList): void {
  if (old === undefined || next === old) return;
  const field = 'spec.activeDeadlineSeconds';
  if (next === undefined) errors.invalid(field, null, 'must not update from a positive integer to nil value');
  else if (next > old) errors.invalid(field, next, `must be less than or equal to previous value (${old})`);
}

function checkTolerations(next: readonly Toleration[], old: readonly Toleration[], errors: FieldErrorList): void {
  const withoutTime = ({ effect, key, operator, value }: Toleration) => JSON.stringify([key, operator, value, effect]);
  const kept = new Set(next.map(withoutTime));
  if (old.some((before) => !kept.has(withoutTime(before)))) {
    errors.forbidden('spec.tolerations', 'existing toleration can not be modified except its tolerationSeconds');
  }
}

function checkGates({ schedulingGates = [] }: PodSpec, old: PodSpec, errors: FieldErrorList): void {
  const before = new Set((old.schedulingGates ?? []).map(({ name }) => name));
  for (const [index, { name }] of schedulingGates.entries()) {
    if (!before.has(name)) {
      errors.forbidden(
        `spec.schedulingGates[${index}].name`,
        `only deletion is allowed, but found new scheduling gate '${name}'`,
      );
    }
  }
}
