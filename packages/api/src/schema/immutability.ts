import type { FieldErrorList } from '../errors/field-error-list.ts';
import { deepEqual } from './deep-equal.ts';
import type { Message } from './message.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Reports fields marked `immutable` that differ. Looks into messages, not into lists. */
export function checkImmutableFields(
  message: Message<object>,
  next: object,
  old: object,
  errors: FieldErrorList,
): void {
  for (const field of message.fieldList) {
    const after = (next as Fields)[field.name];
    const before = (old as Fields)[field.name];
    if (after === before) continue;
    if (field.immutable === true) {
      if (!deepEqual(after, before)) errors.invalid(field.name, after, 'field is immutable');
    } else if (field.type.kind === 'message' && after !== undefined && before !== undefined) {
      errors.enter(field.name);
      checkImmutableFields(field.type.message, after as object, before as object, errors);
      errors.leave();
    }
  }
}
