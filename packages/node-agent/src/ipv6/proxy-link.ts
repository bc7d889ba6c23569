import { writeFile } from 'node:fs/promises';
import { hostMtu } from '../network/host-mtu.ts';
import { nodeTag, vethName } from '../network/interface-names.ts';
import { type Commands, runBatch } from '../network/ip-batch.ts';
import { rulesetReplacement } from '../network/ruleset.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';

/** The veth pair that carries IPv6 between the host and the ingress proxy. It is not on the bridge of the pods. */
export interface ProxyLink {
  readonly device: string;
  readonly hostAddress: string;
  readonly proxyAddress: string;
}

const ipv6MtuMin = 1280;

export function proxyLink(scope: NodeScope): ProxyLink {
  const tag = nodeTag(scope);
  const prefix = `fdbe:${tag.slice(0, 4)}:${tag.slice(4)}::`;
  return { device: vethName(`ipv6-${tag}`), hostAddress: `${prefix}1`, proxyAddress: `${prefix}2` };
}

/**
 * The checks of a route's destinations and network policies know only IPv4, so the proxy may open no IPv6 connection,
 * not even to itself. In its own namespace, the rule is safe from a reload of the host's firewall.
 */
const output = {
  hook: 'type filter hook output priority 0;',
  rules: ['tcp flags & (syn | ack) == syn reject with tcp reset'],
};
const proxyRules = rulesetReplacement('berth', { sets: new Map(), chains: new Map([['output', output]]) }, 'ip6');

/** Connects the network namespace of the process, unless it is connected. */
export async function connectProxyLink(
  commands: Commands,
  { device, hostAddress, proxyAddress }: ProxyLink,
  pid: number,
): Promise<void> {
  const inside = (args: readonly string[], input?: string) =>
    commands.run('nsenter', [`--net=/proc/${pid}/ns/net`, '--', ...args], input);
  const routes = await Promise.all([
    inside(['ip', '-6', 'route', 'show', 'default']),
    commands.run('ip', ['-6', 'route', 'show', `${hostAddress}/64`]),
  ]);
  if (routes.every((route) => route.trim() !== '')) return;
  await inside(['nft', proxyRules.join('; ')]);
  await commands.run('ip', ['link', 'delete', 'dev', device]).catch(() => undefined);
  const mtu = Math.max(ipv6MtuMin, await hostMtu());
  await runBatch(commands, [`link add ${device} mtu ${mtu} type veth peer name eth1 mtu ${mtu} netns ${pid}`]);
  // Neighbor discovery for forwarded packets would wait for the duplicate address detection of the link-local address.
  for (const name of ['accept_ra', 'accept_dad', 'disable_ipv6'])
    await writeFile(`/proc/sys/net/ipv6/conf/${device}/${name}`, '0');
  await runBatch(commands, [`address add ${hostAddress}/64 dev ${device} nodad`, `link set dev ${device} up`]);
  const lines = [
    `address add ${proxyAddress}/64 dev eth1 nodad`,
    'link set dev eth1 up',
    `route add ::/0 via ${hostAddress} dev eth1`,
  ];
  await inside(['ip', '-batch', '-'], `${lines.join('\n')}\n`);
}
