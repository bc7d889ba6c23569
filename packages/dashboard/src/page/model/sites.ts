import {
  areNodesSites,
  type Node,
  regionLabel,
  type SitePath,
  type SitePathState,
  type Stored,
  zoneOfNode,
} from '@berth/api';
import { type HealthProblem, type HealthState, nodeProblems, type ServerHealth, worstState } from '@berth/api/health';
import { byName } from './fleet.ts';
import { type Condition, type Health, nodeCondition } from './health.ts';

export interface SiteNode extends Condition {
  readonly name: string;
  readonly isReady: boolean;
}

/** A zone, or a node of a small cluster without zones. Its condition is the roll-up of its problems. */
export interface MapSite extends Condition {
  readonly kind: 'zone' | 'node';
  /** Empty for the machines without a zone. */
  readonly name: string;
  readonly title: string;
  readonly region: string;
  readonly nodes: readonly SiteNode[];
  readonly readyNodes: number;
  readonly servers: readonly ServerHealth[];
  readonly problems: readonly HealthProblem[];
}

const stateHealth: Readonly<Record<HealthState, Health>> = { Healthy: 'good', Warning: 'waiting', Critical: 'bad' };

export function stateCondition(state: HealthState): Condition {
  return { health: stateHealth[state], label: state };
}

/** The sites by region and name. A zone that has only servers is a site too. */
export function sitesOf(
  nodes: readonly Stored<Node>[],
  servers: readonly ServerHealth[],
  problems: readonly HealthProblem[],
): readonly MapSite[] {
  const kind = areNodesSites(nodes.map(zoneOfNode)) && nodes.length > 0 ? 'node' : 'zone';
  const nodesIn = Map.groupBy(nodes, (node) => (kind === 'node' ? node.metadata.name : zoneOfNode(node)));
  const serversIn = Map.groupBy(servers, ({ name, zone }) => (kind === 'node' && nodesIn.has(name) ? name : zone));
  const problemsOf = Map.groupBy(
    problems.filter(({ subject }) => subject.namespace === undefined),
    ({ subject }) => `${subject.kind} ${subject.name}`,
  );
  const sites = [...new Set([...nodesIn.keys(), ...serversIn.keys()])].map((name): MapSite => {
    const members = nodesIn.get(name) ?? [];
    const own = serversIn.get(name) ?? [];
    const shown = members.map(siteNode).sort((a, b) => byName(a.name, b.name));
    const readyNodes = shown.filter(({ isReady }) => isReady).length;
    const subjects = [
      `Zone ${name}`,
      ...own.map((each) => `Server ${each.name}`),
      ...shown.map((each) => `Node ${each.name}`),
    ];
    const found = subjects.flatMap((subject) => problemsOf.get(subject) ?? []);
    const isDown = shown.length > 0 ? readyNodes === 0 : !own.some(({ ready }) => ready);
    return {
      ...(isDown ? { health: 'bad', label: 'Down' } : stateCondition(worstState(found))),
      ...{ name, readyNodes, nodes: shown, servers: own, problems: found },
      kind: members.length === 0 ? 'zone' : kind,
      title: name || (members.length === 0 ? 'Servers' : 'No zone'),
      region: members[0]?.metadata.labels?.[regionLabel] ?? '',
    };
  });
  return sites.sort((a, b) => byName(a.region, b.region) || byName(a.name, b.name));
}

/** The sites without the server's health check. The nodes can show a problem, but not that there is none. */
export function uncheckedSitesOf(nodes: readonly Stored<Node>[]): readonly MapSite[] {
  return sitesOf(nodes, [], nodeProblems(nodes)).map((site) =>
    site.health === 'good' ? { ...site, health: 'unknown', label: 'Unknown' } : site,
  );
}

function siteNode(node: Stored<Node>): SiteNode {
  const condition = nodeCondition(node);
  return { ...condition, name: node.metadata.name, isReady: ['good', 'waiting'].includes(condition.health) };
}

/** The site that a route selects: `zone/NAME`, `zone` for the machines without one, or the site of `node/NAME`. */
export function chosenSite(sites: readonly MapSite[], [kind, name = '']: readonly string[]): MapSite | undefined {
  if (kind === 'node') return sites.find(({ nodes }) => nodes.some((node) => node.name === name));
  return kind === 'zone' ? sites.find((site) => site.kind === 'zone' && site.name === name) : undefined;
}

export function siteRoute({ kind, name }: MapSite): readonly string[] {
  return name === '' ? [kind] : [kind, name];
}

export const pathConditions: Readonly<Record<SitePathState, Condition>> = {
  down: { health: 'bad', label: 'Down' },
  degraded: { health: 'bad', label: 'Partly down' },
  relayed: { health: 'waiting', label: 'Relayed' },
  direct: { health: 'good', label: 'Direct' },
  unmeasured: { health: 'unknown', label: 'Not measured' },
};

const lossRatioMax = 0.02;

export function isPathFaulty({ lossRatio = 0, state }: SitePath): boolean {
  return (state !== 'direct' && state !== 'unmeasured') || lossRatio > lossRatioMax;
}

/** The worst first, then by the names of the sites. */
export function orderedPaths(paths: readonly SitePath[]): readonly SitePath[] {
  const states = Object.keys(pathConditions);
  const rank = (path: SitePath): number => 2 * states.indexOf(path.state) + Number(!isPathFaulty(path));
  return paths
    .map((path): SitePath => (byName(...path.sites) > 0 ? { ...path, sites: [path.sites[1], path.sites[0]] } : path))
    .sort((a, b) => rank(a) - rank(b) || byName(a.sites[0], b.sites[0]) || byName(a.sites[1], b.sites[1]));
}

export function roundTripText(ms: number): string {
  return `${ms.toFixed(ms < 9.95 ? 1 : 0)} ms`;
}

/** A short text for the picture: `12 ms`, `31 ms, relayed` or `down`. Empty for a path that is not measured. */
export function pathText(path: SitePath): string {
  const { lossRatio = 0, roundTripMs, state } = path;
  return [
    ...(roundTripMs === undefined ? [] : [roundTripText(roundTripMs)]),
    ...(state === 'direct' || state === 'unmeasured' ? [] : [pathConditions[state].label.toLowerCase()]),
    ...(lossRatio > lossRatioMax ? [`${Math.round(lossRatio * 100)}% loss`] : []),
  ].join(', ');
}
