import { resources, zoneOfNode } from '@berth/api';
import { stackLabel } from '@berth/api/stack';
import { type Standby, standbyLocations, withAttempt } from '@berth/api/volume-copy';
import type { Now, View, Write } from '../controller.ts';
import {
  type ClaimedVolume,
  claimedVolume,
  copiesWrite,
  isConnected,
  isReady,
  newDirectory,
} from './claimed-volume.ts';
import { chooseNode, type NodeChoice } from './copy-placement.ts';
import { removableCopies } from './last-copies.ts';
import type { StandbyGroup } from './standby-group.ts';

const { nodes, persistentVolumeClaims } = resources;

/** The node that should have the group's copies. A node that has some of them is preferred. */
export function standbyNode({ members, nodeName, requesters, volumes }: StandbyGroup, view: View): NodeChoice {
  const source = view.of(nodes).get(nodeName);
  const ownZone = source === undefined ? '' : zoneOfNode(source);
  const requested = requesters.find(({ request }) => request.zone !== undefined)?.request.zone;
  // After a failover into the requested zone, any other zone is allowed.
  const zone = requested === ownZone ? undefined : requested;
  const isAllowed = (name: string): boolean => {
    const node = view.of(nodes).get(name);
    return node !== undefined && zoneOfNode(node) !== ownZone && [undefined, zoneOfNode(node)].includes(zone);
  };
  const present = [
    ...members.map(({ standby }) => standby.nodeName),
    ...members.flatMap(({ standby }) => standby.replacement?.nodeName ?? []).filter((name) => isReady(name, view)),
  ].find(isAllowed);
  if (present !== undefined) return { nodeName: present };
  const candidates = view
    .of(nodes)
    .list()
    .filter(({ metadata }) => isAllowed(metadata.name));
  const used = stackStandbyNodes(volumes, view);
  const shared = chooseNode(
    candidates.filter((node) => used.includes(node.metadata.name)),
    volumes,
    view,
  );
  if ('nodeName' in shared) return shared;
  if (candidates.length > 0) return chooseNode(candidates, volumes, view);
  return {
    obstacle: `no node is in ${zone === undefined ? `another zone than node ${nodeName}` : `the zone ${zone}`}`,
  };
}

/** The standby nodes of the stack's other volumes on the same node. With one of them, the stack stays together. */
function stackStandbyNodes([first]: readonly ClaimedVolume[], view: View): readonly string[] {
  const { labels, namespace = '' } = first?.claim.metadata ?? {};
  const stack = labels?.[stackLabel];
  const claims =
    stack === undefined ? [] : view.of(persistentVolumeClaims).labelled(namespace, { [stackLabel]: stack });
  return claims.flatMap((claim) => {
    const other = claimedVolume(claim, view);
    return other?.location.nodeName === first?.location.nodeName ? (other?.copies.standby?.nodeName ?? []) : [];
  });
}

/** Directs all refreshes to one node. A complete copy on another node stays until a refresh has replaced it. */
export function placementWrites(group: StandbyGroup, view: View, now: Now): readonly Write[] {
  const choice = standbyNode(group, view);
  const wanted = 'nodeName' in choice ? choice.nodeName : undefined;
  return group.requesters.flatMap((member) => {
    const { copies, volume } = member;
    const directory = newDirectory(volume, 'standby', now);
    if (copies.standby === undefined)
      return wanted === undefined
        ? []
        : copiesWrite(volume, { standby: { activity: 'idle', nodeName: wanted, spare: directory } });
    const { replacement } = copies.standby;
    const standby = { ...withAttempt(copies.standby, undefined), replacement: undefined };
    if (view.of(nodes).get(standby.nodeName) === undefined && !isConnected(standby.nodeName, view))
      return discarding(member, copies.standby, view);
    const nodeName = wanted ?? standby.nodeName;
    if (nodeName === (replacement ?? standby).nodeName || !isReady(group.nodeName, view)) return [];
    if (standby.complete === undefined) return discarding(member, copies.standby, view);
    if (replacement === undefined)
      return copiesWrite(volume, { standby: { ...standby, replacement: { nodeName, directory } } });
    const abandoned = { nodeName: replacement.nodeName, directory: replacement.directory };
    return copiesWrite(volume, { standby, obsolete: [...(copies.obsolete ?? []), abandoned] });
  });
}

export function discarding({ copies, volume }: ClaimedVolume, standby: Standby, view: View): Write {
  return copiesWrite(volume, {
    standby: undefined,
    obsolete: [...(copies.obsolete ?? []), ...removableCopies(volume, standbyLocations(standby), view)],
  });
}
