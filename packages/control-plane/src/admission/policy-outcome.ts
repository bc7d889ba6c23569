import {
  admissionVerdict,
  type Finding,
  type PolicyContext,
  type PolicyUse,
  type PolicyVerdict,
  policyUses,
  type ValidatingAdmissionPolicy,
  type ValidatingAdmissionPolicyBinding,
} from '@berth/api';

export interface PolicyDenial {
  readonly message: string;
  readonly reason: string;
}

/** The combined result of all validating policies for a request. */
export interface PolicyOutcome {
  /** The first denial is returned to the client. */
  readonly denials: readonly PolicyDenial[];
  readonly warnings: readonly string[];
  /** Annotations for the audit log. */
  readonly annotations: ReadonlyMap<string, string>;
}

type Use = PolicyUse<ValidatingAdmissionPolicyBinding>;

/** Evaluates the validating policies that are bound to a request. */
export async function policyOutcome(
  policies: readonly ValidatingAdmissionPolicy[],
  bindings: readonly ValidatingAdmissionPolicyBinding[],
  context: PolicyContext,
): Promise<PolicyOutcome> {
  const denials: PolicyDenial[] = [];
  const warnings: string[] = [];
  const failures: object[] = [];
  const annotationValues = new Map<string, string[]>();
  for (const policy of policies) {
    const { name = '' } = policy.metadata;
    for (const use of policyUses(policy, bindings, context)) {
      const { annotations, findings } = await verdictOf(policy, use, context);
      const { validationActions = [] } = use.binding.spec ?? {};
      const place = `ValidatingAdmissionPolicy '${name}' with binding '${use.binding.metadata.name}'`;
      for (const { expressionIndex, message, reason } of findings) {
        if (validationActions.includes('Deny'))
          denials.push({ message: `${place} denied request: ${message}`, reason });
        if (validationActions.includes('Warn')) warnings.push(`Validation failed for ${place}: ${message}`);
        if (validationActions.includes('Audit'))
          failures.push({
            message,
            policy: name,
            binding: use.binding.metadata.name,
            expressionIndex,
            validationActions,
          });
      }
      for (const [key, value] of annotations) {
        const values = annotationValues.get(`${name}/${key}`) ?? [];
        if (!values.includes(value)) annotationValues.set(`${name}/${key}`, [...values, value]);
      }
    }
  }
  const annotations = new Map([...annotationValues].map(([key, values]) => [key, values.join(', ')]));
  if (failures.length > 0)
    annotations.set('validation.policy.admission.k8s.io/validation_failure', JSON.stringify(failures));
  return { denials, warnings, annotations };
}

async function verdictOf(
  { spec }: ValidatingAdmissionPolicy,
  use: Use,
  context: PolicyContext,
): Promise<PolicyVerdict> {
  if (spec === undefined) return { findings: [], annotations: [] };
  if (use.error === undefined) return admissionVerdict(spec, await context.values(use.version), use.params);
  const finding: Finding = { message: use.error, reason: 'Invalid', expressionIndex: 0 };
  return { findings: spec.failurePolicy === 'Ignore' ? [] : [finding], annotations: [] };
}
