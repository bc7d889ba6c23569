import type { CelType } from '../check/cel-type.ts';
import type { DataType } from '../check/data-type.ts';
import type { CheckedExpression } from '../check/expression-check.ts';
import type { Call, Expression, Fold, Select } from '../syntax/expression.ts';
import { listCost, mapCost, objectCost } from './call-cost.ts';
import {
  type CallEstimate,
  callEstimate,
  type EstimatedPart,
  type SizeRange,
  sortEstimate,
  times,
  unknownSize,
} from './call-estimate.ts';

/**
 * The schema location of a value. `made`: computed by the expression. `lost`: not declared in the schema.
 *
 * As in Kubernetes, a child of a computed value, and a type name, are assumed to be as large as `self`. That is not a
 * true bound, but published definitions rely on it, and evaluation has its own limit.
 */
type Place = DataType | 'made' | 'lost';

/** The static estimate for a subexpression. */
interface Estimated {
  /** The worst-case cost. */
  readonly cost: number;
  readonly size: SizeRange;
  /** Default: `made`. */
  readonly place?: Place;
  /** The size of the items or values of a list or map that the expression builds. */
  readonly itemSize?: SizeRange | undefined;
}

const one: SizeRange = { min: 1, max: 1 };
const small: ReadonlySet<string> = new Set(['bool', 'double', 'duration', 'int', 'timestamp', 'uint']);
/** Kubernetes counts the keys of a map as empty. */
const keyData: DataType = { type: { kind: 'string' }, sizeMax: 0, bytesMin: 2 };

/** The worst-case cost of a rule on `self`, with the largest values that the schema allows. */
export function costEstimate(checked: CheckedExpression, self: DataType): number {
  return new CostEstimator(checked, self).estimate(checked.expression).cost;
}

class CostEstimator {
  readonly #checked: CheckedExpression;
  readonly #self: DataType;
  readonly #locals: (readonly [name: string, place: Place])[] = [];

  constructor(checked: CheckedExpression, self: DataType) {
    this.#checked = checked;
    this.#self = self;
  }

  estimate(expression: Expression): Estimated {
    switch (expression.kind) {
      case 'literal': {
        const { value } = expression;
        if (typeof value === 'string') return { cost: 0, size: exactly([...value].length) };
        return { cost: 0, size: value instanceof Uint8Array ? exactly(value.length) : one };
      }
      case 'name':
        return this.#at(expression, this.#locals.findLast(([name]) => name === expression.name)?.[1] ?? this.#self, 1);
      case 'select':
        return this.#select(expression);
      case 'has':
        return { cost: this.estimate(expression.operand).cost, size: one };
      case 'list': {
        const items = expression.items.map(({ value }) => this.estimate(value));
        return { cost: total(items) + listCost, size: exactly(items.length), itemSize: union(sizes(items)) };
      }
      case 'map': {
        const keys = expression.entries.map(({ key }) => this.estimate(key));
        const values = expression.entries.map(({ value }) => this.estimate(value));
        const cost = total(keys) + total(values) + mapCost;
        return { cost, size: exactly(values.length), itemSize: union(sizes(values)) };
      }
      case 'object':
        return {
          cost: total(expression.fields.map(({ value }) => this.estimate(value))) + objectCost,
          size: unknownSize,
        };
      case 'call':
        return this.#call(expression);
      case 'fold':
        return this.#fold(expression);
      default:
        return expression satisfies never;
    }
  }

  #select(select: Select): Estimated {
    if (this.#checked.typeNames.has(select)) return this.#at(select, this.#self, 1);
    const operand = this.estimate(select.operand);
    if (select.optional) return this.#at(select, 'made', operand.cost + 1);
    const { kind } = this.#checked.typeOf(select.operand);
    const place = this.#within(operand, ({ fields }) => fields?.get(select.field)?.data);
    return this.#at(select, place, operand.cost + (kind === 'map' || kind === 'object' ? 1 : 0));
  }

  #call(call: Call): Estimated {
    const meaning = this.#checked.calls.get(call);
    const expressions = meaning?.parts ?? call.parts;
    const parts = expressions.map((part) => this.estimate(part));
    const cost = total(parts);
    const [first = { cost: 0, size: unknownSize }, ...others] = parts;
    const name = meaning?.overloads[0]?.name ?? call.name;
    switch (name) {
      case '_&&_':
      case '_||_':
        return { cost, size: one };
      case '_?_:_': {
        const costliest = Math.max(...others.map((branch) => branch.cost));
        return { cost: first.cost + costliest, size: union(sizes(others)), itemSize: itemSizeOf(others) };
      }
      case '_[_]': {
        if (this.#checked.typeOf(expressions[0] ?? call).kind === 'optional') return this.#at(call, 'made', cost + 1);
        const item = this.#at(call, this.#within(first, elementOf), cost + 1);
        return { ...item, size: first.itemSize ?? item.size };
      }
      case 'dyn':
        return { cost: cost + 1, size: first.size, itemSize: first.itemSize };
      default:
    }
    const given = expressions.map((part, index): EstimatedPart => {
      const { place = 'made', size } = parts[index] ?? first;
      const value = part.kind === 'literal' ? part.value : undefined;
      const element = typeof place === 'string' ? undefined : place.element;
      return {
        type: this.#checked.typeOf(part),
        size,
        itemSize: element === undefined ? unknownSize : sizeOf(element),
        ...(typeof value === 'bigint' ? { number: Number(value) } : {}),
      };
    });
    const estimated: CallEstimate = callEstimate(name, given);
    const size = estimated.size ?? sizeByType(this.#checked.typeOf(call));
    return { cost: cost + estimated.cost, size, itemSize: name === '_+_' ? itemSizeOf(parts) : undefined };
  }

  /** The cost of the body for each item of the range, plus the calls that the macro expands to. */
  #fold(expression: Fold): Estimated {
    const { body, filter, fold, range, variables } = expression;
    const items = this.estimate(range);
    const isList = this.#checked.typeOf(range).kind === 'list';
    const isOptional = fold === 'optional-map' || fold === 'optional-flat-map';
    const item = this.#within(items, elementOf);
    const key = this.#within(items, ({ type }) => (type.kind === 'map' ? keyData : undefined));
    const [first, second] = variables;
    const before = this.#locals.length;
    if (second !== undefined) this.#locals.push([first, key], [second, item]);
    else this.#locals.push([first, isOptional ? 'made' : isList ? item : key]);
    const step = this.estimate(body);
    const condition = filter === undefined ? 0 : this.estimate(filter).cost;
    this.#locals.length = before;
    if (isOptional)
      return this.#at(expression, 'made', 2 * items.cost + step.cost + listCost + (fold === 'optional-map' ? 3 : 2));
    const [start, perItem, end] = folds[fold];
    const count = items.size.max;
    const cost = items.cost + start + times(count, perItem + condition + step.cost) + end;
    if (fold === 'sort-by') {
      const { cost: sorting, size } = sortEstimate(items.size, this.#checked.typeOf(body));
      return { cost: cost + sorting, size };
    }
    if (fold === 'all' || fold === 'exists' || fold === 'exists-one') return { cost, size: one };
    const taken = isList ? item : key;
    const kept = typeof taken === 'string' ? unknownSize : sizeOf(taken);
    return { cost, size: items.size, itemSize: fold === 'map' ? step.size : fold === 'filter' ? kept : undefined };
  }

  #within({ place = 'made' }: Estimated, part: (data: DataType) => DataType | undefined): Place {
    if (place === 'made') return this.#self;
    return place === 'lost' ? place : (part(place) ?? 'lost');
  }

  #at(expression: Expression, place: Place, cost: number): Estimated {
    return {
      cost,
      place,
      size: typeof place === 'string' ? sizeByType(this.#checked.typeOf(expression)) : sizeOf(place),
    };
  }
}

/** The cost of each macro before the loop, per item, and after the loop. */
const folds: Readonly<
  Record<Exclude<Fold['fold'], 'optional-map' | 'optional-flat-map'>, readonly [number, number, number]>
> = {
  all: [0, 3, 1],
  exists: [0, 4, 1],
  'exists-one': [0, 2, 2],
  map: [listCost, 2 + listCost, 1],
  filter: [listCost, 3 + listCost, 1],
  'to-map': [mapCost, 3, 1],
  'to-entries': [mapCost, 2, 1],
  'sort-by': [2 * listCost, 2 + listCost, 3],
};

function exactly(size: number): SizeRange {
  return { min: size, max: size };
}

function total(parts: readonly Estimated[]): number {
  return parts.reduce((sum, { cost }) => sum + cost, 0);
}

function elementOf({ element }: DataType): DataType | undefined {
  return element;
}

function sizeOf({ sizeMax }: DataType): SizeRange {
  return { min: 0, max: sizeMax };
}

function sizeByType(type: CelType): SizeRange {
  if (type.kind === 'optional') return sizeByType(type.value);
  return small.has(type.kind) ? one : unknownSize;
}

function sizes(parts: readonly Estimated[]): readonly SizeRange[] {
  return parts.map(({ size }) => size);
}

/** Undefined unless the item size of every part is known. */
function itemSizeOf(parts: readonly Estimated[]): SizeRange | undefined {
  const known = parts.flatMap(({ itemSize }) => itemSize ?? []);
  return known.length === parts.length ? union(known) : undefined;
}

function union(ranges: readonly SizeRange[]): SizeRange {
  if (ranges.length === 0) return { min: 0, max: 0 };
  return { min: Math.min(...ranges.map(({ min }) => min)), max: Math.max(...ranges.map(({ max }) => max)) };
}
