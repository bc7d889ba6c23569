import type { Node, Pod } from '@berth/api';
import { Cluster } from '../cluster/cluster.ts';
import { explainPod } from '../explain/explain-pod.ts';
import type { Explanation } from '../explain/explanation.ts';
import { GangTable } from '../gang/gang-table.ts';
import { type Headroom, tryHeadroom } from '../plan/headroom.ts';
import { type NodeLoss, tryNodeLoss } from '../plan/node-loss.ts';
import { planMoves, type RebalanceLimits, type RebalancePlan } from '../plan/rebalancing.ts';
import type { SpecFacts } from '../pod/pod-spec.ts';
import type { PodId } from '../pod/pod-table.ts';
import { type SchedulingView, schedulingView } from '../pod/scheduling-view.ts';
import { BudgetTable, type DisruptionBudget } from '../preemption/disruption-budget.ts';
import { Preemption } from '../preemption/preemption.ts';
import { VictimSearch } from '../preemption/victim-search.ts';
import { type Profile, profile } from '../profile.ts';
import { PendingQueue } from '../queue/pending-queue.ts';
import { ClassTable } from '../ranking/class-table.ts';
import type { PodClass } from '../ranking/pod-class.ts';
import { DecisionLog, type DecisionRecord } from '../record/decision-log.ts';
import type { Subject } from '../rule/rule.ts';
import type { VolumeClaim } from '../volume/claim-table.ts';
import type { NodeDriver } from '../volume/driver-table.ts';
import { DecisionMaker } from './decision-maker.ts';
import { PodTracker } from './pod-tracker.ts';
import type { DecisionSink, Session, SessionStats } from './session.ts';
import { UnschedulablePods } from './unschedulable-pods.ts';

export interface SessionOptions {
  /**
   * One profile for each scheduler name. Default: `default-scheduler` with the `pack` strategy. The first profile is
   * also used for questions about other schedulers' pods.
   */
  readonly profiles?: readonly Profile[];
  /** Numbers that order nodes where scores are equal, smaller first; default: a hash of the name. */
  readonly nodeOrder?: (name: string) => number;
  /** Resources that consist of numbered devices. Fractions can be requested by appending `-milli` to the name. */
  readonly deviceResources?: readonly string[];
  /** The number of placements to keep in the decision log. Default: 10,000. */
  readonly recordsMax?: number;
}

export function createSession(options: SessionOptions = {}): Session {
  return new SchedulingSession(options);
}

const recordsMaxDefault = 10_000;

class SchedulingSession implements Session {
  readonly #cluster: Cluster;
  readonly #queue: PendingQueue;
  readonly #tracker: PodTracker;
  readonly #classes: ClassTable;
  readonly #budgets = new BudgetTable();
  readonly #preemption: Preemption;
  readonly #unschedulablePods: UnschedulablePods;
  readonly #gangs = new GangTable();
  readonly #records: DecisionLog;
  readonly #profiles: ReadonlyMap<string, Profile>;
  readonly #fallback: Profile;
  readonly #decisions: DecisionMaker;

  constructor(options: SessionOptions) {
    const packing = profile('default-scheduler', 'pack');
    const { profiles = [packing], recordsMax = recordsMaxDefault } = options;
    this.#profiles = new Map(profiles.map((each) => [each.schedulerName, each]));
    this.#fallback = profiles[0] ?? packing;
    this.#records = new DecisionLog(recordsMax);
    this.#cluster = new Cluster(options);
    this.#queue = new PendingQueue(this.#cluster.pods, this.#cluster.shares);
    this.#unschedulablePods = new UnschedulablePods(this.#cluster.pods);
    this.#classes = new ClassTable(this.#cluster);
    this.#preemption = new Preemption(this.#cluster, this.#budgets);
    this.#decisions = new DecisionMaker({
      cluster: this.#cluster,
      queue: this.#queue,
      classes: this.#classes,
      unschedulablePods: this.#unschedulablePods,
      preemption: this.#preemption,
      gangs: this.#gangs,
      records: this.#records,
      profileOf: (spec) => this.#profileOf(spec),
    });
    this.#tracker = new PodTracker(this.#cluster, this.#queue, (name) => this.#profiles.has(name), {
      unpark: (pod) => this.#unschedulablePods.remove(pod),
      onGone: (pod) => this.#settle(pod),
      onGang: (pod, note) => this.#gangs.join(pod, note),
      onForgotten: (pod) => this.#gangs.leave(pod),
      onLabelsDropped: (labels) => this.#budgets.forget(labels),
    });
  }

  upsertNode(node: Node): void {
    const known = this.#cluster.nodes.slotOf(node.metadata.name ?? '');
    const slot = this.#cluster.putNode(node);
    if (known < 0) this.#tracker.adopt(node.metadata.name ?? '', slot);
  }

  removeNode(name: string): void {
    const slot = this.#cluster.nodes.slotOf(name);
    if (slot >= 0) this.#cluster.removeNode(slot, (pod) => this.#tracker.orphan(pod, name));
  }

  upsertPod(pod: Pod | SchedulingView): void {
    this.#tracker.upsert(viewOf(pod));
  }

  removePod(uid: string): void {
    this.#tracker.remove(uid);
  }

  setNamespace(name: string, labels: Readonly<Record<string, string>> | undefined, weight = 1): void {
    this.#cluster.setNamespace(name, labels);
    this.#cluster.shares.setWeight(name, weight);
  }

  setNodeDrivers(nodeName: string, drivers: readonly NodeDriver[]): void {
    this.#cluster.setNodeDrivers(nodeName, drivers);
  }

  upsertClaim(claim: VolumeClaim): void {
    this.#cluster.setClaim(claim.namespace, claim.name, claim);
  }

  removeClaim(namespace: string, name: string): void {
    this.#cluster.setClaim(namespace, name, undefined);
  }

  upsertBudget(budget: DisruptionBudget): void {
    this.#cluster.version += 1;
    this.#budgets.upsert(budget);
  }

  removeBudget(namespace: string, name: string): void {
    this.#cluster.version += 1;
    this.#budgets.remove(namespace, name);
  }

  release(uid: string): void {
    const pod = this.#cluster.pods.find(uid);
    if (pod >= 0) this.#tracker.release(pod);
  }

  get hasWork(): boolean {
    return this.#decisions.hasWork;
  }

  schedule(limit: number, sink: DecisionSink): number {
    return this.#decisions.schedule(limit, sink);
  }

  scheduleBatch(sink: DecisionSink): number {
    return this.#decisions.scheduleBatch(sink);
  }

  review(limit: number, sink: Pick<DecisionSink, 'unschedulable'>): number {
    return this.#decisions.review(limit, sink);
  }

  assume(uid: string, node: string): boolean {
    const pod = this.#cluster.pods.find(uid);
    const slot = this.#cluster.nodes.slotOf(node);
    return pod >= 0 && slot >= 0 && this.#tracker.assume(pod, slot);
  }

  setRevision(revision: number): void {
    this.#records.revision = revision;
  }

  decisions(fromSequence = 0): readonly DecisionRecord[] {
    return this.#records.from(fromSequence);
  }

  explain(uid: string): Explanation | undefined {
    const { pods, nodes } = this.#cluster;
    const pod = pods.find(uid);
    if (pod < 0) return undefined;
    nodes.order.settle();
    const parts = {
      cluster: this.#cluster,
      search: new VictimSearch(this.#cluster, this.#budgets),
      withProbe: <T>(subject: Subject, use: (podClass: PodClass) => T): T =>
        this.#classes.withProbe(this.#profileOf(subject.spec), subject, use),
    };
    const explanation = explainPod(parts, pod, this.#decisions.classOf(pod), this.#decisions.pinOf(pod));
    const wait = explanation.queue && this.#decisions.gangWaitOf(pod);
    return wait === undefined ? explanation : { ...explanation, wait, queue: undefined };
  }

  headroom(pod: Pod | SchedulingView, replicasMax: number): Headroom {
    const { nodes } = this.#cluster;
    const view = viewOf(pod);
    nodes.order.settle();
    const replicas = Array.from({ length: replicasMax }, (_, at) => this.#tracker.addHypothetical(view, `copy ${at}`));
    const result = tryHeadroom(this.#cluster, replicas, (replica) => this.#decisions.classOf(replica));
    for (const replica of replicas) this.#tracker.removeHypothetical(replica);
    return result;
  }

  nodeLoss(names: readonly string[], onPlace?: (uid: string, nodeName: string) => void): NodeLoss {
    const { nodes } = this.#cluster;
    nodes.order.settle();
    const slots = names.map((name) => nodes.slotOf(name)).filter((slot) => slot >= 0);
    return tryNodeLoss(this.#cluster, slots, (pod) => this.#decisions.classOf(pod), onPlace);
  }

  planMoves(limits: RebalanceLimits): RebalancePlan {
    const { nodes } = this.#cluster;
    nodes.order.settle();
    return planMoves(
      this.#cluster,
      this.#budgets,
      limits,
      (pod) => this.#decisions.classOf(pod),
      (pod) => this.#isMovable(pod),
    );
  }

  stats(): SessionStats {
    const { nodes, pods, topology } = this.#cluster;
    return {
      nodes: nodes.count,
      pods: pods.count,
      pending: this.#queue.length,
      parked: this.#unschedulablePods.size,
      classes: this.#classes.size,
      counters: topology.counters,
    };
  }

  /** Requeues the nominated pods that were waiting for this pod to leave its node. */
  #settle(pod: PodId): void {
    for (const nominee of this.#preemption.settle(pod)) this.#decisions.requeue(nominee);
  }

  /**
   * A pod is movable if an owner recreates it, it uses one of these profiles, is not pinned, and belongs to no gang.
   */
  #isMovable(pod: PodId): boolean {
    const { labels, specs } = this.#cluster.pods;
    const { schedulerName } = specs[pod] as SpecFacts;
    const isOwned = labels[pod]?.owner !== '';
    return (
      isOwned && this.#profiles.has(schedulerName) && this.#gangs.of(pod) === undefined && !this.#tracker.isPinned(pod)
    );
  }

  #profileOf({ schedulerName }: SpecFacts): Profile {
    return this.#profiles.get(schedulerName) ?? this.#fallback;
  }
}

function viewOf(pod: Pod | SchedulingView): SchedulingView {
  return 'placing' in pod ? pod : schedulingView(pod);
}
