import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import type { PodSpec } from './pod-spec.ts';

/** A volume of a pod that lies behind a claim. */
export interface PodClaim {
  /** As the pod calls it. */
  readonly volume: string;
  /** Of the claim, in the pod's namespace. */
  readonly name: string;
  /** The claim is made for this pod alone, and goes with it. */
  readonly isEphemeral: boolean;
  readonly readOnly: boolean;
}

/** Every claim that a pod uses, in the order of its volumes. */
export function podClaims(pod: { readonly metadata: ObjectMeta; readonly spec: PodSpec }): readonly PodClaim[] {
  const { volumes } = pod.spec;
  if (volumes === undefined) return noClaims;
  return volumes.flatMap(({ name: volume, ephemeral, persistentVolumeClaim: claim }): readonly PodClaim[] => {
    if (claim !== undefined)
      return [{ volume, name: claim.claimName, isEphemeral: false, readOnly: claim.readOnly === true }];
    if (ephemeral === undefined) return [];
    return [{ volume, name: `${pod.metadata.name}-${volume}`, isEphemeral: true, readOnly: false }];
  });
}

const noClaims: readonly PodClaim[] = [];

/** Condition of a pod that has ended: its node has unmounted its volumes, so they may be detached. */
export const volumesUnmountedCondition = 'berth.dev/VolumesUnmounted';
