import { conversions } from './conversions.ts';
import type { Overload } from './declaration.ts';
import { listFunctions } from './list-functions.ts';
import { formatFunctions } from './named-formats.ts';
import { networkFunctions } from './network-functions.ts';
import { operators } from './operators.ts';
import { optionalFunctions } from './optional-functions.ts';
import { patternFunctions } from './pattern-functions.ts';
import { quantityFunctions } from './quantity-functions.ts';
import { semverFunctions } from './semver-functions.ts';
import { textFunctions } from './text-functions.ts';
import { timeFunctions } from './time-functions.ts';
import { urlFunctions } from './url-functions.ts';

export type FunctionTable = ReadonlyMap<string, readonly Overload[]>;

/** Groups overloads by name. If several match, the first one is used. */
export function functionTable(...lists: readonly (readonly Overload[])[]): FunctionTable {
  const directory = new Map<string, Overload[]>();
  for (const overload of lists.flat()) {
    const known = directory.get(overload.name);
    if (known === undefined) directory.set(overload.name, [overload]);
    else known.push(overload);
  }
  return directory;
}

/** The CEL standard library and the libraries that Kubernetes adds. */
export const standardFunctions: readonly Overload[] = [
  ...operators,
  ...conversions,
  ...textFunctions,
  ...patternFunctions,
  ...listFunctions,
  ...timeFunctions,
  ...optionalFunctions,
  ...quantityFunctions,
  ...networkFunctions,
  ...urlFunctions,
  ...semverFunctions,
  ...formatFunctions,
];

export const standardFunctionTable: FunctionTable = functionTable(standardFunctions);
