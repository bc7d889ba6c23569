import { createHash } from 'node:crypto';
import type { NodeScope } from '../pod-model/container-identity.ts';

/** Interface names are limited to 15 characters, so they contain hashes. */
function short(...parts: readonly string[]): string {
  return createHash('sha256').update(parts.join('\0')).digest('hex').slice(0, 8);
}

/** Short name of a node, unique among all nodes of all clusters on one machine. */
export function nodeTag({ clusterId, nodeName }: NodeScope): string {
  return short('node', clusterId, nodeName);
}

/** Short name of a cluster on this machine. */
export function clusterTag(clusterId: string): string {
  return short('cluster', clusterId);
}

/** The node's bridge. */
export function bridgeName(scope: NodeScope): string {
  return `br-${nodeTag(scope)}`;
}

/** Matches a node's bridge, or the bridge that holds the host addresses of `berth dev`. */
export function isBerthBridge(name: string): boolean {
  return /^(?:br-[0-9a-f]{8}|berth\d+)$/.test(name);
}

/** The host end of a sandbox's veth pair. */
export function vethName(sandboxId: string): string {
  return `bv${short('wire', sandboxId)}`;
}

/** A glob pattern that matches all veth names. */
export const vethPattern = 'bv????????';

/** A glob pattern that matches the names of all overlay devices. */
export const tunnelPattern = 'bo??????????';

/** nftables table with the services of a cluster; one in each network namespace. */
export function serviceTableName(clusterId: string): string {
  return `berth-${clusterTag(clusterId)}`;
}

/** nftables table of one node: host ports and what belongs to its bridge. */
export function nodeTableName(scope: NodeScope): string {
  return `berth-node-${nodeTag(scope)}`;
}

/** nftables tables of one node, in the families `ip` and `bridge`: the network policies of its pods. */
export function policyTableName(scope: NodeScope): string {
  return `berth-policy-${nodeTag(scope)}`;
}

/** Like `policyTableName`, for the node's pods of sealed namespaces. */
export function sealTableName(scope: NodeScope): string {
  return `berth-seal-${nodeTag(scope)}`;
}

/** The `proto` value that marks our routes, so that other routes are never touched. */
export const routeProtocol = 190;
