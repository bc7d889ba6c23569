import { isJsonObject } from '../patch/patch-error.ts';
import { isNumeric } from '../schema/int64.ts';
import { sortedJson } from '../schema/sorted-json.ts';
import { type JsonPath, JsonPathError, type Operand, type Operator, type PathStep } from './json-path.ts';

/** The maximum number of values that one step may select. */
const valuesMax = 100_000;

/** All values that a path selects, in order. A missing field or index selects nothing. */
export function valuesAt(path: JsonPath, value: unknown): readonly unknown[] {
  let values: readonly unknown[] = [value];
  for (const step of path) {
    values = next(step, values);
    if (values.length > valuesMax) throw new JsonPathError(`the path finds more than ${valuesMax} values`);
  }
  return values;
}

/** Formats a value as `kubectl` does: strings unquoted, objects and lists as JSON. */
export function valueText(value: unknown): string {
  return typeof value === 'string' ? value : sortedJson(value);
}

function next(step: PathStep, values: readonly unknown[]): readonly unknown[] {
  switch (step.kind) {
    case 'fields':
      return values.flatMap((value) => fieldsOf(value, step.names));
    case 'every':
      return values.flatMap(membersOf);
    case 'all-below':
      return values.flatMap((value) => [...below(value)]);
    case 'items':
      return values.flatMap((value) => step.indexes.flatMap((index) => itemOf(value, index)));
    case 'slice':
      return values.flatMap((value) =>
        listOf(value)
          .slice(step.from, step.to)
          .filter((_item, index) => index % step.by === 0),
      );
    case 'filter':
      return values.flatMap((value) => listOf(value).filter((item) => holds(step, item)));
    default:
      return step satisfies never;
  }
}

function fieldsOf(value: unknown, names: readonly string[]): readonly unknown[] {
  if (!isJsonObject(value)) return [];
  return names.filter((name) => Object.hasOwn(value, name)).map((name) => value[name]);
}

function itemOf(value: unknown, index: number): readonly unknown[] {
  const list = listOf(value);
  const place = index < 0 ? list.length + index : index;
  return place >= 0 && place < list.length ? [list[place]] : [];
}

function membersOf(value: unknown): readonly unknown[] {
  return isJsonObject(value) ? Object.values(value) : listOf(value);
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

function* below(value: unknown): Generator<unknown, void, undefined> {
  const members = membersOf(value);
  if (members.length === 0) return;
  yield value;
  for (const member of members) yield* below(member);
}

const comparisons: Readonly<Record<Exclude<Operator, 'exists'>, (order: number) => boolean>> = {
  '==': (order) => order === 0,
  '!=': (order) => order !== 0,
  '<': (order) => order < 0,
  '<=': (order) => order <= 0,
  '>': (order) => order > 0,
  '>=': (order) => order >= 0,
};

function holds({ left, operator, right }: Extract<PathStep, { kind: 'filter' }>, item: unknown): boolean {
  const [one] = operandValues(left, item);
  if (operator === 'exists') return one !== undefined;
  const [other] = operandValues(right, item);
  if (one === undefined || other === undefined) return false;
  if (typeof one !== typeof other && !(isNumeric(one) && isNumeric(other))) return operator === '!=';
  return comparisons[operator](one === other ? 0 : (one as string | number) < (other as string | number) ? -1 : 1);
}

function operandValues(operand: Operand, item: unknown): readonly unknown[] {
  return 'constant' in operand ? [operand.constant] : valuesAt(operand.path, item);
}

/** The values at a dotted path, such as `spec.containers.image`. A list on the way stands for each of its items. */
export function valuesAtFields(value: unknown, path: string): readonly unknown[] {
  const step = (values: readonly unknown[], field: string): readonly unknown[] =>
    values.flatMap((each) =>
      typeof each === 'object' ? ((each as Record<string, unknown> | null)?.[field] ?? []) : [],
    );
  return path.split('.').reduce(step, [value]);
}
