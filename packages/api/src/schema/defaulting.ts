import { formatQuantity, parseQuantity, roundUpToMilli } from '../quantity/quantity.ts';
import type { Draft, Message, NamedField } from './message.ts';
import type { ValueType } from './value-type.ts';

type Fields = Record<string, unknown>;

/** Applies defaults to a decoded object in place, from the outside in. Idempotent. */
export function applyDefaults<T extends object>(message: Message<T>, value: T): void {
  message.fill?.(value as Draft<T>);
  const fields = value as Fields;
  for (const field of message.absenceHandled) {
    if (fields[field.name] === undefined) {
      const initial = initialValue(field);
      if (initial !== undefined) fields[field.name] = initial;
    }
  }
  for (const name in fields) {
    const field = message.fieldsByName.get(name);
    if (field !== undefined) descend(field.type, fields[name]);
  }
}

function descend(type: ValueType, value: unknown): void {
  if (type.kind === 'message') applyDefaults(type.message, value as object);
  else if (type.kind === 'list' && type.of.kind === 'message') {
    for (const element of value as readonly object[]) applyDefaults(type.of.message, element);
  } else if (type.kind === 'map' && type.of.kind === 'quantity') roundAmounts(value as Record<string, string>);
}

/** Quantities that cannot be finer than a thousandth, and so need no exact arithmetic. */
const coarse = /^[0-9]+(?:m|k|M|G|T|P|E|Ki|Mi|Gi|Ti|Pi|Ei)?$/;

/** In a list of resources, amounts finer than a thousandth are rounded up. */
function roundAmounts(amounts: Record<string, string>): void {
  for (const [name, amount] of Object.entries(amounts))
    if (!coarse.test(amount)) amounts[name] = formatQuantity(roundUpToMilli(parseQuantity(amount)));
}

function initialValue(field: NamedField): unknown {
  if (field.default !== undefined) return copyOf(field.default);
  return field.presence === 'optional' || field.staysAbsent === true ? undefined : emptyValue(field.type);
}

function emptyValue(type: ValueType): unknown {
  switch (type.kind) {
    case 'message':
    case 'map':
      return {};
    case 'list':
      return [];
    case 'text':
      return '';
    case 'integer':
    case 'int-or-string':
      return 0;
    case 'boolean':
      return false;
    default:
      return undefined;
  }
}

/** Objects are changed in place; a default is shared by all of them. */
function copyOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(copyOf);
  const copy: Fields = {};
  for (const [name, field] of Object.entries(value)) copy[name] = copyOf(field);
  return copy;
}
