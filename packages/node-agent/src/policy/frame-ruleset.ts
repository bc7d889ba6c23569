import type { PolicyMode } from '@berth/api/network-policy';
import { macOf } from '../network/node-bridge.ts';
import type { Chain, Ruleset } from '../network/ruleset.ts';
import { plainSet } from './policy-ruleset.ts';

export interface FrameRulesetInput {
  readonly mode: PolicyMode;
  readonly gateway: string;
  /** The host ends of the veth pairs, with the address of the pod behind each. They need not exist yet. */
  readonly veths: readonly { readonly name: string; readonly address: string }[];
}

/** The chain that counts rejected frames. */
export const spoofedChain = 'spoofed';

/**
 * The bridge-family table that makes addresses trustworthy: a pod sends only from its own address and only through
 * the node, and receives only packets for its own address. Otherwise a pod with `NET_RAW` could bypass the policies.
 */
export function frameRuleset({ mode, gateway, veths }: FrameRulesetInput): Ruleset {
  const sets = new Map([
    [
      'veths',
      plainSet(
        'ifname',
        veths.map(({ name }) => `"${name}"`),
      ),
    ],
    [
      'addresses',
      plainSet(
        'ifname . ipv4_addr',
        veths.map(({ name, address }) => `"${name}" . ${address}`),
      ),
    ],
    [
      'macs',
      plainSet(
        'ifname . ether_addr',
        veths.map(({ name, address }) => `"${name}" . ${macOf(address)}`),
      ),
    ],
  ]);
  const chains = new Map<string, Chain>([
    [spoofedChain, { rules: [`counter ${mode === 'enforce' ? 'drop' : 'accept'}`] }],
    [
      'from-pod',
      {
        // Before br_netfilter translates the destination.
        hook: 'type filter hook prerouting priority -300;',
        rules: [
          'iifname != @veths accept',
          // The bridge would learn a stolen MAC address. Pods that an earlier release started have random ones.
          `ether saddr & ff:ff:00:00:00:00 == 02:be:00:00:00:00 iifname . ether saddr != @macs goto ${spoofedChain}`,
          `ether type ip ether daddr ${macOf(gateway)} iifname . ip saddr @addresses accept`,
          'ether type arp iifname . arp saddr ip @addresses accept',
          `goto ${spoofedChain}`,
        ],
      },
    ],
  ]);
  if (mode === 'audit') return { sets, chains };
  chains.set('between-pods', {
    hook: 'type filter hook forward priority -300;',
    rules: ['iifname @veths ether type arp drop'],
  });
  chains.set('to-pod', {
    hook: 'type filter hook postrouting priority -300;',
    rules: ['oifname @veths ether type ip oifname . ip daddr != @addresses drop'],
  });
  return { sets, chains };
}
