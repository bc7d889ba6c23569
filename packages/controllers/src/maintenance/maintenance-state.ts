import { type Condition, formatTime, resources, type Stored } from '@berth/api';
import { isDrillFinished } from '@berth/api/drill';
import type { NodeMaintenance, NodeMaintenanceStatus } from '@berth/api/maintenance';
import { findCondition, withCondition } from '../conditions.ts';
import type { Now, View, Write } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import { statusWrites } from '../status-write.ts';

export type Maintenance = Stored<NodeMaintenance>;

export interface Progress extends Pick<NodeMaintenanceStatus, 'claims' | 'message' | 'pods' | 'snapshots'> {
  readonly phase: 'Waiting' | 'Reserved' | 'Cordoned' | 'Draining' | 'Drained' | 'Failed';
}

const { drills, nodeMaintenances } = resources;

/** Whether the maintenance occupies a disruption slot. */
export function isAdmitted(maintenance: Maintenance): boolean {
  return !isDeleting(maintenance) && findCondition(maintenance.status?.conditions, 'Admitted')?.status === 'True';
}

export function maintenancesOf(nodeName: string | undefined, view: View): readonly Maintenance[] {
  return view.of(nodeMaintenances).by('node', nodeName ?? '');
}

export function isOpenDrill(uid: string, view: View): boolean {
  return view
    .of(drills)
    .list()
    .some((drill) => drill.metadata.uid === uid && !isDrillFinished(drill) && !isDeleting(drill));
}

export function progressWrites(maintenance: Maintenance, progress: Progress, now: Now): readonly Write[] {
  const { claims = [], message = '', phase, pods = [], snapshots = [] } = progress;
  const observedGeneration = maintenance.metadata.generation ?? 0;
  const shared = { observedGeneration, lastTransitionTime: formatTime(now.wallMs) };
  const admitted: Condition =
    phase === 'Waiting'
      ? { ...shared, type: 'Admitted', status: 'False', reason: 'NoSlot', message }
      : { ...shared, type: 'Admitted', status: 'True', reason: 'Admitted', message: '' };
  const status = phase === 'Drained' ? 'True' : 'False';
  const drained = { ...shared, type: 'Drained', status, reason: phase, message };
  return statusWrites(nodeMaintenances, maintenance, {
    observedGeneration,
    phase,
    conditions: withCondition(withCondition(maintenance.status?.conditions, admitted), drained),
    ...(message !== '' && { message }),
    ...(pods.length > 0 && { pods }),
    ...(claims.length > 0 && { claims }),
    ...(snapshots.length > 0 && { snapshots }),
  });
}

export function endWrite(maintenance: Maintenance, why: string): Write {
  const { name, resourceVersion, uid } = maintenance.metadata;
  const event = { about: maintenance, type: 'Normal', reason: 'MaintenanceEnded', message: why } as const;
  return { kind: 'delete', resource: nodeMaintenances.resource, key: name, uid, resourceVersion, event };
}
