import type { Expression, FoldKind } from './expression.ts';
import type { ExpressionError } from './expression-error.ts';

interface Macro {
  readonly fold: FoldKind;
  readonly variables: 1 | 2;
  /** With a condition before the body. */
  readonly filters: boolean;
}

/** By name and number of arguments. */
const macros: Readonly<Record<string, Macro>> = {
  'all/2': { fold: 'all', variables: 1, filters: false },
  'exists/2': { fold: 'exists', variables: 1, filters: false },
  'exists_one/2': { fold: 'exists-one', variables: 1, filters: false },
  'map/2': { fold: 'map', variables: 1, filters: false },
  'map/3': { fold: 'map', variables: 1, filters: true },
  'filter/2': { fold: 'filter', variables: 1, filters: false },
  'sortBy/2': { fold: 'sort-by', variables: 1, filters: false },
  'optMap/2': { fold: 'optional-map', variables: 1, filters: false },
  'optFlatMap/2': { fold: 'optional-flat-map', variables: 1, filters: false },
  'all/3': { fold: 'all', variables: 2, filters: false },
  'exists/3': { fold: 'exists', variables: 2, filters: false },
  'exists_one/3': { fold: 'exists-one', variables: 2, filters: false },
  'existsOne/3': { fold: 'exists-one', variables: 2, filters: false },
  'transformList/3': { fold: 'map', variables: 2, filters: false },
  'transformList/4': { fold: 'map', variables: 2, filters: true },
  'transformMap/3': { fold: 'to-map', variables: 2, filters: false },
  'transformMap/4': { fold: 'to-map', variables: 2, filters: true },
  'transformMapEntry/3': { fold: 'to-entries', variables: 2, filters: false },
  'transformMapEntry/4': { fold: 'to-entries', variables: 2, filters: true },
};

/** Returns a method call, or its expansion if it is a macro. */
export function foldFrom(
  target: Expression,
  name: string,
  parts: readonly Expression[],
  at: number,
  error: (at: number, detail: string) => ExpressionError,
): Expression {
  const macro = macros[`${name}/${parts.length}`];
  const body = parts.at(-1);
  if (macro === undefined || body === undefined) return { kind: 'call', at, name, target, parts };
  const variable = (index: number): string => {
    const part = parts[index];
    if (part?.kind === 'name') return part.name;
    throw error(part?.at ?? at, 'argument must be a simple name');
  };
  const first = variable(0);
  const second = macro.variables === 2 ? variable(1) : undefined;
  if (first === second) throw error(parts[1]?.at ?? at, `duplicate variable name: ${first}`);
  const filter = macro.filters ? parts[macro.variables] : undefined;
  return {
    kind: 'fold',
    at,
    fold: macro.fold,
    range: target,
    variables: second === undefined ? [first] : [first, second],
    ...(filter === undefined ? {} : { filter }),
    body,
  };
}
