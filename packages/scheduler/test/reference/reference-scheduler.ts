import type { Node, Pod } from '@berth/api';
import type { DisruptionBudget, Session } from '../../src/index.ts';
import type { ClusterEvent } from '../random-cluster.ts';
import { nameOf, type ReferenceCluster, uidOf } from './reference-cluster.ts';
import { rejectionReasons } from './reference-filters.ts';
import { cheapestCandidate, type PreemptionState, type ReferenceCandidate } from './reference-preemption.ts';
import { scoreOf } from './reference-scores.ts';
import { selects } from './reference-selectors.ts';
import { weightedShare } from './reference-shares.ts';

/**
 * The tie-breaking order in these tests, from the number in the name, so that reference and session agree without
 * sharing code.
 */
export function orderOf(name: string): number {
  return (Number(name.slice(1)) * 7 + 3) % 11;
}

/**
 * Replays a history beside a session and checks each decision: the node is the best that fits, a rejected pod fits on
 * no node and has the right reasons, the victims are the cheapest, and no pod waits although it fits.
 * No pod is placed before another one that fits and comes first by priority, share and age.
 */
export class ReferenceScheduler {
  readonly #nodes = new Map<string, Node>();
  readonly #pods = new Map<string, Pod>();
  readonly #arrivals = new Map<string, number>();
  readonly #namespaces: Record<string, Readonly<Record<string, string>>> = {};
  readonly #budgets = new Map<string, DisruptionBudget>();
  readonly #session: Session;
  /** Where the session placed pods that the store still shows as pending. */
  readonly #assumed = new Map<string, string>();
  /** The nominated nodes of pods that wait for victims. */
  readonly #nominated = new Map<string, string>();
  /** The nominated nodes from stored pod statuses, until the first decision. */
  readonly #storedNomination = new Map<string, string>();
  /** Victims, with the budgets that their eviction counts against. */
  readonly #doomed = new Map<string, readonly DisruptionBudget[]>();
  /** Disruptions used up since the budget was last written. */
  readonly #spent = new Map<DisruptionBudget, number>();
  readonly #weights = new Map<string, number>();
  /** The waiting pods that have fitted ever since the call of `schedule` began. */
  #fitting: readonly Pod[] = [];
  #clock = 0;

  constructor(session: Session) {
    this.#session = session;
  }

  applyEvent(event: ClusterEvent): void {
    switch (event.kind) {
      case 'node':
        this.#nodes.set(nameOf(event.node), event.node);
        this.#session.upsertNode(event.node);
        break;
      case 'node-gone':
        this.#removeNode(event.name);
        break;
      case 'pod':
        this.#putPod(event.pod);
        break;
      case 'pod-gone':
        this.#removePod(event.uid);
        break;
      case 'victims-gone':
        for (const uid of [...this.#doomed.keys()]) this.#removePod(uid);
        break;
      case 'pod-terminating':
        this.#change(event.uid, (pod) => ({
          ...pod,
          metadata: { ...pod.metadata, deletionTimestamp: '2026-01-01T00:02:00Z' },
        }));
        break;
      case 'pod-relabelled':
        this.#change(event.uid, (pod) => ({
          ...pod,
          metadata: { ...pod.metadata, labels: { ...pod.metadata.labels, app: event.app } },
        }));
        break;
      case 'namespace':
        this.#namespaces[event.name] = { team: event.team };
        this.#weights.set(event.name, event.weight);
        this.#session.setNamespace(event.name, { team: event.team }, event.weight);
        break;
      case 'budget':
        this.#putBudget(event.budget);
        break;
      case 'binding-failed':
        if (!this.#assumed.delete(event.uid)) break;
        this.#doomed.delete(event.uid);
        this.#session.release(event.uid);
        break;
      case 'questions':
        this.#ask();
        break;
      case 'schedule':
        this.#schedule(event.limit);
    }
  }

  /** What-if questions must leave no trace: whatever is decided afterwards is checked as ever. */
  #ask(): void {
    const [pod] = this.#pods.values();
    for (const uid of this.#pods.keys()) this.#session.explain(uid);
    this.#session.nodeLoss([...this.#nodes.keys()].slice(0, 2));
    this.#session.planMoves({ movesMax: 3, gainMin: 1 });
    if (pod !== undefined) this.#session.headroom(pod, 5);
  }

  #removeNode(name: string): void {
    this.#nodes.delete(name);
    for (const [uid, node] of this.#assumed) if (node === name) this.#leaveNode(uid);
    for (const [uid, node] of this.#nominated) if (node === name) this.#leaveNode(uid);
    for (const [uid, pod] of this.#pods) if (pod.spec.nodeName === name) this.#doomed.delete(uid);
    this.#session.removeNode(name);
  }

  #leaveNode(uid: string): void {
    this.#assumed.delete(uid);
    this.#nominated.delete(uid);
    this.#doomed.delete(uid);
  }

  #putPod(pod: Pod): void {
    const uid = uidOf(pod);
    if (this.#pods.has(uid)) this.#removePod(uid);
    this.#pods.set(uid, pod);
    this.#arrivals.set(uid, this.#clock++);
    if (pod.status?.nominatedNodeName !== undefined) this.#storedNomination.set(uid, pod.status.nominatedNodeName);
    this.#session.upsertPod(pod);
  }

  #removePod(uid: string): void {
    this.#pods.delete(uid);
    this.#leaveNode(uid);
    this.#storedNomination.delete(uid);
    this.#session.removePod(uid);
  }

  /** Budgets in these histories are written again when labels change, so that victims are counted against those they had. */
  #putBudget(budget: DisruptionBudget): void {
    const key = `${budget.metadata.namespace}/${budget.metadata.name}`;
    const before = this.#budgets.get(key);
    if (before !== undefined) this.#session.removeBudget(budget.metadata.namespace ?? '', budget.metadata.name ?? '');
    this.#budgets.set(key, budget);
    this.#spent.set(budget, 0);
    this.#session.upsertBudget(budget);
  }

  #change(uid: string, change: (pod: Pod) => Pod): void {
    const pod = this.#pods.get(uid);
    if (pod === undefined || this.#doomed.has(uid)) return;
    const next = change(pod);
    const isGoing = next.metadata.deletionTimestamp !== undefined && next.spec.nodeName === undefined;
    if (isGoing) {
      this.#removePod(uid);
      return;
    }
    this.#pods.set(uid, next);
    this.#session.upsertPod(next);
  }

  #schedule(limit: number): void {
    this.#fitting = this.#waitingThatFit([...this.#pods.values()]);
    const decided = this.#session.schedule(limit, {
      placed: (uid, node, score) => {
        this.#checkOrder(uid);
        this.#checkPlaced(uid, node, score);
      },
      preempting: (uid, node, victims) => {
        this.#checkOrder(uid);
        this.#checkPreempting(uid, node, victims);
      },
      unschedulable: (uid, { diagnosis }) => this.#checkRejected(uid, diagnosis.reasons),
    });
    if (decided < limit) this.#checkNoSchedulablePodWaits();
    this.#checkCounts();
  }

  #waitingThatFit(pods: readonly Pod[]): readonly Pod[] {
    const cluster = this.#view('');
    return pods.filter(
      (pod) =>
        !cluster.placed.some((other) => uidOf(other) === uidOf(pod)) &&
        pod.spec.nodeName === undefined &&
        cluster.nodes.some((node) => rejectionReasons(cluster, pod, node).length === 0),
    );
  }

  #checkOrder(uid: string): void {
    const cluster = this.#view('');
    const rankOf = (pod: Pod): readonly number[] => {
      const { creationTimestamp = '', namespace = '' } = pod.metadata;
      const share = weightedShare(cluster, namespace, this.#weights.get(namespace) ?? 1);
      return [-(pod.spec.priority ?? 0), share, Date.parse(creationTimestamp), this.#arrivals.get(uidOf(pod)) ?? 0];
    };
    const own = rankOf(this.#pods.get(uid) as Pod);
    this.#fitting = this.#waitingThatFit(this.#fitting);
    for (const other of this.#fitting) {
      const rank = rankOf(other);
      const difference = rank.map((value, at) => value - (own[at] as number)).find((each) => each !== 0) ?? 0;
      if (difference < 0) throw new Error(`${uid} with ${own} went before ${uidOf(other)} with ${rank}`);
    }
  }

  #checkPlaced(uid: string, node: string, score: number): void {
    const pod = this.#pods.get(uid) as Pod;
    const cluster = this.#view(uid);
    const nominatedNode = this.#nominated.get(uid) ?? this.#storedNomination.get(uid);
    this.#nominated.delete(uid);
    this.#storedNomination.delete(uid);
    this.#assumed.set(uid, node);
    const ranked = this.#rank(cluster, pod);
    const storedNomination = isPinned(pod) ? undefined : ranked.find(({ name }) => name === nominatedNode);
    const best = storedNomination ?? ranked[0];
    if (best !== undefined) {
      if (best.name === node && (best.score === score || isPinned(pod))) return;
      throw new Error(`${uid} went to ${node} with ${score}, expected ${best.name} of ${JSON.stringify(ranked)}`);
    }
    const preemption = this.#preemption(cluster, pod);
    if (
      preemption?.node !== node ||
      preemption.victims.length > 0 ||
      preemption.leaving.some((each) => !this.#nominated.has(each))
    )
      throw new Error(`${uid} went to ${node}, expected preemption ${JSON.stringify(preemption)}`);
    for (const displaced of preemption.leaving) this.#nominated.delete(displaced);
  }

  #checkPreempting(uid: string, node: string, victims: readonly string[]): void {
    const pod = this.#pods.get(uid) as Pod;
    const cluster = this.#view(uid);
    this.#storedNomination.delete(uid);
    this.#nominated.delete(uid);
    const fitting = this.#rank(cluster, pod);
    const preemption = this.#preemption(cluster, pod);
    if (
      fitting.length > 0 ||
      preemption?.node !== node ||
      JSON.stringify(preemption.victims) !== JSON.stringify([...victims].sort())
    )
      throw new Error(
        `${uid}: ${victims} to go from ${node}; wanted ${JSON.stringify(preemption)}, fits ${JSON.stringify(fitting)}`,
      );
    for (const displaced of preemption.leaving) this.#nominated.delete(displaced);
    for (const victim of victims) this.#markVictim(victim);
    this.#nominated.set(uid, node);
  }

  #markVictim(uid: string): void {
    const pod = this.#pods.get(uid) as Pod;
    const under = [...this.#budgets.values()].filter(
      ({ metadata, spec }) =>
        metadata.namespace === pod.metadata.namespace && selects(spec.selector, pod.metadata.labels ?? {}),
    );
    this.#doomed.set(uid, under);
    for (const budget of under) this.#spent.set(budget, (this.#spent.get(budget) ?? 0) + 1);
  }

  #checkRejected(uid: string, reasons: ReadonlyMap<string, number>): void {
    const pod = this.#pods.get(uid) as Pod;
    const cluster = this.#view(uid);
    this.#storedNomination.delete(uid);
    this.#nominated.delete(uid);
    const expected = new Map<string, number>();
    for (const node of cluster.nodes) {
      const against = rejectionReasons(cluster, pod, node);
      if (against.length === 0) throw new Error(`${uid} was rejected, but fits on ${nameOf(node)}`);
      for (const reason of against) expected.set(reason, (expected.get(reason) ?? 0) + 1);
    }
    const sorted = (counts: ReadonlyMap<string, number>) => JSON.stringify([...counts].sort());
    if (!isPinned(pod) && sorted(expected) !== sorted(reasons))
      throw new Error(`${uid}: reasons ${sorted(reasons)}, expected ${sorted(expected)}`);
    const preemption = this.#preemption(cluster, pod);
    if (preemption !== undefined)
      throw new Error(`${uid} was rejected, but could preempt: ${JSON.stringify(preemption)}`);
  }

  #checkNoSchedulablePodWaits(): void {
    for (const [uid, pod] of this.#pods) {
      if (pod.spec.nodeName !== undefined || this.#assumed.has(uid)) continue;
      const cluster = this.#view(this.#nominated.has(uid) ? '' : uid);
      for (const node of cluster.nodes)
        if (rejectionReasons(cluster, pod, node).length === 0)
          throw new Error(`${uid} waits, but fits on ${nameOf(node)}`);
      this.#checkNomination(uid, pod);
      const preemption = this.#nominated.has(uid) ? undefined : this.#preemption(cluster, pod);
      if (preemption !== undefined) throw new Error(`${uid} waits, but could preempt: ${JSON.stringify(preemption)}`);
    }
  }

  /** Once no pod is leaving the nominated node, a pod that fits there must not wait. */
  #checkNomination(uid: string, pod: Pod): void {
    const nominatedNode = this.#nominated.get(uid);
    const cluster = this.#view(uid);
    const node = cluster.nodes.find((each) => nameOf(each) === nominatedNode);
    if (node === undefined || rejectionReasons(cluster, pod, node).length > 0) return;
    const isLeaving = (other: Pod) => this.#doomed.has(uidOf(other)) || other.metadata.deletionTimestamp !== undefined;
    const here = cluster.placed.filter((other) => other.spec.nodeName === nominatedNode);
    if (!here.some(isLeaving)) throw new Error(`${uid} waits, but ${nominatedNode} is its nominated node and is free`);
  }

  #checkCounts(): void {
    const stats = this.#session.stats();
    if (stats.nodes !== this.#nodes.size || stats.pods !== this.#pods.size)
      throw new Error(`${JSON.stringify(stats)}, expected ${this.#nodes.size} nodes and ${this.#pods.size} pods`);
  }

  #rank(cluster: ReferenceCluster, pod: Pod): readonly { readonly name: string; readonly score: number }[] {
    return cluster.nodes
      .filter((each) => rejectionReasons(cluster, pod, each).length === 0)
      .map((each) => ({ name: nameOf(each), score: scoreOf(cluster, pod, each) }))
      .sort((left, right) => right.score - left.score || orderOf(left.name) - orderOf(right.name));
  }

  #preemption(cluster: ReferenceCluster, pod: Pod): ReferenceCandidate | undefined {
    const state: PreemptionState = {
      isGoing: (uid) => this.#doomed.has(uid) || this.#pods.get(uid)?.metadata.deletionTimestamp !== undefined,
      isNominated: (uid) => this.#nominated.has(uid),
      allowed: (budget) => (budget.status?.disruptionsAllowed ?? 0) - (this.#spent.get(budget) ?? 0),
      budgets: [...this.#budgets.values()],
      arrivalOf: (uid) => this.#arrivals.get(uid) ?? 0,
    };
    return cheapestCandidate(cluster, pod, state, orderOf);
  }

  /** The cluster with every pod where it is or will be, without the one in question. */
  #view(except: string): ReferenceCluster {
    const placed: Pod[] = [];
    for (const [uid, pod] of this.#pods) {
      const nodeName = pod.spec.nodeName ?? this.#assumed.get(uid) ?? this.#nominated.get(uid);
      if (uid !== except && nodeName !== undefined && this.#nodes.has(nodeName))
        placed.push({ ...pod, spec: { ...pod.spec, nodeName } });
    }
    return { nodes: [...this.#nodes.values()], placed, namespaces: this.#namespaces };
  }
}

/** For pinned pods, the session reports fewer reasons for the other nodes. */
function isPinned(pod: Pod): boolean {
  const terms =
    pod.spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [];
  const names = new Set(terms.map(({ matchFields }) => matchFields?.[0]?.values?.[0]));
  return names.size === 1 && !names.has(undefined);
}
