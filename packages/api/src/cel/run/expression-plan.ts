import { typeText } from '../check/cel-type.ts';
import type { CheckedExpression } from '../check/expression-check.ts';
import { conversionNames } from '../functions/conversions.ts';
import type { Overload } from '../functions/declaration.ts';
import { compiledPattern, patternNames } from '../functions/pattern-functions.ts';
import type { Call, Expression, ListItem } from '../syntax/expression.ts';
import { ExpressionError } from '../syntax/expression-error.ts';
import {
  type CelValue,
  Failure,
  ListValue,
  MapValue,
  Optional,
  PlainList,
  PlainMap,
  TypeName,
  Uint,
} from '../value/cel-value.ts';
import { listCost, mapCost, objectCost } from './call-cost.ts';
import { callStep, overloadFor } from './call-step.ts';
import { CostMeter } from './cost-meter.ts';
import { foldStep } from './fold-step.ts';
import { constant, enter, hasParts, member, noOverload, type Planned, type Run, type Step } from './step.ts';

export interface Plan {
  readonly step: Step;
  /** The number of value slots that an evaluation needs. The first ones hold the variables. */
  readonly places: number;
}

/**
 * Compiles a checked expression to closures and folds constants. Throws an `ExpressionError` for an invalid constant.
 */
export function planExpression(checked: CheckedExpression, variables: readonly string[]): Plan {
  const planner = new Planner(checked, variables);
  const { step } = planner.plan(checked.expression);
  return { step, places: planner.places };
}

class Planner {
  readonly #checked: CheckedExpression;
  readonly #names: (string | undefined)[];
  places: number;

  constructor(checked: CheckedExpression, variables: readonly string[]) {
    this.#checked = checked;
    this.#names = [...variables];
    this.places = variables.length;
  }

  plan(expression: Expression): Planned {
    const type = this.#checked.typeNames.get(expression);
    if (type !== undefined) return constant(new TypeName(typeText(type).replace(/\(.*/, '')));
    const dotted = this.#checked.dotted.get(expression);
    if (dotted !== undefined) return this.#variable(dotted);
    switch (expression.kind) {
      case 'literal':
        return constant(expression.value);
      case 'name':
        return this.#variable(expression.name);
      case 'select':
        return this.#entering(expression.operand, constant(expression.field), expression.optional);
      case 'has': {
        const { field } = expression;
        const operand = this.#asPath(expression.operand);
        return { step: (run) => presence(run, operand(run), field) };
      }
      case 'call':
        return this.#call(expression);
      case 'list':
        return this.#list(expression.items);
      case 'map': {
        const entries = expression.entries.map(({ key, optional, value }) => ({
          key: this.plan(key),
          value: this.plan(value),
          optional,
        }));
        return made(
          entries.flatMap(({ key, value }) => [key, value]),
          mapCost,
          (run) => mapFrom(run, entries),
        );
      }
      case 'object': {
        const { name } = expression;
        const entries = expression.fields.map(({ name: field, optional, value }) => ({
          key: constant(field),
          value: this.plan(value),
          optional,
        }));
        return { step: charged(objectCost, (run) => mapFrom(run, entries, name)) };
      }
      case 'fold': {
        const range = this.plan(expression.range);
        const [first, second] = expression.variables;
        const before = this.#names.length;
        const places = { first: this.#place(first), second: second === undefined ? undefined : this.#place(second) };
        const filter = expression.filter === undefined ? undefined : this.plan(expression.filter);
        const body = this.plan(expression.body);
        // The slots stay allocated, but the names go out of scope.
        this.#names.fill(undefined, before);
        return { step: foldStep(expression, { range, body, ...places, ...(filter === undefined ? {} : { filter }) }) };
      }
      default:
        return expression satisfies never;
    }
  }

  #variable(name: string): Planned {
    const place = this.#names.lastIndexOf(name);
    const missing = new Failure(`no such attribute(s): ${name}`);
    return path((run) => {
      const value = run.values[place];
      return value === undefined ? missing : value;
    });
  }

  #place(name: string): number {
    this.#names.push(name);
    this.places = Math.max(this.places, this.#names.length);
    return this.#names.length - 1;
  }

  #asPath(expression: Expression): Step {
    const planned = this.plan(expression);
    return planned.path ?? planned.step;
  }

  #entering(container: Expression, key: Planned, optional: boolean): Planned {
    const from = this.#asPath(container);
    const keyOf = key.path ?? key.step;
    return path((run) => {
      const value = from(run);
      if (value instanceof Failure) return value;
      const at = keyOf(run);
      if (!(at instanceof Failure)) return enter(run, value, at, optional);
      if (!optional) run.meter.charge(1);
      return at;
    });
  }

  #call(call: Call): Planned {
    const { name } = call;
    const [first, second, third] = call.parts;
    if (call.target === undefined && first !== undefined && second !== undefined) {
      switch (name) {
        case '_&&_':
          return { step: logic(this.plan(first).step, this.plan(second).step, false) };
        case '_||_':
          return { step: logic(this.plan(first).step, this.plan(second).step, true) };
        case '_[_]':
          return this.#entering(first, this.plan(second), false);
        case '_[?_]':
          return this.#entering(first, this.plan(second), true);
        case '_?_:_': {
          const condition = this.plan(first).step;
          const [yes, no] = [this.#asPath(second), third === undefined ? noValue : this.#asPath(third)];
          const step: Step = (run) => {
            const holds = condition(run);
            if (typeof holds !== 'boolean') return holds instanceof Failure ? holds : noOverload;
            return holds ? yes(run) : no(run);
          };
          return { step, path: step };
        }
        default:
      }
    }
    const meaning = this.#checked.calls.get(call);
    if (meaning === undefined) throw new Error(`${name} was not checked`);
    const parts = meaning.parts.map((part) => this.plan(part));
    return this.#function(call, meaning.overloads, parts);
  }

  #function(call: Call, overloads: readonly Overload[], parts: readonly Planned[]): Planned {
    const name = overloads[0]?.name ?? call.name;
    const [first, second] = parts;
    if (name === 'or' || name === 'orValue') return { step: alternative(parts, name === 'orValue') };
    const items = second?.constant;
    if (name === '@in' && items instanceof ListValue && items.size === 0) return constant(false);
    if (name === '@in' && first !== undefined && items instanceof ListValue) {
      const known = lookup(items);
      if (known !== undefined) return { step: (run) => contained(first.step(run), known) };
    }
    if (patternNames.has(name) && typeof items === 'string' && compiledPattern(items) instanceof Failure)
      throw this.#error(call.parts.at(-1)?.at ?? call.at, `invalid ${name} argument`);
    if (conversionNames.has(name) && first?.constant !== undefined && parts.length === 1) {
      const value = overloadFor(overloads)(first.constant, null);
      if (value instanceof Failure) throw this.#error(call.at, value.message);
      return constant(value);
    }
    return { step: callStep(name, overloads, parts) };
  }

  #list(items: readonly ListItem[]): Planned {
    const planned = items.map(({ optional, value }) => ({ value: this.plan(value), optional }));
    const parts = planned.map(({ value }) => value);
    return made(parts, listCost, (run) => {
      const values: CelValue[] = [];
      for (const { optional, value } of planned) {
        const item = value.step(run);
        if (item instanceof Failure) return item;
        if (!optional) values.push(item);
        else if (!(item instanceof Optional)) return noOverload;
        else if (item.value !== undefined) values.push(item.value);
      }
      return new PlainList(values);
    });
  }

  #error(at: number, detail: string): ExpressionError {
    return new ExpressionError(this.#checked.text, at, detail);
  }
}

const noValue: Step = () => null;

function path(step: Step): Planned {
  return { step: charged(1, step), path: step };
}

function charged(cost: number, step: Step): Step {
  return (run) => {
    run.meter.charge(cost);
    return step(run);
  };
}

/** A list or map literal. It is built once if all its items are constant. */
function made(parts: readonly Planned[], cost: number, step: Step): Planned {
  if (parts.some((part) => part.constant === undefined)) return { step: charged(cost, step) };
  const value = step({ values: [], meter: new CostMeter(Infinity) });
  return value instanceof Failure ? { step: () => value } : constant(value);
}

interface PlannedEntry {
  readonly key: Planned;
  readonly value: Planned;
  readonly optional: boolean;
}

function mapFrom(run: Run, entries: readonly PlannedEntry[], type?: string): CelValue {
  const pairs: (readonly [CelValue, CelValue])[] = [];
  for (const { key, optional, value } of entries) {
    const name = key.step(run);
    if (name instanceof Failure) return name;
    const found = value.step(run);
    if (found instanceof Failure) return found;
    if (!optional) pairs.push([name, found]);
    else if (!(found instanceof Optional)) return noOverload;
    else if (found.value !== undefined) pairs.push([name, found.value]);
  }
  const map = new PlainMap(pairs, type);
  return map.size === pairs.length ? map : new Failure('Failed with repeated key');
}

function presence(run: Run, value: CelValue, field: string): CelValue {
  if (value instanceof Failure) return value;
  run.meter.charge(1);
  const inner = value instanceof Optional ? value.value : value;
  if (inner === undefined || !hasParts(inner)) return false;
  const found = inner instanceof MapValue ? member(inner, field) : noOverload;
  return found instanceof Failure ? found : found !== undefined;
}

/** `&&` and `||`: a failure on one side is ignored if the other side determines the result. */
function logic(left: Step, right: Step, settling: boolean): Step {
  return (run) => {
    const one = left(run);
    if (one === settling) return settling;
    const other = right(run);
    if (other === settling) return settling;
    if (one instanceof Failure) return one;
    if (other instanceof Failure) return other;
    return typeof one === 'boolean' && typeof other === 'boolean' ? !settling : noOverload;
  };
}

function alternative([first, second]: readonly Planned[], unwraps: boolean): Step {
  return (run) => {
    const value = first?.step(run);
    if (!(value instanceof Optional)) return value instanceof Failure ? value : noOverload;
    if (value.value === undefined) return second === undefined ? noOverload : second.step(run);
    return unwraps ? value.value : value;
  };
}

/** Constant lists of simple values are looked up, not searched. */
function lookup(items: ListValue): PlainMap | undefined {
  const values = [...items];
  const isSimple = values.every((value) => value === null || typeof value !== 'object' || value instanceof Uint);
  return isSimple && !values.includes(null) ? new PlainMap(values.map((value) => [value, true])) : undefined;
}

function contained(value: CelValue, known: PlainMap): CelValue {
  return value instanceof Failure ? value : known.get(value) !== undefined;
}
