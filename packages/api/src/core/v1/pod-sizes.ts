import { deepEqual } from '../../schema/deep-equal.ts';
import type { Container } from './container.ts';
import type { ResourceRequirements } from './container-resources.ts';
import type { ContainerStatus } from './container-status.ts';
import type { Pod } from './pod.ts';
import { type Amounts, largest, parsed, printed } from './pod-amounts.ts';
import type { PodSpec } from './pod-spec.ts';
import type { PodStatus } from './pod-status.ts';

/** The resource requirements of a pod, which can be resized in place. */
export interface PodSizes {
  /** The pod-level resources, if set. */
  readonly whole: ResourceRequirements | undefined;
  /** By container name, including init containers. */
  readonly containers: Readonly<Record<string, ResourceRequirements>>;
}

export function podSizes({ containers, initContainers = [], resources: whole }: PodSpec): PodSizes {
  const sizes = [...initContainers, ...containers].map(({ name, resources = {} }) => [name, resources] as const);
  return { whole, containers: Object.fromEntries(sizes) };
}

export function sameSizes(one: PodSizes, other: PodSizes): boolean {
  return deepEqual(one, other);
}

/** Returns the spec with new resources. Containers that are not named keep theirs. */
export function withSizes(spec: PodSpec, { containers, whole }: PodSizes): PodSpec {
  const sized = (container: Container): Container => {
    const resources = containers[container.name];
    return resources === undefined ? container : { ...container, resources };
  };
  return {
    ...spec,
    ...(spec.initContainers === undefined ? {} : { initContainers: spec.initContainers.map(sized) }),
    containers: spec.containers.map(sized),
    ...(whole === undefined ? {} : { resources: whole }),
  };
}

/** The resources currently applied to the pod according to its status. Values not reported yet come from the spec. */
export function appliedSizes({ spec, status = {} }: Pod): PodSizes {
  const { containers, whole } = podSizes(spec);
  const reported = Object.entries(containers).map(([name, resources]) => [
    name,
    statusOf(status, name)?.resources ?? resources,
  ]);
  return { whole: status.resources ?? whole, containers: Object.fromEntries(reported) };
}

/**
 * Returns the spec with the requests to account for on the pod's node. During a resize these are the larger of the
 * desired and the allocated amounts, or only the allocated amounts if the resize is infeasible.
 */
export function countedSpec(pod: Pod): PodSpec {
  const { metadata, spec, status } = pod;
  const isReported = status?.containerStatuses?.some(({ resources }) => resources !== undefined) === true;
  if (status === undefined || !isReported || !isChanging(pod)) return spec;
  const pending = status.conditions?.find(({ type }) => type === 'PodResizePending');
  const isInfeasible = pending?.reason === 'Infeasible' && pending.observedGeneration === metadata.generation;
  const counted = (wanted: ResourceRequirements, has: readonly (Amounts | undefined)[]): ResourceRequirements => {
    const held = has.filter((amounts) => amounts !== undefined);
    if (held.length === 0) return wanted;
    const requests = [...(isInfeasible ? [] : [parsed(wanted.requests)]), ...held].reduce(largest);
    return { ...wanted, requests: printed(requests) };
  };
  const { containers, whole } = podSizes(spec);
  return withSizes(spec, {
    whole: whole && counted(whole, [reported(status.allocatedResources), reported(status.resources?.requests)]),
    containers: Object.fromEntries(
      Object.entries(containers).map(([name, wanted]) => {
        const { allocatedResources, resources } = statusOf(status, name) ?? {};
        return [name, counted(wanted, [reported(allocatedResources), reported(resources?.requests)])];
      }),
    ),
  });
}

/** Whether the node has not yet observed the latest spec, or has not finished applying it. */
function isChanging({ metadata, status }: Pod): boolean {
  if (status?.observedGeneration !== metadata.generation) return true;
  return status?.conditions?.some(({ type }) => type === 'PodResizePending' || type === 'PodResizeInProgress') === true;
}

function reported(amounts: Readonly<Record<string, string>> | undefined): Amounts | undefined {
  return amounts === undefined ? undefined : parsed(amounts);
}

function statusOf(status: PodStatus, name: string): ContainerStatus | undefined {
  return [...(status.containerStatuses ?? []), ...(status.initContainerStatuses ?? [])].find(
    (each) => each.name === name,
  );
}
