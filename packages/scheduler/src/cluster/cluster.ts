import type { Node, PodAffinity, PodAffinityTerm } from '@berth/api';
import { Devices, standardDeviceResources } from '../device/devices.ts';
import { type NodeFacts, nodeFacts, sameLabels } from '../node/node-facts.ts';
import { hashOfName } from '../node/node-order.ts';
import { NodeTable } from '../node/node-table.ts';
import { ResourceTable } from '../node/resource-table.ts';
import { resolveTerm } from '../pod/affinity-term.ts';
import type { CarriedTerm, Counter } from '../pod/counter.ts';
import { type LabelSet, LabelSets } from '../pod/label-set.ts';
import { NamespaceTable } from '../pod/namespace-table.ts';
import { amountsOf } from '../pod/pod-requests.ts';
import { PodSpecs, type SpecFacts } from '../pod/pod-spec.ts';
import { type PodId, PodTable } from '../pod/pod-table.ts';
import type { SchedulingView } from '../pod/scheduling-view.ts';
import { ShareTable } from '../pod/share-table.ts';
import { ClaimTable, type VolumeClaim } from '../volume/claim-table.ts';
import { DriverTable, type NodeDriver } from '../volume/driver-table.ts';
import { PortTable } from './port-table.ts';
import { Topology } from './topology.ts';

/** The domain that the gang being placed at this moment is confined to; -1 when there is none. */
export interface GangFocus {
  domain: number;
}

export interface ClusterOptions {
  readonly nodeOrder?: (name: string) => number;
  /** Resources that consist of individually numbered devices. */
  readonly deviceResources?: readonly string[];
}

const nothingGiven: ReadonlyMap<string, number> = new Map();
const noCounters: readonly Counter[] = [];

/**
 * The state of all nodes and pods, in the form that rules read. It makes no decisions. All changes go through this
 * class, so that columns, linked lists and counters are always consistent.
 */
export class Cluster {
  readonly resources: ResourceTable = new ResourceTable();
  readonly nodes: NodeTable;
  readonly pods: PodTable = new PodTable();
  readonly ports: PortTable = new PortTable();
  readonly namespaces: NamespaceTable = new NamespaceTable();
  readonly claims: ClaimTable = new ClaimTable();
  readonly drivers: DriverTable = new DriverTable();
  readonly devices: Devices;
  readonly specs: PodSpecs;
  readonly labelSets: LabelSets = new LabelSets();
  readonly topology: Topology;
  readonly shares: ShareTable;
  /** Incremented by every lasting change. Unschedulable pods may be retried after it changes. */
  version = 0;
  readonly gangFocus: GangFocus = { domain: -1 };
  /** The lowest priority of any pod that was ever placed. */
  lowestPriority: number = Number.POSITIVE_INFINITY;

  constructor({ nodeOrder = hashOfName, deviceResources = standardDeviceResources }: ClusterOptions = {}) {
    this.nodes = new NodeTable(nodeOrder, this.resources.count);
    this.devices = new Devices(deviceResources);
    this.specs = new PodSpecs(this.resources, deviceResources);
    this.topology = new Topology(this.nodes, this.pods, this.labelSets);
    this.shares = new ShareTable(this.nodes, this.resources, deviceResources);
  }

  /** Adds or updates a node and returns its slot. */
  putNode(node: Node): number {
    const facts = nodeFacts(node);
    const allocatable = amountsOf(node.status?.allocatable ?? node.status?.capacity, this.resources);
    this.nodes.widen(this.resources.count);
    const headBefore = this.nodes.changes.head;
    let slot = this.nodes.slotOf(facts.name);
    if (slot < 0) {
      slot = this.nodes.add(facts);
      this.pods.reserveNodes(this.nodes.capacity);
      this.topology.nodeEntered(slot, true);
      this.shares.setNode(slot, facts);
    } else if (this.nodes.differs(facts)) {
      this.relabel(slot, facts);
    }
    this.nodes.setAllocatable(slot, allocatable);
    if (this.nodes.changes.head !== headBefore) this.version += 1;
    this.shares.epoch += 1;
    this.#setDevices(slot);
    return slot;
  }

  /** Replaces the facts of a node and recounts its pods. */
  relabel(slot: number, facts: NodeFacts): void {
    const residents = this.podsOn(slot);
    const before = this.nodes.facts[slot];
    const isMoved = before === undefined || !sameLabels(before.labels, facts.labels);
    for (const pod of residents) this.#count(pod, slot, -1);
    for (const pod of residents) this.#countShare(pod, slot, -1);
    this.topology.nodeLeft(slot, isMoved);
    this.nodes.setFacts(slot, facts);
    this.topology.nodeEntered(slot, isMoved);
    this.shares.setNode(slot, facts);
    for (const pod of residents) this.#countShare(pod, slot, 1);
    for (const pod of residents) this.#count(pod, slot, 1);
    this.version += 1;
  }

  /** Removes a node. Its remaining pods are unplaced and passed to `onLeft`. */
  removeNode(slot: number, onLeft: (pod: PodId) => void): void {
    for (const pod of this.podsOn(slot)) {
      this.unplace(pod);
      onLeft(pod);
    }
    this.topology.nodeLeft(slot, true);
    this.nodes.remove(slot);
    this.shares.setNode(slot, undefined);
    this.version += 1;
  }

  /** Returns a copy, so the caller may move pods while iterating. */
  podsOn(slot: number): readonly PodId[] {
    const found: PodId[] = [];
    for (let pod = this.pods.firstOnNode[slot] as number; pod >= 0; pod = this.pods.nextOnNode[pod] as number)
      found.push(pod);
    return found;
  }

  /**
   * Accounts for a pod on a node, even if it does not fit: a bound pod is always counted. `given` holds the devices
   * that were chosen for it, by resource.
   */
  place(pod: PodId, slot: number, given: ReadonlyMap<string, number> = nothingGiven): void {
    this.pods.link(pod, slot);
    const { devices } = this.pods.specs[pod] as SpecFacts;
    if (devices.length > 0) this.devices.assign(pod, slot, devices, given);
    this.resume(pod);
    this.#countShare(pod, slot, 1);
    const { priority } = this.pods.specs[pod] as SpecFacts;
    if (priority < this.lowestPriority) this.lowestPriority = priority;
    this.nodes.changes.touch(slot);
    this.version += 1;
  }

  unplace(pod: PodId): void {
    const slot = this.pods.slot[pod] as number;
    this.suspend(pod);
    this.#countShare(pod, slot, -1);
    this.pods.unlink(pod);
    this.nodes.changes.touch(slot);
    this.nodes.relieved.touch(slot);
    this.version += 1;
  }

  /**
   * Temporarily ignores a placed pod without logging a change. The caller must call `resume` before any other query.
   */
  suspend(pod: PodId): void {
    const spec = this.pods.specs[pod] as SpecFacts;
    const slot = this.pods.slot[pod] as number;
    this.#count(pod, slot, -1);
    if (spec.hostPorts.length > 0) this.ports.vacate(slot, spec.hostPorts);
    if (spec.devices.length > 0) this.devices.take(pod, slot, spec.devices, -1);
    this.#take(spec, slot, -1);
  }

  /** Reverts `suspend`. */
  resume(pod: PodId): void {
    const spec = this.pods.specs[pod] as SpecFacts;
    const slot = this.pods.slot[pod] as number;
    this.#take(spec, slot, 1);
    if (spec.hostPorts.length > 0) this.ports.occupy(slot, spec.hostPorts);
    if (spec.devices.length > 0) this.devices.take(pod, slot, spec.devices, 1);
    this.#count(pod, slot, 1);
  }

  setNamespace(namespace: string, labels: Readonly<Record<string, string>> | undefined): void {
    if (labels !== undefined && sameLabels(labels, this.namespaces.labelsOf(namespace))) return;
    const affected = [...this.labelSets.all()].filter((set) => set.namespace === namespace);
    for (const set of affected) this.#countAll(set, -1);
    if (labels === undefined) this.namespaces.remove(namespace);
    else this.namespaces.set(namespace, labels);
    for (const set of affected) {
      this.topology.linkCounters(set);
      this.#countAll(set, 1);
    }
    this.topology.namespacesChanged();
    this.version += 1;
  }

  /** Adds or updates a claim, or removes it if `claim` is undefined. */
  setClaim(namespace: string, name: string, claim: VolumeClaim | undefined): void {
    if (claim === undefined) this.claims.remove(namespace, name);
    else this.claims.set(claim);
    this.topology.shape += 1;
    this.version += 1;
  }

  setNodeDrivers(nodeName: string, drivers: readonly NodeDriver[]): void {
    this.drivers.setNode(nodeName, drivers);
    this.topology.shape += 1;
    this.version += 1;
  }

  /**
   * The counters for a pod's affinity terms. They are created when the first such pod is placed, and kept while its
   * label set is in use.
   */
  holdsOf(spec: SpecFacts, set: LabelSet): readonly Counter[] {
    if (!spec.carriesTerms) return noCounters;
    let holds = set.holds.get(spec.id);
    if (holds === undefined) {
      holds = this.#carriedTerms(spec, set);
      set.holds.set(spec.id, holds);
    }
    return holds;
  }

  /** The caller counts the references, and calls `dropLabels` after the last. */
  labelsOf(pod: SchedulingView): LabelSet {
    return this.labelSets.intern(pod, (set) => {
      set.namespaceId = this.shares.acquire(set.namespace);
      this.topology.linkCounters(set);
    });
  }

  /** Forgets a label set that no pod has any more. */
  dropLabels(set: LabelSet): void {
    for (const holds of set.holds.values()) for (const counter of holds) this.topology.release(counter);
    this.labelSets.drop(set);
    this.shares.release(set.namespaceId);
  }

  #setDevices(slot: number): void {
    const { nodes, resources } = this;
    const allocatable = (resource: string): number =>
      resources.has(resource) ? (nodes.allocatable[slot * nodes.stride + resources.columnOf(resource)] ?? 0) : 0;
    this.devices.setNode(slot, allocatable, nodes.capacity);
  }

  #take(spec: SpecFacts, slot: number, sign: 1 | -1): void {
    const { columns, amounts, weighedCpu, weighedMemory } = spec.requests;
    const { free, weighed, stride } = this.nodes;
    const base = slot * stride;
    for (let at = 0; at < columns.length; at += 1) {
      const place = base + (columns[at] as number);
      free[place] = (free[place] as number) - sign * (amounts[at] as number);
    }
    weighed[slot * 2] = (weighed[slot * 2] as number) + sign * weighedCpu;
    weighed[slot * 2 + 1] = (weighed[slot * 2 + 1] as number) + sign * weighedMemory;
  }

  #count(pod: PodId, slot: number, difference: 1 | -1): void {
    const set = this.pods.labels[pod] as LabelSet;
    const spec = this.pods.specs[pod] as SpecFacts;
    const holds = spec.carriesTerms ? this.holdsOf(spec, set) : noCounters;
    if (spec.claims.length > 0) this.drivers.count(slot, set.namespace, spec.claims, difference);
    this.topology.count(set, holds, slot, this.pods.terminating[pod] === 1, difference);
  }

  #countShare(pod: PodId, slot: number, sign: 1 | -1): void {
    this.shares.count(this.pods.namespaceOf(pod), this.pods.specs[pod] as SpecFacts, slot, sign);
  }

  #countAll(set: LabelSet, difference: 1 | -1): void {
    for (let pod = set.firstPod; pod >= 0; pod = this.pods.nextWithLabels[pod] as number)
      this.#count(pod, this.pods.slot[pod] as number, difference);
  }

  #carriedTerms(spec: SpecFacts, set: LabelSet): readonly Counter[] {
    const terms = [...carried(spec.affinity, 'near'), ...carried(spec.antiAffinity, 'away')];
    return terms.map(({ term, wants, weight }) => {
      const { topologyKey, criterion } = resolveTerm(term, set, this.namespaces);
      return this.topology.acquire({
        kind: 'hold',
        term: { wants, weight },
        criterion,
        topologyKey: this.topology.key(topologyKey),
        countsTerminating: true,
        tracksLeast: false,
      });
    });
  }
}

function carried(
  affinity: PodAffinity,
  wants: 'near' | 'away',
): readonly (CarriedTerm & { readonly term: PodAffinityTerm })[] {
  const required = affinity.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  const preferred = affinity.preferredDuringSchedulingIgnoredDuringExecution ?? [];
  return [
    ...required.map((term) => ({ term, wants, weight: 0 })),
    ...preferred.map(({ podAffinityTerm: term, weight }) => ({ term, wants, weight })),
  ];
}
