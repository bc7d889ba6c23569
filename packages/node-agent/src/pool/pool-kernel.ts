import type { HostCommands } from '../host/host-commands.ts';
import { closeOpenings } from '../network/firewall-openings.ts';
import type { NodeOpenings } from '../network/forward-rules.ts';
import { clusterTag, nodeTag } from '../network/interface-names.ts';
import { runBatch } from '../network/ip-batch.ts';
import type { NftTool } from '../network/nft-tool.ts';
import type { NamedSet, Ruleset } from '../network/ruleset.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';

/** The UDP port of the heartbeats between candidates. */
export const heartbeatPort = 6449;
/** The kernel removes an address this long after its last renewal, so a stopped or stalled agent cannot keep it. */
const lifetimeSeconds = 3;
const foreverSeconds = 2 ** 32 - 1;

export function poolTableName(scope: NodeScope): string {
  return `berth-pool-${nodeTag(scope)}`;
}

export function poolOpenings(scope: NodeScope): NodeOpenings {
  return { comment: poolTableName(scope), udpPorts: [[heartbeatPort, heartbeatPort]] };
}

/** A /32 address has no route, so its metric is free to mark it as a pool address of this cluster. */
function markOf(clusterId: string): number {
  return 190_000_000 + (Number.parseInt(clusterTag(clusterId), 16) % 1_000_000);
}

export interface DeviceAddress {
  readonly address: string;
  readonly device: string;
  readonly isPermanent: boolean;
}

interface ListedDevice {
  readonly ifname: string;
  readonly addr_info?: readonly {
    readonly local?: string;
    readonly metric?: number;
    readonly valid_life_time?: number;
  }[];
}

/** The pool addresses that agents of the cluster have added on this machine. */
export async function listPoolAddresses(commands: HostCommands, clusterId: string): Promise<readonly DeviceAddress[]> {
  const devices = JSON.parse(await commands.run('ip', ['-json', '-4', 'address', 'show'])) as readonly ListedDevice[];
  return devices.flatMap(({ ifname: device, addr_info = [] }) =>
    addr_info.flatMap(({ local: address, metric, valid_life_time }) =>
      address !== undefined && metric === markOf(clusterId)
        ? [{ address, device, isPermanent: valid_life_time === foreverSeconds }]
        : [],
    ),
  );
}

export function addAddresses(
  commands: HostCommands,
  clusterId: string,
  addresses: readonly DeviceAddress[],
): Promise<void> {
  const lines = addresses.map(({ address, device, isPermanent }) => {
    const lifetime = isPermanent ? 'forever' : lifetimeSeconds;
    return `address replace ${address}/32 dev ${device} metric ${markOf(clusterId)} valid_lft ${lifetime} preferred_lft ${lifetime}`;
  });
  return runBatch(commands, lines);
}

export async function deleteAddresses(commands: HostCommands, addresses: readonly DeviceAddress[]): Promise<void> {
  const lines = addresses.map(({ address, device }) => `address delete ${address}/32 dev ${device}`);
  // An address may have expired already.
  await runBatch(commands, lines).catch(() => undefined);
}

/** Removes a stopped agent's rules. Idempotent. */
export async function removePoolRules(commands: HostCommands, nft: NftTool, scope: NodeScope): Promise<void> {
  await nft.deleteTable(poolTableName(scope));
  await closeOpenings(commands, poolOpenings(scope));
}

/** `served` has the pool addresses that this node may hold, and `candidates` the addresses of all candidate nodes. */
export function poolRuleset(bridge: string, served: Iterable<string>, candidates: Iterable<string>): Ruleset {
  const setOf = (addresses: Iterable<string>): NamedSet => ({
    kind: 'set',
    declaration: 'type ipv4_addr;',
    elements: new Map([...addresses].map((address) => [address, ''])),
  });
  const input = [
    `iifname "${bridge}" udp dport ${heartbeatPort} drop`,
    // The ports of the Service were translated before. The host's own programs must not answer at its address.
    'ip daddr @served ct state new meta l4proto tcp reject with tcp reset',
    'ip daddr @served ct state new meta l4proto sctp reject with icmp type prot-unreachable',
    'ip daddr @served ct state new meta l4proto != icmp reject',
  ];
  // After source NAT, a pod's packet would look like a heartbeat of its node.
  const forward = [`ip daddr @candidates udp dport ${heartbeatPort} drop`];
  return {
    sets: new Map([
      ['served', setOf(served)],
      ['candidates', setOf(candidates)],
    ]),
    chains: new Map([
      ['input', { hook: 'type filter hook input priority -10;', rules: input }],
      ['forward', { hook: 'type filter hook forward priority -20;', rules: forward }],
    ]),
  };
}
