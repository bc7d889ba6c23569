import {
  directoryCreatedAnnotation,
  formatTime,
  isNodeReady,
  isSameLocation,
  type LocalVolumeLocation,
  localVolumeAffinity,
  localVolumeLocation,
  movingCondition,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type PersistentVolumeClaimCondition,
  type Pod,
  podClaims,
  resources,
  type Stored,
  type SwitchRequest,
  standbyRequestOf,
  volumeAccess,
  volumeHistoryOf,
  volumePlacementOf,
  withVolumeHistory,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { type CopyAttempt, type CopyState, copyStateOf, withCopyState } from '@berth/api/volume-copy';
import { withCondition, withoutCondition } from '../conditions.ts';
import type { EventDraft, Now, View, Write } from '../controller.ts';
import { compareText, keyOf, objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { isFinished } from '../pod-state.ts';
import { statusWrites } from '../status-write.ts';
import { remainingDelayMs } from '../stored-time.ts';
import { type TemplatePod, templatePods } from '../template-pods.ts';
import { isReservedFor } from '../volume/volume-matching.ts';

const { nodes, persistentVolumeClaims, persistentVolumes, pods } = resources;

export type Claim = Stored<PersistentVolumeClaim>;
export type Volume = Stored<PersistentVolume>;

/** A local volume with the claim that is bound to it. */
export interface ClaimedVolume {
  readonly claim: Claim;
  readonly volume: Volume;
  /** The valid copy. */
  readonly location: LocalVolumeLocation;
  readonly copies: CopyState;
}

/** Undefined unless the claim is bound to a local volume. */
export function claimedVolume(claim: Claim | undefined, view: Pick<View, 'of'>): ClaimedVolume | undefined {
  const volume = view.of(persistentVolumes).get(claim?.spec?.volumeName ?? '');
  const location = volume && localVolumeLocation(volume);
  if (claim === undefined || volume === undefined || location === undefined || !isReservedFor(volume, claim))
    return undefined;
  return { claim, volume, location, copies: copyStateOf(volume) };
}

export function claimKeyOf({ spec }: PersistentVolume): string {
  return keyOf(spec?.claimRef?.namespace, spec?.claimRef?.name ?? '');
}

/** The pods that use one of the claims and have not finished, whether they are scheduled or not. */
export function usersOf(
  members: readonly Pick<ClaimedVolume, 'claim'>[],
  view: Pick<View, 'of'>,
): readonly Stored<Pod>[] {
  const users = new Set(members.flatMap(({ claim }) => view.of(pods).by('claim', objectKey(claim))));
  // A pod that was deleted without a grace period remains only for its finalizers.
  return [...users].filter((pod) => !isFinished(pod) && pod.metadata.deletionGracePeriodSeconds !== 0);
}

/** The users on the volumes' node. The others wait for a node, and cannot write. */
export function runningUsers(members: readonly ClaimedVolume[], view: View): readonly Stored<Pod>[] {
  return usersOf(members, view).filter(({ spec }) =>
    members.some(({ location }) => location.nodeName === spec.nodeName),
  );
}

/** The running users that do not mount these volumes read-only. */
export function writersOf(members: readonly ClaimedVolume[], view: View): readonly Stored<Pod>[] {
  const names = new Set(members.map(({ claim }) => claim.metadata.name));
  return runningUsers(members, view).filter((pod) => {
    const { containers, ephemeralContainers = [], initContainers = [] } = pod.spec;
    const mounts = [...containers, ...initContainers, ...ephemeralContainers].flatMap(
      (each) => each.volumeMounts ?? [],
    );
    return podClaims(pod).some(({ name, readOnly, volume }) => {
      const own = mounts.filter((mount) => mount.name === volume);
      return names.has(name) && !readOnly && (own.length === 0 || own.some((mount) => mount.readOnly !== true));
    });
  });
}

/** The pods that the workloads of the claims can create. The claims are in one namespace. */
export function laterUsersOf(members: readonly Pick<ClaimedVolume, 'claim'>[], view: View): readonly TemplatePod[] {
  const names = members.map(({ claim }) => claim.metadata.name);
  return templatePods(members[0]?.claim.metadata.namespace ?? '', names, view);
}

/** A workload without pods joins only claims that can all fail over, so that it never prevents the failover of one. */
function laterStandbyUsers(members: readonly Pick<ClaimedVolume, 'claim'>[], view: View): readonly TemplatePod[] {
  const mayFailOver = (claim: Claim | undefined): boolean =>
    claim === undefined || standbyRequestOf(claim) !== undefined;
  if (usersOf(members, view).length > 0) return [];
  return laterUsersOf(members, view).filter((pod) => lastingClaims(pod, view).every(mayFailOver));
}

export function lastingClaims(pod: Pod, view: View): readonly (Claim | undefined)[] {
  return podClaims(pod).flatMap(({ isEphemeral, name }) =>
    isEphemeral ? [] : [view.of(persistentVolumeClaims).get(keyOf(pod.metadata.namespace, name))],
  );
}

/** The volume and all that have to be on its node, because they share a pod or a volume group. Sorted by claim. */
export function companionsOf(
  start: ClaimedVolume,
  view: View,
  laterUsers: typeof laterUsersOf = laterStandbyUsers,
  staysInGroup: (claim: Claim) => boolean = () => true,
): readonly ClaimedVolume[] {
  const { namespace } = start.claim.metadata;
  const claims = view.of(persistentVolumeClaims);
  const found = new Map([[start.claim.metadata.name, start]]);
  for (const member of found.values()) {
    const group = volumePlacementOf(member.claim)?.group;
    const grouped =
      group === undefined || !staysInGroup(member.claim)
        ? []
        : claims.list(namespace).filter((each) => volumePlacementOf(each)?.group === group && staysInGroup(each));
    const mounted = [...usersOf([member], view), ...laterUsers([member], view)].flatMap((pod) =>
      lastingClaims(pod, view),
    );
    for (const claim of [...grouped, ...mounted, ...rememberedClaims(member, view)]) {
      const other = found.has(claim?.metadata.name ?? '') ? undefined : claimedVolume(claim, view);
      if (other?.location.nodeName === start.location.nodeName && !isDeleting(other.claim))
        found.set(other.claim.metadata.name, other);
    }
  }
  return [...found.values()].sort((a, b) => compareText(a.claim.metadata.name, b.claim.metadata.name));
}

/** The volumes that fail over together. A stack keeps a claim that its file has dropped, which must not prevent that. */
export function failoverCompanions(start: ClaimedVolume, view: View): readonly ClaimedVolume[] {
  return companionsOf(
    start,
    view,
    laterStandbyUsers,
    (claim) =>
      standbyRequestOf(claim) !== undefined ||
      usersOf([{ claim }], view).length > 0 ||
      laterUsersOf([{ claim }], view).length > 0,
  );
}

/**
 * The claims of the last standby group whose pods are absent. A claim without a standby copy is forgotten as soon as a
 * pod uses only one of the two, so that a claim that was removed from a pod does not prevent its failover.
 */
function rememberedClaims(member: ClaimedVolume, view: View): readonly Claim[] {
  return (member.copies.standby?.group ?? []).flatMap((name) => {
    const claim = view.of(persistentVolumeClaims).get(keyOf(member.claim.metadata.namespace, name));
    const other = claimedVolume(claim, view);
    if (other === undefined) return [];
    const pair = [member, other];
    const unused = pair.filter((each) => usersOf([each], view).length === 0).length;
    const haveCopies = pair.every((each) => standbyRequestOf(each.claim) !== undefined);
    return unused >= (haveCopies ? 1 : 2) ? [other.claim] : [];
  });
}

/** False if the node is not ready, or reports that its disk or the directory of some volume is missing. */
export function servesVolumes(nodeName: string, view: View): boolean {
  const { conditions = [] } = view.of(nodes).get(nodeName)?.status ?? {};
  return (
    isReady(nodeName, view) &&
    !conditions.some(({ status, type }) => type === 'VolumesUnavailable' && status === 'True')
  );
}

export function isConnected(nodeName: string, view: View): boolean {
  return view.nodeSession(nodeName)?.connected === true;
}

export function isReady(nodeName: string, view: Pick<View, 'of'>): boolean {
  const node = view.of(nodes).get(nodeName);
  return node !== undefined && isNodeReady(node);
}

/** Why the valid copy cannot be read now. */
export function sourceObstacle({ location, volume }: ClaimedVolume, view: Pick<View, 'of'>): string | undefined {
  if (!isReady(location.nodeName, view)) return `node ${location.nodeName} is not ready`;
  const { annotations = {}, name } = volume.metadata;
  const { reason, restore, state } = volumeAccess(volume);
  if (state === 'outdated') return `volume ${name} ${reason}`;
  if (restore !== undefined) return `volume ${name} is being restored from a backup`;
  return annotations[directoryCreatedAnnotation] === undefined ? `no pod has mounted volume ${name} yet` : undefined;
}

/** Unique also after the cluster was restored to an earlier revision. Nodes read the time of a copy from it. */
export function uniqueSuffix({ metadata }: Volume, { wallMs }: Now): string {
  return `${Math.floor(wallMs).toString(36)}-${metadata.resourceVersion}`;
}

export function newDirectory(volume: Volume, purpose: string, now: Now): string {
  return `${volume.metadata.name.slice(0, 180).replace(/[.-]+$/, '')}-${purpose}-${uniqueSuffix(volume, now)}`;
}

export function newAttempt(volume: Volume, purpose: string, now: Now): CopyAttempt {
  return { id: `${purpose}-${uniqueSuffix(volume, now)}`, startedMs: Math.floor(now.wallMs) };
}

export function copiesWrite(volume: Volume, changes: CopyState, event?: EventDraft): Write {
  const object = withCopyState(volume, changes);
  return { kind: 'update', resource: persistentVolumes.resource, object, ...(event && { event }) };
}

/** A node that misses more switches than this keeps its directory as an ordinary orphan. */
const formerMax = 8;

interface VolumeSwitch {
  readonly directory: string;
  /** After a `replacement` or the `reattachment` of deleted data, the previous directory expires. */
  readonly cause: 'adoption' | 'copy' | 'failover' | 'reattachment' | 'replacement';
  readonly request: SwitchRequest;
}

/** The volume with another valid copy. Every switch begins a generation, by which nodes recognize an outdated state. */
export function relocated(before: Volume, node: Stored<Node>, change: VolumeSwitch, now: Now): Volume {
  const { cause, directory, request } = change;
  const { conflict, former: earlier = [], generation: last, settled = 0 } = volumeHistoryOf(before);
  const generation = Math.max(Math.floor(now.wallMs), last + 1, (conflict?.generation ?? 0) + 1);
  const left = localVolumeLocation(before);
  const marks = {
    isReplaced: cause === 'replacement' || cause === 'reattachment',
    ...(cause === 'failover' && { isFailedOver: true }),
    ...(left?.nodeName !== node.metadata.name && { request }),
  };
  const all = [...earlier, ...(left ? [{ ...left, generation, ...marks }] : [])];
  const former = all
    .filter((each) => !isSameLocation(each, { nodeName: node.metadata.name, directory }))
    .slice(-formerMax);
  const dropped = all.flatMap((each) => (former.includes(each) ? [] : each.generation));
  const isCopy = cause !== 'adoption' && cause !== 'reattachment';
  const volume = withVolumeHistory(before, {
    generation,
    settled: isCopy ? Math.max(settled, ...dropped) : generation,
    isCopy,
    former,
  });
  const { csi } = volume.spec ?? {};
  const volumeAttributes = { ...csi?.volumeAttributes, node: node.metadata.name };
  const source = { ...csi, driver: csi?.driver ?? '', volumeHandle: directory, volumeAttributes };
  return { ...volume, spec: { ...volume.spec, csi: source, nodeAffinity: localVolumeAffinity(node) } };
}

/** Sets a condition of the claim, or removes it if `state` is undefined. */
export function conditionWrites(
  claim: Claim,
  type: string,
  state: Omit<PersistentVolumeClaimCondition, 'type'> | undefined,
  { wallMs }: Now,
): readonly Write[] {
  const { conditions: before, ...status } = claim.status ?? {};
  const conditions =
    state === undefined
      ? withoutCondition(before, type)
      : withCondition(before, { type, ...state, lastTransitionTime: formatTime(wallMs) });
  return statusWrites(persistentVolumeClaims, claim, conditions.length === 0 ? status : { ...status, conditions });
}

/** A result that is written again within this time keeps its time, so that a repeated plan changes nothing. */
const sameResultMs = 30_000;

/** Reports how a move or a failover has ended. The condition gets a new time also if it follows an earlier result. */
export function resultConditionWrites(claim: Claim, reason: string, message: string, now: Now): readonly Write[] {
  const conditions = (claim.status?.conditions ?? []).map((each) => {
    const isRecent = remainingDelayMs(parseTime(each.lastTransitionTime ?? '') ?? 0, sameResultMs, now) > 0;
    return each.type === movingCondition && !isRecent ? { type: each.type, status: each.status } : each;
  });
  const before = { ...claim, status: { ...claim.status, conditions } };
  return conditionWrites(before, movingCondition, { status: 'False', reason, message }, now);
}

/** Removes requests from the claim. */
export function requestRemoval(claim: Claim, keys: readonly string[], event?: EventDraft): Write {
  const annotations = Object.entries(claim.metadata.annotations ?? {}).filter(([key]) => !keys.includes(key));
  const object = { ...claim, metadata: { ...claim.metadata, annotations: Object.fromEntries(annotations) } };
  return { kind: 'update', resource: persistentVolumeClaims.resource, object, ...(event && { event }) };
}
