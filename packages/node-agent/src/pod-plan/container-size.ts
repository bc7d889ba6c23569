import type { Container, Pod } from '@berth/api';
import type { ContainerLimits } from '../engine/container-spec.ts';
import type { ObservedMember } from '../pod-model/observed-container.ts';
import type { PodSituation } from '../pod-model/pod-situation.ts';
import { containerLimits, enforceable } from '../pod-spec/resource-settings.ts';

/** The limits of a container and those that it should have, without what the engine cannot enforce. */
export function limitsOf(
  { workerState: { unenforced = [] } }: PodSituation,
  pod: Pod,
  spec: Container,
  member: ObservedMember,
): { readonly limits: ContainerLimits; readonly wanted: ContainerLimits } {
  return {
    limits: enforceable(member.limits, unenforced),
    wanted: enforceable(containerLimits(pod, spec), unenforced),
  };
}

/** Whether the engine limits a container as its specification says. */
export function hasSize(situation: PodSituation, pod: Pod, spec: Container, member: ObservedMember): boolean {
  const { limits, wanted } = limitsOf(situation, pod, spec, member);
  return sameLimits(limits, wanted);
}

/** Whether the container's `resizePolicy` requires a restart for the pending resize. */
export function restartsForSize(situation: PodSituation, pod: Pod, spec: Container, member: ObservedMember): boolean {
  const { limits, wanted } = limitsOf(situation, pod, spec, member);
  const changed = {
    cpu: limits.cpuShares !== wanted.cpuShares || limits.cpuQuotaMicros !== wanted.cpuQuotaMicros,
    memory: limits.memoryBytes !== wanted.memoryBytes,
  };
  return (spec.resizePolicy ?? []).some(
    ({ resourceName, restartPolicy }) =>
      restartPolicy === 'RestartContainer' && changed[resourceName as keyof typeof changed],
  );
}

export function sameLimits(one: ContainerLimits, other: ContainerLimits): boolean {
  return (
    one.cpuShares === other.cpuShares &&
    one.cpuQuotaMicros === other.cpuQuotaMicros &&
    one.memoryBytes === other.memoryBytes
  );
}
