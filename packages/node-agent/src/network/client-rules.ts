import { isIPv4 } from 'node:net';
import { podClientRanges } from '@berth/api';
import { perEntry } from './per-entry.ts';
import type { Chain } from './ruleset.ts';
import type { LocalNode } from './service-targets.ts';

/** This machine, its Docker networks, and the overlay's tunnels. `bo*` would also match `bond0`. */
const ownDevices = ['lo', 'docker*', 'br-*', ...[...'0123456789abcdef'].map((digit) => `bo${digit}*`)];

export interface ClientRulesInput {
  readonly serviceCidr: string | undefined;
  readonly localNodes: readonly LocalNode[];
  /** Of all nodes and servers. */
  readonly hostAddresses?: readonly string[];
}

/**
 * Drops the connections that machines outside the cluster route to pod or cluster IPs. The chain runs before
 * destination NAT, so it does not concern published ports.
 */
export function clientChains({ hostAddresses = [], localNodes, serviceCidr }: ClientRulesInput): [string, Chain][] {
  const ranges = podClientRanges(localNodes[0]?.podClients);
  if (ranges === undefined) return [];
  const destinations = ['@pods', serviceCidr ?? []].flat();
  return [
    [
      'check-clients',
      {
        hook: 'type filter hook prerouting priority -149;',
        rules: destinations.map((range) => `ct state new ip saddr != @pods ip daddr ${range} goto other-clients`),
      },
    ],
    [
      'other-clients',
      {
        rules: [
          ...[...machineSet(hostAddresses), ...ranges].map((sources) => `ip saddr ${sources} accept`),
          ...ownDevices.map((device) => `iifname "${device}" accept`),
          'drop',
        ],
      },
    ],
  ];
}

const machineSet = perEntry((addresses: readonly string[]): readonly string[] => {
  const distinct = [...new Set(addresses.filter((address) => isIPv4(address)))];
  return distinct.length === 0 ? [] : [`{ ${distinct.join(', ')} }`];
});
