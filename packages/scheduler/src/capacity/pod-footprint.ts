import { type HostPort, hostPorts, isFinalPhase, type Pod } from '@berth/api';
import { standardDeviceResources } from '../device/devices.ts';
import type { ResourceTable } from '../node/resource-table.ts';
import { devicesAnnotation } from '../pod/device-demand.ts';
import { type PodRequests, podRequests } from '../pod/pod-requests.ts';
import { placementSpec } from '../pod/scheduling-view.ts';

/** The resources that a pod uses on its node. */
export interface PodFootprint {
  readonly requests: PodRequests;
  readonly ports: readonly HostPort[];
  /** The value of its devices annotation. */
  readonly deviceAssignment: string | undefined;
  /** Whether the pod has finished and uses no resources. */
  readonly isFinished: boolean;
}

export function podFootprint(pod: Pod, resources: ResourceTable): PodFootprint {
  const { metadata, status } = pod;
  const placing = placementSpec(pod);
  return {
    requests: podRequests(placing, resources, standardDeviceResources),
    ports: hostPorts(placing),
    deviceAssignment: metadata.annotations?.[devicesAnnotation],
    isFinished: isFinalPhase(status?.phase),
  };
}
