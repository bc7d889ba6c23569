import { ingressPorts, portGrantAnnotation, resources, type Service } from '@berth/api';
import type { Claim } from '../claim-record.ts';
import { findCondition } from '../conditions.ts';
import { objectKey } from '../object-key.ts';
import { compileGateway } from '../routes/gateway/gateway-listeners.ts';
import { StepPass } from '../routes/inputs/step-cache.ts';
import type { ClaimState } from './balancer-claims.ts';
import type { BalancerProblem } from './balancer-warnings.ts';
import { type Balancer, needsPortGrant } from './balancers.ts';

/** One port of a Service, as listed in the status of each ingress address. */
export interface PortClaim {
  readonly port: number;
  readonly protocol: string;
  /** Why the port is not served. */
  readonly error?: string;
}

export interface ClaimedPorts {
  readonly ports: readonly PortClaim[];
  /** Why it does not get the first of its missing ports. */
  readonly problem?: BalancerProblem;
}

/** Kubernetes' name for a service that a load balancer cannot serve as it is. */
export const portsError = 'LoadBalancerPortsError';
const systemNamespace = 'kube-system';

export function isBalanced({ spec }: Service): boolean {
  return spec.type === 'LoadBalancer' && spec.loadBalancerClass === undefined;
}

export interface PortClaims {
  of(balancer: Balancer): ClaimedPorts;
  readonly claims: readonly Claim[];
}

/**
 * Assigns the ports of the nodes. A NodePort always belongs to its Service. A holder keeps a port for as long as it names
 * it, and a free port goes to the first of `balancers` that may have it. `pooled` are the holders that use a pool.
 */
export function portClaims(state: ClaimState, balancers: readonly Balancer[], pooled: ReadonlySet<string>): PortClaims {
  const services = state.view.of(resources.services).list();
  const nodePorts = new Map(services.flatMap((each) => nodePortsOf(each).map((place) => [place, objectKey(each)])));
  const holders = new Map<string, string>();
  const claim = (holder: string, places: readonly string[]): void => {
    for (const place of places) if (!holders.has(place) && !nodePorts.has(place)) holders.set(place, holder);
  };
  const keep = (holder: string, places: readonly string[]): void =>
    claim(
      holder,
      places.filter((place) => state.recorded[place] === holder),
    );
  for (const { holder, service } of balancers) keep(holder, portKeysOf(service));
  for (const [holder, { ports }] of state.gateways)
    if (!pooled.has(holder))
      keep(
        holder,
        [...ports].map((port) => portKeyOf({ port })),
      );
  const waiting = balancers.filter(({ service }) => portKeysOf(service).some((place) => !holders.has(place)));
  for (const { holder, service } of waiting) claim(holder, shownPorts(state, service));
  const refusalOf = portRefusals(state);
  for (const balancer of waiting.toSorted((left, right) => rankOf(left) - rankOf(right)))
    claim(
      balancer.holder,
      portKeysOf(balancer.service).filter((place) => refusalOf(balancer, place) === undefined),
    );
  const problemOf = (balancer: Balancer, place: string): BalancerProblem | undefined => {
    const holder = nodePorts.get(place) ?? holders.get(place);
    if (holder === balancer.holder || holder === objectKey(balancer.service)) return undefined;
    return holder === undefined ? refusalOf(balancer, place) : inUse(balancer, place, holder);
  };
  const claims = [...holders];
  return { claims, of: (balancer) => claimedPorts(balancer.service, (place) => problemOf(balancer, place)) };
}

function claimedPorts({ spec }: Service, problemOf: (place: string) => BalancerProblem | undefined): ClaimedPorts {
  let problem: BalancerProblem | undefined;
  const ports = (spec.ports ?? []).map(({ port, protocol = 'TCP' }): PortClaim => {
    const own = problemOf(portKeyOf({ port, protocol }));
    problem ??= own;
    // Kubernetes requires this format for provider-specific errors.
    return { port, protocol, ...(own && { error: `berth.dev/${own.reason}` }) };
  });
  return { ports, ...(problem && { problem }) };
}

/** The ports that the status shows at the nodes' addresses. They count where the record has no holder, as after an upgrade. */
function shownPorts({ nodeIps }: ClaimState, service: Service): readonly string[] {
  const { ports = [] } = service.status?.loadBalancer?.ingress?.find(({ ip = '' }) => nodeIps.has(ip)) ?? {};
  const shown = new Set(ports.filter(({ error }) => error === undefined).map(portKeyOf));
  return portKeysOf(service).filter((place) => shown.has(place));
}

/** At an upgrade, a holder that no node serves differs from those that wait only in that it has no error. */
function rankOf({ namespace, service }: Balancer): number {
  const waits = findCondition(service.status?.conditions, portsError) !== undefined;
  return (waits ? 2 : 0) + (namespace === systemNamespace ? 0 : 1);
}

export function portGrantMessage(kind: string): string {
  return `ports 80 and 443 of the nodes need a grant; use an Ingress, another port or an address pool, or ask an administrator to remove the annotation ${portGrantAnnotation} from the ${kind}`;
}

/** Why a load balancer may not take a free port. */
function portRefusals({ view }: ClaimState): (balancer: Balancer, place: string) => BalancerProblem | undefined {
  const reason = 'PortNotGranted';
  const pass = new StepPass(view);
  const ofEntrances = view
    .of(resources.entrances)
    .list()
    .flatMap(({ spec }) => (spec?.ports && !spec.address && !spec.addressPool ? Object.values(spec.ports) : []));
  return ({ gateway, holder, namespace, service }, place) => {
    const port = Number.parseInt(place, 10);
    if (!place.endsWith('.TCP') || namespace === systemNamespace) return undefined;
    const own = gateway && pass.result(compileGateway, objectKey(gateway.object))?.entrance?.spec;
    if (own?.namespaces?.includes(namespace) && Object.values(own.ports ?? {}).includes(port)) return undefined;
    if (!ingressPorts.includes(port))
      return ofEntrances.includes(port)
        ? { reason, message: `port ${port} of the nodes is reserved for an Entrance; choose another port` }
        : undefined;
    if (holder === objectKey(service))
      return needsPortGrant(service) ? { reason, message: portGrantMessage('Service') } : undefined;
    return gateway?.grantedPorts.has(port)
      ? undefined
      : { reason, message: portGrantMessage('Gateway or ListenerSet') };
  };
}

/** Readers of one namespace must not learn the names of another. */
function inUse({ namespace }: Balancer, place: string, holder: string): BalancerProblem {
  const name = holder.includes('/gateway/') ? `gateway ${holder.replace('/gateway/', '/')}` : `service ${holder}`;
  const owner = holder.startsWith(`${namespace}/`) ? name : 'a service in another namespace';
  return { reason: 'PortInUse', message: `node port ${place.replace('.', '/')} is already used by ${owner}` };
}

export function nodePortsOf({ spec }: Service): readonly string[] {
  const healthCheck = { nodePort: spec.healthCheckNodePort, protocol: 'TCP' };
  return [...(spec.ports ?? []), healthCheck].flatMap(({ nodePort: port, protocol = 'TCP' }) =>
    port ? [portKeyOf({ port, protocol })] : [],
  );
}

/** Each reconciliation reads all load balancers several times. */
const portKeys = new WeakMap<Service['spec'], readonly string[]>();

function portKeysOf({ spec }: Service): readonly string[] {
  const keys = portKeys.get(spec) ?? (spec.ports ?? []).map(portKeyOf);
  portKeys.set(spec, keys);
  return keys;
}

/** As in the record, e.g. `80.TCP`. */
function portKeyOf({ port, protocol = 'TCP' }: { readonly port: number; readonly protocol?: string }): string {
  return `${port}.${protocol}`;
}
