import {
  badRequest,
  cidrContains,
  formatIpv4,
  isIpv4,
  isSealed,
  type Node,
  type Pod,
  parseCidr,
  parseIpv4,
  resources,
  type Service,
} from '@berth/api';
import type { ConnectionEnd, PolicyPod } from '@berth/api/network-policy';
import { nodesForClients, proxyServices } from '@berth/controllers';
import type { ObjectCache } from '@berth/registry';
import { type agentV1, withBalancerIps } from '@berth/wire';
import { nodeRoute, serviceEntry, serviceNameLabel } from '../gateway/network-table.ts';
import { CachedPolicyCluster } from './cached-policy-cluster.ts';

export interface Target {
  readonly end: ConnectionEnd;
  readonly port: number;
  /** Set if another node translates the address: what the source's node sees as the destination, and the reverse. */
  readonly relay?: { readonly destination: ConnectionEnd; readonly port: number; readonly source: ConnectionEnd };
}

interface Dialed {
  readonly address: string;
  readonly port: number;
  readonly protocol: string;
  readonly source: ConnectionEnd;
}

/** Finds the pods and nodes behind names and addresses. An instance serves one request. */
export class ConnectionEnds {
  readonly cluster: CachedPolicyCluster;
  readonly #cache: ObjectCache;
  readonly #known = new Map<string, ConnectionEnd>();
  #proxies: readonly PolicyPod[] | undefined;

  constructor(cache: ObjectCache) {
    this.#cache = cache;
    this.cluster = new CachedPolicyCluster(cache);
  }

  isSealed(namespace: string): boolean {
    return isSealed(this.#cache.of(resources.namespaces).get(namespace));
  }

  ofPod(pod: Pod): ConnectionEnd {
    const { metadata, spec, status } = pod;
    if (spec.hostNetwork === true && spec.nodeName && status?.podIP)
      return { kind: 'node', nodeName: spec.nodeName, address: status.podIP };
    const found = this.cluster.podOf(pod);
    if (found === undefined || found.address === '')
      throw badRequest(
        `pod ${metadata.namespace}/${metadata.name} has no address: it is ${status?.phase ?? 'Pending'}`,
      );
    return this.#podEnd(found);
  }

  ofProxy(): ConnectionEnd {
    const [proxy] = this.cluster.proxies();
    if (proxy === undefined) throw badRequest('no node runs the ingress proxy: it starts with the first route');
    return this.#podEnd(proxy);
  }

  ofAddress(address: string): ConnectionEnd {
    const end = this.#known.get(address) ?? this.#lookUp(address);
    this.#known.set(address, end);
    return end;
  }

  serviceAt(address: string): Service | undefined {
    return this.#cache
      .of(resources.services)
      .list()
      .find(({ spec }) => spec.clusterIP === address);
  }

  isProxyService(service: Service): boolean {
    return proxyServices(this.#cache)
      .values()
      .some((each) => each === service);
  }

  /** The Service and the endpoints behind a load balancer address, an external IP or a node port. */
  publishedAt(dialed: Dialed): { readonly service: Service; readonly targets: readonly Target[] } | undefined {
    const { address, port, protocol, source } = dialed;
    const isNode = this.ofAddress(address).kind === 'node';
    const routes = nodesForClients(this.#cache).flatMap(nodeRoute);
    for (const service of this.#cache.of(resources.services).list())
      for (const [at, declared] of (service.spec.ports ?? []).entries()) {
        const isExternalIp = declared.port === port && service.spec.externalIPs?.includes(address) === true;
        const isBalanced = declared.port === port && this.#balancerIps(service, at, routes).includes(address);
        const isPublished = isExternalIp || isBalanced || (isNode && declared.nodePort === port);
        if (!isPublished || (declared.protocol ?? 'TCP') !== protocol) continue;
        const external = { ...service, spec: { ...service.spec, internalTrafficPolicy: 'Cluster' as const } };
        const { targets } = this.behind(external, { port: declared.port, protocol, source });
        return { service, targets: isNode && !isExternalIp ? this.#throughNode(service, dialed, targets) : targets };
      }
    return undefined;
  }

  #balancerIps(service: Service, portIndex: number, routes: readonly agentV1.NodeRoute[]): readonly string[] {
    if (service.spec.type !== 'LoadBalancer') return [];
    const { name = '', namespace = '' } = service.metadata;
    const slices = this.#cache.of(resources.endpointSlices).labelled(namespace, { [serviceNameLabel]: name });
    return withBalancerIps(serviceEntry(service, slices, routes), routes).ports[portIndex]?.balancerIps ?? [];
  }

  /** A node translates only its own addresses. A connection that leaves a node for another one gets its address. */
  #throughNode({ spec }: Service, { address, port, source }: Dialed, targets: readonly Target[]): readonly Target[] {
    const addressesOf = (end: ConnectionEnd) =>
      this.#cache.of(resources.nodes).get(nodeNameOf(end) ?? '')?.status?.addresses ?? [];
    const destination = this.ofAddress(address);
    const isThere = (end: ConnectionEnd): boolean =>
      nodeNameOf(end) === nodeNameOf(destination) || addressesOf(end).some((each) => each.address === address);
    if (isThere(source)) return targets;
    const client = this.ofAddress(
      addressesOf(source).find(({ type }) => type === 'InternalIP')?.address ?? source.address,
    );
    return targets
      .filter(({ end }) => spec.externalTrafficPolicy !== 'Local' || isThere(end))
      .map((target) => ({
        ...target,
        relay: { destination, port, source: isThere(target.end) ? client : destination },
      }));
  }

  /** The Service's port and the endpoints that receive its new connections. */
  behind(
    { metadata, spec }: Service,
    wanted: { port: number | string; protocol: string; source: ConnectionEnd },
  ): {
    readonly port: number;
    readonly targets: readonly Target[];
  } {
    const { namespace = '', name = '' } = metadata;
    const { protocol, source } = wanted;
    if (spec.type === 'ExternalName')
      throw badRequest(
        `service ${namespace}/${name} is an alias of ${spec.externalName}: specify an address of that host`,
      );
    const { ports = [] } = spec;
    const declared = ports.find(
      (each) => (each.protocol ?? 'TCP') === protocol && [each.port, each.name].includes(wanted.port),
    );
    // The name of a headless Service resolves to its pods, so the client chooses the port.
    const isHeadless = spec.clusterIP === 'None';
    const port = isHeadless && typeof wanted.port === 'number' ? wanted.port : declared?.port;
    if (port === undefined) {
      const has = ports.map((each) => `${each.port}/${each.protocol ?? 'TCP'}`).join(', ') || 'none';
      throw badRequest(`service ${namespace}/${name} has no port ${wanted.port}/${protocol}; its ports: ${has}`);
    }
    const slices = this.#cache.of(resources.endpointSlices).labelled(namespace, { 'kubernetes.io/service-name': name });
    const sourceNode = nodeNameOf(source);
    if (namespace === 'kube-system' && name === 'kube-dns' && slices.length === 0 && sourceNode !== undefined) {
      const address = gatewayOf(this.#cache.of(resources.nodes).get(sourceNode)) ?? '';
      return { port, targets: [{ end: { kind: 'node', nodeName: sourceNode, address }, port }] };
    }
    const targets = slices.flatMap(({ endpoints = [], ports: numbers = [] }) => {
      const target = isHeadless ? port : numbers.find((each) => (each.name ?? '') === (declared?.name ?? ''))?.port;
      if (target === undefined) return [];
      return endpoints
        .filter(({ conditions }) => conditions?.ready !== false)
        .filter(({ nodeName }) => isHeadless || spec.internalTrafficPolicy !== 'Local' || nodeName === sourceNode)
        .flatMap(({ addresses }) => addresses.filter(isIpv4))
        .map((address) => ({ end: this.ofAddress(address), port: target }));
    });
    return { port, targets };
  }

  #lookUp(address: string): ConnectionEnd {
    if (!isIpv4(address)) return { kind: 'address', address };
    for (const node of this.#cache.of(resources.nodes).list()) {
      const { metadata, spec, status } = node;
      if (gatewayOf(node) === address || status?.addresses?.some((each) => each.address === address))
        return { kind: 'node', nodeName: metadata.name, address };
      if (gatewayOf(node) === undefined || !cidrContains(parseCidr(spec.podCIDR ?? ''), parseIpv4(address))) continue;
      this.#proxies ??= this.cluster.proxies();
      const pod = [...this.cluster.podsOn(metadata.name), ...this.#proxies].find((each) => each.address === address);
      if (pod !== undefined) return this.#podEnd(pod);
    }
    return { kind: 'address', address };
  }

  #podEnd(pod: PolicyPod): ConnectionEnd {
    return { kind: 'pod', address: pod.address, pod, namespaceLabels: this.cluster.namespaceLabels(pod.namespace) };
  }
}

export function nodeNameOf(end: ConnectionEnd): string | undefined {
  return end.kind === 'pod' ? end.pod.nodeName : end.kind === 'node' ? end.nodeName : undefined;
}

function gatewayOf(node: Node | undefined): string | undefined {
  const [base = ''] = node?.spec.podCIDR?.split('/') ?? [];
  return isIpv4(base) ? formatIpv4(parseIpv4(base) + 1) : undefined;
}
