import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { checkLabelValue } from '../../text/name-format.ts';
import type { Toleration } from './taint.ts';

export function checkToleration(toleration: Toleration, errors: FieldErrorList): void {
  const { key, operator = 'Equal', value, effect, tolerationSeconds } = toleration;
  if ((key === undefined || key === '') && operator !== 'Exists') {
    const rule = 'operator must be Exists when `key` is empty, which means "match all values and all keys"';
    errors.invalid('operator', operator, rule);
  }
  if (tolerationSeconds !== undefined && effect !== 'NoExecute') {
    errors.invalid('effect', effect ?? '', "effect must be 'NoExecute' when `tolerationSeconds` is set");
  }
  if (value === undefined || value === '') return;
  if (operator === 'Exists') {
    errors.invalid('operator', value, "value must be empty when `operator` is 'Exists'");
  } else {
    const error = checkLabelValue(value);
    if (error !== undefined) errors.invalid('operator', value, error);
  }
}
