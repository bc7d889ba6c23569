import type { Endpoint, EndpointSlice, ServicePort } from '@berth/api';
import { type EndpointSplit, endpointSplits } from '@berth/api/rollout';
import { type agentV1, endpointOrder } from '@berth/wire';

/** DNS still needs the addresses of a Service without ports, so they are listed under port 0. */
export const noPort: ServicePort = { port: 0 };

interface SliceTarget {
  readonly slice: EndpointSlice;
  /** The position of the slice. */
  readonly at: number;
  readonly number: number;
}

type PortEndpoints = Pick<agentV1.ServicePort, 'endpoints' | 'endpointsOf' | 'targetPort'>;

/**
 * Returns the function that gives each port of a Service its endpoints, in the order of the ports. A slice port belongs
 * to the Service port with the same name. With `shares`, ports that the same slices serve list their endpoints once.
 */
export function portEndpoints(
  slices: readonly EndpointSlice[],
  { shares }: { readonly shares: boolean },
): (port: ServicePort) => PortEndpoints {
  const byName = Map.groupBy(
    slices.flatMap((slice, at) =>
      (slice.ports ?? []).map(({ name, port }) => ({ slice, at, name, number: port ?? 0 })),
    ),
    ({ name }) => name ?? '',
  );
  const firstPorts = new Map<string, number>();
  return (port) => {
    const targets =
      port === noPort ? slices.map((slice, at) => ({ slice, at, number: 0 })) : (byName.get(port.name ?? '') ?? []);
    const targetPort = targets[0]?.number;
    if (shares && targetPort !== undefined && targets.every(({ number }) => number === targetPort)) {
      const key = `${port.protocol} ${targets.map(({ at }) => at)}`;
      const first = firstPorts.get(key);
      if (first !== undefined) return { endpoints: [], endpointsOf: first, targetPort };
      firstPorts.set(key, port.port);
    }
    return { endpoints: endpointsOf(targets) };
  };
}

function endpointsOf(targets: readonly SliceTarget[]): agentV1.Endpoint[] {
  // During an update, an endpoint may be in two slices. The slice with the later name wins.
  const endpoints = new Map<string, agentV1.Endpoint>();
  for (const { number, slice } of targets) {
    const splits = endpointSplits(slice);
    for (const endpoint of slice.endpoints ?? [])
      for (const ip of endpoint.addresses)
        endpoints.set(
          `${ip}:${number}`,
          networkEndpoint(endpoint, ip, number, splits.get(endpoint.targetRef?.name ?? '')),
        );
  }
  return [...endpoints.values()].sort(endpointOrder.compare);
}

export function networkEndpoint(endpoint: Endpoint, ip: string, port: number, split?: EndpointSplit): agentV1.Endpoint {
  // An absent condition means ready, see discovery.k8s.io/v1 EndpointConditions.
  const ready = endpoint.conditions?.ready ?? true;
  return {
    ip,
    port,
    ready,
    serving: endpoint.conditions?.serving ?? ready,
    terminating: endpoint.conditions?.terminating ?? false,
    nodeName: endpoint.nodeName ?? '',
    hostname: endpoint.hostname ?? '',
    zone: endpoint.zone ?? '',
    forZones: (endpoint.hints?.forZones ?? []).map(({ name }) => name),
    forNodes: (endpoint.hints?.forNodes ?? []).map(({ name }) => name),
    ...(split && { group: split.group }),
    ...(split?.share !== undefined && { share: split.share }),
  };
}
