import type { Draft } from '../../schema/message.ts';
import type { NodeSpec } from './node.ts';
import type { NodeStatus } from './node-status.ts';

/** `allocatable` defaults to `capacity`. */
export function fillNodeStatus(status: Draft<NodeStatus>): void {
  if (status.capacity !== undefined && status.allocatable === undefined) status.allocatable = { ...status.capacity };
}

/** `podCIDR` is the first of `podCIDRs`. Clients may send either; if they differ, `podCIDR` takes precedence. */
export function fillNodeSpec(spec: Draft<NodeSpec>): void {
  const first = spec.podCIDRs?.[0];
  if (spec.podCIDR !== undefined && spec.podCIDR !== first) spec.podCIDRs = [spec.podCIDR];
  else if (first !== undefined) spec.podCIDR = first;
}
