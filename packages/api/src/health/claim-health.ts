import type { Pod } from '../core/v1/pod.ts';
import { podClaims } from '../core/v1/pod-claims.ts';
import * as resources from '../resources.ts';
import { checkDnsSubdomain } from '../text/name-format.ts';
import { type HealthProblem, healthProblem, type ListObjects } from './health-problem.ts';

/** Claims that are deleted together with their pods are no problem. */
export function claimsDeletedInUse(list: ListObjects): readonly HealthProblem[] {
  return list(resources.persistentVolumeClaims).flatMap(({ metadata: { deletionTimestamp, name, namespace = '' } }) => {
    if (deletionTimestamp === undefined) return [];
    const user = list(resources.pods).find(
      (pod) =>
        pod.metadata.namespace === namespace &&
        pod.metadata.deletionTimestamp === undefined &&
        pod.spec.nodeName !== undefined &&
        podClaims(pod).some((claim) => claim.name === name),
    );
    if (user === undefined) return [];
    const message = `it is being deleted, and remains only while pod ${user.metadata.name} uses it`;
    return healthProblem(
      'ClaimDeletedInUse',
      { kind: 'PersistentVolumeClaim', namespace, name },
      message,
      deletionTimestamp,
    );
  });
}

/** Adds the command that undoes a deletion to the action, if one of these pods waits for a missing claim. */
export function withMissingClaim(problem: HealthProblem, pods: readonly Pod[], list: ListObjects): HealthProblem {
  const pod = pods.find(({ spec }) => spec.nodeName === undefined);
  if (pod === undefined || (problem.code !== 'PodUnschedulable' && problem.code !== 'WorkloadUnavailable'))
    return problem;
  const { namespace } = pod.metadata;
  const exists = (name: string): boolean =>
    list(resources.persistentVolumeClaims).some(
      ({ metadata }) => metadata.name === name && metadata.namespace === namespace,
    );
  // An administrator may paste the command, so a user's text gets into it only if it is a name.
  const hints = podClaims(pod)
    .filter(({ isEphemeral, name }) => !isEphemeral && checkDnsSubdomain(name) === undefined && !exists(name))
    .map(({ name }) => `If claim ${name} was deleted by mistake, run "berth restore pvc/${name} -n ${namespace}".`);
  return { ...problem, action: [...hints, problem.action].join(' ') };
}
