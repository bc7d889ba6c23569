import { isSameLocation, type LocalVolumeLocation, resources } from '@berth/api';
import { type Restore, replacementDirectory } from '@berth/api/backup';
import type { Now, View, Write } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import {
  type ClaimedVolume,
  claimedVolume,
  companionsOf,
  copiesWrite,
  isConnected,
  laterUsersOf,
  relocated,
} from '../volume-copy/claimed-volume.ts';
import { chooseNode, type NodeChoice } from '../volume-copy/copy-placement.ts';
import { failoverDecision } from '../volume-copy/failover.ts';
import { removableCopies } from '../volume-copy/last-copies.ts';
import { afterMove } from '../volume-copy/move-steps.ts';
import { supersededMoveWrites } from '../volume-copy/request-results.ts';
import { standbyGroupOf } from '../volume-copy/standby-group.ts';
import { isRestored, type Member, podsOf } from './restore-member.ts';

const { nodes, persistentVolumeClaims } = resources;

/** Where the data of a claim goes: into a new directory, on another node if that of its volume was removed. */
export type Placement =
  | { readonly kind: 'placed'; readonly location: LocalVolumeLocation }
  | { readonly kind: 'waiting' | 'impossible'; readonly why: string };

/** By claim. Claims that are used together get the same node, and other claims get different ones if there are enough. */
export function placementsOf(
  restore: Restore,
  members: readonly Member[],
  view: View,
  now: Now,
): ReadonlyMap<string, Placement> {
  const exists = (nodeName: string): boolean => view.of(nodes).get(nodeName) !== undefined;
  const lost = members.filter((member) => !exists(member.location.nodeName) && !isRestored(member));
  const placements = new Map<string, Placement>();
  const chosen = new Map<string, string>();
  const place = ({ name, volume }: Member, nodeName: string): void => {
    const directory = replacementDirectory(restore, volume.metadata.name);
    chosen.set(name, nodeName);
    placements.set(name, { kind: 'placed', location: { nodeName, directory } });
  };
  for (const member of members) {
    const { nodeName } = member.location;
    if (exists(nodeName) && !isRestored(member) && needsSwitch(restore, member)) {
      const directory = replacementDirectory(restore, member.volume.metadata.name);
      placements.set(member.name, { kind: 'placed', location: { nodeName, directory } });
    }
  }
  for (const member of lost) {
    const { directory, nodeName = '' } = restore.status?.claims?.find(({ name }) => name === member.name) ?? {};
    if (directory === replacementDirectory(restore, member.volume.metadata.name) && exists(nodeName))
      place(member, nodeName);
  }
  for (const member of lost) {
    if (placements.has(member.name)) continue;
    const group = groupOf(member, members, view);
    const unplaced = lost.filter(
      ({ claim, name }) => !placements.has(name) && group.some((each) => each.claim === claim),
    );
    const why = waitOf(member, view, now);
    const choice = why === undefined ? nodeFor(group, chosen, view) : { obstacle: why };
    for (const each of unplaced) {
      if ('nodeName' in choice) place(each, choice.nodeName);
      else {
        const obstacle = `node ${each.location.nodeName} was removed, and no node can take its volume: ${choice.obstacle}`;
        placements.set(each.name, why === undefined ? { kind: 'impossible', why: obstacle } : { kind: 'waiting', why });
      }
    }
  }
  return placements;
}

/** False after the switch, and for a Restore in which 0.2.0 has staged the files under the present name. */
function needsSwitch(restore: Restore, { location, name, volume }: Member): boolean {
  const staged = restore.status?.claims?.find((each) => each.name === name);
  const next = { ...location, directory: replacementDirectory(restore, volume.metadata.name) };
  return !isSameLocation(location, staged) && !isSameLocation(location, next);
}

function waitOf(member: Member, view: View, now: Now): string | undefined {
  const { nodeName } = member.location;
  if (isConnected(nodeName, view)) return `waiting for node ${nodeName}, which was deleted but is still connected`;
  return failoverDecision(standbyGroupOf(member, view), view, now).kind === 'reject'
    ? undefined
    : `waiting for the failover from the removed node ${nodeName}`;
}

/** The claims that have to be on one node with this one, including those that an earlier restore has placed. */
function groupOf(start: Member, members: readonly Member[], view: View): readonly ClaimedVolume[] {
  const { namespace } = start.claim.metadata;
  const found = new Map<string, ClaimedVolume>([[start.name, start]]);
  for (const [name, own] of found) {
    const names = [
      ...companionsOf(own, view).map(({ claim }) => claim.metadata.name),
      ...[...podsOf([own], view), ...laterUsersOf([own], view)].flatMap(({ spec }) =>
        (spec.volumes ?? []).flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []),
      ),
      ...(members.find((member) => member.name === name)?.source.usedWith ?? []),
    ];
    for (const other of names.filter((each) => !found.has(each))) {
      const claimed = claimedVolume(view.of(persistentVolumeClaims).get(keyOf(namespace, other)), view);
      if (claimed !== undefined) found.set(other, claimed);
    }
  }
  return [...found.values()];
}

function nodeFor(group: readonly ClaimedVolume[], chosen: ReadonlyMap<string, string>, view: View): NodeChoice {
  const present = group
    .map(({ claim, location }) => chosen.get(claim.metadata.name) ?? location.nodeName)
    .find((name) => view.of(nodes).get(name) !== undefined);
  if (present !== undefined) return { nodeName: present };
  const taken = new Set(chosen.values());
  const all = view.of(nodes).list();
  // A claim of the group that is not restored may still fail over to its standby copy.
  const standbys = new Set(group.map(({ copies }) => copies.standby?.nodeName));
  const preferred = [(name: string) => standbys.has(name), (name: string) => !taken.has(name)]
    .map((isWanted) =>
      chooseNode(
        all.filter(({ metadata }) => isWanted(metadata.name)),
        group,
        view,
      ),
    )
    .find((choice) => 'nodeName' in choice);
  return preferred ?? chooseNode(all, group, view);
}

/** Switches a locked volume to the place of its staged files. On a removed machine, the old directory never expires. */
export function relocation(
  { claim, copies: { move, obsolete = [], standby }, location, source, volume }: Member,
  { directory, nodeName }: LocalVolumeLocation,
  view: View,
  now: Now,
): readonly Write[] {
  const node = view.of(nodes).get(nodeName);
  if (node === undefined) return [];
  const isSameNode = nodeName === location.nodeName;
  const changes = {
    standby: standby && afterMove(standby),
    ...(move &&
      !isSameNode && { move: undefined, obsolete: [...obsolete, ...removableCopies(volume, [move.target], view)] }),
  };
  const cause = isSameNode && source.replaces === claim.metadata.uid ? 'replacement' : 'copy';
  return [
    ...supersededMoveWrites({ claim, location }, { subject: 'a restore', to: nodeName }, now),
    copiesWrite(relocated(volume, node, { directory, cause, request: { kind: 'restore' } }, now), changes),
  ];
}
