import {
  deepEqual,
  type HostPort,
  hostPorts,
  type PodAffinity,
  type Toleration,
  type TopologySpreadConstraint,
} from '@berth/api';
import type { ResourceTable } from '../node/resource-table.ts';
import type { DeviceDemand } from './device-demand.ts';
import { gangSpecOf } from './gang-spec.ts';
import { type NodePreference, type NodeSelection, nodePreferences, nodeSelection } from './node-selection.ts';
import { type PodRequests, podRequests } from './pod-requests.ts';
import type { PlacementSpec, SchedulingView } from './scheduling-view.ts';

/** The properties of a pod's spec that rules read, computed once for all pods with the same spec. */
export interface SpecFacts {
  readonly id: number;
  readonly schedulerName: string;
  readonly priority: number;
  /** Whether the pod may preempt pods of lower priority. */
  readonly preempts: boolean;
  readonly requests: PodRequests;
  readonly devices: readonly DeviceDemand[];
  readonly hostPorts: readonly HostPort[];
  /** Excludes the node that a DaemonSet's pod is pinned to. */
  readonly selection: NodeSelection | undefined;
  /** `nodeSelector` as it is written. */
  readonly nodeLabels: Readonly<Record<string, string>>;
  readonly preferences: readonly NodePreference[];
  readonly tolerations: readonly Toleration[];
  readonly spread: readonly TopologySpreadConstraint[];
  readonly affinity: PodAffinity;
  readonly antiAffinity: PodAffinity;
  /** Whether the pod has affinity terms that affect other pods. */
  readonly carriesTerms: boolean;
  /** The topology key of the single domain that its gang requires. */
  readonly gangTopology: string | undefined;
  /** Names of its volume claims, in its own namespace. */
  readonly claims: readonly string[];
  readonly avoidsDrains: boolean;
  readonly avoidedNodes: readonly string[];
}

export const defaultSchedulerName = 'default-scheduler';

/** The maximum size of the cache of recent specs. It is cleared when full. */
const familiesMax = 4096;

interface Entry {
  readonly facts: SpecFacts;
  readonly spec: PlacementSpec;
  readonly key: string;
  references: number;
}

/** All specs in use. */
export class PodSpecs {
  readonly #resources: ResourceTable;
  readonly #deviceResources: readonly string[];
  readonly #byKey = new Map<string, Entry>();
  readonly #byId = new Map<number, Entry>();
  /** Most recent spec of a family of pods (owner or namespace), which the next one most likely equals. */
  readonly #recent = new Map<string, Entry>();
  #nextId = 0;

  constructor(resources: ResourceTable, deviceResources: readonly string[]) {
    this.#resources = resources;
    this.#deviceResources = deviceResources;
  }

  get size(): number {
    return this.#byKey.size;
  }

  /** Increments the reference count of the pod's spec. `family` identifies pods that probably have the same spec. */
  acquire(pod: SchedulingView, family: string): SpecFacts {
    const { placing } = pod;
    let entry = this.#recent.get(family);
    const gangTopology = gangSpecOf(pod)?.topologyKey;
    const isSame =
      entry !== undefined &&
      entry.references > 0 &&
      entry.facts.gangTopology === gangTopology &&
      deepEqual(entry.spec, placing);
    if (entry === undefined || !isSame) {
      entry = this.#find(placing, gangTopology);
      if (this.#recent.size >= familiesMax) this.#recent.clear();
      this.#recent.set(family, entry);
    }
    entry.references += 1;
    return entry.facts;
  }

  release(facts: SpecFacts): void {
    const entry = this.#byId.get(facts.id);
    if (entry === undefined) return;
    entry.references -= 1;
    if (entry.references > 0) return;
    this.#byKey.delete(entry.key);
    this.#byId.delete(facts.id);
  }

  #find(spec: PlacementSpec, gangTopology: string | undefined): Entry {
    const key = `${gangTopology ?? ''} ${JSON.stringify(spec)}`;
    let entry = this.#byKey.get(key);
    if (entry === undefined) {
      const id = this.#nextId++;
      const requests = podRequests(spec, this.#resources, this.#deviceResources);
      entry = { facts: { ...specFacts(id, spec, requests), gangTopology }, spec, key, references: 0 };
      this.#byKey.set(key, entry);
      this.#byId.set(id, entry);
    }
    return entry;
  }
}

const none: PodAffinity = {};

function specFacts(id: number, spec: PlacementSpec, requests: PodRequests): Omit<SpecFacts, 'gangTopology'> {
  const affinity = spec.affinity?.podAffinity ?? none;
  const antiAffinity = spec.affinity?.podAntiAffinity ?? none;
  return {
    id,
    schedulerName: spec.schedulerName ?? defaultSchedulerName,
    priority: spec.priority ?? 0,
    preempts: spec.preemptionPolicy !== 'Never',
    requests,
    devices: requests.devices,
    hostPorts: hostPorts(spec),
    selection: nodeSelection(spec),
    nodeLabels: spec.nodeSelector ?? {},
    preferences: nodePreferences(spec.affinity?.nodeAffinity),
    tolerations: spec.tolerations ?? [],
    spread: spec.topologySpreadConstraints ?? [],
    affinity,
    antiAffinity,
    carriesTerms: affinity !== none || antiAffinity !== none,
    claims: spec.claims ?? [],
    avoidsDrains: spec.avoidsDrains === true,
    avoidedNodes: spec.avoidedNodes ?? [],
  };
}
