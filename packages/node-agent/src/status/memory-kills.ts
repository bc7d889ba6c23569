import type { ContainerStatus, Pod, PodStatus } from '@berth/api';
import { memoryKillReason } from '@berth/api/health';
import { stackServiceOf } from '@berth/api/stack';
import type { PodEvent } from '../pod-model/pod-ports.ts';
import { specifiedContainers } from '../pod-model/pod-situation.ts';

/** An event for each kill that `status` reports for the first time. The status itself forgets a kill at the next exit. */
export function memoryKillEvents(pod: Pod, previous: PodStatus, status: PodStatus): readonly PodEvent[] {
  return specifiedContainers(pod).flatMap(({ role, spec }): PodEvent | readonly [] => {
    const known = killTimes(previous, spec.name);
    if (killTimes(status, spec.name).every((time) => known.includes(time))) return [];
    const ownLimit = spec.resources?.limits?.['memory'];
    const podLimit = pod.spec.resources?.limits?.['memory'];
    const key = stackServiceOf(pod.metadata.labels)
      ? 'mem_limit or deploy.resources.limits.memory in the Compose file'
      : 'resources.limits.memory of the container';
    const limit =
      ownLimit !== undefined
        ? `its limit is ${ownLimit}, which ${key} raises`
        : podLimit !== undefined
          ? `the limit of its pod is ${podLimit}, which spec.resources.limits.memory raises`
          : `it has no limit, so node ${pod.spec.nodeName} ran out of memory`;
    const message = `container ${spec.name} was killed for lack of memory: ${limit}`;
    return { type: 'Warning', container: spec.name, role, reason: memoryKillReason, message };
  });
}

function killTimes(status: PodStatus, container: string): readonly (string | undefined)[] {
  const all: readonly ContainerStatus[] = [
    ...(status.initContainerStatuses ?? []),
    ...(status.containerStatuses ?? []),
  ];
  const { lastState, state } = all.find(({ name }) => name === container) ?? {};
  return [state?.terminated, lastState?.terminated].flatMap((end) =>
    end?.reason === memoryKillReason ? [end.finishedAt] : [],
  );
}
