import {
  ApiError,
  Failure,
  forbidden,
  type MutatingAdmissionPolicy,
  mayMatch,
  mutatedByPolicy,
  policyOutcome,
  policyUses,
  resources,
  type StatusReason,
  type ValidatingAdmissionPolicy,
} from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import { RequestScene, type SceneParts } from './request-scene.ts';

type Question = Parameters<typeof mayMatch>[1];
type Versions = Parameters<typeof mayMatch>[2];

/** Selects the policies whose resource rules may match the request. */
export function policiesFor<Policy extends MutatingAdmissionPolicy | ValidatingAdmissionPolicy>(
  policies: readonly Policy[],
  question: Question,
  versions: Versions,
): readonly Policy[] {
  return policies.filter(({ spec }) => {
    const { matchPolicy, resourceRules = [] } = spec?.matchConstraints ?? {};
    return mayMatch(resourceRules, question, matchPolicy === 'Exact' ? versions.slice(0, 1) : versions);
  });
}

/** Throws if a policy denies the request, and passes on warnings and audit annotations. */
export async function confirmByPolicies(
  cache: ObjectCache,
  policies: readonly ValidatingAdmissionPolicy[],
  scene: RequestScene,
): Promise<void> {
  const bindings = cache.of(resources.validatingAdmissionPolicyBindings).list();
  const { annotations, refusals, warnings } = await policyOutcome(policies, bindings, scene);
  const { context } = scene.subject;
  for (const warning of warnings) context.warn?.(warning);
  for (const [key, value] of annotations) context.annotate?.(key, value);
  const [refusal] = refusals;
  if (refusal !== undefined) throw policyRefusal(scene, refusal.message, refusal.reason as StatusReason);
}

/** Applies a mutating policy once for each of its bindings. Resolves to true if the object changed. */
export async function changeByPolicy(
  parts: SceneParts,
  policy: MutatingAdmissionPolicy,
  first: RequestScene,
): Promise<boolean> {
  const bindings = parts.cache.of(resources.mutatingAdmissionPolicyBindings).list();
  let scene = first;
  for (const use of policyUses(policy, bindings, first)) {
    const { object } = await scene.shown(use.version);
    const kind = scene.kindOf(use.version);
    const { subject } = scene;
    if (object === null || subject.replace === undefined) continue;
    const mergeType = subject.mergeType ?? kind.form.mergeType;
    const result = mutatedByPolicy(policy, use, object, await scene.values(use.version), mergeType);
    if (result instanceof Failure) throw policyRefusal(scene, result.message, 'Invalid');
    if (result === object) continue;
    await subject.replace(kind, result);
    scene = await RequestScene.of(parts, subject);
  }
  return scene !== first;
}

function policyRefusal({ attributes }: RequestScene, why: string, reason: StatusReason): ApiError {
  const { message, status } = forbidden(attributes.resource, attributes.name, why);
  return new ApiError(reason, message, { ...status.details, causes: [{ message: why }] });
}
