import { podClaims } from '../core/v1/pod-claims.ts';
import * as resources from '../resources.ts';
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
