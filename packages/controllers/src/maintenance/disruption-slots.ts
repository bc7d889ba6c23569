import { resources, zoneLabel } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { NodeMaintenance } from '@berth/api/maintenance';
import type { Now, Plan, View, Write } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import { endWrite, isAdmitted, isOpenDrill, type Maintenance, progressWrites } from './maintenance-state.ts';

const { drills, nodeMaintenances, nodes } = resources;

/** An expiry is checked at least this often, because the wall clock can jump. */
const expiryCheckMs = 60_000;

/** Ends the maintenances that are over, and admits waiting ones, the oldest first. */
export function slotPlan(view: View, now: Now): Plan {
  const all = view
    .of(nodeMaintenances)
    .list()
    .filter((each) => !isDeleting(each));
  const admitted = all.filter(isAdmitted);
  const createdMs = ({ metadata }: Maintenance): number => parseTime(metadata.creationTimestamp) ?? 0;
  const waits = ({ spec }: Maintenance): number => Number(spec.slots !== undefined);
  const admissions: Write[] = [];
  const ends: Write[] = [];
  for (const maintenance of all.toSorted((a, b) => waits(a) - waits(b) || createdMs(a) - createdMs(b))) {
    const why = whyOver(maintenance, view, now);
    if (why !== undefined) ends.push(endWrite(maintenance, why));
    if (why !== undefined || isAdmitted(maintenance)) continue;
    const message = slotObstacle(maintenance, view, admitted);
    if (message === undefined) admitted.push(maintenance);
    admissions.push(
      ...progressWrites(
        maintenance,
        message === undefined ? { phase: 'Reserved' } : { phase: 'Waiting', message },
        now,
      ),
    );
  }
  const nextExpiryMs = Math.min(...all.map(expiryMs)) - now.wallMs;
  return {
    writes: [...admissions, ...ends],
    ...(Number.isFinite(nextExpiryMs) && { requeueAfterMs: Math.max(1, Math.min(nextExpiryMs, expiryCheckMs)) }),
  };
}

/** Why the maintenance must wait. Undefined if it has a slot or would get one. */
export function slotObstacle(
  { metadata, spec }: Pick<NodeMaintenance, 'metadata' | 'spec'>,
  view: Pick<View, 'of'>,
  admitted: readonly Maintenance[] = view.of(nodeMaintenances).list().filter(isAdmitted),
): string | undefined {
  if (spec.slots === undefined || admitted.some((each) => each.metadata.name === metadata.name)) return undefined;
  const zoneOf = (name: string) => view.of(nodes).get(name)?.metadata.labels?.[zoneLabel];
  const isOnNode = (other: Maintenance): boolean => other.spec.nodeName === spec.nodeName;
  const isManual = (other: Maintenance): boolean => other.spec.requester === 'User' && other.spec.slots === undefined;
  // An administrator may drain several nodes in order to reboot them.
  const isEmpty = admitted.some((other) => isOnNode(other) && isManual(other) && other.status?.phase === 'Drained');
  const drill = drillOf({ metadata });
  const others = admitted
    .filter((other) => !(isEmpty && isManual(other)))
    .filter((other) => !(isOnNode(other) && isManual(other) && other.spec.action === 'Cordon'))
    // The limits of a drill apply to its own faults.
    .filter((other) => drill === undefined || drillOf(other) !== drill);
  const title = (other: Maintenance): string =>
    `node ${other.spec.nodeName} has the maintenance ${other.metadata.name}`;
  const sameNode = others.find(isOnNode);
  if (sameNode !== undefined) return title(sameNode);
  const otherZone = others.find((other) => zoneOf(other.spec.nodeName) !== zoneOf(spec.nodeName));
  if (otherZone !== undefined) return `another zone is disrupted: ${title(otherZone)}`;
  const isFull = new Set(others.map((other) => other.spec.nodeName)).size >= spec.slots;
  return isFull && others[0] !== undefined ? `no disruption slot is free: ${title(others[0])}` : undefined;
}

function drillOf({ metadata }: Pick<NodeMaintenance, 'metadata'>): string | undefined {
  return metadata.ownerReferences?.find(
    ({ apiVersion, kind }) => apiVersion === drills.apiVersion && kind === drills.kind,
  )?.uid;
}

function expiryMs({ spec }: Maintenance): number {
  return parseTime(spec.expiresAt ?? '') ?? Number.POSITIVE_INFINITY;
}

/** The garbage collector deletes a maintenance whose owner is of another kind. */
function whyOver(maintenance: Maintenance, view: View, now: Now): string | undefined {
  const { expiresAt, nodeName, requester } = maintenance.spec;
  if (view.of(nodes).get(nodeName) === undefined) return `there is no node ${nodeName}`;
  if (expiryMs(maintenance) <= now.wallMs) return `it expired at ${expiresAt}`;
  return requester === 'Drill' && !isOpenDrill(drillOf(maintenance) ?? '', view) ? 'its drill has ended' : undefined;
}
