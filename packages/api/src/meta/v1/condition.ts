import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { filled, required } from '../../schema/field.ts';
import { int64, text, time } from '../../schema/field-builder.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkQualifiedName } from '../../text/name-format.ts';

export interface Condition {
  readonly type: string;
  readonly status: string;
  readonly observedGeneration?: Int64;
  /** Absent if the writer omitted it, as Go clients do. */
  readonly lastTransitionTime?: string;
  readonly reason: string;
  readonly message: string;
}

export const condition: Message<Condition> = message({
  name: 'meta.v1.Condition',
  description: 'One aspect of the state of an object, in a format shared by many kinds.',
  fields: {
    type: required(text(1, 'The type of the condition, e.g. Ready.')),
    status: required(text(2, 'The status of the condition.', { values: ['False', 'True', 'Unknown'] })),
    observedGeneration: int64(3, 'Generation of the object that was observed.', { min: 0 }),
    lastTransitionTime: time(4, 'The time at which the status last changed.'),
    reason: required(text(5, 'A machine-readable reason in CamelCase.', { bytesMax: 1024 })),
    message: filled(text(6, 'A human-readable explanation. May be empty.', { bytesMax: 32768 })),
  },
});

/** Validates conditions that clients write, beyond the rules of their individual fields. */
export function checkConditions(conditions: readonly Condition[] = [], errors: FieldErrorList): void {
  const types = new Set<string>();
  for (const [index, { type, reason, lastTransitionTime }] of conditions.entries())
    errors.within(`status.conditions[${index}]`, () => {
      if (types.has(type)) errors.duplicate('type', type);
      types.add(type);
      errors.invalidIf('type', type, checkQualifiedName(type));
      if (lastTransitionTime === undefined) errors.required('lastTransitionTime');
      if (!/^[A-Za-z](?:[\w,:]*\w)?$/.test(reason))
        errors.invalid('reason', reason, "must be one word that starts with a letter, e.g. 'DisruptionAllowed'");
    });
}
