import { type CelValue, Failure, ListValue, MapValue, Optional } from '../value/cel-value.ts';
import type { CostMeter } from './cost-meter.ts';

/** The state of one evaluation: the values of all variables by slot, and the cost meter. */
export interface Run {
  readonly values: (CelValue | undefined)[];
  readonly meter: CostMeter;
}

export type Step = (run: Run) => CelValue;

/**
 * A compiled expression. Reading a variable and its fields costs one unit, plus one per field. `path` omits the first
 * unit; it is used if the path is part of a longer one, or is a branch of `?:`.
 */
export interface Planned {
  readonly step: Step;
  readonly path?: Step;
  /** Set if the value is constant, in which case it costs nothing. */
  readonly constant?: CelValue;
}

export const noOverload: Failure = new Failure('no such overload');

export function constant(value: CelValue): Planned {
  return { step: () => value, constant: value };
}

/** `container.key` and `container[key]`; undefined when it is not there. */
export function member(container: CelValue, key: CelValue): CelValue | undefined {
  if (container instanceof MapValue) return container.get(key);
  if (!(container instanceof ListValue)) return noOverload;
  const index = typeof key === 'bigint' || typeof key === 'number' ? Number(key) : -1;
  return index >= 0 && index < container.size && Number.isInteger(index) ? container.at(index) : undefined;
}

/** Whether a presence test applies. For any other value, such as null, the test is false. */
export function hasParts(value: CelValue): boolean {
  return value instanceof MapValue || value instanceof ListValue || value instanceof Failure;
}

/** Selects a field or item of a value. For an optional, the result may be empty. */
export function enter(run: Run, container: CelValue, key: CelValue, optional: boolean): CelValue {
  const isOptional = optional || container instanceof Optional;
  const inner = container instanceof Optional ? container.value : container;
  const found = inner === undefined || (isOptional && !hasParts(inner)) ? undefined : member(inner, key);
  if (found !== undefined || !isOptional) run.meter.charge(1);
  if (found instanceof Failure) return found;
  if (isOptional) return found === undefined ? Optional.none : found instanceof Optional ? found : new Optional(found);
  if (found !== undefined) return found;
  return new Failure(
    container instanceof ListValue ? `index out of bounds: ${formatted(key)}` : `no such key: ${formatted(key)}`,
  );
}

function formatted(key: CelValue): string {
  return typeof key === 'object' ? 'value' : String(key);
}
