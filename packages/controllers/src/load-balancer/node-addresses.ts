import type { EndpointSlice, Node, Service, Stored } from '@berth/api';
import { findCondition } from '../conditions.ts';
import { compareText } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';

/** Kubernetes' label for nodes that no load balancer shall use. */
const excludedLabel = 'node.kubernetes.io/exclude-from-external-load-balancers';

/** By name of the node. */
export type NodeAddresses = ReadonlyMap<string, string>;

/** The addresses of the nodes that can currently serve a load balancer. */
export function nodeAddresses(nodes: readonly Stored<Node>[]): NodeAddresses {
  return new Map(
    nodes.flatMap((node): [string, string][] => {
      const address = balancingAddress(node);
      const isReady = findCondition(node.status?.conditions, 'Ready')?.status === 'True';
      return address === undefined || !isReady ? [] : [[node.metadata.name, address]];
    }),
  );
}

/** Undefined if load balancers must not use the node. */
export function balancingAddress(node: Stored<Node>): string | undefined {
  if (node.metadata.labels?.[excludedLabel] !== undefined || isDeleting(node)) return undefined;
  return node.status?.addresses?.find(({ type }) => type === 'InternalIP')?.address;
}

/** `localTo` holds the slices of a Service that is served only by nodes with one of its endpoints. */
export function ingressAddresses(
  { spec }: Service,
  nodes: NodeAddresses,
  localTo: readonly EndpointSlice[] | undefined,
): readonly string[] {
  const names = localTo === undefined ? [...nodes.keys()] : servingNodes(localTo);
  const all = [...new Set(names.flatMap((name) => nodes.get(name) ?? []))].sort(compareText);
  const requested = all.filter((address) => address === spec.loadBalancerIP);
  return requested.length > 0 ? requested : all;
}

export function servingNodes(slices: readonly EndpointSlice[]): readonly string[] {
  return slices.flatMap(({ endpoints = [] }) =>
    endpoints.flatMap(({ nodeName, conditions }) =>
      nodeName === undefined || conditions?.ready === false ? [] : [nodeName],
    ),
  );
}
