import type { MergeType } from '../apply/merge-type.ts';
import { mergedValue } from '../apply/merged-value.ts';
import { type CelType, typeText } from '../cel/check/cel-type.ts';
import type { ConstructibleType } from '../cel/check/expression-check.ts';
import type { Program } from '../cel/expression-program.ts';
import { type CelValue, Failure, MapValue } from '../cel/value/cel-value.ts';
import { plainJson } from '../cel/value/json-value.ts';
import { applyJsonPatch } from '../patch/json-patch.ts';
import { compileAdmissionExpression } from './expression-types.ts';

type Fields = Readonly<Record<string, unknown>>;

const emptyFields: ReadonlyMap<string, CelType> = new Map();
const steps: Readonly<Record<string, boolean>> = { op: true, path: true, from: true, value: false };

/** `JSONPatch{op: "add", path: "/spec/a", value: 1}` */
const jsonPatchStep: ConstructibleType = {
  type: { kind: 'object', name: 'JSONPatch', fields: emptyFields },
  fieldError(field, given) {
    if (!Object.hasOwn(steps, field)) return `undefined field '${field}'`;
    return steps[field] === true && given.kind !== 'string' && given.kind !== 'dyn'
      ? `expected type 'string' but found '${typeText(given)}'`
      : undefined;
  },
};

/** The types `Object`, `Object.spec` and so on: the type of a nested object is named after its field path. */
function nestedObjectType(name: string): ConstructibleType | undefined {
  if (name !== 'Object' && !name.startsWith('Object.')) return undefined;
  return {
    type: { kind: 'object', name, fields: emptyFields },
    fieldError(field, given) {
      const part = given.kind === 'list' ? given.element : given;
      if (part.kind !== 'object' || part.name === `${name}.${field}`) return undefined;
      return `expected type '${name}.${field}' but found '${part.name}'`;
    },
  };
}

/** `patchType`: ApplyConfiguration or JSONPatch. Throws an `ExpressionError`. */
export function compileMutation(
  patchType: string,
  expression: string,
  variables: Readonly<Record<string, CelType>>,
): Program {
  const isPatch = patchType === 'JSONPatch';
  const objects = (name: string): ConstructibleType | undefined => {
    if (isPatch && name === 'JSONPatch') return jsonPatchStep;
    return nestedObjectType(name);
  };
  return compileAdmissionExpression(expression, variables, { objects });
}

/** Applies the result of a mutation expression. Throws a `PatchError` or `UnmergeableError` if it cannot be applied. */
export function mutatedObject(
  patchType: string,
  result: CelValue,
  object: Fields,
  mergeType: MergeType,
): Fields | Failure {
  const value = plainJson(result);
  if (patchType === 'JSONPatch') return applyJsonPatch(object, value) as Fields;
  if (!(result instanceof MapValue)) return new Failure('the expression must evaluate to an object');
  return mergedValue(mergeType, object, value) as Fields;
}
