import { type CelType, dynType } from './check/cel-type.ts';
import type { DataType } from './check/data-type.ts';
import { checkExpression, type Declarations } from './check/expression-check.ts';
import { standardFunctionTable } from './functions/function-table.ts';
import { costEstimate } from './run/cost-estimate.ts';
import { CostExceeded, CostMeter } from './run/cost-meter.ts';
import { planExpression } from './run/expression-plan.ts';
import { parseExpression } from './syntax/expression-parser.ts';
import { type CelValue, Failure } from './value/cel-value.ts';

/** The cost limit for one evaluation, as in Kubernetes. */
export const expressionCostMax = 1_000_000;

/** A type-checked expression that is ready to run. */
export interface Program {
  readonly type: CelType;
  /** Variables that it reads. */
  readonly uses: ReadonlySet<string>;
  /** The worst-case cost with the largest values that the schema allows. */
  costMax(self: DataType): number;
  /** An evaluation that fails or exceeds the cost limit returns a `Failure`. */
  run(variables: Readonly<Record<string, CelValue>>, costMax?: number): Outcome;
}

export interface Outcome {
  readonly value: CelValue;
  readonly cost: number;
}

/** Throws an `ExpressionError` with the error and its position. */
export function compileExpression(
  text: string,
  variables: Readonly<Record<string, CelType>>,
  declarations: Partial<Declarations> = {},
): Program {
  const checked = checkExpression(text, parseExpression(text), {
    functions: standardFunctionTable,
    ...declarations,
    variables,
  });
  const names = [...checked.uses];
  const { places, step } = planExpression(checked, names);
  return {
    type: checked.type,
    uses: checked.uses,
    costMax: (self) => costEstimate(checked, self),
    run(given, costMax = expressionCostMax) {
      const meter = new CostMeter(costMax);
      const values: (CelValue | undefined)[] = names.map((name) => given[name]);
      values.length = places;
      try {
        return { value: step({ values, meter }), cost: meter.spent };
      } catch (error) {
        if (error instanceof CostExceeded) return { value: new Failure(error.message), cost: meter.spent };
        throw error;
      }
    },
  };
}

/** Declares variables of type `dyn`. */
export function untyped(names: readonly string[]): Readonly<Record<string, CelType>> {
  return Object.fromEntries(names.map((name) => [name, dynType]));
}
