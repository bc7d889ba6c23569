import {
  areNodesSites,
  isNodeReady,
  resources,
  type SiteMember,
  type SiteNetwork,
  siteNetworkPath,
  sitePaths,
  zoneOfNode,
} from '@berth/api';
import type { FastifyInstance } from 'fastify';
import { agentStatus, type NetworkStatusOptions, overlayFacts, statusNodesMax } from './network-status-route.ts';

/** Every node measures its paths to all others, so a sample is enough: this many nodes, and one of each site. */
const sampleNodes = 48;

/** `GET /berth/v1/network/sites`: the paths between sites. Concurrent requests share one round of questions. */
export function siteNetworkRoute(app: FastifyInstance, options: NetworkStatusOptions): void {
  let running: Promise<SiteNetwork> | undefined;
  app.get(siteNetworkPath, (): Promise<SiteNetwork> => {
    running ??= siteNetwork(options).finally(() => {
      running = undefined;
    });
    return running;
  });
}

async function siteNetwork(options: NetworkStatusOptions): Promise<SiteNetwork> {
  const facts = overlayFacts(options);
  const nodes = options.cache.of(resources.nodes).list();
  const isByNode = areNodesSites(nodes.map(zoneOfNode));
  const members = nodes.map((node): SiteMember => {
    const { name } = node.metadata;
    return { name, site: isByNode ? name : zoneOfNode(node), isReady: isNodeReady(node) };
  });
  const asked = facts.overlay === 'on' ? sampleOf(members) : [];
  const reports = await Promise.all(
    asked.map(async (member) => ({ ...member, ...(await agentStatus(options, member.name)) })),
  );
  const problems = reports.flatMap(({ error, name: node, problems: own, site }) =>
    [error ?? [], own].flat().map((message) => ({ node, site, message })),
  );
  return { ...facts, paths: sitePaths(members, reports), askedNodes: asked.length, problems };
}

/** Ready nodes, taken from the sites in turn. */
function sampleOf(members: readonly SiteMember[]): readonly SiteMember[] {
  const ready = members.filter(({ isReady }) => isReady);
  const sites = [...Map.groupBy(ready, ({ site }) => site).values()];
  return sites
    .flatMap((inSite) => inSite.map((member, turn) => ({ member, turn })))
    .sort((a, b) => a.turn - b.turn)
    .slice(0, Math.min(statusNodesMax, Math.max(sampleNodes, sites.length)))
    .map(({ member }) => member);
}
