import { isIPv4 } from 'node:net';
import {
  type ApiObject,
  cidrContains,
  type FieldErrorList,
  forbidden,
  parseCidr,
  parseIpv4,
  resources,
  type Service,
} from '@berth/api';
import type { AdmissionRequest, AdmissionStep, ObjectCache } from '@berth/registry';
import type { MemberAddress } from '@berth/store';
import type { Authorize } from './access.ts';

export interface ServiceAddressOptions {
  readonly cache: Pick<ObjectCache, 'of'>;
  /** Waits until the cache is linearizable. */
  readonly newest: () => Promise<void>;
  readonly authorize: Authorize;
  readonly servers: () => readonly Omit<MemberAddress, 'memberId' | 'name'>[];
  readonly podCidr: string;
  readonly serviceCidr: string;
}

/** An address and port at which a Service asks for traffic, besides its cluster IP. */
interface Claim {
  readonly kind: 'external-ip' | 'node-port' | 'load-balancer';
  /** Empty for the addresses of all nodes. */
  readonly ip: string;
  readonly port: number;
  readonly protocol: string;
  readonly field: string;
}

/**
 * Keeps a Service from taking the traffic of another Service, a pod or a server, and requires a permission for external IPs (CVE-2020-8554).
 * Only what a write adds is checked, so a stored Service can always be updated and deleted. Nodes apply the same order of owners to whatever is
 * stored, which also decides between two writes that pass this step at the same time.
 */
export function serviceAddressOwners(options: ServiceAddressOptions): AdmissionStep {
  return {
    name: 'service-address-owners',
    appliesTo: ({ resource }, operation) =>
      resource === resources.services.resource && (operation === 'create' || operation === 'update'),
    async admit(draft, request, errors) {
      const service = draft as ApiObject as Service;
      const before = request.before as ApiObject as Service | undefined;
      const held = new Set((before === undefined ? [] : claimsOf(before)).map(claimKey));
      const added = claimsOf(service).filter((claim) => !held.has(claimKey(claim)));
      if (added.length === 0) return;
      const external = added.filter(({ kind }) => kind === 'external-ip');
      for (const ip of new Set(external.map((claim) => claim.ip))) await requirePermission(options, request, ip);
      await options.newest();
      const nodeIps = nodeAddresses(options.cache);
      const reported = new Set<string>();
      const holders = otherClaims(options.cache, service);
      for (const claim of added) {
        const error =
          (claim.kind === 'external-ip' ? reservedAddressError(options, claim, nodeIps) : undefined) ??
          conflictError(service, claim, holders.get(claim.port) ?? [], nodeIps);
        if (error === undefined || reported.has(claim.field)) continue;
        reported.add(claim.field);
        report(errors, claim, error);
      }
    },
  };
}

/** The ports that load balancers use on all nodes: no node port is chosen from them. */
export function loadBalancerPorts(cache: Pick<ObjectCache, 'of'>): ReadonlySet<number> {
  const claims = cache.of(resources.services).list().flatMap(claimsOf);
  return new Set(claims.filter(({ kind }) => kind !== 'node-port').map(({ port }) => port));
}

function report(errors: FieldErrorList, { field, ip, port }: Claim, error: string): void {
  errors.invalid(field, ip === '' ? port : ip, error);
}

/** The permission is cluster-wide, so that a role with wildcards in one namespace does not include it. */
async function requirePermission(
  { authorize }: ServiceAddressOptions,
  request: AdmissionRequest,
  ip: string,
): Promise<void> {
  const { requester } = request.context;
  const resource = { group: 'berth.dev', version: 'v1', plural: 'externalips', name: ip };
  if ((await authorize(requester, { verb: 'use', path: '', resource })).allowed) return;
  throw forbidden(
    { group: '', resource: resources.services.plural },
    request.name.name,
    `spec.externalIPs: user ${JSON.stringify(requester.user)} may not use the external IP ${ip}. It needs a ClusterRoleBinding that allows the verb "use" on the resource "externalips" in the API group "berth.dev"`,
  );
}

function claimsOf({ spec }: Service): readonly Claim[] {
  // Nodes have no rules for these.
  if (spec.type === 'ExternalName' || spec.clusterIP === 'None') return [];
  const claims: Claim[] = [];
  const isBalanced = spec.type === 'LoadBalancer' && spec.loadBalancerClass === undefined;
  for (const [at, { nodePort, port, protocol = 'TCP' }] of (spec.ports ?? []).entries()) {
    const field = `spec.ports[${at}]`;
    if (nodePort) claims.push({ kind: 'node-port', ip: '', port: nodePort, protocol, field: `${field}.nodePort` });
    if (isBalanced) claims.push({ kind: 'load-balancer', ip: '', port, protocol, field: `${field}.port` });
    for (const [index, ip] of (spec.externalIPs ?? []).entries())
      claims.push({ kind: 'external-ip', ip, port, protocol, field: `spec.externalIPs[${index}]` });
  }
  const { healthCheckNodePort: port } = spec;
  if (port) claims.push({ kind: 'node-port', ip: '', port, protocol: 'TCP', field: 'spec.healthCheckNodePort' });
  return claims;
}

function claimKey({ ip, kind, port, protocol }: Claim): string {
  return `${kind} ${ip} ${port} ${protocol}`;
}

function nodeAddresses(cache: Pick<ObjectCache, 'of'>): ReadonlySet<string> {
  const nodes = cache.of(resources.nodes).list();
  return new Set(nodes.flatMap(({ status }) => status?.addresses ?? []).map(({ address }) => address));
}

interface HeldClaim extends Claim {
  readonly holder: Service;
}

/** By port. */
function otherClaims(cache: Pick<ObjectCache, 'of'>, { metadata }: Service): ReadonlyMap<number, readonly HeldClaim[]> {
  const others = cache
    .of(resources.services)
    .list()
    .filter((other) => other.metadata.name !== metadata.name || other.metadata.namespace !== metadata.namespace);
  const claims = others.flatMap((holder) => claimsOf(holder).map((claim) => ({ ...claim, holder })));
  return Map.groupBy(claims, ({ port }) => port);
}

function reservedAddressError(
  options: ServiceAddressOptions,
  { ip, port, protocol }: Claim,
  nodeIps: ReadonlySet<string>,
): string | undefined {
  for (const [what, range] of [
    ['service', options.serviceCidr],
    ['pod', options.podCidr],
  ] as const) {
    if (isIPv4(ip) && cidrContains(parseCidr(range), parseIpv4(ip)))
      return `must be outside the ${what} range ${range}`;
  }
  const addresses = options
    .servers()
    .flatMap(({ apiAddress, gatewayAddress, peerAddress }) => [apiAddress, gatewayAddress, peerAddress]);
  const publicAddresses = options.servers().flatMap((server) => [server.publicApiAddress, server.publicGatewayAddress]);
  if (protocol === 'TCP' && [...addresses, ...publicAddresses].includes(`${ip}:${port}`))
    return `port ${port}/TCP at this address belongs to a server of the cluster`;
  const isServerOnly = !nodeIps.has(ip) && addresses.some((address) => address.startsWith(`${ip}:`));
  return isServerOnly ? 'must not be the address of a server that is not also a node' : undefined;
}

function conflictError(
  service: Service,
  claim: Claim,
  held: readonly HeldClaim[],
  nodeIps: ReadonlySet<string>,
): string | undefined {
  const overlaps = ({ ip, protocol }: Claim): boolean =>
    protocol === claim.protocol && (ip === claim.ip || ((ip === '' || claim.ip === '') && nodeIps.has(ip || claim.ip)));
  const { holder } = held.find((other) => overlaps(other) && !isDecidedElsewhere(service, claim, other)) ?? {};
  if (holder === undefined) return undefined;
  const { name, namespace } = holder.metadata;
  const owner = namespace === service.metadata.namespace ? `service ${name}` : 'a service in another namespace';
  return `port ${claim.port}/${claim.protocol} ${claim.ip === '' ? 'of the nodes' : 'at this address'} belongs to ${owner}`;
}

function isDecidedElsewhere(service: Service, { kind }: Claim, other: HeldClaim): boolean {
  // The allocator decides between node ports. The second of two load balancers waits for the port, with the condition PortInUse.
  if (kind === other.kind) return kind !== 'external-ip';
  if (kind !== 'load-balancer' || other.kind !== 'external-ip') return false;
  // That one node keeps the port for the older Service, and the load balancer answers on all other nodes.
  const [own, theirs] = [service, other.holder].map(({ metadata }) => metadata.creationTimestamp);
  return own === undefined || own > (theirs ?? '');
}
