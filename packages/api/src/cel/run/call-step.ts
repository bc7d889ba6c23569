import type { Overload } from '../functions/declaration.ts';
import { type CelValue, Failure } from '../value/cel-value.ts';
import { callCost } from './call-cost.ts';
import type { Planned, Step } from './step.ts';

/** Runs the first overload that accepts the arguments. */
export function overloadFor(overloads: readonly Overload[]): (first: CelValue, second: CelValue) => CelValue {
  const [only] = overloads;
  if (only === undefined) throw new Error('a call without an overload');
  if (only.isTotal === true) return only.run;
  const misfit = new Failure(`no such overload: ${only.name}`);
  const choices = overloads.map(({ parameters: [one, other], run }) => ({ one, other, run }));
  return (first, second) => {
    for (const { one, other, run } of choices)
      if ((one === undefined || one.holds(first)) && (other === undefined || other.holds(second)))
        return run(first, second);
    return misfit;
  };
}

/** Up to two arguments are always evaluated. With more, evaluation stops at the first failure. */
export function callStep(name: string, overloads: readonly Overload[], parts: readonly Planned[]): Step {
  const cost = callCost(name, overloads.length === 1);
  const [first, second, ...others] = parts.map(({ step }) => step);
  if (others.length > 0) return longCall(name, overloads, parts);
  const call = overloadFor(overloads);
  return (run) => {
    const one = first === undefined ? null : first(run);
    const other = second === undefined ? null : second(run);
    const result = one instanceof Failure ? one : other instanceof Failure ? other : call(one, other);
    run.meter.charge(cost === undefined ? 1 : cost(one, other, result));
    return result;
  };
}

function longCall(name: string, overloads: readonly Overload[], parts: readonly Planned[]): Step {
  const cost = callCost(name, overloads.length === 1);
  return (run) => {
    const values: CelValue[] = [];
    let failure: Failure | undefined;
    for (const { step } of parts) {
      // A failed call is charged only if its last argument failed.
      if (failure !== undefined) return failure;
      const value = step(run);
      if (value instanceof Failure) failure = value;
      values.push(value);
    }
    const fitting = overloads.find(({ parameters }) => parameters.every(({ holds }, at) => holds(values[at] ?? null)));
    const result = failure ?? fitting?.run(...values) ?? new Failure(`no such overload: ${name}`);
    run.meter.charge(cost?.(values[0] ?? null, values[1] ?? null, result) ?? 1);
    return result;
  };
}
