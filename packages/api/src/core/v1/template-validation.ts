import type { FieldErrorList } from '../../errors/field-error-list.ts';
import type { LabelSelector } from '../../meta/v1/label-selector.ts';
import { matchesLabels } from '../../selector/label-requirement.ts';
import { labelSelectorTerms } from '../../selector/label-selector-match.ts';
import type { PodTemplateSpec } from './pod-template.ts';

/**
 * A workload whose selector does not match its own pods would create pods endlessly. An absent selector matches
 * nothing.
 */
export function checkTemplateLabels(
  selector: LabelSelector | undefined,
  template: PodTemplateSpec | undefined,
  errors: FieldErrorList,
): void {
  const labels = template?.metadata?.labels;
  if (selector === undefined || !matchesLabels(labelSelectorTerms(selector), labels))
    errors.invalid('template.metadata.labels', labels ?? {}, '`selector` does not match template `labels`');
}

/** Pods of long-running workloads must always restart and cannot have a deadline. */
export function checkTemplate(template: PodTemplateSpec | undefined, errors: FieldErrorList): void {
  const spec = template?.spec;
  if (spec === undefined) return;
  if (spec.restartPolicy !== undefined && spec.restartPolicy !== 'Always') {
    errors.unsupported('template.spec.restartPolicy', spec.restartPolicy, ['Always']);
  }
  if (spec.activeDeadlineSeconds !== undefined) {
    errors.forbidden('template.spec.activeDeadlineSeconds', 'activeDeadlineSeconds in ReplicaSet is not Supported');
  }
}
