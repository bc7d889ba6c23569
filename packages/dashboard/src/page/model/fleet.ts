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
import { type Condition, type Health, nodeCondition, podCondition } from './health.ts';

/** The node resources that pods consume. */
export const measures = ['cpu', 'memory', 'pods'] as const;
export type Measure = (typeof measures)[number];

export type Shares = Readonly<Record<Measure, number>>;

export interface FleetPod extends Condition {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  /** Its requests in millicores, bytes and pods. */
  readonly requests: Shares;
}

export interface FleetNode extends Condition {
  readonly name: string;
  readonly isCordoned: boolean;
  readonly pods: readonly FleetPod[];
  /** The allocatable resources. */
  readonly available: Shares;
  /** The sum of its pods' requests. */
  readonly requested: Shares;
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
  readonly podHealth: Readonly<Record<Health, number>>;
}

/** The first of these labels that a node has is used. */
const rackLabels = ['topology.kubernetes.io/rack', 'berth.dev/rack', 'rack'];

const nothing: Shares = { cpu: 0, memory: 0, pods: 0 };

/** Groups nodes by their topology labels, each with its pods. */
export function fleetOf(nodes: readonly Stored<Node>[], pods: readonly Stored<Pod>[]): Fleet {
  const podHealth: Record<Health, number> = { good: 0, waiting: 0, bad: 0, unknown: 0, ended: 0 };
  const byNode = new Map<string, FleetPod[]>();
  for (const pod of pods) {
    const shown = fleetPod(pod);
    podHealth[shown.health] += 1;
    const node = pod.spec.nodeName ?? '';
    const neighbours = byNode.get(node);
    if (neighbours === undefined) byNode.set(node, [shown]);
    else neighbours.push(shown);
  }
  const sites = new Map<string, { region: string; zone: string; racks: Map<string, FleetNode[]> }>();
  const all: FleetNode[] = [];
  for (const node of nodes.toSorted((left, right) => byName(left.metadata.name, right.metadata.name))) {
    const shown = fleetNode(node, byNode.get(node.metadata.name) ?? []);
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
    podHealth,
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

/** The requested share of a node, from 0 to 1; 0 if nothing is allocatable. */
export function shareInUse(
  { requested, available }: Pick<FleetNode, 'requested' | 'available'>,
  measure: Measure,
): number {
  return shareOf(requested[measure], available[measure]);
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
  const shown = { ...condition, uid, name, namespace, requests: hasEnded ? nothing : requestsOf(pod) };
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

function fleetNode(node: Stored<Node>, pods: readonly FleetPod[]): FleetNode {
  const requested: Record<Measure, number> = { ...nothing };
  for (const { requests } of pods) for (const measure of measures) requested[measure] += requests[measure];
  return {
    ...nodeCondition(node),
    name: node.metadata.name,
    isCordoned: node.spec?.unschedulable === true,
    pods: pods.toSorted((left, right) => byName(left.name, right.name)),
    available: allocatableOf(node),
    requested,
  };
}
