import type { Pod } from '@berth/api';
import type { ContainerTable } from '../pod-model/container-table.ts';
import { isMember, isRunningMember, type RunningMember } from '../pod-model/observed-container.ts';
import { specifiedContainers } from '../pod-model/pod-situation.ts';
import type { Instance } from '../pod-plan/second-instance.ts';

export interface Running {
  readonly member: RunningMember;
  /** Undefined for a container whose pod was deleted while no agent ran. */
  readonly instance: Instance | undefined;
}

export type PodLookup = (uid: string) => Pod | undefined;

/** The running containers of the node, each with its part of the pod's spec. */
export function runningInstances(containers: ContainerTable, podOf: PodLookup): readonly Running[] {
  return containers.uids().flatMap((uid) => {
    const pod = podOf(uid);
    const members = containers.ofPod(uid).filter(isMember).filter(isRunningMember);
    return members.map((member) => {
      const found = pod && specifiedContainers(pod).find(({ spec }) => spec.name === member.identity.container);
      return { member, instance: pod && found && { pod, spec: found.spec } };
    });
  });
}
