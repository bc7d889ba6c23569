import type { Job, Pod, PodFailurePolicyRule, Stored } from '@berth/api';

/** What follows from a pod's failure. */
export type FailureAction =
  { readonly kind: 'count' | 'ignore' | 'fail-index' } | { readonly kind: 'fail-job'; readonly message: string };

/** The first matching rule decides. If none matches, the failure is counted. */
export function failureAction({ spec }: Job, pod: Stored<Pod>): FailureAction {
  for (const [index, rule] of (spec.podFailurePolicy?.rules ?? []).entries()) {
    const why = reasonFor(rule, pod);
    if (why === undefined) continue;
    switch (rule.action) {
      case 'FailJob':
        return { kind: 'fail-job', message: `${why} matching FailJob rule at index ${index}` };
      case 'FailIndex':
        return { kind: 'fail-index' };
      case 'Ignore':
        return { kind: 'ignore' };
      default:
        return { kind: 'count' };
    }
  }
  return { kind: 'count' };
}

/** Undefined if the rule does not match. */
function reasonFor({ onExitCodes, onPodConditions = [] }: PodFailurePolicyRule, pod: Stored<Pod>): string | undefined {
  const { name, namespace } = pod.metadata;
  const place = `pod ${namespace}/${name}`;
  if (onExitCodes !== undefined) {
    const statuses = [...(pod.status?.containerStatuses ?? []), ...(pod.status?.initContainerStatuses ?? [])];
    const failed = statuses.find(({ name: container, state }) => {
      const exitCode = state?.terminated?.exitCode ?? 0;
      const isMeant = onExitCodes.containerName === undefined || onExitCodes.containerName === container;
      return isMeant && exitCode !== 0 && onExitCodes.values.includes(exitCode) === (onExitCodes.operator === 'In');
    });
    return failed === undefined
      ? undefined
      : `Container ${failed.name} for ${place} failed with exit code ${failed.state?.terminated?.exitCode}`;
  }
  const condition = onPodConditions.find(({ status, type }) =>
    pod.status?.conditions?.some((found) => found.type === type && found.status === status),
  );
  return condition === undefined
    ? undefined
    : `${place.charAt(0).toUpperCase()}${place.slice(1)} has condition ${condition.type}`;
}
