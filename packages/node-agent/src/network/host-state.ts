import { type Cidr, formatCidr, parseCidr } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { HostCommands } from '../host/host-commands.ts';
import { gatewayOf } from './address-pool.ts';
import { type HostAddresses, hostAddresses } from './host-addresses.ts';
import { neededRoutes, type Route } from './node-routes.ts';
import type { RulesHost } from './service-ruleset.ts';

export interface HostStateOptions {
  readonly commands: HostCommands;
  /** All pods of the cluster. */
  readonly podCidr: Cidr;
  readonly serviceCidr: Cidr | undefined;
  /** TCP addresses of the servers and of this agent, which no Service may take. */
  readonly reservedAddresses?: () => readonly { readonly ip: string; readonly port: number }[];
}

/** The result of reading this machine's addresses. */
export interface HostState extends RulesHost {
  readonly routes: readonly Route[];
  /** The devices of these routes. */
  readonly devices: readonly (string | undefined)[];
  readonly servers: readonly { readonly ip: string; readonly port: number }[];
  /** The table's routes at that time. */
  readonly nodes: readonly agentV1.NodeRoute[];
}

export async function readHostState(
  { commands, podCidr, reservedAddresses, serviceCidr }: HostStateOptions,
  cluster: Required<Pick<HostState, 'nodes' | 'poolAddresses'>> & { readonly sharing: readonly string[] },
): Promise<HostState> {
  const { nodes, poolAddresses, sharing } = cluster;
  const addresses = await hostAddresses(commands);
  const localNodes = localNodesOf(nodes, addresses, sharing);
  const remote = nodes.filter((route) => !localNodes.includes(route));
  const [routes, servers] = [neededRoutes(remote, addresses), reservedAddresses?.() ?? []];
  return {
    ...{ localNodes, nodes, poolAddresses, routes, servers },
    devices: routes.map(({ nodeIp }) => addresses.interfaceOf(nodeIp)),
    podCidrs: [formatCidr(podCidr)],
    serviceCidr: serviceCidr && formatCidr(serviceCidr),
    createdAddresses: localNodes.map(({ nodeIp }) => nodeIp).filter(addresses.isCreatedByBerth),
    ownAddresses: addresses.own,
    hostAddresses: [...nodes.map(({ nodeIp }) => nodeIp), ...servers.map(({ ip }) => ip)],
    nameServers: nodes.filter(({ isNameServer }) => isNameServer),
  };
}

/** The nodes whose pods are on this machine. `sharing` names those whose agents have said so. */
function localNodesOf(
  nodes: readonly agentV1.NodeRoute[],
  { isOwn }: HostAddresses,
  sharing: readonly string[],
): readonly agentV1.NodeRoute[] {
  // A node in another site can have the same private address as this one, but its bridge is not here.
  const withOwnIp = nodes.filter(({ nodeIp }) => isOwn(nodeIp));
  const counts = Map.groupBy(withOwnIp, ({ nodeIp }) => nodeIp);
  const isHere = ({ nodeIp, podCidr }: Route) =>
    isOwn(nodeIp) && (counts.get(nodeIp)?.length === 1 || isOwn(gatewayOf(parseCidr(podCidr))));
  return nodes.filter((route) => isHere(route) || sharing.includes(route.nodeName));
}
