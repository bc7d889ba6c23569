import { type StandbyRequest, standbyRequestOf } from '@berth/api';
import { isSameStandby, type Standby } from '@berth/api/volume-copy';
import type { View, Write } from '../controller.ts';
import { type ClaimedVolume, copiesWrite, failoverCompanions } from './claimed-volume.ts';

export interface StandbyMember extends ClaimedVolume {
  readonly request: StandbyRequest;
  readonly standby: Standby;
}

/** Volumes that pods use together. They are copied together, and fail over together or not at all. */
export interface StandbyGroup {
  /** The node of the valid copies. */
  readonly nodeName: string;
  /** Sorted by claim. */
  readonly volumes: readonly ClaimedVolume[];
  /** The volumes whose claims ask for a standby copy. */
  readonly requesters: readonly Omit<StandbyMember, 'standby'>[];
  /** The requesters that have a standby node. */
  readonly members: readonly StandbyMember[];
}

export function standbyGroupOf(own: ClaimedVolume, view: View): StandbyGroup {
  const volumes = failoverCompanions(own, view);
  const requesters = volumes.flatMap((each) => {
    const request = standbyRequestOf(each.claim);
    return request === undefined ? [] : [{ ...each, request }];
  });
  const members = requesters.flatMap((each) =>
    each.copies.standby ? [{ ...each, standby: each.copies.standby }] : [],
  );
  return { nodeName: own.location.nodeName, volumes, requesters, members };
}

const precedence: readonly Standby['activity'][] = ['failingOver', 'listing', 'refreshing'];

/** The volumes of a group are written one after another, so the group has the foremost activity of any of them. */
export function activityOf({ volumes }: StandbyGroup): Standby['activity'] {
  return precedence.find((activity) => volumes.some(({ copies }) => copies.standby?.activity === activity)) ?? 'idle';
}

export function claimNameOf({ claim }: ClaimedVolume): string {
  return claim.metadata.name;
}

/** Writes the records that `change` changes. */
export function standbyWrites(
  members: readonly StandbyMember[],
  change: (member: StandbyMember) => Standby,
): readonly Write[] {
  return members.flatMap((member) => {
    const standby = change(member);
    return isSameStandby(standby, member.standby) ? [] : [copiesWrite(member.volume, { standby })];
  });
}

/** Why the group's pods could not start on its copies. */
export function missingCopy({ members, nodeName, volumes }: StandbyGroup): string | undefined {
  const unrequested = volumes.find(({ claim }) => standbyRequestOf(claim) === undefined);
  if (unrequested !== undefined)
    return `claim ${claimNameOf(unrequested)} lacks the annotation berth.dev/standby-interval`;
  const uncopied = volumes.find(({ copies }) => copies.standby?.complete === undefined);
  if (uncopied !== undefined) return `claim ${claimNameOf(uncopied)} has no complete standby copy`;
  const lost = members.find(hasLostCopy);
  if (lost !== undefined)
    return `node ${lost.standby.nodeName} has lost the standby copy of claim ${claimNameOf(lost)}`;
  const places = [...new Set(members.map(({ standby }) => standby.nodeName))];
  if (places.length > 1) return `the standby copies are on different nodes: ${places.join(', ')}`;
  return places[0] === nodeName ? `the standby copy is still on the volume's own node ${nodeName}` : undefined;
}

export function hasLostCopy({ standby }: StandbyMember): boolean {
  return standby.complete?.isLost === true;
}

/** Whether a failover would bring back data that a restore has replaced. */
export function predatesRestore({ members }: Pick<StandbyGroup, 'members'>): boolean {
  return members.some(({ standby }) => standby.complete?.predatesRestore === true);
}

/** The time after which the group fails over by itself. Undefined unless the node has confirmed it for every volume. */
export function automaticSeconds({ volumes }: StandbyGroup): number | undefined {
  return volumes.every(({ copies }) => copies.standby?.fence?.isConfirmed === true)
    ? fencedAfterSeconds(volumes)
    : undefined;
}

/**
 * A node with a confirmed fence has stopped its pods after `fence.seconds` without a session. Twice that time leaves
 * room for delays on both sides.
 */
export function fencedAfterSeconds(volumes: readonly ClaimedVolume[]): number {
  return (
    2 *
    Math.max(0, ...volumes.map(({ copies: { standby } }) => (standby?.fence?.isConfirmed ? standby.fence.seconds : 0)))
  );
}

/** Whether one refresh has made the complete copies of all members. */
export function shareGeneration(members: readonly StandbyMember[]): boolean {
  const generations = new Set(members.map(({ standby }) => standby.complete?.generation));
  return generations.size === 1 && !generations.has(undefined);
}

export const separateCopies = 'the claims were not copied at the same instant';
