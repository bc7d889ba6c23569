import type { FieldsOf, Message } from './message.ts';
import { message } from './message.ts';
import type { ValueType } from './value-type.ts';

/** The same message without its rules, for the places where Kubernetes stores whatever it is given. */
export function unchecked<T extends object>({ check: _, ...rules }: Message<T>): Message<T> {
  const fields = rules.fieldList.map(({ name, presence, type, ...field }) => [
    name,
    { ...field, presence: presence === 'required' ? 'filled' : presence, type: uncheckedType(type) },
  ]);
  return message<T>({ ...rules, fields: Object.fromEntries(fields) as FieldsOf<T> });
}

function uncheckedType(type: ValueType): ValueType {
  if (type.kind === 'text') return { kind: 'text' };
  if (type.kind === 'integer') return { kind: 'integer', bits: type.bits };
  if (type.kind === 'list') return { ...type, mayRepeat: true, of: uncheckedType(type.of) };
  return type.kind === 'message' ? { kind: 'message', message: unchecked(type.message) } : type;
}
