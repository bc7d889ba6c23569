import type { Service, Stored } from '@berth/api';
import type { ObjectKey } from '../controller.ts';
import { compareAge, objectKey } from '../object-key.ts';

/** One port of a Service, as listed in the status of each ingress address. */
export interface PortClaim {
  readonly port: number;
  readonly protocol: string;
  /** Why the port is not served. */
  readonly error?: string;
}

export interface ClaimedPorts {
  readonly ports: readonly PortClaim[];
  /** The first port that another service has; undefined when all are the service's own. */
  readonly taken?: { readonly place: string; readonly holder: ObjectKey };
}

/** The format that Kubernetes requires for provider-specific errors. */
const inUse = 'berth.dev/PortInUse';

export function isBalanced({ spec }: Service): boolean {
  return spec.type === 'LoadBalancer' && spec.loadBalancerClass === undefined;
}

/**
 * Assigns the ports of the nodes to Services. A NodePort always belongs to its Service. A load balancer keeps the ports
 * that it has, and a free port goes to the oldest Service that requests it.
 */
export function portClaims(
  services: readonly Stored<Service>[],
  all: readonly Stored<Service>[],
): (service: Stored<Service>) => ClaimedPorts {
  const holders = new Map<string, ObjectKey>();
  const claim = (place: string, service: Stored<Service>) => {
    if (!holders.has(place)) holders.set(place, objectKey(service));
  };
  for (const service of all) for (const place of nodePortsOf(service)) claim(place, service);
  const byAge = services.filter(isBalanced).sort(compareAge);
  for (const service of byAge) {
    const served = new Set((service.status?.loadBalancer?.ingress?.[0]?.ports ?? []).filter(isServed).map(portKeyOf));
    for (const place of portKeysOf(service)) if (served.has(place)) claim(place, service);
  }
  for (const service of byAge) for (const place of portKeysOf(service)) claim(place, service);
  return (service) => {
    const key = objectKey(service);
    const taken = portKeysOf(service).find((place) => holders.get(place) !== key);
    const ports = (service.spec.ports ?? []).map(({ port, protocol = 'TCP' }): PortClaim => {
      const isOwn = holders.get(portKeyOf({ port, protocol })) === key;
      return isOwn ? { port, protocol } : { port, protocol, error: inUse };
    });
    return taken === undefined ? { ports } : { ports, taken: { place: taken, holder: holders.get(taken) ?? '' } };
  };
}

function isServed({ error }: PortClaim): boolean {
  return error === undefined;
}

export function nodePortsOf({ spec }: Service): readonly string[] {
  const healthCheck = { nodePort: spec.healthCheckNodePort, protocol: 'TCP' };
  return [...(spec.ports ?? []), healthCheck].flatMap(({ nodePort: port, protocol = 'TCP' }) =>
    port ? [portKeyOf({ port, protocol })] : [],
  );
}

function portKeysOf({ spec }: Service): readonly string[] {
  return (spec.ports ?? []).map(portKeyOf);
}

/** e.g. `80/TCP`. */
function portKeyOf({ port, protocol = 'TCP' }: { readonly port: number; readonly protocol?: string }): string {
  return `${port}/${protocol}`;
}
