import type { FieldErrorList } from '../errors/field-error-list.ts';
import { elementLimit, lowestElementLimit } from './element-limits.ts';
import type { Message, NamedField } from './message.ts';
import { isNonEmpty } from './non-empty.ts';
import type { IntegerType, ListType, TextType, ValueType } from './value-type.ts';

type Fields = Readonly<Record<string, unknown>>;

/**
 * Validates a defaulted object against the constraints of its fields and the rules of its messages. A message's rule
 * runs only if no required field is absent in it or its descendants.
 */
export function validateFields<T extends object>(message: Message<T>, value: T, errors: FieldErrorList): void {
  const fields = value as Fields;
  const absentBefore = errors.absentCount;
  for (const field of message.absenceHandled) {
    if (field.presence !== 'required' || !isMissing(fields[field.name], field)) continue;
    if (fields[field.name] === undefined && field.staysAbsent !== true) errors.absent(field.name);
    else errors.required(field.name);
  }
  for (const name in fields) {
    const field = message.fieldsByName.get(name);
    const given = fields[name];
    if (field === undefined || given === undefined) continue;
    const count = elementCount(field.type, given);
    if (count > lowestElementLimit && !errors.place.startsWith('status'))
      errors.limit(name, count, elementLimit(message, field), 'items');
    if (field.unsupported !== undefined && (message.union === true || isNonEmpty(given)))
      errors.forbidden(name, field.unsupported);
    else if (given !== '' || isEmptyTextChecked(field)) checkValue(field.type, name, given, errors);
  }
  if (errors.absentCount === absentBefore) message.check?.(value, errors);
}

/** 0 for other values, and for a list with a maximum of its own. */
function elementCount(type: ValueType, value: unknown): number {
  if (type.kind === 'map') return Object.keys(value as object).length;
  return type.kind === 'list' && type.itemsMax === undefined ? (value as readonly unknown[]).length : 0;
}

/** An optional field holds an empty text only where that differs from absence, so it must fit the format like any other. */
function isEmptyTextChecked({ presence, mayBeEmpty }: NamedField): boolean {
  return presence === 'optional' && mayBeEmpty !== true;
}

function isMissing(value: unknown, field: NamedField): boolean {
  if (value === undefined) return true;
  if (field.mayBeEmpty === true) return false;
  return value === '' || (Array.isArray(value) && value.length === 0);
}

function checkValue(type: ValueType, step: string | number, value: unknown, errors: FieldErrorList): void {
  switch (type.kind) {
    case 'text':
      checkText(type, step, value as string, errors);
      break;
    case 'integer':
      checkInteger(type, step, value as number, errors);
      break;
    case 'list':
      errors.enter(step);
      checkList(type, value as readonly unknown[], errors);
      errors.leave();
      break;
    case 'message':
      errors.enter(step);
      validateFields(type.message, value as object, errors);
      errors.leave();
      break;
    default:
      break;
  }
}

function checkText(type: TextType, step: string | number, value: string, errors: FieldErrorList): void {
  const place = placeOf(step);
  if (type.values !== undefined && !type.values.includes(value)) errors.unsupported(place, value, type.values);
  if (type.bytesMax !== undefined && utf8Length(value) > type.bytesMax) errors.tooLong(place, type.bytesMax);
  const error = type.format?.check(value);
  if (error !== undefined) errors.invalid(place, value, error);
}

function checkInteger(
  { min, max, rule }: IntegerType,
  step: string | number,
  value: number,
  errors: FieldErrorList,
): void {
  const tooLow = min !== undefined && value < min;
  const tooHigh = max !== undefined && value > max;
  if (!tooLow && !tooHigh) return;
  errors.invalid(placeOf(step), value, rule ?? rangeRule(min, max));
}

function rangeRule(min: number | undefined, max: number | undefined): string {
  if (min !== undefined && max !== undefined) return `must be between ${min} and ${max}, inclusive`;
  return min !== undefined ? `must be greater than or equal to ${min}` : `must be less than or equal to ${max}`;
}

function checkList(type: ListType, elements: readonly unknown[], errors: FieldErrorList): void {
  if (type.itemsMax !== undefined && elements.length > type.itemsMax)
    errors.tooMany('', elements.length, type.itemsMax);
  let seen: Set<unknown> | undefined;
  elements.forEach((element, index) => {
    checkValue(type.of, index, element, errors);
    const key = uniqueKey(type, element);
    if (key === undefined || key === '') return;
    seen ??= new Set();
    if (seen.has(key)) errors.duplicate(type.unique === undefined ? placeOf(index) : `[${index}].${type.unique}`, key);
    seen.add(key);
  });
}

function uniqueKey(type: ListType, element: unknown): unknown {
  if (type.mayRepeat === true) return undefined;
  if (type.unique !== undefined) return (element as Fields)[type.unique];
  return type.listType === 'set' ? element : undefined;
}

function placeOf(step: string | number): string {
  return typeof step === 'number' ? `[${step}]` : step;
}

/** The length in UTF-8 bytes, which is how limits are measured. */
export function utf8Length(text: string): number {
  let bytes = text.length;
  for (let at = 0; at < text.length; at += 1) {
    const unit = text.charCodeAt(at);
    if (unit > 0x7f) bytes += unit > 0x7ff && (unit < 0xd800 || unit > 0xdfff) ? 2 : 1;
  }
  return bytes;
}

/** The indexes of the values that repeat an earlier one. */
export function repeatedIndexes(values: readonly unknown[]): readonly number[] {
  const seen = new Set<unknown>();
  return values.flatMap((value, index) => (seen.size === seen.add(value).size ? [index] : []));
}
