import type { NetworkStatus, PeerStatus } from './network-status.ts';

export const siteNetworkPath = '/berth/v1/network/sites';

/**
 * - `direct`: every pair of nodes answers without a relay.
 * - `relayed`: every pair answers, and some use a relay.
 * - `degraded`: some pairs do not answer.
 * - `down`: no pair answers.
 * - `unmeasured`: the nodes use plain routes, which are not probed.
 */
export type SitePathState = 'direct' | 'relayed' | 'degraded' | 'down' | 'unmeasured';

/** The paths between the nodes of two sites, in both directions. */
export interface SitePath {
  readonly sites: readonly [string, string];
  readonly state: SitePathState;
  /** The number of probed directions between two nodes, and how many of them got no reply. */
  readonly measured: number;
  readonly unreachable: number;
  /** The median over the pairs that answer. */
  readonly roundTripMs?: number;
  /** The mean over the pairs that answer, from 0 to 1. */
  readonly lossRatio?: number;
  readonly relays: readonly string[];
  /** False if any pair sends in clear text. */
  readonly encrypted: boolean;
  /** What an agent says about one of the worst pairs. */
  readonly note?: string;
}

/** The response of `siteNetworkPath`. Two sites have no path in it if no node of either was asked successfully. */
export interface SiteNetwork extends Pick<NetworkStatus, 'overlay' | 'relays' | 'simulated'> {
  readonly paths: readonly SitePath[];
  /** The number of nodes that were asked for their measurements. */
  readonly askedNodes: number;
  /** What those nodes report about themselves, or why they gave no status. */
  readonly problems: readonly { readonly node: string; readonly site: string; readonly message: string }[];
}

export interface SiteMember {
  readonly name: string;
  readonly site: string;
  readonly isReady: boolean;
}

const nodeSitesMax = 24;

/** A site is a zone. In a small cluster without any zone, each node is a site. `zones` has one entry for each node. */
export function areNodesSites(zones: readonly string[]): boolean {
  return zones.length <= nodeSitesMax && zones.every((zone) => zone === '');
}

/**
 * Combines the measurements of some nodes into paths between sites. A node that is not ready counts only if its whole
 * site is not ready, so that one failed machine does not mark every path of its site as degraded.
 */
export function sitePaths(
  members: readonly SiteMember[],
  reports: readonly { readonly name: string; readonly peers: readonly PeerStatus[] }[],
): readonly SitePath[] {
  const readySites = new Set(members.filter(({ isReady }) => isReady).map(({ site }) => site));
  const siteOf = new Map(
    members.filter(({ isReady, site }) => isReady || !readySites.has(site)).map(({ name, site }) => [name, site]),
  );
  const pairs = new Map<string, { readonly sites: readonly [string, string]; peers: readonly PeerStatus[] }>();
  for (const report of reports) {
    const from = siteOf.get(report.name);
    for (const [to, peers] of Map.groupBy(report.peers, ({ node }) => siteOf.get(node))) {
      if (from === undefined || to === undefined || from === to) continue;
      const sites = from < to ? ([from, to] as const) : ([to, from] as const);
      const key = JSON.stringify(sites);
      pairs.set(key, { sites, peers: [...(pairs.get(key)?.peers ?? []), ...peers] });
    }
  }
  return [...pairs.values()].map(({ peers, sites }) => ({ sites, ...summaryOf(peers) }));
}

function summaryOf(peers: readonly PeerStatus[]): Omit<SitePath, 'sites'> {
  const answering = peers.filter(({ reachable }) => reachable === true);
  const silent = peers.filter(({ reachable }) => reachable === false);
  const times = answering.flatMap(({ roundTripMs }) => roundTripMs ?? []).sort((a, b) => a - b);
  const roundTripMs = times[Math.floor(times.length / 2)];
  const loss = answering.reduce((sum, { lossRatio = 0 }) => sum + lossRatio, 0) / answering.length;
  const relays = [...new Set(answering.flatMap(({ relay }) => relay ?? []))].sort();
  const note = (silent.length > 0 ? silent : peers).find((peer) => peer.note !== undefined)?.note;
  return {
    state: stateOf(answering.length, silent.length, relays),
    measured: answering.length + silent.length,
    unreachable: silent.length,
    ...(roundTripMs === undefined ? {} : { roundTripMs, lossRatio: Number(loss.toFixed(3)) }),
    relays,
    encrypted: peers.every(({ encrypted, path }) => encrypted || path === 'none'),
    ...(note === undefined ? {} : { note }),
  };
}

function stateOf(answering: number, silent: number, relays: readonly string[]): SitePathState {
  if (silent > 0) return answering > 0 ? 'degraded' : 'down';
  if (answering === 0) return 'unmeasured';
  return relays.length > 0 ? 'relayed' : 'direct';
}
