import { mutatedObject } from '../admissionregistration/mutation-expression.ts';
import type { MutatingAdmissionPolicy } from '../admissionregistration/v1/mutating-admission-policy.ts';
import type { MutatingAdmissionPolicyBinding } from '../admissionregistration/v1/mutating-admission-policy-binding.ts';
import { UnmergeableError } from '../apply/item-identity.ts';
import type { MergeType } from '../apply/merge-type.ts';
import { type CelValue, Failure } from '../cel/value/cel-value.ts';
import { jsonValue } from '../cel/value/json-value.ts';
import { PatchError } from '../patch/patch-error.ts';
import { type PolicyProgram, policyProgram } from './policy-program.ts';
import { conditionsHold, PolicyRun } from './policy-run.ts';
import type { PolicyUse } from './policy-use.ts';

type Fields = Readonly<Record<string, unknown>>;

/**
 * Applies a mutating policy. Returns the mutated object, the same object if the policy does not apply, or a failure.
 * `values` are the CEL variables other than `object`.
 */
export function mutatedByPolicy(
  { metadata, spec }: MutatingAdmissionPolicy,
  { binding, error, params }: PolicyUse<MutatingAdmissionPolicyBinding>,
  object: Fields,
  values: Readonly<Record<string, CelValue>>,
  mergeType: MergeType,
): Fields | Failure {
  if (spec === undefined) return object;
  const program = policyProgram(spec);
  const result = error === undefined ? changed(program, object, { values, params, mergeType }) : new Failure(error);
  if (!(result instanceof Failure)) return result;
  if (spec.failurePolicy === 'Ignore') return object;
  return new Failure(
    `MutatingAdmissionPolicy '${metadata.name}' with binding '${binding.metadata.name}' denied request: ${result.message}`,
  );
}

interface MutationInputs {
  readonly values: Readonly<Record<string, CelValue>>;
  readonly params: Fields | null | undefined;
  readonly mergeType: MergeType;
}

function changed(
  program: PolicyProgram,
  before: Fields,
  { mergeType, params, values }: MutationInputs,
): Fields | Failure {
  let object = before;
  const runOn = (now: Fields): PolicyRun => new PolicyRun(program, { ...values, object: jsonValue(now) }, params);
  const applies = conditionsHold(program.conditions, runOn(object).values);
  if (applies instanceof Failure) return applies;
  if (!applies) return object;
  for (const { change, patchType } of program.mutations) {
    const value = runOn(object).value(change);
    if (value instanceof Failure) return value;
    const next = attempt(() => mutatedObject(patchType, value, object, mergeType));
    if (next instanceof Failure) return next;
    object = next;
  }
  return object;
}

function attempt(change: () => Fields | Failure): Fields | Failure {
  try {
    return change();
  } catch (error) {
    if (error instanceof PatchError || error instanceof UnmergeableError) return new Failure(error.message);
    throw error;
  }
}
