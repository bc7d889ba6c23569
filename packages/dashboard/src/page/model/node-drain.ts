import { currentMaintenanceStatus, maintenanceName, type NodeMaintenance } from '@berth/api/maintenance';
import type { Consequence } from './consequences.ts';

export const maintenanceKindId = 'nodemaintenances.berth.dev';

export interface OpenDrain {
  /** Whether it is the drain that `berth node drain` and the dashboard share, and is still evicting pods. */
  readonly isFollowable: boolean;
  readonly text: string;
  /** The pods that are left, each with what it waits for. */
  readonly remaining: readonly Consequence[];
}

/** The drain of a node that has begun and has not succeeded. */
export function openDrain(maintenances: readonly NodeMaintenance[], nodeName: string): OpenDrain | undefined {
  const drain = maintenances.find(
    (each) =>
      each.spec.nodeName === nodeName &&
      each.spec.action === 'Drain' &&
      currentMaintenanceStatus(each).phase !== 'Drained',
  );
  if (drain === undefined) return undefined;
  const { message, phase, pods = [] } = currentMaintenanceStatus(drain);
  const opening = phase === 'Failed' ? 'The drain has failed' : 'A drain is in progress';
  return {
    isFollowable: phase !== 'Failed' && drain.metadata.name === maintenanceName('drain', nodeName),
    // While the drain runs, its message repeats that of a pod.
    text: message === undefined || (phase !== 'Failed' && pods.length > 0) ? `${opening}.` : `${opening}: ${message}.`,
    remaining: pods.map((pod) => ({ text: `${pod.namespace}/${pod.name}: ${pod.message ?? pod.state.toLowerCase()}` })),
  };
}
