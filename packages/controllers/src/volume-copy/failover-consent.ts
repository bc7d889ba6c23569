import { failoverForceAnnotation, failoverFromAnnotation, resources } from '@berth/api';
import type { View } from '../controller.ts';
import { automaticSeconds, type StandbyGroup } from './standby-group.ts';

/**
 * A failover gives up the writes since the last refresh, so a user must have agreed to it: for this outage, with
 * `berth volume failover` or `berth node remove`, or in advance, with a fence that the node has confirmed. The absence
 * of the Node object is no consent, because its machine may be intact.
 */
export function mayGiveUpWrites(group: StandbyGroup, view: View): boolean {
  return isFailoverRequested(group) || isNodeGivenUp(group, view);
}

export function isFailoverRequested({ nodeName, volumes }: StandbyGroup): boolean {
  return volumes.some(({ claim }) => claim.metadata.annotations?.[failoverFromAnnotation] === nodeName);
}

/** Whether a request overrides an obstacle of placement. */
export function isFailoverForced({ nodeName, volumes }: StandbyGroup): boolean {
  return volumes.some(({ claim }) => {
    const { [failoverFromAnnotation]: from, [failoverForceAnnotation]: forced } = claim.metadata.annotations ?? {};
    return from === nodeName && forced === nodeName;
  });
}

/** Whether the node's pods count as stopped once it is silent, even if its agent has not confirmed that. */
export function isNodeGivenUp(group: StandbyGroup, view: View): boolean {
  return automaticSeconds(group) !== undefined || removedNodeOf(group, view) !== undefined;
}

/** The group's node, if `berth node remove` has removed it and it has not rejoined. */
export function removedNodeOf({ nodeName, volumes }: StandbyGroup, view: View): string | undefined {
  const isMarked = volumes.some(({ copies }) => copies.standby?.removedNode === nodeName);
  return isMarked && view.of(resources.nodes).get(nodeName) === undefined ? nodeName : undefined;
}
