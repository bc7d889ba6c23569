import { sortedByKeys } from '../functions/list-functions.ts';
import type { Fold, FoldKind } from '../syntax/expression.ts';
import { type CelValue, Failure, ListValue, MapValue, Optional, PlainList, PlainMap } from '../value/cel-value.ts';
import { listCost, sortingCost } from './call-cost.ts';
import { noOverload, type Planned, type Run, type Step } from './step.ts';

interface FoldParts {
  readonly range: Planned;
  readonly filter?: Planned;
  readonly body: Planned;
  /** The slots of the loop variables. */
  readonly first: number;
  readonly second: number | undefined;
}

/**
 * Charges the costs of the comprehension that the macro expands to, including accumulator reads, calls and intermediate
 * lists.
 */
export function foldStep({ fold }: Fold, parts: FoldParts): Step {
  switch (fold) {
    case 'optional-map':
    case 'optional-flat-map':
      return optionalStep(fold, parts);
    case 'sort-by':
      return sortStep(parts);
    default:
      return loopStep(fold, parts);
  }
}

function optionalStep(fold: FoldKind, { body, first, range }: FoldParts): Step {
  return (run) => {
    const before = run.meter.spent;
    const target = range.step(run);
    if (target instanceof Failure) return target;
    if (!(target instanceof Optional)) return noOverload;
    const spent = run.meter.spent - before;
    run.meter.charge(1);
    if (target.value === undefined) {
      run.meter.charge(1);
      return target;
    }
    run.meter.charge(spent + 1);
    run.values[first] = target.value;
    const value = body.step(run);
    if (fold === 'optional-flat-map' || value instanceof Failure) return value;
    run.meter.charge(1);
    return new Optional(value);
  };
}

function sortStep({ body, first, range }: FoldParts): Step {
  const perItem = body.constant === undefined ? 2 + listCost : 2;
  return (run) => {
    const items = range.step(run);
    if (items instanceof Failure) return items;
    if (!(items instanceof ListValue)) return noOverload;
    run.meter.charge(3);
    const keys: CelValue[] = [];
    for (const item of items) {
      run.values[first] = item;
      const key = body.step(run);
      run.meter.charge(perItem);
      if (key instanceof Failure) return key;
      keys.push(key);
    }
    const list = new PlainList(keys);
    run.meter.charge(sortingCost(list));
    return sortedByKeys(items, list);
  };
}

type LoopKind = Exclude<FoldKind, 'optional-map' | 'optional-flat-map' | 'sort-by'>;

/** The accumulator of a loop. */
interface Tally {
  /** Whether more items can change the result. */
  readonly isOpen: boolean;
  add(run: Run, key: CelValue, item: CelValue): void;
  result(run: Run): CelValue;
}

const tallies: Readonly<Record<LoopKind, (parts: FoldParts) => () => Tally>> = {
  all: ({ body }) => quantifier(body, false, 2),
  exists: ({ body }) => quantifier(body, true, 3),
  'exists-one': ({ body }) => {
    const condition = body.step;
    return () => {
      let count = 0;
      let failure: Failure | undefined;
      return {
        isOpen: true,
        add(run) {
          const holds = condition(run);
          if (typeof holds !== 'boolean') failure ??= holds instanceof Failure ? holds : noOverload;
          else if (holds) {
            run.meter.charge(2);
            count += 1;
          }
        },
        result(run) {
          run.meter.charge(2);
          return failure ?? count === 1;
        },
      };
    };
  },
  map: ({ body }) => collector(body, body.constant === undefined ? 2 + listCost : 2, (value) => value),
  filter: ({ body }) => collector(body, 3 + listCost, (_, item) => item, true),
  'to-map': (parts) => mapper(parts, 3, (value, key) => [[key, value]]),
  'to-entries': (parts) =>
    mapper(parts, 2, (value) =>
      value instanceof MapValue ? [...value.keys()].map((key) => [key, value.get(key) ?? null] as const) : noOverload,
    ),
};

function loopStep(fold: LoopKind, parts: FoldParts): Step {
  const { filter, first, range, second } = parts;
  const start = tallies[fold](parts);
  return (run) => {
    const items = range.step(run);
    if (items instanceof Failure) return items;
    if (!(items instanceof ListValue || items instanceof MapValue)) return noOverload;
    const tally = start();
    let failure: Failure | undefined;
    const visit = (key: CelValue, item: CelValue): void => {
      // With one variable a map gives its keys.
      run.values[first] = second === undefined && items instanceof ListValue ? item : key;
      if (second !== undefined) run.values[second] = item;
      const passes = filter === undefined || filter.step(run);
      if (passes === true) tally.add(run, key, run.values[second ?? first] ?? null);
      else if (passes !== false) failure ??= passes instanceof Failure ? passes : noOverload;
    };
    if (items instanceof ListValue)
      for (let index = 0; index < items.size && tally.isOpen; index += 1) visit(BigInt(index), items.at(index));
    else
      for (const key of items.keys()) {
        if (!tally.isOpen) break;
        visit(key, second === undefined ? key : (items.get(key) ?? null));
      }
    const result = tally.result(run);
    return failure ?? result;
  };
}

/**
 * `all` and `exists`: a failure counts only if no other item determines the result. `settling` is the value that stops
 * the loop.
 */
function quantifier({ step }: Planned, settling: boolean, costOfLook: number): () => Tally {
  return () => {
    let value: boolean | Failure = !settling;
    let isSettled = false;
    let isOpen = true;
    return {
      get isOpen() {
        return isOpen;
      },
      add(run) {
        run.meter.charge(costOfLook);
        if (isSettled) {
          isOpen = false;
          return;
        }
        run.meter.charge(1);
        const holds = step(run);
        if (holds === settling) {
          value = settling;
          isSettled = true;
        } else if (typeof holds !== 'boolean' && !(value instanceof Failure))
          value = holds instanceof Failure ? holds : noOverload;
      },
      result(run) {
        run.meter.charge(1);
        return value;
      },
    };
  };
}

function collector(
  { step }: Planned,
  cost: number,
  pick: (value: CelValue, item: CelValue) => CelValue,
  filters = false,
): () => Tally {
  return () => {
    const made: CelValue[] = [];
    let failure: Failure | undefined;
    return {
      isOpen: true,
      add(run, _, item) {
        const value = step(run);
        if (value instanceof Failure) failure ??= value;
        if (filters && value !== true) {
          if (value !== false) failure ??= noOverload;
          return;
        }
        run.meter.charge(cost);
        if (failure === undefined) made.push(pick(value, item));
      },
      result(run) {
        run.meter.charge(1);
        return failure ?? new PlainList(made);
      },
    };
  };
}

function mapper(
  { body: { step } }: FoldParts,
  cost: number,
  entriesOf: (value: CelValue, key: CelValue) => readonly (readonly [CelValue, CelValue])[] | Failure,
): () => Tally {
  return () => {
    const made: (readonly [CelValue, CelValue])[] = [];
    let failure: Failure | undefined;
    return {
      isOpen: true,
      add(run, key) {
        const value = step(run);
        run.meter.charge(cost);
        const entries = value instanceof Failure ? value : entriesOf(value, key);
        if (entries instanceof Failure) failure ??= entries;
        else made.push(...entries);
      },
      result(run) {
        run.meter.charge(1);
        if (failure !== undefined) return failure;
        const map = new PlainMap(made);
        return map.size === made.length ? map : new Failure('insert failed: duplicate key');
      },
    };
  };
}
