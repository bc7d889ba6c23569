import { formatTime, type Node, resources, type Stored, sameValue } from '@berth/api';
import {
  cordonHoldersOf,
  drainingSince,
  drainingSinceAnnotation,
  userCordonHolder,
  withCordonHolders,
} from '@berth/api/maintenance';
import type { Now, Plan, View } from '../controller.ts';
import { endWrite, isAdmitted, type Maintenance, maintenancesOf } from './maintenance-state.ts';

const { nodes } = resources;

export function needsCordon(maintenance: Maintenance): boolean {
  return isAdmitted(maintenance) && maintenance.spec.action !== 'Reserve';
}

/** Whether the node shows the maintenance's present action. Other controllers learn of a drain only from the node. */
export function isCordonRecorded({ metadata, spec }: Maintenance, node: Stored<Node>): boolean {
  return cordonHoldersOf(node).includes(metadata.uid) && (spec.action !== 'Drain' || drainingSince(node) !== undefined);
}

/** Keeps the node cordoned for as long as a maintenance or a user holds its cordon. */
export function cordonPlan(nodeName: string, view: View, now: Now): Plan {
  const node = view.of(nodes).get(nodeName);
  if (node === undefined) return { writes: [] };
  const isCordoned = node.spec.unschedulable === true;
  const before = cordonHoldersOf(node);
  const active = maintenancesOf(nodeName, view).filter(needsCordon);
  const ended = active.filter(
    ({ metadata, spec }) => !isCordoned && spec.requester === 'User' && before.includes(metadata.uid),
  );
  if (ended.length > 0) return { writes: ended.map((each) => endWrite(each, `node ${nodeName} was uncordoned`)) };
  const kept = before.filter((holder) => holder === userCordonHolder);
  const holders = [...kept, ...active.map(({ metadata }) => metadata.uid)];
  const isDraining = active.some(({ spec }) => spec.action === 'Drain');
  const since = isDraining ? (drainingSince(node) ?? formatTime(now.wallMs)) : undefined;
  const { [drainingSinceAnnotation]: recorded, ...others } = node.metadata.annotations ?? {};
  if (since === recorded && sameValue(holders, before) && isCordoned === holders.length > 0) return { writes: [] };
  const annotations = { ...others, ...(since && { [drainingSinceAnnotation]: since }) };
  const object = withCordonHolders({ ...node, metadata: { ...node.metadata, annotations } }, holders);
  return { writes: [{ kind: 'update', resource: nodes.resource, object }] };
}
