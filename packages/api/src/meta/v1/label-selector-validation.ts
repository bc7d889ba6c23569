import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { checkLabelValue, checkQualifiedName } from '../../text/name-format.ts';
import type { LabelSelector, LabelSelectorRequirement } from './label-selector.ts';
import { checkLabels } from './object-meta-validation.ts';

export function checkLabelSelector(selector: LabelSelector, errors: FieldErrorList): void {
  checkLabels('matchLabels', selector.matchLabels, errors);
}

export function checkLabelSelectorRequirement(requirement: LabelSelectorRequirement, errors: FieldErrorList): void {
  const { key, operator, values = [] } = requirement;
  const wantsValues = operator === 'In' || operator === 'NotIn';
  if (wantsValues && values.length === 0) {
    errors.required('values', "must be specified when `operator` is 'In' or 'NotIn'");
  }
  if ((operator === 'Exists' || operator === 'DoesNotExist') && values.length > 0) {
    errors.forbidden('values', "may not be specified when `operator` is 'Exists' or 'DoesNotExist'");
  }
  const keyError = key === undefined || key === '' ? undefined : checkQualifiedName(key);
  if (keyError !== undefined) errors.invalid('key', key, keyError);
  values.forEach((value, index) => {
    const error = checkLabelValue(value);
    if (error !== undefined) errors.invalid(`values[${index}]`, value, error);
  });
}
