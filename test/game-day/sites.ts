import { zoneName } from '../../packages/cli/src/dev/cluster-plan.ts';
import type { GameDayCluster } from './cluster.ts';

/** A data center with one server and one node. */
export interface Site {
  readonly name: string;
  readonly server: string;
  readonly node: string;
  /** The address of the node, which is the site's name server and ingress proxy. */
  readonly address: string;
}

/** One-way latencies. */
const links = [
  ['dc-1', 'dc-2', '10ms'],
  ['dc-2', 'dc-3', '20ms'],
  ['dc-1', 'dc-3', '30ms'],
] as const;

export async function startSites(cluster: GameDayCluster): Promise<readonly Site[]> {
  await cluster.dev('up', '--isolated', '--dcs', '3', '--nodes', '1', '--port', '0');
  const { hosts } = cluster.plan;
  return hosts
    .filter(({ role }) => role === 'node')
    .map(({ name, address, dataCenter }) => ({
      ...{ name: zoneName(dataCenter), node: name, address },
      server: `${hosts.find((host) => host.role === 'server' && host.dataCenter === dataCenter)?.name}`,
    }));
}

/** Gives the links of a site, or all links, their latency. This also ends a partition. */
export async function connect(cluster: GameDayCluster, site?: Site): Promise<void> {
  await Promise.all(
    linksOf(site).map(([from, to, latency]) => cluster.changeHardware('link', from, to, '--latency', latency)),
  );
}

export async function cutOff(cluster: GameDayCluster, site: Site): Promise<void> {
  await Promise.all(linksOf(site).map(([from, to]) => cluster.changeHardware('link', from, to, '--cut')));
}

function linksOf(site: Site | undefined) {
  return links.filter(([from, to]) => site === undefined || site.name === from || site.name === to);
}
