import {
  departuresOf,
  failoverBlockedCondition,
  failoverForceAnnotation,
  failoverFromAnnotation,
  movingCondition,
  overtakingText,
  resources,
  standbyCondition,
  standbyGroupCondition,
  standbyRequestOf,
  unreachable,
} from '@berth/api';
import { copyStateOf, type Standby } from '@berth/api/volume-copy';
import { findCondition } from '../conditions.ts';
import type { Controller, Now, Plan, View, Write } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import {
  type Claim,
  type ClaimedVolume,
  claimedVolume,
  claimKeyOf,
  conditionWrites,
  failoverCompanions,
  isReady,
  servesVolumes,
  uniqueSuffix,
  type Volume,
} from './claimed-volume.ts';
import { failoverDecision, failoverStep, failoverWrites, isFailingOver } from './failover.ts';
import { removedNodeOf } from './failover-consent.ts';
import { hasProtectedStack, protectedClaimKeys, protectionWrites } from './protected-claims.ts';
import { requestEndWrites } from './request-results.ts';
import { blockedState, type ConditionState, groupState, standbyState, unavailable } from './standby-conditions.ts';
import {
  activityOf,
  claimNameOf,
  missingCopy,
  type StandbyGroup,
  type StandbyMember,
  standbyGroupOf,
  standbyWrites,
} from './standby-group.ts';
import { discarding, placementWrites } from './standby-placement.ts';
import {
  drainEndWrites,
  inventoryWrites,
  pauseSecondsOf,
  refreshInMs,
  refreshWrites,
  resultWrites,
} from './standby-refresh.ts';

const { configMaps, persistentVolumeClaims, persistentVolumes } = resources;

/** Nodes and their sessions are polled, because they change far more often than a standby depends on them. */
const recheckMs = 2_000;
const failoverRecheckMs = 1_000;
/** A protected stack may begin to mount an existing claim, which changes neither the claim nor its volume. */
const externalRecheckMs = 3_000;

/**
 * Keeps the standby copies that claims ask for, and fails over to them. The key is the claim. Each claim writes its own
 * conditions, and the first claim of a group writes the volumes of all.
 */
export const standbyController: Controller = {
  name: 'volume-standby',
  watches: [
    {
      resource: persistentVolumeClaims.resource,
      keys: (claim, view) => [
        objectKey(claim),
        ...groupKeys(view.of(persistentVolumes).get((claim as Claim).spec?.volumeName ?? '')),
      ],
    },
    {
      resource: persistentVolumes.resource,
      keys: (volume) => [claimKeyOf(volume as Volume), ...groupKeys(volume as Volume)],
    },
    { resource: configMaps.resource, keys: protectedClaimKeys },
  ],
  reconcile(view, key, now): Plan {
    const claim = view.of(persistentVolumeClaims).get(key);
    if (claim === undefined) return { writes: [] };
    // This comes first, so that no copy is discarded between the removal of a volume's label and the stack's default.
    const defaults = protectionWrites(claim, view);
    if (defaults.length > 0) return { writes: defaults };
    const own = claimedVolume(claim, view);
    const isWanted = standbyRequestOf(claim) !== undefined && !isDeleting(claim);
    if (own === undefined || (!isWanted && own.copies.standby === undefined))
      return {
        writes: firstOf(
          () => requestWrites(claim, own, view, now),
          () => withoutStandby(claim, own, now),
        ),
        ...(hasProtectedStack(claim, view) && { requeueAfterMs: externalRecheckMs }),
      };
    const group = standbyGroupOf(own, view);
    const activity = activityOf(group);
    const answer = () => requestWrites(claim, own, view, now);
    if (activity === 'failingOver')
      return { writes: firstOf(() => failoverWrites(group, view, now), answer), requeueAfterMs: failoverRecheckMs };
    if (!isWanted) return { writes: firstOf(answer, () => removalWrites(own, view)), requeueAfterMs: recheckMs };
    const isPlanner = plansFor(own, group, view);
    const changes = firstOf(
      () => outcomeWrites(activity, group, now),
      () => adjustmentWrites(group, view, now),
      () => failoverStep(group, view, now),
    );
    // Conditions wait for these writes, so that they never describe a group of which only a part is updated.
    if (changes.length > 0) return { writes: isPlanner ? changes : [], requeueAfterMs: recheckMs };
    const writes = firstOf(
      answer,
      () =>
        stateWrites(
          claim,
          { standby: standbyState(own, group, view), group: groupState(group), blocked: blockedState(group, view) },
          now,
        ),
      () => (isPlanner ? refreshWrites(group, view, now) : []),
    );
    return { writes, requeueAfterMs: Math.min(refreshInMs(group, view, now) || recheckMs, recheckMs) };
  },
};

function groupKeys(volume: Volume | undefined): readonly string[] {
  const names = (volume && copyStateOf(volume).standby?.group) ?? [];
  return names.map((name) => keyOf(volume?.spec?.claimRef?.namespace, name));
}

/** The writes of the first step that has any. */
function firstOf(...steps: readonly (() => readonly Write[])[]): readonly Write[] {
  return (
    steps
      .values()
      .map((step) => step())
      .find(({ length }) => length > 0) ?? []
  );
}

/** While its pods are absent, the first claim may not have the record of the group yet. */
function plansFor(
  own: ClaimedVolume,
  { requesters: [first = own] }: { readonly requesters: readonly ClaimedVolume[] },
  view: View,
): boolean {
  return first.claim === own.claim || !failoverCompanions(first, view).some(({ claim }) => claim === own.claim);
}

/** Ends the activity if the nodes have reported its outcome. This comes first, because it can change the complete copy. */
function outcomeWrites(
  activity: Exclude<Standby['activity'], 'failingOver'>,
  group: StandbyGroup,
  now: Now,
): readonly Write[] {
  switch (activity) {
    case 'idle':
      return [];
    case 'refreshing':
      return resultWrites(group, now);
    case 'listing':
      return firstOf(
        () => inventoryWrites(group, now),
        () => resultWrites(group, now),
      );
    default:
      return unreachable(activity);
  }
}

/** Follows the claims, the pods and the nodes, in any activity but a failover. */
function adjustmentWrites(group: StandbyGroup, view: View, now: Now): readonly Write[] {
  return firstOf(
    () => drainEndWrites(group, view),
    () => placementWrites(group, view, now),
    () =>
      standbyWrites(group.members, (member) => ({
        ...member.standby,
        pauseSeconds: pauseSecondsOf(group),
        group: group.volumes.length > 1 ? group.volumes.map(claimNameOf) : undefined,
        fence: fenceOf(member, group, view, now),
        removedNode: removedNodeOf(group, view),
      })),
  );
}

/** Says why a request for a failover waits, or ends it. If it stayed, it would take effect at some later outage. */
function requestWrites(claim: Claim, own: ClaimedVolume | undefined, view: View, now: Now): readonly Write[] {
  const from = claim.metadata.annotations?.[failoverFromAnnotation];
  if (from === undefined) return [];
  const end = (reason: 'Moved' | 'Rejected' | 'Superseded', message: string): readonly Write[] =>
    requestEndWrites(claim, [failoverFromAnnotation, failoverForceAnnotation], { reason, message }, now);
  const show = (reason: string, message: string) =>
    conditionWrites(claim, movingCondition, { status: 'True', reason, message }, now);
  if (own !== undefined && own.location.nodeName !== from) {
    const place = `the volume is on node ${own.location.nodeName}`;
    const left = departuresOf(own.volume).findLast((each) => each.from === from);
    if (left === undefined) return end('Rejected', `${place}, not on node ${from}`);
    if (left.request?.kind === 'failover' && !left.request.isAutomatic) return end('Moved', place);
    return end('Superseded', `the failover was superseded: ${overtakingText(left, 'the volume')}`);
  }
  if (own?.copies.standby?.complete === undefined) return end('Rejected', 'the claim has no complete standby copy');
  if (isFailingOver(own))
    return show(
      'Stopping',
      `waiting for node ${from} to confirm that the pods have stopped; if it cannot, switch it off and run "berth node remove ${from}"`,
    );
  const decision = failoverDecision(standbyGroupOf(own, view), view, now);
  if (decision.kind === 'start') return [];
  return decision.kind === 'reject' ? end('Rejected', decision.message) : show('Waiting', decision.message);
}

/** While the volume's node or disk is away, the standby may be the only copy that is left. */
function removalWrites(own: ClaimedVolume, view: View): readonly Write[] {
  const { standby } = own.copies;
  return standby !== undefined && servesVolumes(own.location.nodeName, view) ? [discarding(own, standby, view)] : [];
}

function withoutStandby(claim: Claim, own: ClaimedVolume | undefined, now: Now): readonly Write[] {
  const isForeign = own === undefined && standbyRequestOf(claim) !== undefined && claim.status?.phase === 'Bound';
  return stateWrites(
    claim,
    isForeign ? { standby: unavailable('only local volumes can have a standby copy') } : {},
    now,
  );
}

/** A condition without a state is removed. */
function stateWrites(
  claim: Claim,
  { blocked, group, standby }: { readonly [Key in 'blocked' | 'group' | 'standby']?: ConditionState | undefined },
  now: Now,
): readonly Write[] {
  const set = (type: string, state: ConditionState | undefined) => () =>
    (state ?? findCondition(claim.status?.conditions, type)) === undefined
      ? []
      : conditionWrites(claim, type, state, now);
  return firstOf(
    set(standbyGroupCondition, group),
    set(failoverBlockedCondition, blocked),
    set(standbyCondition, standby),
  );
}

function fenceOf(
  { request, standby: { fence }, volume }: StandbyMember,
  group: StandbyGroup,
  view: View,
  now: Now,
): Standby['fence'] {
  if (request.failoverSeconds === undefined) return undefined;
  // A node that is away cannot learn another time, so the one that it has confirmed applies.
  if (fence !== undefined && !isReady(group.nodeName, view)) return fence;
  const times = group.requesters.flatMap((each) => each.request.failoverSeconds ?? []);
  // Unless the whole group can fail over, stopping the pods would gain nothing.
  if (times.length < group.volumes.length || missingCopy(group) !== undefined) return undefined;
  const seconds = Math.max(...times) / 2;
  return fence?.seconds === seconds ? fence : { id: `fence-${uniqueSuffix(volume, now)}`, seconds, isConfirmed: false };
}
