import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run, runIn } from '../../machine/machine-command.ts';
import type { ClusterPlan, HostPlan } from '../cluster-plan.ts';
import type { LinkQuality, RouterSettings } from '../fleet.ts';
import { footprintOf } from '../machine-footprint.ts';

export interface LinkState extends LinkQuality {
  readonly from: number;
  readonly to: number;
}

/** Addresses that belong to each data center, by its number: its hosts and the pods of its nodes. */
export type SiteNetworks = ReadonlyMap<number, readonly string[]>;

/** The network namespace of a host. */
export function namespaceOf(plan: ClusterPlan, host: string): string {
  return `${footprintOf(plan).namespacePrefix}${host}`;
}

/**
 * The network namespace for all bridges and the router, which keeps them separate from this machine's rules and routes.
 */
export function fabricNamespace(plan: ClusterPlan): string {
  return namespaceOf(plan, 'fabric');
}

export function bridgeOf(dataCenter: number): string {
  return `dc${dataCenter}`;
}

function routerAddress(plan: ClusterPlan, dataCenter: number): string {
  return `${plan.network}.${dataCenter}.1`;
}

/** Creates one bridge per data center, a router between them and a veth link to this machine. Idempotent. */
export async function makeFabric(plan: ClusterPlan): Promise<void> {
  const namespace = fabricNamespace(plan);
  const { managementLink } = footprintOf(plan);
  if (existsSync(`/run/netns/${namespace}`)) return;
  await run('ip', 'netns', 'add', namespace);
  await inFabric(plan, 'ip', 'link', 'set', 'lo', 'up');
  const settings = ['net.ipv4.ip_forward=1', 'net.ipv4.conf.all.rp_filter=0', 'net.ipv4.conf.default.rp_filter=0'];
  await inFabric(
    plan,
    'sysctl',
    '-qw',
    ...settings,
    'net.ipv4.conf.all.send_redirects=0',
    'net.ipv4.conf.default.send_redirects=0',
  );
  for (let dataCenter = 1; dataCenter <= plan.dataCenters; dataCenter++) {
    await inFabric(plan, 'ip', 'link', 'add', bridgeOf(dataCenter), 'type', 'bridge', 'forward_delay', '0');
    await inFabric(plan, 'ip', 'address', 'add', `${routerAddress(plan, dataCenter)}/24`, 'dev', bridgeOf(dataCenter));
    await inFabric(plan, 'ip', 'link', 'set', bridgeOf(dataCenter), 'up');
  }
  await run('ip', 'link', 'add', managementLink, 'type', 'veth', 'peer', 'name', 'mgmt', 'netns', namespace);
  await inFabric(plan, 'ip', 'address', 'add', `${plan.network}.0.1/24`, 'dev', 'mgmt');
  await inFabric(plan, 'ip', 'link', 'set', 'mgmt', 'up');
  await run('ip', 'address', 'add', `${plan.network}.0.2/24`, 'dev', managementLink);
  await run('ip', 'link', 'set', managementLink, 'up');
  await run('ip', 'route', 'replace', `${plan.network}.0.0/16`, 'via', `${plan.network}.0.1`);
}

/** Creates a network namespace for a booting host and connects it to its data center. */
export async function connectHost(plan: ClusterPlan, host: HostPlan): Promise<void> {
  await disconnectHost(plan, host);
  const namespace = namespaceOf(plan, host.name);
  await run('ip', 'netns', 'add', namespace);
  await run(
    'ip',
    'link',
    'add',
    vethName(host),
    'netns',
    fabricNamespace(plan),
    'type',
    'veth',
    'peer',
    'name',
    'eth0',
    'address',
    hardwareAddress(host),
    'netns',
    namespace,
  );
  await inFabric(plan, 'ip', 'link', 'set', vethName(host), 'master', bridgeOf(host.dataCenter), 'up');
  await runIn(namespace, 'ip', 'link', 'set', 'lo', 'up');
  await runIn(namespace, 'ip', 'link', 'set', 'eth0', 'up');
  await runIn(namespace, 'ip', 'address', 'add', `${host.address}/24`, 'dev', 'eth0');
  await runIn(namespace, 'ip', 'route', 'add', 'default', 'via', routerAddress(plan, host.dataCenter));
  // A new namespace inherits ip_forward, but a fresh host starts with 0, and Docker's FORWARD policy depends on it.
  await runIn(
    namespace,
    'sysctl',
    '-qw',
    'net.ipv4.ip_forward=0',
    'net.ipv4.conf.all.rp_filter=0',
    'net.ipv4.conf.default.rp_filter=0',
  );
}

/** Deletes a host's veth link immediately, if it exists. */
export async function deleteVeth(plan: ClusterPlan, host: HostPlan): Promise<void> {
  await inFabric(plan, 'ip', 'link', 'delete', vethName(host)).catch(() => {});
}

/** Deletes a host's network namespace with its bridges, rules and routes. No process may still run in it. */
export async function disconnectHost(plan: ClusterPlan, host: HostPlan): Promise<void> {
  const namespace = namespaceOf(plan, host.name);
  if (!existsSync(`/run/netns/${namespace}`)) return;
  // Deleting the namespace removes the veth only asynchronously, and its name is needed again.
  await deleteVeth(plan, host);
  await run('ip', 'netns', 'delete', namespace);
}

/** Adds or deletes the routes to the nodes' pod CIDRs, which a data center's router may have learned. */
export async function routePods(
  plan: ClusterPlan,
  podCidrs: Readonly<Record<string, string>>,
  { routesPods }: RouterSettings,
): Promise<void> {
  for (const { name, address } of plan.hosts) {
    const podCidr = podCidrs[name];
    if (podCidr === undefined) continue;
    if (routesPods) await inFabric(plan, 'ip', 'route', 'replace', podCidr, 'via', address);
    else await inFabric(plan, 'ip', 'route', 'flush', 'exact', podCidr);
  }
}

/** Applies partitions, packet loss, MTUs and NAT between data centers by replacing one nftables table. */
export async function applyLinkRules(
  plan: ClusterPlan,
  sites: SiteNetworks,
  links: readonly LinkState[],
  { natDataCenters }: RouterSettings,
): Promise<void> {
  const sets = [...sites].map(
    ([site, networks]) =>
      `  set dc${site} {\n    type ipv4_addr\n    flags interval\n    auto-merge\n    elements = { ${networks.join(', ')} }\n  }`,
  );
  const rules = links.flatMap(({ from, to, isOneWay, ...quality }) => [
    ...linkRules(from, to, quality),
    ...linkRules(to, from, isOneWay === true ? { ...quality, cut: false, lossPercent: 0 } : quality),
  ]);
  const table = [
    'table ip berth_links',
    'delete table ip berth_links',
    'table ip berth_links {',
    ...sets,
    '  chain cross {',
    '    type filter hook prerouting priority -300',
    ...rules,
    '  }',
    ...natChains(plan, natDataCenters),
    '}',
    '',
  ].join('\n');
  // Use a file, because a child's stdin is a socket, which nft cannot read.
  const file = join(footprintOf(plan).runDirectory, 'links.nft');
  await writeFile(file, table);
  await inFabric(plan, 'nft', '-f', file);
}

/** Matches only packets from a bridge, because a delayed packet passes here again when it leaves the emulator. */
function linkRules(from: number, to: number, { cut, lossPercent, mtu }: LinkQuality): readonly string[] {
  const match = `    iifname "${bridgeOf(from)}" ip saddr @dc${from} ip daddr @dc${to}`;
  if (cut) return [`${match} drop`];
  const loss = lossPercent > 0 ? [`${match} numgen random mod 100000 < ${Math.round(lossPercent * 1000)} drop`] : [];
  if (mtu === undefined) return loss;
  // TCP segments cross a veth pair before they are split, so their length says nothing.
  const clamp = `${match} tcp flags syn / syn,rst tcp option maxseg size set ${mtu - 40}`;
  return [...loss, `${match} meta l4proto != tcp ip length > ${mtu} drop`, clamp];
}

/** The nodes of such a data center reach the others from its address `.254`, and accept no connections from them. */
function natChains(plan: ClusterPlan, dataCenters: readonly number[]): readonly string[] {
  if (dataCenters.length === 0) return [];
  const rulesFor = (rule: (site: number, nodes: string, inside: string) => string) =>
    dataCenters.map((site) => {
      const nodes = plan.hosts.filter(({ role, dataCenter }) => role === 'node' && dataCenter === site);
      // This machine keeps its access, for kubectl and tests.
      const inside = `{ ${plan.network}.0.0/24, ${plan.network}.${site}.0/24 }`;
      return rule(site, `{ ${nodes.map(({ address }) => address).join(', ')} }`, inside);
    });
  const chain = (name: string, hook: string, rules: readonly string[]) => [
    `chain ${name} {`,
    `type ${hook}`,
    ...rules,
    '}',
  ];
  return [
    // A delayed packet was translated before it entered the emulator.
    ...chain('delayed', 'filter hook prerouting priority -310', ['iifname "wan" notrack']),
    ...chain(
      'inbound',
      'filter hook forward priority 0',
      rulesFor((_site, nodes, inside) => `ip daddr ${nodes} ip saddr != ${inside} ct state new drop`),
    ),
    ...chain(
      'outbound',
      'nat hook postrouting priority 100',
      rulesFor((site, nodes, inside) => `ip saddr ${nodes} ip daddr != ${inside} snat to ${plan.network}.${site}.254`),
    ),
  ];
}

export async function removeFabric(plan: ClusterPlan): Promise<void> {
  for (const host of plan.hosts) await disconnectHost(plan, host);
  if (existsSync(`/run/netns/${fabricNamespace(plan)}`)) await run('ip', 'netns', 'delete', fabricNamespace(plan));
  // Deleting the namespace removes the veth to this machine only asynchronously.
  await run('ip', 'link', 'delete', footprintOf(plan).managementLink).catch(() => {});
}

export function inFabric(plan: ClusterPlan, program: string, ...args: readonly string[]): Promise<string> {
  return runIn(fabricNamespace(plan), program, ...args);
}

/** A MAC address that is stable across boots, because peers cache it for up to a minute. */
function hardwareAddress({ address }: HostPlan): string {
  const octets = address.split('.').map((octet) => Number(octet).toString(16).padStart(2, '0'));
  return ['02', 'be', ...octets].join(':');
}

/** Interface names are limited to 15 characters. */
function vethName(host: HostPlan): string {
  return `v-${host.name}`;
}
