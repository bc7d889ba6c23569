import {
  compileAdmissionExpression,
  conditionVariables,
  policyVariables,
} from '../admissionregistration/expression-types.ts';
import { compileMutation } from '../admissionregistration/mutation-expression.ts';
import type { Mutation } from '../admissionregistration/v1/mutating-admission-policy.ts';
import type { ParamKind } from '../admissionregistration/v1/parameters.ts';
import { variablesType } from '../admissionregistration/v1/policy-check.ts';
import type { MatchCondition } from '../admissionregistration/v1/rule.ts';
import type { AuditAnnotation, Validation, Variable } from '../admissionregistration/v1/validating-admission-policy.ts';
import { type CelType, dynType } from '../cel/check/cel-type.ts';
import type { Program } from '../cel/expression-program.ts';
import { ExpressionError } from '../cel/syntax/expression-error.ts';
import { Failure } from '../cel/value/cel-value.ts';

/** A compiled expression, or its compilation error. */
export type Compiled = Program | Failure;

/** The fields of validating and mutating policy specs. */
export interface PolicySpec {
  readonly paramKind?: ParamKind;
  readonly failurePolicy?: string;
  readonly matchConditions?: readonly MatchCondition[];
  readonly variables?: readonly Variable[];
  readonly validations?: readonly Validation[];
  readonly auditAnnotations?: readonly AuditAnnotation[];
  readonly mutations?: readonly Mutation[];
}

export interface PolicyProgram {
  readonly conditions: readonly Compiled[];
  readonly variables: ReadonlyMap<string, Compiled>;
  readonly validations: readonly { readonly rule: Validation; readonly holds: Compiled; readonly message?: Compiled }[];
  readonly annotations: readonly { readonly key: string; readonly value: Compiled }[];
  readonly mutations: readonly { readonly patchType: string; readonly change: Compiled }[];
}

const programs = new WeakMap<object, PolicyProgram>();
const conditionPrograms = new WeakMap<object, readonly Compiled[]>();

/** Compiles a policy. The result is cached by the identity of the spec, which is immutable. */
export function policyProgram(spec: PolicySpec): PolicyProgram {
  const known = programs.get(spec) ?? compile(spec);
  programs.set(spec, known);
  return known;
}

/** The conditions of a webhook, compiled once. */
export function conditionsProgram(conditions: readonly MatchCondition[]): readonly Compiled[] {
  const known =
    conditionPrograms.get(conditions) ?? conditions.map(({ expression }) => compiled(expression, conditionVariables));
  conditionPrograms.set(conditions, known);
  return known;
}

function compile(spec: PolicySpec): PolicyProgram {
  const { auditAnnotations = [], matchConditions = [], mutations = [], validations = [] } = spec;
  const own = { ...policyVariables, ...(spec.paramKind === undefined ? {} : { params: dynType }) };
  const types = new Map<string, CelType>();
  const variables = new Map<string, Compiled>();
  const known = (): Readonly<Record<string, CelType>> => ({ ...own, variables: variablesType(types) });
  for (const { expression, name } of spec.variables ?? []) {
    const program = compiled(expression, known());
    variables.set(name, program);
    types.set(name, program instanceof Failure ? dynType : program.type);
  }
  const all = known();
  return {
    conditions: matchConditions.map(({ expression }) => compiled(expression, own)),
    variables,
    validations: validations.map((rule) => ({
      rule,
      holds: compiled(rule.expression, all),
      ...((rule.messageExpression ?? '') === '' ? {} : { message: compiled(rule.messageExpression ?? '', all) }),
    })),
    annotations: auditAnnotations.map(({ key, valueExpression }) => ({ key, value: compiled(valueExpression, all) })),
    mutations: mutations.map(({ applyConfiguration, jsonPatch, patchType }) => {
      const expression = (patchType === 'JSONPatch' ? jsonPatch : applyConfiguration)?.expression ?? '';
      return { patchType, change: attempt(() => compileMutation(patchType, expression, all)) };
    }),
  };
}

function compiled(expression: string, variables: Readonly<Record<string, CelType>>): Compiled {
  return attempt(() => compileAdmissionExpression(expression, variables));
}

function attempt(compileIt: () => Program): Compiled {
  try {
    return compileIt();
  } catch (error) {
    if (error instanceof ExpressionError) return new Failure(`compilation error: ${error.message}`);
    throw error;
  }
}
