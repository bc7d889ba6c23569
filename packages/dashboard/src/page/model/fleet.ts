import {
  formatQuantity,
  isFinalPhase,
  type Node,
  type Pod,
  podAmounts,
  regionLabel,
  resourceAmount,
  type Stored,
  zoneLabel,
} from '@berth/api';
import { counted } from '@berth/scenario';
import { type Condition, nodeCondition, podCondition } from './health.ts';
import { type Known, mapKnown } from './known.ts';

/** The node resources that pods consume. */
export const measures = ['cpu', 'memory', 'pods'] as const;
export type Measure = (typeof measures)[number];

export type Shares = Readonly<Record<Measure, number>>;

type PodState = 'running' | 'pending' | 'unhealthy' | 'ended';

export interface FleetPod extends Condition {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  readonly state: PodState;
  /** Its requests in millicores, bytes and pods. */
  readonly requests: Shares;
}

export interface NodeLoad {
  readonly pods: readonly FleetPod[];
  /** The sum of the pods' requests. */
  readonly requested: Shares;
}

export interface FleetNode extends Condition {
  readonly name: string;
  readonly isCordoned: boolean;
  /** The allocatable resources. */
  readonly available: Shares;
  readonly load: Known<NodeLoad>;
}

export interface Rack {
  /** Empty for nodes without a rack label. */
  readonly name: string;
  readonly nodes: readonly FleetNode[];
}

export interface Site {
  readonly region: string;
  readonly zone: string;
  readonly racks: readonly Rack[];
}

export interface Fleet {
  /** Ascending by region and zone. */
  readonly sites: readonly Site[];
  readonly nodes: readonly FleetNode[];
  /** Counts all pods, including unscheduled ones. */
  readonly podCounts: Known<Readonly<Record<PodState, number>>>;
}

/** The first of these labels that a node has is used. */
const rackLabels = ['topology.kubernetes.io/rack', 'berth.dev/rack', 'rack'];

const nothing: Shares = { cpu: 0, memory: 0, pods: 0 };

/** Groups nodes by their topology labels, each with its pods. `pods` are those of all namespaces. */
export function fleetOf(nodes: readonly Stored<Node>[], pods: Known<readonly Stored<Pod>[]>): Fleet {
  const byNode = mapKnown(pods, (all) => Map.groupBy(all, ({ spec }) => spec.nodeName));
  const podCounts = mapKnown(pods, (all) => {
    const counts = { running: 0, pending: 0, unhealthy: 0, ended: 0 };
    for (const pod of all) counts[fleetPod(pod).state] += 1;
    return counts;
  });
  const sites = new Map<string, { region: string; zone: string; racks: Map<string, FleetNode[]> }>();
  const all: FleetNode[] = [];
  for (const node of nodes.toSorted((left, right) => byName(left.metadata.name, right.metadata.name))) {
    const shown = fleetNode(
      node,
      mapKnown(byNode, (placed) => loadOf(placed.get(node.metadata.name) ?? [])),
    );
    all.push(shown);
    const labels = node.metadata.labels ?? {};
    const region = labels[regionLabel] ?? '';
    const zone = labels[zoneLabel] ?? '';
    const rack = rackLabels.map((label) => labels[label]).find((name) => name !== undefined) ?? '';
    const key = JSON.stringify([region, zone]);
    const site = sites.get(key) ?? { region, zone, racks: new Map<string, FleetNode[]>() };
    sites.set(key, site);
    const inRack = site.racks.get(rack);
    if (inRack === undefined) site.racks.set(rack, [shown]);
    else inRack.push(shown);
  }
  return {
    nodes: all,
    podCounts,
    sites: [...sites.values()]
      .toSorted((left, right) => byName(left.region, right.region) || byName(left.zone, right.zone))
      .map(({ racks, region, zone }) => ({
        region,
        zone,
        racks: [...racks].map(([name, inRack]) => ({ name, nodes: inRack })).toSorted((a, b) => byName(a.name, b.name)),
      })),
  };
}

/** Numbers in names count as numbers: `node-2` before `node-10`. */
const collator = new Intl.Collator('en', { numeric: true });
export function byName(left: string, right: string): number {
  return collator.compare(left, right);
}

/** A one-sentence summary of nodes and pods. */
export function fleetSummary({ nodes, podCounts }: Fleet): string {
  const ready = nodes.filter(({ health }) => health !== 'bad' && health !== 'unknown').length;
  const ofNodes = `${ready === nodes.length ? '' : `${ready.toLocaleString('en')} of `}${counted(nodes.length, 'node')} ready`;
  if (podCounts.state !== 'known') return ofNodes;
  const others = (['pending', 'unhealthy'] as const).flatMap((state) =>
    podCounts.value[state] === 0 ? [] : `${podCounts.value[state]} ${state}`,
  );
  return [ofNodes, `${counted(podCounts.value.running, 'pod')} running`, ...others].join(', ');
}

/** The requested share of a node, from 0 to 1; 0 if nothing is allocatable. */
export function requestedShare({ available, load }: FleetNode, measure: Measure): Known<number> {
  return mapKnown(load, ({ requested }) => shareOf(requested[measure], available[measure]));
}

export function shareOf(amount: number, available: number): number {
  return available === 0 ? 0 : Math.min(1, amount / available);
}

const knownPods = new WeakMap<Stored<Pod>, FleetPod>();

function fleetPod(pod: Stored<Pod>): FleetPod {
  const before = knownPods.get(pod);
  if (before !== undefined) return before;
  const { name, namespace = '', uid } = pod.metadata;
  const condition = podCondition(pod);
  const hasEnded = isFinalPhase(pod.status?.phase);
  const states = {
    good: 'running',
    waiting: pod.status?.phase === 'Running' ? 'running' : 'pending',
    bad: 'unhealthy',
    unknown: 'unhealthy',
    ended: 'ended',
  } as const;
  const state = states[condition.health];
  const shown = { ...condition, uid, name, namespace, state, requests: hasEnded ? nothing : requestsOf(pod) };
  knownPods.set(pod, shown);
  return shown;
}

function requestsOf({ spec }: Pod): Shares {
  const requests = podAmounts(spec, 'requests');
  const amount = (resource: 'cpu' | 'memory'): number => {
    const requested = requests.get(resource);
    return requested === undefined ? 0 : resourceAmount(resource, formatQuantity(requested));
  };
  return { cpu: amount('cpu'), memory: amount('memory'), pods: 1 };
}

const allocatableCache = new WeakMap<Stored<Node>, Shares>();

function allocatableOf(node: Stored<Node>): Shares {
  const before = allocatableCache.get(node);
  if (before !== undefined) return before;
  const { allocatable = {}, capacity = {} } = node.status ?? {};
  const amount = (resource: Measure): number =>
    resourceAmount(resource, allocatable[resource] ?? capacity[resource] ?? '0');
  const available = { cpu: amount('cpu'), memory: amount('memory'), pods: amount('pods') };
  allocatableCache.set(node, available);
  return available;
}

function loadOf(placed: readonly Stored<Pod>[]): NodeLoad {
  const pods = placed.map(fleetPod).sort((left, right) => byName(left.name, right.name));
  const requested: Record<Measure, number> = { ...nothing };
  for (const { requests } of pods) for (const measure of measures) requested[measure] += requests[measure];
  return { pods, requested };
}

function fleetNode(node: Stored<Node>, load: Known<NodeLoad>): FleetNode {
  return {
    ...nodeCondition(node),
    name: node.metadata.name,
    isCordoned: node.spec?.unschedulable === true,
    available: allocatableOf(node),
    load,
  };
}
