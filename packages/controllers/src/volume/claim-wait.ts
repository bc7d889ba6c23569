import {
  type CopyLocation,
  directoryCreatedAnnotation,
  failoverCommand,
  formatTime,
  localVolumeLocation,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type PersistentVolumeClaimCondition,
  type Pod,
  resources,
  type Stored,
  volumeAccess,
  volumeFaultOn,
  volumeHistoryOf,
} from '@berth/api';
import { awaitsClone, copyStateOf } from '@berth/api/volume-copy';
import { findCondition, withoutCondition } from '../conditions.ts';
import type { Now, View } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { claimSharing } from './claim-sharing.ts';

type Claim = Stored<PersistentVolumeClaim>;
type ClaimStatus = NonNullable<PersistentVolumeClaim['status']>;

const waiting = 'Waiting';

export interface Wait {
  readonly reason: string;
  /** What is waited for. */
  readonly what: string;
  /** The time limit, and what happens afterwards. */
  readonly outlook: string;
}

/** The claim's status with a condition that reports what a bound claim waits for, since when, and what happens next. */
export function withWait({ status }: Pick<Claim, 'status'>, wait: Wait | undefined, { wallMs }: Now): ClaimStatus {
  const { conditions, ...rest } = status ?? {};
  const before = findCondition(conditions, waiting);
  const others = withoutCondition<PersistentVolumeClaimCondition>(conditions, waiting);
  if (wait === undefined) return others.length === 0 ? rest : { ...rest, conditions: others };
  const { outlook, reason, what } = wait;
  const lastTransitionTime = before?.reason === reason ? (before.lastTransitionTime ?? '') : formatTime(wallMs);
  const message = `${what}, since ${lastTransitionTime}; ${outlook}`;
  return { ...rest, conditions: [...others, { type: waiting, status: 'True', reason, message, lastTransitionTime }] };
}

/** The wait of a claim that is not being deleted. */
export function waitForNode(claim: Claim, volume: Stored<PersistentVolume>, view: View): Wait | undefined {
  const local = localVolumeLocation(volume);
  if (local !== undefined)
    return waitForAdoption(claim, local, volume) ?? waitForVolumeNode(claim, local.nodeName, volume, view);
  const writer = claimSharing(claim) === 'everywhere' ? undefined : userOnUnreachableNode(claim, view);
  if (writer === undefined) return undefined;
  const { nodeName = '' } = writer.spec;
  return {
    reason: 'WriterSilent',
    what: `for node ${nodeName}, where pod ${writer.metadata.name} may still be writing`,
    outlook: `there is no timeout: if the node is permanently lost, \`berth node remove ${nodeName}\` frees the claim`,
  };
}

function waitForAdoption({ metadata }: Claim, present: CopyLocation, volume: PersistentVolume): Wait | undefined {
  const access = volumeAccess(volume);
  if (access.state !== 'outdated' || access.conflict === undefined) return undefined;
  const { adoption, conflict } = access;
  const command = ({ directory, nodeName }: CopyLocation): string =>
    `\`berth volume adopt ${directory} --node ${nodeName} --claim ${metadata.name} -n ${metadata.namespace} --replace\``;
  const { newer } = conflict;
  // The volume has switched again since that generation, so both directories can have writes.
  const hasDiverged = conflict.generation < volumeHistoryOf(volume).generation;
  const choice = !newer
    ? `start all nodes, and look for that data with \`berth volume list\`; if it is lost, ${command(present)} continues without it`
    : hasDiverged
      ? `${command(present)} keeps the present data, and ${command(newer)} returns to the data from before the recovery`
      : `${command(newer)} continues with the latest data`;
  return {
    reason: 'DirectoryOutdated',
    what: `for an administrator, because the directory ${present.directory} on node ${present.nodeName} ${hasDiverged ? 'may lack data from before a recovery' : "does not have the volume's latest data"}`,
    outlook: adoption
      ? `the requested adoption waits for the pods to stop: if their node is permanently lost, run \`berth node remove ${present.nodeName}\``
      : choice,
  };
}

function userOnUnreachableNode({ metadata }: Claim, view: View): Stored<Pod> | undefined {
  return view
    .of(resources.pods)
    .by('claim', keyOf(metadata.namespace, metadata.name))
    .find(({ spec }) => isUnreachable(view.of(resources.nodes).get(spec.nodeName ?? '')));
}

export function isUnreachable(node: Node | undefined): boolean {
  return findCondition(node?.status?.conditions, 'Ready')?.status === 'Unknown';
}

/** The wait of a claim that is deleted while a pod uses it. */
export function waitForPodTermination({ metadata }: Stored<Pod>, volume: Stored<PersistentVolume> | undefined): Wait {
  const isKept = volume?.spec?.persistentVolumeReclaimPolicy !== 'Delete';
  return {
    reason: 'InUse',
    what: `for pod ${metadata.name} to terminate`,
    outlook: `then the claim is deleted, ${isKept ? 'and its volume is kept' : 'together with its data'}`,
  };
}

function waitForVolumeNode(claim: Claim, nodeName: string, volume: PersistentVolume, view: View): Wait | undefined {
  const node = view.of(resources.nodes).get(nodeName);
  const what = `for node ${nodeName}, which stores the volume's data`;
  const { complete, fence, removedNode } = copyStateOf(volume).standby ?? {};
  const hasCopy = complete !== undefined && complete.isLost !== true;
  const failover = `\`${failoverCommand(claim, nodeName)}\``;
  if (hasCopy && (node === undefined ? removedNode === nodeName : isUnreachable(node)))
    return {
      reason: 'NodeSilent',
      what,
      outlook: `if the node is permanently lost, ${failover} switches to the standby copy`,
    };
  if (node === undefined) {
    const rejoin =
      'an administrator creates a token with `berth token create --role agent`, and restarts the agent on that machine with `--token`';
    const automatic = fence?.isConfirmed ? `, or wait for the automatic failover after ${2 * fence.seconds}s` : '';
    const outlook = hasCopy
      ? `the Node object was deleted, but the data is still on that machine. To bring the node back with its data, ${rejoin}. To continue on the standby copy without the latest writes, run ${failover}${automatic}`
      : `the node was deleted or removed, which leaves the data on its machine. To bring the node back with its data, ${rejoin}. If the data is lost, restore the claim from a backup as \`berth status\` shows, or delete the claim; a StatefulSet creates a new, empty one`;
    return { reason: 'NodeRemoved', what, outlook };
  }
  if (!isUnreachable(node)) return waitForDirectory(node, volume);
  return {
    reason: 'NodeSilent',
    what,
    outlook: `there is no timeout: if the node is permanently lost, run \`berth node remove ${nodeName}\`, and restore or delete the claim`,
  };
}

/** Repeats what the node reports about this volume, because a team cannot read nodes. */
function waitForDirectory(node: Stored<Node>, volume: PersistentVolume): Wait | undefined {
  const hasData = volume.metadata.annotations?.[directoryCreatedAnnotation] !== undefined;
  if (!hasData || volumeAccess(volume).restore !== undefined || awaitsClone(volume)) return undefined;
  const reason = volumeFaultOn(node, localVolumeLocation(volume)?.directory ?? '');
  if (reason === undefined) return undefined;
  const { name } = node.metadata;
  const what = {
    DirectoryMissing: `for the volume's directory, which is missing on node ${name}`,
    DirectoryMayBeMissing: `for node ${name}, which lacks the directories of many volumes, possibly including this one`,
    DiskUnavailable: `for the disk with the volume's data, which node ${name} cannot use`,
  }[reason];
  return { reason, what, outlook: 'no pod can start without that data' };
}
