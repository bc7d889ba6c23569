import { isJsonObject } from '../patch/patch-error.ts';
import { isNumeric } from '../schema/int64.ts';
import { sortedJson } from '../schema/sorted-json.ts';
import {
  type JsonPath,
  JsonPathError,
  type Operand,
  type Operator,
  type PathStep,
  type TemplatePart,
} from './json-path.ts';

/** The maximum number of values that one step may select. */
const valuesMax = 100_000;

interface Missing {
  /** Whether a missing field or index is ignored instead of being an error. */
  readonly allowMissing: boolean;
}

/** All values that a path selects, in order. */
export function valuesAt(path: JsonPath, value: unknown): readonly unknown[] {
  return follow(path, [value], { allowMissing: true });
}

/** Renders a template for an object. Throws a `JsonPathError` for a missing value, unless that is allowed. */
export function templateText(parts: readonly TemplatePart[], object: unknown, missing: Missing): string {
  return parts
    .map((part) => {
      switch (part.kind) {
        case 'text':
          return part.text;
        case 'path':
          return follow(part.path, [object], missing).map(valueText).join(' ');
        case 'range':
          return follow(part.path, [object], missing)
            .map((item) => templateText(part.parts, item, missing))
            .join('');
        default:
          return part satisfies never;
      }
    })
    .join('');
}

/** Formats a value as `kubectl` does: strings unquoted, objects and lists as JSON. */
export function valueText(value: unknown): string {
  return typeof value === 'string' ? value : sortedJson(value);
}

function follow(path: JsonPath, start: readonly unknown[], missing: Missing): readonly unknown[] {
  let values = start;
  for (const step of path) {
    values = next(step, values, missing);
    if (values.length > valuesMax) throw new JsonPathError(`the path finds more than ${valuesMax} values`);
  }
  return values;
}

function next(step: PathStep, values: readonly unknown[], missing: Missing): readonly unknown[] {
  switch (step.kind) {
    case 'fields': {
      const found = values.flatMap((value) => fieldsOf(value, step.names));
      const wanted = values.length === 1 ? step.names.length : 1;
      if (found.length < wanted && values.length > 0 && !missing.allowMissing)
        throw new JsonPathError(`${step.names.join(', ')} is not found`);
      return found;
    }
    case 'every':
      return values.flatMap(membersOf);
    case 'all-below':
      return values.flatMap((value) => [...below(value)]);
    case 'items':
      return values.flatMap((value) => step.indexes.flatMap((index) => itemOf(value, index, missing)));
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

function itemOf(value: unknown, index: number, { allowMissing }: Missing): readonly unknown[] {
  const list = listOf(value);
  const place = index < 0 ? list.length + index : index;
  if (place >= 0 && place < list.length) return [list[place]];
  if (allowMissing) return [];
  throw new JsonPathError(`array index out of bounds: index ${index}, length ${list.length}`);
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
