import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import type { PodSpec } from './pod-spec.ts';
import type { Volume } from './volume.ts';

/** A pod volume that is backed by a PersistentVolumeClaim. */
export interface PodClaim {
  /** The name of the volume in the pod. */
  readonly volume: string;
  /** The name of the claim, in the pod's namespace. */
  readonly name: string;
  /** The claim is created for this pod and deleted with it. */
  readonly isEphemeral: boolean;
  readonly readOnly: boolean;
}

/** Every claim that a pod uses, in the order of its volumes. */
export function podClaims(pod: { readonly metadata: ObjectMeta; readonly spec: PodSpec }): readonly PodClaim[] {
  const { volumes } = pod.spec;
  if (!volumes?.some(hasClaim)) return noClaims;
  return volumes.flatMap(({ name: volume, ephemeral, persistentVolumeClaim: claim }): readonly PodClaim[] => {
    if (claim !== undefined)
      return [{ volume, name: claim.claimName, isEphemeral: false, readOnly: claim.readOnly === true }];
    if (ephemeral === undefined) return [];
    return [{ volume, name: `${pod.metadata.name}-${volume}`, isEphemeral: true, readOnly: false }];
  });
}

const hasClaim = (volume: Volume): unknown => volume.persistentVolumeClaim ?? volume.ephemeral;
const noClaims: readonly PodClaim[] = [];

/** Condition of a terminated pod: its node has unmounted its volumes, so they can be detached. */
export const volumesUnmountedCondition = 'berth.dev/VolumesUnmounted';
