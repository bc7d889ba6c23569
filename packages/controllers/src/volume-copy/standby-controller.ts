import {
  failoverFromAnnotation,
  formatTime,
  hasSucceeded,
  movingCondition,
  type PersistentVolumeClaimCondition,
  resources,
  type StandbyRequest,
  standbyCondition,
  standbyLocations,
  standbyRequestOf,
  type VolumeStandby,
  zoneOfNode,
} from '@berth/api';
import { findCondition } from '../conditions.ts';
import type { Controller, Now, Plan, View, Write } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { sameValue } from '../semantic-equality.ts';
import { remainingDelayMs } from '../stored-time.ts';
import {
  type Claim,
  type ClaimedVolume,
  claimedVolume,
  claimKeyOf,
  companionsOf,
  conditionWrites,
  copiesWrite,
  isReady,
  newAttempt,
  newDirectory,
  requestRemoval,
  sourceObstacle,
  uniqueSuffix,
  type Volume,
} from './claimed-volume.ts';
import { chooseNode, type NodeChoice } from './copy-placement.ts';
import { failoverStart, failoverWrites, isGivenUp } from './failover.ts';

const { nodes, persistentVolumeClaims, persistentVolumes } = resources;

/** Nodes and their sessions are polled, because they change far more often than a standby depends on them. */
const recheckMs = 2_000;
/** The least pause between two refreshes, and the pause after a failed one. */
const restMs = 1_000;
const retryMs = 5_000;

type StandbyState = Omit<PersistentVolumeClaimCondition, 'type'>;

/** Keeps the standby copies that claims ask for, and fails over to them. The key is the claim. */
export const standbyController: Controller = {
  name: 'volume-standby',
  watches: [
    { resource: persistentVolumeClaims.resource, keys: (claim) => [objectKey(claim)] },
    { resource: persistentVolumes.resource, keys: (volume) => [claimKeyOf(volume as Volume)] },
  ],
  reconcile(view, key, now): Plan {
    const claim = view.of(persistentVolumeClaims).get(key);
    if (claim === undefined) return { writes: [] };
    const own = claimedVolume(claim, view);
    const request = standbyRequestOf(claim);
    const standby = own?.copies.standby;
    if (own !== undefined && standby?.isFailingOver === true)
      return { writes: failoverWrites(own, standby, view), requeueAfterMs: restMs };
    const outcome = failoverOutcome(claim, own, view, now);
    if (outcome.length > 0) return { writes: outcome };
    if (own === undefined || request === undefined || isDeleting(claim)) return withoutStandby(claim, own, view, now);
    const { state, ...plan } = standbyPlan(own, request, view, now);
    return {
      requeueAfterMs: recheckMs,
      ...plan,
      writes: [...plan.writes, ...(state ? conditionWrites(claim, standbyCondition, state, now) : [])],
    };
  },
};

/** Ends a request for a failover that is done or impossible. If it stayed, it would take effect at some later outage. */
function failoverOutcome(claim: Claim, own: ClaimedVolume | undefined, view: View, now: Now): readonly Write[] {
  const from = claim.metadata.annotations?.[failoverFromAnnotation];
  if (from === undefined) return [];
  const end = (reason: string, message: string): readonly Write[] => [
    ...conditionWrites(claim, movingCondition, { status: 'False', reason, message }, now),
    requestRemoval(claim, [failoverFromAnnotation]),
  ];
  if (own !== undefined && own.location.nodeName !== from)
    return end('Moved', `the volume is on node ${own.location.nodeName}`);
  const { complete, nodeName = '' } = own?.copies.standby ?? {};
  if (complete === undefined) return end('Rejected', 'the claim has no complete standby copy');
  if (!isReady(nodeName, view)) return end('Rejected', `node ${nodeName}, which has the standby copy, is not ready`);
  return isReady(from, view)
    ? end('Rejected', `node ${from} is ready: move the volume instead, which loses no data`)
    : [];
}

function withoutStandby(claim: Claim, own: ClaimedVolume | undefined, view: View, now: Now): Plan {
  const standby = own?.copies.standby;
  if (own !== undefined && standby !== undefined) {
    // While the volume's node is away, the standby may be the only copy that is left.
    if (!isReady(own.location.nodeName, view)) return { writes: [], requeueAfterMs: recheckMs };
    return { writes: [discarding(own, standby)] };
  }
  if (own === undefined && standbyRequestOf(claim) !== undefined && claim.status?.phase === 'Bound')
    return {
      writes: conditionWrites(claim, standbyCondition, unavailable('only local volumes can have a standby copy'), now),
    };
  const isShown = findCondition(claim.status?.conditions, standbyCondition) !== undefined;
  return { writes: isShown ? conditionWrites(claim, standbyCondition, undefined, now) : [] };
}

function discarding({ copies, volume }: ClaimedVolume, standby: VolumeStandby): Write {
  return copiesWrite(volume, {
    standby: undefined,
    obsolete: [...(copies.obsolete ?? []), ...standbyLocations(standby)],
  });
}

function standbyPlan(
  own: ClaimedVolume,
  request: StandbyRequest,
  view: View,
  now: Now,
): Plan & { readonly state?: StandbyState } {
  const { copies, location, volume } = own;
  const { standby } = copies;
  if (standby === undefined) {
    const choice = standbyNode(own, request, view);
    if ('obstacle' in choice) return { writes: [], state: unavailable(choice.obstacle) };
    return { writes: [copiesWrite(volume, { standby: { ...choice, spare: newDirectory(volume, 'standby', now) } })] };
  }
  if (view.of(nodes).get(standby.nodeName) === undefined && view.nodeSession(standby.nodeName)?.connected !== true)
    return { writes: [discarding(own, standby)] };
  const isInWrongPlace = isReady(location.nodeName, view) && isMisplaced(own, standby, request, view);
  if (isInWrongPlace) {
    const choice = standbyNode(own, request, view);
    if ('nodeName' in choice && choice.nodeName !== standby.nodeName) return { writes: [discarding(own, standby)] };
  }
  const next = withSettings(withResult(standby, volume, now), own, request, view, now);
  if (!sameValue(next, standby)) return { writes: [copiesWrite(volume, { standby: next })] };
  const isStandbyReady = isReady(standby.nodeName, view);
  if (
    standby.complete !== undefined &&
    isStandbyReady &&
    copies.move?.phase !== 'Committing' &&
    isGivenUp(own, standby, view, now)
  )
    return { writes: [failoverStart(own, standby)] };
  const obstacle = sourceObstacle(own, view) ?? (isStandbyReady ? undefined : `node ${standby.nodeName} is not ready`);
  const shown = stateOf(standby, obstacle ?? standby.lastError);
  const misplaced = {
    ...shown,
    reason: 'Unavailable',
    message: `${shown.message}; no node in the right zone can take it`,
  };
  const state = isInWrongPlace ? misplaced : shown;
  const dueInMs = obstacle === undefined ? refreshInMs(standby, request, now) : recheckMs;
  if (dueInMs > 0) return { writes: [], state, requeueAfterMs: Math.min(dueInMs, recheckMs) };
  return {
    writes: [copiesWrite(volume, { standby: { ...standby, attempt: newAttempt(volume, 'standby', now) } })],
    state,
  };
}

/** After a successful refresh, the two directories change roles. */
function withResult(standby: VolumeStandby, volume: Volume, now: Now): VolumeStandby {
  const { attempt, lastError: _, ...rest } = standby;
  if (attempt?.error !== undefined) return { ...standby, lastError: attempt.error };
  if (attempt === undefined || !hasSucceeded(attempt)) return standby;
  const { endedMs = 0, isConsistent = false, startedMs } = attempt;
  const complete = {
    directory: standby.spare,
    asOfMs: startedMs,
    durationMs: Math.max(0, endedMs - startedMs),
    isConsistent,
  };
  return { ...rest, complete, spare: standby.complete?.directory ?? newDirectory(volume, 'standby', now) };
}

function withSettings(
  standby: VolumeStandby,
  own: ClaimedVolume,
  request: StandbyRequest,
  view: View,
  now: Now,
): VolumeStandby {
  const { fence, pauseSeconds: _, ...rest } = standby;
  const settled = { ...rest, ...(request.pauseSeconds !== undefined && { pauseSeconds: request.pauseSeconds }) };
  // Without a copy to fail over to, stopping the pods would gain nothing.
  if (request.failoverSeconds === undefined || standby.complete === undefined) return settled;
  const seconds = request.failoverSeconds / 2;
  // A node that is away cannot learn another time, so the one that it has confirmed applies.
  if (fence !== undefined && (fence.seconds === seconds || !isReady(own.location.nodeName, view)))
    return { ...settled, fence };
  return { ...settled, fence: { id: `fence-${uniqueSuffix(own.volume, now)}`, seconds, isConfirmed: false } };
}

/** A refresh starts early enough to be complete before the previous copy is older than the interval. */
function refreshInMs({ attempt, complete }: VolumeStandby, { intervalSeconds }: StandbyRequest, now: Now): number {
  if (attempt !== undefined)
    return attempt.endedMs === undefined ? recheckMs : remainingDelayMs(attempt.endedMs, retryMs, now);
  if (complete === undefined) return 0;
  const { asOfMs, durationMs } = complete;
  const leadMs = Math.max(2 * durationMs, intervalSeconds * 250);
  return remainingDelayMs(asOfMs, Math.max(intervalSeconds * 1_000 - leadMs, durationMs + restMs), now);
}

/** Volumes of one pod need their standby copies on one node, which the first of their claims decides. */
function leadingCompanion(own: ClaimedVolume, view: View): ClaimedVolume | undefined {
  const first = companionsOf(own, view).find(({ claim }) => standbyRequestOf(claim) !== undefined);
  return first?.claim === own.claim ? undefined : first;
}

function isMisplaced(own: ClaimedVolume, { nodeName }: VolumeStandby, request: StandbyRequest, view: View): boolean {
  const leader = leadingCompanion(own, view);
  if (leader !== undefined) return leader.copies.standby?.nodeName !== nodeName;
  return !isAllowedZone(zoneOf(nodeName, view), zoneOf(own.location.nodeName, view), request);
}

function standbyNode(own: ClaimedVolume, request: StandbyRequest, view: View): NodeChoice {
  const leader = leadingCompanion(own, view);
  if (leader !== undefined) {
    const { nodeName } = leader.copies.standby ?? {};
    return nodeName === undefined
      ? { obstacle: `claim ${leader.claim.metadata.name} of the same pod has no standby node` }
      : { nodeName };
  }
  const ownZone = zoneOf(own.location.nodeName, view);
  const candidates = view
    .of(nodes)
    .list()
    .filter((node) => isAllowedZone(zoneOfNode(node), ownZone, request));
  if (candidates.length > 0) return chooseNode(candidates, companionsOf(own, view), view);
  const wanted =
    request.zone === undefined || request.zone === ownZone
      ? `another zone than node ${own.location.nodeName}`
      : `the zone ${request.zone}`;
  return { obstacle: `no node is in ${wanted}` };
}

/** After a failover into the requested zone, any other zone is allowed. */
function isAllowedZone(zone: string, ownZone: string, request: StandbyRequest): boolean {
  return zone !== ownZone && [undefined, zone, ownZone].includes(request.zone);
}

function zoneOf(nodeName: string, view: View): string {
  const node = view.of(nodes).get(nodeName);
  return node === undefined ? '' : zoneOfNode(node);
}

function unavailable(message: string): StandbyState {
  return { status: 'False', reason: 'Unavailable', message };
}

function stateOf({ complete, fence, nodeName }: VolumeStandby, problem: string | undefined): StandbyState {
  const failure = problem === undefined ? '' : `; it cannot be refreshed: ${problem}`;
  if (complete === undefined)
    return {
      status: 'False',
      reason: 'Copying',
      message: `the first copy on node ${nodeName} is not complete${failure}`,
    };
  const lastProbeTime = formatTime(complete.asOfMs);
  const consistency = complete.isConsistent ? '' : ', and files changed while it was made';
  const automatic = fence?.isConfirmed === true ? `; failover is automatic after ${2 * fence.seconds}s` : '';
  const message = `the copy on node ${nodeName} is from ${lastProbeTime}${consistency}${automatic}${failure}`;
  return { status: 'True', reason: complete.isConsistent ? 'Consistent' : 'FilesChanged', message, lastProbeTime };
}
