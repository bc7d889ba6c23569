import { departuresOf, moveFromAnnotation, movingCondition, overtakingText, resources } from '@berth/api';
import { deletionAdvice } from '@berth/api/backup';
import { currentMaintenanceStatus, type DrainItem } from '@berth/api/maintenance';
import { findCondition } from '../conditions.ts';
import type { Now, View, Write } from '../controller.ts';
import { belongsToCopy } from '../copy-objects.ts';
import { objectKey } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { claimedVolume, runningUsers, usersOf } from '../volume-copy/claimed-volume.ts';
import { planStop } from '../volume-copy/pod-stopping.ts';
import { isItemOf } from './drain-evictions.ts';
import type { Maintenance } from './maintenance-state.ts';

const { persistentVolumeClaims } = resources;

export type Moves = { readonly claims: readonly DrainItem[] } & (
  | { readonly kind: 'done' }
  | { readonly kind: 'moving'; readonly message: string; readonly writes: readonly Write[] }
  | { readonly kind: 'failed'; readonly message: string }
);

/** Requests the moves of the node's volumes, one at a time. The move controller carries them out. */
export function moves(maintenance: Maintenance, view: View, now: Now): Moves {
  const { drain, nodeName } = maintenance.spec;
  if (drain?.moveVolumes !== true) return { kind: 'done', claims: [] };
  const known = currentMaintenanceStatus(maintenance).claims ?? [];
  const members = view
    .of(persistentVolumeClaims)
    .list()
    // An ephemeral volume is deleted with its pod, and that of a copy within a day.
    .filter((claim) => controllerOf(claim)?.kind !== 'Pod' && !belongsToCopy(claim, view))
    .flatMap((claim) => claimedVolume(claim, view) ?? [])
    .filter((member) => !isDeleting(member.claim) || !runningUsers([member], view).every(isDeleting))
    .map((member) => ({
      ...member,
      on: member.location.nodeName,
      item: known.find((each) => isItemOf(each, member.claim)),
    }))
    .filter(({ item, on }) => on === nodeName || item !== undefined);
  for (const { claim, on, volume } of members) {
    const left = on === nodeName ? undefined : departuresOf(volume).findLast(({ from }) => from === nodeName);
    if (left?.request !== undefined && left.request.kind !== 'move') {
      const message = `the drain was superseded: ${overtakingText(left, `claim ${objectKey(claim)}`)}`;
      return { kind: 'failed', claims: known, message };
    }
  }
  const remaining = members.filter(({ on }) => on === nodeName);
  // The eviction of its pod would complete the deletion.
  const deleted = remaining.find(({ claim }) => isDeleting(claim))?.claim;
  if (deleted !== undefined) {
    const advice = deletionAdvice({ kind: persistentVolumeClaims.kind, metadata: { ...deleted.metadata } });
    return {
      kind: 'failed',
      claims: known,
      message: `claim ${objectKey(deleted)} ${advice}, and drain the node again`,
    };
  }
  const current =
    remaining.find(({ item }) => item?.state === 'Moving') ??
    // An operator releases the budget of a primary only when a standby runs on another node.
    remaining.find((member) => 'writes' in planStop(usersOf([member], view), '', view, now)) ??
    remaining[0];
  const claims = members.map(({ claim, on }): DrainItem => {
    const { name, namespace = '' } = claim.metadata;
    if (on !== nodeName) return { namespace, name, state: 'Moved', message: `the volume is on node ${on}` };
    return { namespace, name, state: claim === current?.claim ? 'Moving' : 'Pending' };
  });
  if (current === undefined) return { kind: 'done', claims };
  const { claim, item } = current;
  const condition = findCondition(claim.status?.conditions, movingCondition);
  const title = `claim ${objectKey(claim)}`;
  const isWaiting = condition?.status === 'True' && condition.reason === 'Waiting';
  const message = `${title}: ${isWaiting ? condition.message : 'its volume is moving'}`;
  if (claim.metadata.annotations?.[moveFromAnnotation] === nodeName)
    return { kind: 'moving', claims, message, writes: [] };
  if (item?.state === 'Moving') {
    const why = condition?.status === 'False' ? condition.message : 'the request was cancelled';
    return { kind: 'failed', claims, message: `${title}: ${why}` };
  }
  const annotations = { ...claim.metadata.annotations, [moveFromAnnotation]: nodeName };
  const object = { ...claim, metadata: { ...claim.metadata, annotations } };
  const writes = [{ kind: 'update', resource: persistentVolumeClaims.resource, object }] as const;
  return { kind: 'moving', claims, message, writes };
}
