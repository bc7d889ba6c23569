import type { ValidatingAdmissionPolicySpec } from '../admissionregistration/v1/validating-admission-policy.ts';
import { type CelValue, Failure } from '../cel/value/cel-value.ts';
import { policyProgram } from './policy-program.ts';
import { conditionsHold, PolicyRun } from './policy-run.ts';

/** A failed validation. */
export interface Finding {
  readonly message: string;
  /** The status reason if the request is denied. */
  readonly reason: string;
  readonly expressionIndex: number;
}

export interface PolicyVerdict {
  readonly findings: readonly Finding[];
  /** Audit annotations, with the keys that the policy defines. */
  readonly annotations: readonly (readonly [key: string, value: string])[];
}

const nothing: PolicyVerdict = { findings: [], annotations: [] };
/** Longer audit annotations are truncated. */
const annotationLengthMax = 10 * 1024;

/**
 * Evaluates a validating policy. An evaluation error counts as a failed validation unless `failurePolicy` is Ignore.
 */
export function admissionVerdict(
  spec: ValidatingAdmissionPolicySpec,
  values: Readonly<Record<string, CelValue>>,
  params: Readonly<Record<string, unknown>> | null | undefined,
): PolicyVerdict {
  const program = policyProgram(spec);
  const run = new PolicyRun(program, values, params);
  const applies = conditionsHold(program.conditions, run.values);
  if (applies === false) return nothing;
  const ignoresErrors = spec.failurePolicy === 'Ignore';
  if (applies instanceof Failure)
    return ignoresErrors ? nothing : { findings: [errorFinding(applies.message, 0)], annotations: [] };
  const findings: Finding[] = [];
  for (const [index, { holds, message, rule }] of program.validations.entries()) {
    const value = run.value(holds);
    if (value === true) continue;
    if (value instanceof Failure) {
      if (!ignoresErrors)
        findings.push(
          errorFinding(`expression '${rule.expression.trim()}' resulted in error: ${value.message}`, index),
        );
      continue;
    }
    const made = message === undefined ? undefined : evaluatedMessage(run.value(message));
    findings.push({
      message: made ?? rule.message?.trim() ?? `failed expression: ${rule.expression.trim()}`,
      reason: rule.reason ?? 'Invalid',
      expressionIndex: index,
    });
  }
  const annotations: (readonly [string, string])[] = [];
  for (const { key, value } of program.annotations) {
    const text = run.value(value);
    if (typeof text === 'string' && text.trim() !== '')
      annotations.push([key, text.trim().slice(0, annotationLengthMax)]);
    else if (text instanceof Failure && !ignoresErrors)
      findings.push(errorFinding(`audit annotation ${key}: ${text.message}`, 0));
  }
  return { findings, annotations };
}

function errorFinding(message: string, expressionIndex: number): Finding {
  return { message, reason: 'Invalid', expressionIndex };
}

function evaluatedMessage(value: CelValue): string | undefined {
  const text = typeof value === 'string' ? value.trim() : '';
  return text === '' || text.includes('\n') ? undefined : text;
}
