import {
  ApiError,
  Failure,
  forbidden,
  type MutatingAdmissionPolicy,
  mayMatch,
  mutatedByPolicy,
  policyUses,
  resources,
  type StatusReason,
  type ValidatingAdmissionPolicy,
} from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import { AdmissionContext, type AdmissionContextDependencies } from './admission-context.ts';
import { policyOutcome } from './policy-outcome.ts';

type RequestOperation = Parameters<typeof mayMatch>[1];
type Versions = Parameters<typeof mayMatch>[2];

/** Selects the policies whose resource rules may match the request. */
export function policiesFor<Policy extends MutatingAdmissionPolicy | ValidatingAdmissionPolicy>(
  policies: readonly Policy[],
  request: RequestOperation,
  versions: Versions,
): readonly Policy[] {
  return policies.filter(({ spec }) => {
    const { matchPolicy, resourceRules = [] } = spec?.matchConstraints ?? {};
    return mayMatch(resourceRules, request, matchPolicy === 'Exact' ? versions.slice(0, 1) : versions);
  });
}

/** Throws if a policy denies the request, and passes on warnings and audit annotations. */
export async function validateWithPolicies(
  cache: ObjectCache,
  policies: readonly ValidatingAdmissionPolicy[],
  admission: AdmissionContext,
): Promise<void> {
  const bindings = cache.of(resources.validatingAdmissionPolicyBindings).list();
  const { annotations, denials, warnings } = await policyOutcome(policies, bindings, admission);
  const { context } = admission.subject;
  for (const warning of warnings) context.warn?.(warning);
  for (const [key, value] of annotations) context.annotate?.(key, value);
  const [denial] = denials;
  if (denial !== undefined) throw policyDenial(admission, denial.message, denial.reason as StatusReason);
}

/** Applies a mutating policy once for each of its bindings. Resolves to true if the object changed. */
export async function mutateWithPolicy(
  parts: AdmissionContextDependencies,
  policy: MutatingAdmissionPolicy,
  first: AdmissionContext,
): Promise<boolean> {
  const bindings = parts.cache.of(resources.mutatingAdmissionPolicyBindings).list();
  let admission = first;
  for (const use of policyUses(policy, bindings, first)) {
    const { object } = await admission.shown(use.version);
    const kind = admission.kindOf(use.version);
    const { subject } = admission;
    if (object === null || subject.replace === undefined) continue;
    const mergeType = subject.mergeType ?? kind.form.mergeType;
    const result = mutatedByPolicy(policy, use, object, await admission.values(use.version), mergeType);
    if (result instanceof Failure) throw policyDenial(admission, result.message, 'Invalid');
    if (result === object) continue;
    await subject.replace(kind, result);
    admission = await AdmissionContext.of(parts, subject);
  }
  return admission !== first;
}

function policyDenial({ attributes }: AdmissionContext, why: string, reason: StatusReason): ApiError {
  const { message, status } = forbidden(attributes.resource, attributes.name, why);
  return new ApiError(reason, message, { ...status.details, causes: [{ message: why }] });
}
