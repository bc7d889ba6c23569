import { placeBatch } from '../batch/batch-placement.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { buildRejection } from '../explain/rejection.ts';
import { GangDecisions } from '../gang/gang-decisions.ts';
import type { GangTable } from '../gang/gang-table.ts';
import type { LabelSet } from '../pod/label-set.ts';
import type { SpecFacts } from '../pod/pod-spec.ts';
import { type PodId, podState } from '../pod/pod-table.ts';
import type { NamespaceId } from '../pod/share-table.ts';
import type { Preemption, PreemptionCandidate } from '../preemption/preemption.ts';
import type { Profile } from '../profile.ts';
import type { PendingQueue } from '../queue/pending-queue.ts';
import type { ClassTable } from '../ranking/class-table.ts';
import type { Refusal } from '../ranking/diagnosis.ts';
import { notPinned } from '../ranking/diagnosis.ts';
import { unfit } from '../ranking/facts-table.ts';
import type { PodClass } from '../ranking/pod-class.ts';
import type { DecisionLog } from '../record/decision-log.ts';
import type { DecisionSink } from './session.ts';
import type { UnschedulablePods } from './unschedulable-pods.ts';

export interface DecisionDependencies {
  readonly cluster: Cluster;
  readonly queue: PendingQueue;
  readonly classes: ClassTable;
  readonly unschedulablePods: UnschedulablePods;
  readonly preemption: Preemption;
  readonly gangs: GangTable;
  readonly records: DecisionLog;
  profileOf(spec: SpecFacts): Profile;
}

/** Takes pods from the queue, and places, nominates or rejects each. */
export class DecisionMaker {
  readonly #parts: DecisionDependencies;
  readonly #cluster: Cluster;
  readonly #gangDecisions: GangDecisions;
  /** Parked pods whose rejection reasons have to be reported again. */
  readonly #outdated = new Set<PodId>();
  /** The class in which a requeued pod was parked. Its class can be another one by now. */
  readonly #requeuedFrom = new Map<PodId, PodClass>();
  #decisions = 0;
  /** The cluster version at which parked pods were last checked for a retry. */
  #checkedVersion = 0;

  constructor(parts: DecisionDependencies) {
    this.#parts = parts;
    this.#cluster = parts.cluster;
    this.#gangDecisions = new GangDecisions({ ...parts, classOf: (pod) => this.classOf(pod) });
  }

  gangWaitOf(pod: PodId): string | undefined {
    const gang = this.#parts.gangs.of(pod);
    return gang && this.#gangDecisions.waitOf(gang);
  }

  get hasWork(): boolean {
    const { queue, unschedulablePods, classes, gangs } = this.#parts;
    if (queue.length > 0) return true;
    const { topology, version } = this.#cluster;
    const hasParked = unschedulablePods.size > 0 || gangs.parked.size > 0;
    return hasParked && (this.#checkedVersion !== version || classes.shape !== topology.shape);
  }

  schedule(limit: number, sink: DecisionSink): number {
    const { queue } = this.#parts;
    let decided = 0;
    while (decided < limit) {
      if (queue.length === 0 || decided === 0) this.#prepare();
      const pod = queue.pop();
      if (pod < 0) break;
      this.#decide(pod, sink);
      if (this.#requeuedFrom.size > 0) this.#continueFormerClass(pod);
      decided += 1;
    }
    return decided;
  }

  /** Schedules all pending pods as one batch for each priority, or one at a time if namespaces compete. */
  scheduleBatch(sink: DecisionSink): number {
    const { queue, gangs } = this.#parts;
    const { pods } = this.#cluster;
    this.#prepare();
    const waiting: PodId[] = [];
    for (let pod = queue.pop(); pod >= 0; pod = queue.pop()) waiting.push(pod);
    if (new Set(waiting.map((pod) => pods.namespaceOf(pod))).size > 1) {
      for (const pod of waiting) queue.push(pod);
      return this.schedule(Number.POSITIVE_INFINITY, sink);
    }
    for (const set of Map.groupBy(waiting, (pod) => (pods.specs[pod] as SpecFacts).priority).values())
      placeBatch(set, {
        cluster: this.#cluster,
        classOf: (pod) => this.classOf(pod),
        isSingle: (pod) => gangs.of(pod) === undefined && this.pinOf(pod) === notPinned,
        decide: (pod) => {
          // A gang is decided with the first of its pods.
          if (pods.state[pod] === podState.pending) this.#decide(pod, sink);
        },
        place: (pod, podClass, slot, devices) => {
          podClass.bestScore = podClass.scoreOf(slot);
          this.#place(pod, podClass, slot, devices, sink);
        },
      });
    return waiting.length;
  }

  review(limit: number, sink: Pick<DecisionSink, 'unschedulable'>): number {
    const { unschedulablePods } = this.#parts;
    const { pods } = this.#cluster;
    this.#prepare();
    if (this.#outdated.size === 0) this.#findOutdated();
    let reported = 0;
    for (const pod of this.#outdated) {
      if (reported === limit) break;
      this.#outdated.delete(pod);
      const podClass = unschedulablePods.classOf(pod);
      if (podClass === undefined || pods.state[pod] === podState.nominated) continue;
      sink.unschedulable(pods.uids[pod] as string, this.#rejection(podClass, this.pinOf(pod)));
      reported += 1;
    }
    return reported;
  }

  /** Moves a parked or nominated pod back to the queue. */
  requeue(pod: PodId): void {
    const { unschedulablePods, queue } = this.#parts;
    const former = unschedulablePods.classOf(pod);
    if (former !== undefined) this.#requeuedFrom.set(pod, former);
    unschedulablePods.remove(pod);
    if (this.#cluster.pods.state[pod] !== podState.nominated) this.#cluster.pods.state[pod] = podState.pending;
    queue.push(pod);
  }

  /** Ranks new nodes, and requeues parked pods that a change may have made schedulable. */
  #prepare(): void {
    const { classes, unschedulablePods } = this.#parts;
    const { nodes } = this.#cluster;
    nodes.order.settle();
    for (const pod of classes.settle()) this.requeue(pod);
    if (this.#checkedVersion === this.#cluster.version) return;
    this.#checkedVersion = this.#cluster.version;
    for (const podClass of unschedulablePods.classes)
      for (const namespace of podClass.parked.keys()) this.#requeueFirst(podClass, namespace);
    this.#gangDecisions.requeue();
  }

  #decide(pod: PodId, sink: DecisionSink): void {
    const { pods } = this.#cluster;
    const podClass = this.classOf(pod);
    podClass.lastUsed = this.#decisions++;
    const gang = this.#parts.gangs.of(pod);
    if (gang !== undefined) {
      this.#gangDecisions.decide(gang, pod, {
        placed: (member, score) => this.#reportPlaced(member, score, sink),
        rejected: (member, rejection) => sink.unschedulable(pods.uids[member] as string, rejection),
      });
      return;
    }
    const pin = this.pinOf(pod);
    const slot = this.#slotFor(pod, podClass, pin);
    if (slot >= 0) {
      this.#place(pod, podClass, slot, podClass.chooseDevices(slot), sink);
      return;
    }
    const candidate = pin === -1 ? undefined : this.#parts.preemption.find(podClass, pin);
    if (candidate !== undefined) {
      this.#preempt(pod, podClass, candidate, pin, sink);
      return;
    }
    pods.state[pod] = podState.parked;
    this.#parts.unschedulablePods.add(pod, podClass, pin === notPinned ? 'rejected' : 'pinned');
    sink.unschedulable(pods.uids[pod] as string, this.#rejection(podClass, pin));
  }

  /** Prefers the nominated node if the pod now fits there. Otherwise chooses the best node. */
  #slotFor(pod: PodId, podClass: PodClass, pin: number): number {
    const { pods } = this.#cluster;
    const isNominated = pods.state[pod] === podState.nominated;
    const nominated = isNominated ? this.#parts.preemption.revoke(pod) : this.#nominatedSlot(pod);
    pods.state[pod] = podState.pending;
    pods.promises.delete(pod);
    if (nominated >= 0 && pin === notPinned) {
      podClass.bestScore = podClass.scoreOf(nominated);
      if (podClass.bestScore !== unfit) return nominated;
    }
    return this.#choose(podClass, pin);
  }

  /** The slot of the nominated node in the pod's stored status, or -1. */
  #nominatedSlot(pod: PodId): number {
    const { pods, nodes } = this.#cluster;
    return pods.promises.size === 0 ? -1 : nodes.slotOf(pods.promises.get(pod) ?? '');
  }

  #choose(podClass: PodClass, pin: number): number {
    if (pin === notPinned) return podClass.best();
    podClass.bestScore = pin < 0 ? unfit : podClass.scoreOf(pin);
    return podClass.bestScore === unfit ? -1 : pin;
  }

  #place(
    pod: PodId,
    podClass: PodClass,
    slot: number,
    devices: ReadonlyMap<string, number> | undefined,
    sink: DecisionSink,
  ): void {
    this.#cluster.pods.state[pod] = podState.assumed;
    this.#cluster.place(pod, slot, devices);
    this.#reportPlaced(pod, podClass.bestScore, sink);
    if (podClass.hasParked) this.#requeueFirst(podClass, this.#cluster.pods.namespaceOf(pod));
  }

  #reportPlaced(pod: PodId, score: number, sink: DecisionSink): void {
    const { pods, nodes } = this.#cluster;
    const { devices: demands } = pods.specs[pod] as SpecFacts;
    const devices = demands.length === 0 ? undefined : this.#cluster.devices.describe(pod, demands);
    const uid = pods.uids[pod] as string;
    const node = nodes.nameOf(pods.slot[pod] as number);
    this.#parts.records.add(uid, node, score);
    sink.placed(uid, node, score, devices);
  }

  /** Displaced nominations are cancelled immediately. Running victims must terminate before the pod is placed. */
  #preempt(pod: PodId, podClass: PodClass, candidate: PreemptionCandidate, pin: number, sink: DecisionSink): void {
    const { preemption, unschedulablePods } = this.#parts;
    const { pods, nodes } = this.#cluster;
    for (const displaced of candidate.displaced) {
      preemption.revoke(displaced);
      pods.state[displaced] = podState.parked;
      this.requeue(displaced);
    }
    if (candidate.awaited.length === 0) {
      podClass.bestScore = podClass.scoreOf(candidate.slot);
      this.#place(pod, podClass, candidate.slot, podClass.chooseDevices(candidate.slot), sink);
      return;
    }
    preemption.nominate(pod, candidate);
    unschedulablePods.add(pod, podClass, pin === notPinned ? 'nominated' : 'pinned');
    const victims = candidate.victims.map((victim) => pods.uids[victim] as string);
    sink.preempting(pods.uids[pod] as string, nodes.nameOf(candidate.slot), victims);
    const namespace = pods.namespaceOf(pod);
    if (podClass.parked.get(namespace)?.rejected.size !== 0) this.#requeueFirst(podClass, namespace);
  }

  /**
   * Requeues the first parked pod of a class and namespace if it can now be scheduled, and for each node the first that
   * is pinned to it. A class has one priority, so the queue then holds the pod that is next among all that fit.
   */
  #requeueFirst(podClass: PodClass, namespace: NamespaceId): void {
    const group = podClass.parked.get(namespace);
    if (group === undefined) return;
    const { pods } = this.#cluster;
    const { nominated, pinned, rejected } = group;
    const earlier = (one: PodId, other: PodId): PodId =>
      one < 0 || (other >= 0 && pods.precedes(other, one)) ? other : one;
    if (rejected.size + nominated.size > 0) {
      if (podClass.fitsAnywhere()) this.requeue(earlier(rejected.first, nominated.first));
      else if (rejected.size > 0 && this.#couldPreempt(rejected.first, podClass, notPinned))
        this.requeue(rejected.first);
    }
    if (pinned.size === 0) return;
    const firsts = new Map<number, PodId>();
    for (const pod of pinned) {
      const pin = this.pinOf(pod);
      if (this.#choose(podClass, pin) >= 0 || this.#couldPreempt(pod, podClass, pin))
        firsts.set(pin, earlier(firsts.get(pin) ?? -1, pod));
    }
    for (const pod of firsts.values()) this.requeue(pod);
  }

  #continueFormerClass(pod: PodId): void {
    const former = this.#requeuedFrom.get(pod);
    this.#requeuedFrom.delete(pod);
    if (former?.isLive === true && former !== this.classOf(pod))
      this.#requeueFirst(former, this.#cluster.pods.namespaceOf(pod));
  }

  /** Whether a parked pod could now preempt others. Pods of lower priority may have been placed since it was parked. */
  #couldPreempt(pod: PodId, podClass: PodClass, pin: number): boolean {
    if (pin === -1 || this.#cluster.pods.state[pod] === podState.nominated) return false;
    return this.#parts.preemption.find(podClass, pin) !== undefined;
  }

  /** The rejection is cached for all unpinned pods of a class until the cluster changes. */
  #rejection(podClass: PodClass, pin: number): Refusal {
    const { version } = this.#cluster;
    if (pin === notPinned && podClass.rejection !== undefined && podClass.rejectedAt === version)
      return podClass.rejection;
    const rejection = buildRejection(this.#cluster, this.#parts.preemption, podClass, pin);
    if (pin === notPinned) {
      podClass.rejection = rejection;
      podClass.rejectedAt = version;
    }
    return rejection;
  }

  /** Finds parked pods whose reasons have changed since they were reported. */
  #findOutdated(): void {
    const { version } = this.#cluster;
    for (const podClass of this.#parts.unschedulablePods.classes) {
      if (podClass.rejectedAt === version) continue;
      const before = podClass.rejection?.message;
      const hasChanged = this.#rejection(podClass, notPinned).message !== before;
      for (const { pinned, rejected } of podClass.parked.values()) {
        if (hasChanged) for (const pod of rejected.ids) this.#outdated.add(pod);
        for (const pod of pinned) this.#outdated.add(pod);
      }
    }
  }

  classOf(pod: PodId): PodClass {
    const { pods } = this.#cluster;
    const spec = pods.specs[pod] as SpecFacts;
    const labels = pods.labels[pod] as LabelSet;
    const known = labels.classes.get(spec.id) as PodClass | undefined;
    if (known?.isLive === true) return known;
    return this.#parts.classes.classOf({ spec, labels }, this.#parts.profileOf(spec));
  }

  /**
   * The slot of the node that the pod is pinned to: -1 if that node does not exist, `notPinned` if the pod is not
   * pinned.
   */
  pinOf(pod: PodId): number {
    const { pinned, nodeNames } = this.#cluster.pods;
    return pinned[pod] === 1 ? this.#cluster.nodes.slotOf(nodeNames.get(pod) ?? '') : notPinned;
  }
}
