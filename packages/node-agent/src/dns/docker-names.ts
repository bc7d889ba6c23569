// The names that Docker's resolver knows, for pods that have no search list.
import { isOneOff, type Pod, parseIpv4 } from '@berth/api';
import {
  defaultHostname,
  hasDockerResolver,
  replicaNumber,
  type StackServiceName,
  stackServiceOf,
} from '@berth/api/stack';
import type { agentV1 } from '@berth/wire';
import { type DnsRelay, dnsRelaysOf } from '../network/pod-resolver.ts';
import { type ClusterZone, withHyphens, type ZoneEntry } from './cluster-zone.ts';

/** A pod of this node that asks 127.0.0.11. */
export interface DockerClient {
  readonly address: string;
  readonly namespace: string;
  readonly podName: string;
  readonly replicaOf: StackServiceName | undefined;
  /** It has the networks of `replicaOf`, but none of its names. */
  readonly isOneOff?: boolean;
  /** They replace the node's upstream servers. */
  readonly relays: readonly DnsRelay[] | undefined;
}

/** Undefined for a pod that resolves names as in Kubernetes. */
export function dockerClientOf(pod: Pod, address: string): DockerClient | undefined {
  if (!hasDockerResolver(pod)) return undefined;
  const { labels, name = '', namespace = '' } = pod.metadata;
  return {
    address,
    namespace,
    podName: name,
    replicaOf: stackServiceOf(labels),
    isOneOff: isOneOff(pod),
    relays: dnsRelaysOf(pod),
  };
}

/** The entry of a name of the cluster domain. A replica finds itself there before the servers list it. */
export function findAsReplica(zone: ClusterZone, name: string, client: DockerClient): ZoneEntry | undefined {
  const entry = zone.find(name, client.address) ?? findTasks(zone, name, client);
  const isOwn = servicesBehind(zone, name).some((service) => service.clusterIp === '' && selects(service, client));
  return entry && isOwn ? { ...entry, addresses: [...new Set([client.address, ...entry.addresses])] } : entry;
}

/** Searches for a name outside the cluster domain, which has a trailing dot. Undefined if it is an external name. */
export function searchName(zone: ClusterZone, name: string, client: DockerClient): ZoneEntry | undefined {
  return (
    findNeighbor(zone, inNamespace(zone, name, client), client) ??
    findReplicas(zone, name.slice(0, -1), client) ??
    findOnNetwork(zone, name, client) ??
    findService(zone, `${name}svc.${zone.domain}`, client) ??
    findService(zone, `${name}${zone.domain}`, client)
  );
}

/** What Docker answers to a reverse lookup: the container's name, on a network that it shares with the client. */
export function containerNameAt(zone: ClusterZone, address: string, client: DockerClient): string | undefined {
  const ownService = zone.ownService(client.namespace, client.replicaOf);
  for (const service of [...zone.withReplica(client.namespace, address), ...(ownService ? [ownService] : [])]) {
    const name = replicasOf(service, client).find(({ ip }) => ip === address)?.containerName;
    if (name === undefined || name === '') continue;
    const networks = networksOf(service);
    const network = networks.find((each) => isOnNetwork(ownService, each)) ?? networks[0];
    return network === undefined ? name : `${name}.${network}`;
  }
  return undefined;
}

function inNamespace(zone: ClusterZone, name: string, { namespace }: DockerClient): string {
  return `${name}${namespace}.svc.${zone.domain}`;
}

function servicesBehind(zone: ClusterZone, name: string): readonly agentV1.ServiceEntry[] {
  return [...zone.servicesNamed(name), ...(name.startsWith('tasks.') ? zone.servicesNamed(name.slice(6)) : [])];
}

/** The zone has `tasks.NAME` only for a headless Service, and not with `endpoint_mode: vip`. */
function findTasks(zone: ClusterZone, name: string, client: DockerClient): ZoneEntry | undefined {
  const owners = servicesBehind(zone, name).filter(({ stack }) => stack?.own !== undefined);
  const addresses = owners.flatMap((service) => replicasOf(service, client)).map(({ ip }) => ip);
  return owners.length === 0 ? undefined : { addresses, services: [], alias: undefined };
}

/** A name that only has names below it does not count: a namespace `com` must not hide that domain. */
function findService(zone: ClusterZone, name: string, client: DockerClient): ZoneEntry | undefined {
  const entry = findAsReplica(zone, name, client);
  if (entry === undefined) return undefined;
  return entry.addresses.length + entry.services.length + servicesBehind(zone, name).length > 0 ? entry : undefined;
}

/** Services on different networks may have the same alias, and the client gets only those that it can reach. */
function findNeighbor(zone: ClusterZone, name: string, client: DockerClient): ZoneEntry | undefined {
  const services = servicesBehind(zone, name);
  const apart = services.filter((service) => isApart(zone, service, client));
  if (apart.length > 0 && apart.length === services.length) return undefined;
  const hidden = apart.flatMap(({ clusterIp, namespace, stack }) => [
    clusterIp,
    ...(zone.ownService(namespace, stack)?.stack?.own?.replicas ?? []).map(({ ip }) => ip),
  ]);
  const entry = findService(zone, name, client);
  return entry && { ...entry, addresses: entry.addresses.filter((address) => !hidden.includes(address)) };
}

/** Whether a service of the client's stack has no network in common with it. Unknown networks hide nothing. */
function isApart(zone: ClusterZone, { namespace, stack }: agentV1.ServiceEntry, client: DockerClient): boolean {
  if (stack === undefined || stack.stack !== client.replicaOf?.stack) return false;
  const theirs = networksOf(zone.ownService(namespace, stack));
  const own = networksOf(zone.ownService(client.namespace, client.replicaOf));
  return theirs.length > 0 && own.length > 0 && !theirs.some((network) => own.includes(network));
}

/** By a container name or a default host name. */
function findReplicas(zone: ClusterZone, name: string, client: DockerClient, network?: string): ZoneEntry | undefined {
  const services = new Set([
    ...[name, name.replace(/\d+$/, replicaNumber)].flatMap((term) => zone.withReplica(client.namespace, term)),
    ...[zone.ownService(client.namespace, client.replicaOf) ?? []].flat(),
  ]);
  const addresses = [...services]
    .filter((service) => (network === undefined || isOnNetwork(service, network)) && !isApart(zone, service, client))
    .flatMap((service) => replicasOf(service, client))
    .filter(
      ({ containerName, hostname }) =>
        name !== '' && [containerName, hostname].map(withHyphens).includes(withHyphens(name)),
    )
    .map(({ ip }) => ip);
  return addresses.length === 0 ? undefined : { addresses, services: [], alias: undefined };
}

/** `NAME.NETWORK`. Both parts may have dots. */
function findOnNetwork(zone: ClusterZone, name: string, client: DockerClient): ZoneEntry | undefined {
  for (let dot = name.indexOf('.'); dot < name.length - 1; dot = name.indexOf('.', dot + 1)) {
    const [host, network] = [name.slice(0, dot), name.slice(dot + 1, -1)];
    if (!zone.hasNetwork(client.namespace, network)) continue;
    const full = inNamespace(zone, `${host}.`, client);
    const isMember = ({ namespace, stack }: agentV1.ServiceEntry): boolean =>
      isOnNetwork(zone.ownService(namespace, stack), network);
    const entry =
      findReplicas(zone, host, client, network) ??
      (servicesBehind(zone, full).some(isMember) ? findNeighbor(zone, full, client) : undefined);
    if (entry !== undefined) return entry;
  }
  return undefined;
}

function networksOf(service: agentV1.ServiceEntry | undefined): readonly string[] {
  return service?.stack?.own?.networks ?? [];
}

function isOnNetwork(service: agentV1.ServiceEntry | undefined, network: string): boolean {
  return networksOf(service).map(withHyphens).includes(withHyphens(network));
}

function selects({ namespace, stack }: agentV1.ServiceEntry, client: DockerClient): boolean {
  if (stack === undefined || namespace !== client.namespace || client.isOneOff) return false;
  return stack.stack === client.replicaOf?.stack && stack.service === client.replicaOf.service;
}

interface NamedReplica {
  readonly ip: string;
  readonly hostname: string;
  /** Empty if the Service has no container name. */
  readonly containerName: string;
}

/**
 * Replicas are numbered in the order of their addresses, terminating ones last. So the numbers have no gaps, all nodes
 * agree on them, and a successor with the same address gets the same number.
 */
function replicasOf(service: agentV1.ServiceEntry, client: DockerClient): readonly NamedReplica[] {
  const { containerName = '', replicas = [] } = service.stack?.own ?? {};
  const names = new Map(replicas.map(({ ip, podName }) => [ip, podName]));
  if (selects(service, client)) names.set(client.address, client.podName);
  const leaving = new Set(service.ports[0]?.endpoints.filter(({ terminating }) => terminating).map(({ ip }) => ip));
  const rank = (ip: string): number => parseIpv4(ip) + (leaving.has(ip) ? 2 ** 32 : 0);
  return [...names]
    .sort(([left], [right]) => rank(left) - rank(right))
    .map(([ip, podName], at) => ({
      ip,
      hostname: defaultHostname(podName),
      containerName: containerName.replace(replicaNumber, String(at + 1)),
    }));
}
