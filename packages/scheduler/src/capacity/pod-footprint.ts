import { type HostPort, hostPorts, isFinalPhase, type Pod } from '@berth/api';
import { standardDeviceResources } from '../device/devices.ts';
import type { ResourceTable } from '../node/resource-table.ts';
import { devicesAnnotation } from '../pod/device-demand.ts';
import { type PodRequests, podRequests } from '../pod/pod-requests.ts';
import { type PlacementSpec, sharedPlacementSpec } from '../pod/scheduling-view.ts';

/** The resources that a pod uses on its node. */
export interface PodFootprint {
  readonly requests: PodRequests;
  readonly ports: readonly HostPort[];
  /** The value of its devices annotation. */
  readonly deviceAssignment: string | undefined;
  /** Whether the pod has finished and uses no resources. */
  readonly isFinished: boolean;
}

/** The part of a footprint that the pods of one template share. It is valid for one resource table. */
export type SharedFootprints = WeakMap<PlacementSpec, Pick<PodFootprint, 'ports' | 'requests'>>;

export function podFootprint(pod: Pod, resources: ResourceTable, known: SharedFootprints): PodFootprint {
  const { metadata, status } = pod;
  const placing = sharedPlacementSpec(pod);
  const shared = known.get(placing) ?? {
    requests: podRequests(placing, resources, standardDeviceResources),
    ports: hostPorts(placing),
  };
  known.set(placing, shared);
  return {
    requests: shared.requests,
    ports: shared.ports,
    deviceAssignment: metadata.annotations?.[devicesAnnotation],
    isFinished: isFinalPhase(status?.phase),
  };
}
