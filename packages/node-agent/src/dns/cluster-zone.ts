import { isStandby } from '@berth/api/rollout';
import { defaultHostname, type StackServiceName } from '@berth/api/stack';
import { type agentV1, entryKey } from '@berth/wire';
import { chooseEndpoints, type Reach, splitEndpoints, unknownReach } from '../network/endpoint-choice.ts';
import type { NetworkUpdate } from '../network/network-update.ts';
import { perEntry } from '../network/per-entry.ts';
import { ServiceIndex } from '../network/service-index.ts';
import { concernsService } from '../network/service-reach.ts';
import { endpointsKey, usableEndpoints } from '../network/service-targets.ts';

/** The DNS records of one name. */
export interface ZoneEntry {
  readonly addresses: readonly string[];
  readonly services: readonly ServiceRecord[];
  readonly alias: string | undefined;
}

/** An SRV record (RFC 2782). */
export interface ServiceRecord {
  readonly port: number;
  readonly target: string;
}

interface OpenEntry {
  readonly addresses: Set<string>;
  readonly services: ServiceRecord[];
  alias: string | undefined;
}

const addressName = /^(\d{1,3}-\d{1,3}-\d{1,3}-\d{1,3})\.[^.]+\.pod\.$/;

/** The name by which Docker containers reach their host. */
const nodeName = 'host.docker.internal.';
/** A Compose service `my_db` becomes the Service `my-db`. A leading underscore marks a port or protocol and is kept. */
const innerUnderscore = /(?<=[^.])_/g;

/**
 * The cluster's DNS zone, built from the network table according to Kubernetes' "DNS-based service discovery" (schema
 * 1.1.0). All names are lowercase and have a trailing dot.
 */
export class ClusterZone {
  /** e.g. `cluster.local.`. */
  readonly domain: string;
  reach: Reach;
  readonly #nodeIp: string | undefined;
  /** The records of a Service are computed at the first query after its change. */
  readonly #index = new ServiceIndex((service) => this.#termsOf(service));
  /** The results of `within`, until the next update. */
  readonly #parts = new Map<string, ClusterZone>();

  /** `nodeIp`: the address of the pods' own node. */
  constructor(
    clusterDomain: string,
    table: Pick<agentV1.NetworkTable, 'services'>,
    nodeIp?: string,
    reach: Reach = unknownReach,
  ) {
    this.domain = `${clusterDomain.toLowerCase()}.`;
    this.reach = reach;
    this.#nodeIp = nodeIp;
    this.update({ services: new Map(table.services.map((service) => [entryKey(service), service])) });
  }

  update(update: Pick<NetworkUpdate, 'changed' | 'services'>): void {
    this.#index.update(update);
    this.#parts.clear();
  }

  /** The zone of a cluster that has only this namespace, and no name for the node. */
  within(namespace: string): ClusterZone {
    const services = () => [...this.#index.get(`namespace ${namespace}.svc.${this.domain}`)];
    const part = this.#parts.get(namespace) ?? new ClusterZone(this.domain.slice(0, -1), { services: services() });
    this.#parts.set(namespace, part);
    part.reach = this.reach;
    return part;
  }

  /** The Services with this cluster IP, or with a named endpoint at it. */
  servicesAt(address: string): readonly agentV1.ServiceEntry[] {
    return this.#index.get(`address ${address}`);
  }

  /** The Services that have this name or alias, as `find` spells it. */
  servicesNamed(name: string): readonly agentV1.ServiceEntry[] {
    const named = (each: string) => [...this.#index.get(`service ${each}`), ...this.#index.get(`alias ${each}`)];
    const exact = named(name);
    return exact.length > 0 ? exact : named(name.replaceAll(innerUnderscore, '-'));
  }

  /** The Service that lists the replicas of a stack's service. */
  ownService(namespace: string, name: StackServiceName | undefined): agentV1.ServiceEntry | undefined {
    return name && this.#index.get(`own ${namespace}/${name.stack}/${name.service}`.toLowerCase())[0];
  }

  /** `term` is the address or default host name of a replica, or a container name without its number filled in. */
  withReplica(namespace: string, term: string): readonly agentV1.ServiceEntry[] {
    return this.#index.get(`replica ${namespace}/${withHyphens(term)}`);
  }

  /** Whether a stack of the namespace has a network with this name in Docker. */
  hasNetwork(namespace: string, network: string): boolean {
    return this.#index.has(`network ${namespace}/${withHyphens(network)}`);
  }

  owns(name: string): boolean {
    return (
      name === this.domain || name.endsWith(`.${this.domain}`) || (name === nodeName && this.#nodeIp !== undefined)
    );
  }

  /** Undefined when there is no such name; an entry without records when only names below it exist. `client` is an address. */
  find(name: string, client = ''): ZoneEntry | undefined {
    const entry = this.#lookUp(name, client) ?? this.#lookUp(name.replaceAll(innerUnderscore, '-'), client);
    if (entry !== undefined) return { ...entry, addresses: [...entry.addresses] };
    const address = addressName.exec(name.slice(0, -this.domain.length))?.[1];
    if (address !== undefined) return { addresses: [address.replaceAll('-', '.')], services: [], alias: undefined };
    return undefined;
  }

  /** The name for a PTR query such as `10.0.96.10.in-addr.arpa.`. Undefined if the address is not in the cluster. */
  nameOf(address: string): string | undefined {
    return this.servicesAt(address)
      .flatMap((service) => this.#namesOf(service).reverse.get(address) ?? [])
      .at(-1);
  }

  #termsOf({ aliases, clusterIp, name, namespace, ports, stack }: agentV1.ServiceEntry): readonly string[] {
    const parent = `${namespace}.svc.${this.domain}`;
    const named =
      clusterIp === '' ? ports.flatMap(({ endpoints }) => endpoints.filter(({ hostname }) => hostname)) : [];
    return [
      `service ${name}.${parent}`,
      `namespace ${parent}`,
      ...(aliases?.split(',') ?? []).map((alias) => `alias ${alias}.${parent}`),
      ...(clusterIp === '' ? named.map(({ ip }) => ip) : [clusterIp]).map((ip) => `address ${ip}`),
      ...stackTerms(namespace, stack),
    ].map((term) => term.toLowerCase());
  }

  #namesOf(service: agentV1.ServiceEntry): ServiceNames {
    return namesOf(service, this.domain, this.reach);
  }

  /**
   * Pods find `ALIAS.NAMESPACE.svc.DOMAIN` through their search list. Services that share a name answer together. The names above an alias are not created:
   * an empty answer for `example.com` in the namespace would make some resolvers stop searching.
   */
  #lookUp(name: string, client: string): OpenEntry | undefined {
    const plain = (...ips: string[]): OpenEntry => ({ addresses: new Set(ips), services: [], alias: undefined });
    if (name === nodeName && this.#nodeIp !== undefined) return plain(this.#nodeIp);
    let entry: OpenEntry | undefined;
    for (let above = name; entry === undefined && above.includes('.'); above = parentOf(above))
      for (const service of this.#index.get(`service ${above}`)) entry = this.#namesOf(service).find(name, client);
    for (const names of this.#index.get(`alias ${name}`).map((service) => this.#namesOf(service))) {
      const own = names.find(names.name, client) ?? plain();
      entry = entry === undefined ? own : { ...entry, addresses: entry.addresses.union(own.addresses) };
    }
    if (entry !== undefined) return entry;
    return name === this.domain || name === `svc.${this.domain}` || this.#index.has(`namespace ${name}`)
      ? plain()
      : undefined;
  }
}

/** The form in which container and network names are compared: the project `my_app` becomes the stack `my-app`. */
export function withHyphens(name: string): string {
  return name.replaceAll('_', '-');
}

function stackTerms(namespace: string, selected: agentV1.StackService | undefined): readonly string[] {
  if (selected?.own === undefined) return [];
  const { containerName, networks, replicas } = selected.own;
  const names = [containerName, ...replicas.flatMap(({ ip, podName }) => [ip, defaultHostname(podName)])];
  return [
    `own ${namespace}/${selected.stack}/${selected.service}`,
    ...names.map((name) => `replica ${namespace}/${withHyphens(name)}`),
    ...networks.map((network) => `network ${namespace}/${withHyphens(network)}`),
  ];
}

const namesOf = perEntry(
  (service: agentV1.ServiceEntry, domain: string, reach: Reach) => new ServiceNames(service, domain, reach),
  (service, [domainBefore, before], [domain, after]) =>
    domain !== domainBefore || (service.clusterIp === '' && concernsService(service, before, after)),
);

/** The records of one Service and of the names below it. */
class ServiceNames {
  readonly name: string;
  readonly entries = new Map<string, OpenEntry>();
  /** Names by address. */
  readonly reverse = new Map<string, string>();
  /** The records for clients that are not among the Service's pods, if they differ. */
  #ready: ServiceNames | undefined;
  #members: ReadonlySet<string> | undefined;

  constructor(service: agentV1.ServiceEntry, domain: string, reach: Reach) {
    const name = `${service.name}.${service.namespace}.svc.${domain}`.toLowerCase();
    this.name = name;
    const entry = this.#entry(name);
    if (service.externalName !== '') {
      entry.alias = withTrailingDot(service.externalName);
      return;
    }
    if (service.clusterIp === '') {
      this.#addHeadless(name, service, reach);
      if (service.prefersReady) this.#preferReady(service, domain, reach);
      return;
    }
    entry.addresses.add(service.clusterIp);
    this.reverse.set(service.clusterIp, name);
    for (const port of service.ports) this.#addPort(name, port, [{ port: port.port, target: name }]);
  }

  find(name: string, client: string): OpenEntry | undefined {
    return (this.#members?.has(client) ? undefined : this.#ready?.entries.get(name)) ?? this.entries.get(name);
  }

  #preferReady(service: agentV1.ServiceEntry, domain: string, reach: Reach): void {
    this.entries.set(`tasks.${this.name}`, this.#entry(this.name));
    const isReady = ({ ip, serving, terminating }: agentV1.Endpoint): boolean =>
      serving && !terminating && !reach.unreadyPods.has(ip);
    const all = service.ports.flatMap(({ endpoints }) => endpoints);
    if (all.every(isReady) || !all.some((each) => each.ready && isReady(each))) return;
    const ports = service.ports.map((port) => ({ ...port, endpoints: port.endpoints.filter(isReady) }));
    this.#ready = new ServiceNames({ ...service, ports, prefersReady: false }, domain, reach);
    this.#members = new Set(all.map(({ ip }) => ip));
  }

  /** A headless service resolves to its chosen endpoints, and every endpoint gets its own subdomain. */
  #addHeadless(name: string, service: agentV1.ServiceEntry, reach: Reach): void {
    const entry = this.#entry(name);
    const { ports, publishNotReadyAddresses } = service;
    // Host names mark the governing Service of a StatefulSet, at which a database must find all its members.
    const listsMembers = ports.some(({ endpoints }) => endpoints.some(({ hostname }) => hostname !== ''));
    const listed = new Map<string, readonly ServiceRecord[]>();
    for (const port of ports) {
      const { targetPort } = port;
      if (targetPort !== undefined) {
        this.#addPort(
          name,
          port,
          (listed.get(endpointsKey(port)) ?? []).map(({ target }) => ({ port: targetPort, target })),
        );
        continue;
      }
      const endpoints = usableEndpoints(port.endpoints);
      const chosen = new Set(
        listsMembers
          ? splitEndpoints(endpoints).preferred
          : chooseEndpoints({ endpoints, publishNotReadyAddresses }, reach).preferred,
      );
      const records = endpoints.flatMap((endpoint): ServiceRecord | [] => {
        if (isStandby(endpoint) && !chosen.has(endpoint)) return [];
        const target = this.#addEndpoint(name, endpoint);
        if (!chosen.has(endpoint)) return [];
        entry.addresses.add(endpoint.ip);
        return { port: endpoint.port, target };
      });
      // Serving but not ready: its node has no contact with the servers. It keeps its own name, for which no other pod can answer.
      for (const endpoint of port.endpoints)
        if (endpoint.hostname !== '' && endpoint.serving && !endpoint.terminating && endpoint.group === undefined)
          this.#addEndpoint(name, endpoint);
      listed.set(endpointsKey(port), records);
      this.#addPort(name, port, records);
    }
  }

  /** Returns the endpoint's own name. */
  #addEndpoint(serviceName: string, { hostname, ip }: agentV1.Endpoint): string {
    const name = `${hostname === '' ? ip.replaceAll('.', '-') : hostname}.${serviceName}`.toLowerCase();
    this.#entry(name).addresses.add(ip);
    if (hostname !== '') this.reverse.set(ip, name);
    return name;
  }

  #addPort(name: string, port: agentV1.ServicePort, records: readonly ServiceRecord[]): void {
    if (port.port === 0 && records.every((record) => record.port === 0)) return;
    this.#entry(name).services.push(...records);
    if (port.name === '') return;
    this.#entry(`_${port.name}._${port.protocol}.${name}`.toLowerCase()).services.push(...records);
  }

  /** Returns the entry for a name, creating it and its ancestors up to the Service's name. */
  #entry(name: string): OpenEntry {
    const known = this.entries.get(name);
    if (known !== undefined) return known;
    const entry: OpenEntry = { addresses: new Set(), services: [], alias: undefined };
    this.entries.set(name, entry);
    if (name !== this.name) this.#entry(parentOf(name));
    return entry;
  }
}

function parentOf(name: string): string {
  return name.slice(name.indexOf('.') + 1);
}

function withTrailingDot(name: string): string {
  const lower = name.toLowerCase();
  return lower.endsWith('.') ? lower : `${lower}.`;
}
