/** What a node's probes have shown. A node or zone without evidence counts as reachable. */
export interface MeasuredReach {
  /** Includes the nodes of unreachable zones. */
  readonly unreachableNodes: ReadonlySet<string>;
  /** The other zones in which no node answers. */
  readonly unreachableZones: ReadonlySet<string>;
  /** The round trips by which other zones are ranked. They change only when the ranking should. */
  readonly zoneRoundTripsMs: ReadonlyMap<string, number>;
}

/** Everything that a node knows by itself about where traffic should go. A change creates a new object. */
export interface Reach extends MeasuredReach {
  readonly nodeName: string;
  /** Empty if the node has no zone. */
  readonly zone: string;
  /** The region label of each zone that has one. */
  readonly regions: ReadonlyMap<string, string>;
  /** This node's pods that are not ready, by address. A `stopped` pod has no running container. */
  readonly unreadyPods: ReadonlyMap<string, 'running' | 'stopped'>;
}

export const nothingMeasured: MeasuredReach = {
  unreachableNodes: new Set(),
  unreachableZones: new Set(),
  zoneRoundTripsMs: new Map(),
};

export const unknownReach: Reach = {
  ...nothingMeasured,
  nodeName: '',
  zone: '',
  regions: new Map(),
  unreadyPods: new Map(),
};

export interface PlacedEndpoint {
  readonly ip: string;
  readonly nodeName?: string;
  readonly zone?: string;
  /** Topology hints, which is how a Service's `trafficDistribution` reaches the nodes. */
  readonly forNodes?: readonly string[];
  readonly forZones?: readonly string[];
  /** False if the Service publishes the endpoint although its pod is not ready. */
  readonly serving?: boolean;
  /** See `EndpointSplit`. */
  readonly group?: string | undefined;
  readonly share?: number | undefined;
}

/** The endpoints that the servers offer for one port of a Service. */
export interface EndpointOffer<E extends PlacedEndpoint = PlacedEndpoint> {
  readonly endpoints: readonly E[];
  readonly publishNotReadyAddresses?: boolean | undefined;
}

export interface EndpointChoice<E> {
  /** These get the new connections. Empty only if no endpoint was offered. */
  readonly preferred: readonly E[];
  /** The other reachable endpoints, for a caller that can retry. */
  readonly fallback: readonly E[];
  /** During a canary: the same endpoints by revision. Without it, the preferred endpoints share the traffic equally. */
  readonly parts?: readonly TrafficPart<E>[];
}

export interface TrafficPart<E> extends Omit<EndpointChoice<E>, 'parts'> {
  /** Above 0. The fractions of a choice add up to 1. */
  readonly fraction: number;
}

/** Zones whose round trip exceeds the shortest one by at most this much are equally near. */
export const equallyNearMs = 10;

/** Chooses the endpoints for nftables, DNS and the ingress proxy. It keeps their order. */
export function chooseEndpoints<E extends PlacedEndpoint>(offer: EndpointOffer<E>, reach: Reach): EndpointChoice<E> {
  return splitEndpoints(reachableOrAll(offer, reach), (endpoints) => nearest(endpoints, reach));
}

/**
 * The other steps of `chooseEndpoints`. Each Deployment gets the traffic that its stable pods would get without a canary,
 * and passes on the canary's share. A canary gets more only if no other endpoint is left.
 */
export function splitEndpoints<E extends PlacedEndpoint>(
  candidates: readonly E[],
  prefer: (endpoints: readonly E[]) => readonly E[] = (endpoints) => endpoints,
): EndpointChoice<E> {
  if (candidates.every(({ share }) => share === undefined)) return choiceOf(candidates, prefer(candidates));
  const near = new Set(prefer(candidates.filter(({ share }) => share === undefined)));
  const sized = [...Map.groupBy(candidates, ({ group }) => group).values()].flatMap((own) => {
    const { canary = [], stable = [] } = Object.groupBy(own, ({ share }) =>
      share === undefined ? 'stable' : 'canary',
    );
    // The slices of a large Service change one after another, so their shares can differ for a moment.
    const share = canary.reduce((least, each) => Math.min(least, each.share ?? 0), canary.length > 0 ? 100 : 0);
    const nearStable = stable.filter((endpoint) => near.has(endpoint));
    const size = stable.length > 0 ? nearStable.length : canary.length;
    return [
      { size: nearStable.length * (100 - share), ...choiceOf(stable, nearStable) },
      { size: size * share, ...choiceOf(canary, prefer(canary)) },
    ].filter((part) => part.size > 0);
  });
  const total = sized.reduce((sum, { size }) => sum + size, 0);
  if (total === 0) return choiceOf(candidates, candidates);
  const parts = sized.map(({ size, ...part }) => ({ ...part, fraction: size / total }));
  const inOrder = (tier: 'preferred' | 'fallback'): readonly E[] => {
    const taken = new Set(parts.flatMap((part) => part[tier]));
    return candidates.filter((endpoint) => taken.has(endpoint));
  };
  return { preferred: inOrder('preferred'), fallback: inOrder('fallback'), parts };
}

function choiceOf<E>(candidates: readonly E[], preferred: readonly E[]): EndpointChoice<E> {
  if (preferred.length === candidates.length) return { preferred, fallback: [] };
  const taken = new Set(preferred);
  return { preferred, fallback: candidates.filter((endpoint) => !taken.has(endpoint)) };
}

/** The first step of `chooseEndpoints`. Measurements can be wrong, and an attempt is better than a certain failure. */
export function reachableOrAll<E extends PlacedEndpoint>(offer: EndpointOffer<E>, reach: Reach): readonly E[] {
  const reachable = reachableEndpoints(offer, reach);
  return reachable.length > 0 ? reachable : offer.endpoints;
}

/** The result may be empty. */
export function reachableEndpoints<E extends PlacedEndpoint>(offer: EndpointOffer<E>, reach: Reach): readonly E[] {
  return offer.endpoints.filter(({ ip, nodeName = '' }) => {
    // Nothing is known about an endpoint that names no node, as in a Service without a selector.
    if (nodeName === '') return true;
    if (reach.unreachableNodes.has(nodeName)) return false;
    const state = reach.unreadyPods.get(ip);
    return state === undefined || (state === 'running' && offer.publishNotReadyAddresses === true);
  });
}

/** Whether the step from one snapshot to the next concerns this port. */
export function changesChoice(offer: EndpointOffer, before: Reach, after: Reach): boolean {
  const differ = (a: readonly unknown[], b: readonly unknown[]): boolean =>
    a.length !== b.length || a.some((each, index) => each !== b[index]);
  return (
    differ(reachableEndpoints(offer, before), reachableEndpoints(offer, after)) ||
    differ(chooseEndpoints(offer, before).preferred, chooseEndpoints(offer, after).preferred)
  );
}

/** As in Kubernetes, a kind of hint counts only if every endpoint has it. */
function nearest<E extends PlacedEndpoint>(endpoints: readonly E[], reach: Reach): readonly E[] {
  const hasNodeHints = endpoints.every(({ forNodes = [] }) => forNodes.length > 0);
  const hasZoneHints = endpoints.every(({ forZones = [] }) => forZones.length > 0);
  if (!hasNodeHints && !hasZoneHints) return endpoints;
  // A published pod that is not ready must not get all the traffic of its zone.
  const ready = endpoints.filter(({ ip, serving }) => serving !== false && !reach.unreadyPods.has(ip));
  const candidates = ready.length > 0 ? ready : endpoints;
  const onNode = candidates.filter(({ forNodes }) => hasNodeHints && forNodes?.includes(reach.nodeName));
  if (onNode.length > 0) return onNode;
  if (!hasZoneHints) return candidates;
  const inZone = candidates.filter(({ forZones }) => forZones?.includes(reach.zone));
  if (inZone.length > 0) return inZone;
  // Hints for other zones than the endpoint's own come from another controller, and do not ask for nearness.
  if (!candidates.every(({ forZones, zone = '' }) => forZones?.includes(zone))) return candidates;
  const zones = new Set(nearestZones([...new Set(candidates.map(({ zone = '' }) => zone))], reach));
  return candidates.filter(({ zone = '' }) => zones.has(zone));
}

/** By round trip if all the zones are measured, and otherwise by region. */
function nearestZones(zones: readonly string[], { zone, regions, zoneRoundTripsMs }: Reach): readonly string[] {
  const timesMs = zones.flatMap((each) => zoneRoundTripsMs.get(each) ?? []);
  if (timesMs.length === zones.length) {
    const limitMs = Math.min(...timesMs) + equallyNearMs;
    return zones.filter((each) => (zoneRoundTripsMs.get(each) ?? 0) <= limitMs);
  }
  const inRegion = zones.filter((each) => regions.has(each) && regions.get(each) === regions.get(zone));
  return inRegion.length > 0 ? inRegion : zones;
}
