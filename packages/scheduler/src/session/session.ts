import type { Node, Pod } from '@berth/api';
import type { Explanation } from '../explain/explanation.ts';
import type { Headroom } from '../plan/headroom.ts';
import type { NodeLoss } from '../plan/node-loss.ts';
import type { RebalanceLimits, RebalancePlan } from '../plan/rebalancing.ts';
import type { SchedulingView } from '../pod/scheduling-view.ts';
import type { DisruptionBudget } from '../preemption/disruption-budget.ts';
import type { Refusal } from '../ranking/diagnosis.ts';
import type { DecisionRecord } from '../record/decision-log.ts';
import type { VolumeClaim } from '../volume/claim-table.ts';
import type { NodeDriver } from '../volume/driver-table.ts';

/** Receives the decision for each pod, in queue order. */
export interface DecisionSink {
  /**
   * The pod is placed on the node, and counts as running there until the session is notified otherwise. `devices` is the
   * value of the annotation `berth.dev/devices`, for pods that request devices.
   */
  placed(uid: string, node: string, score: number, devices: string | undefined): void;
  /**
   * The pod is nominated for the node, and `victims` (uids, possibly none) must be evicted. It is scheduled again when
   * all the pods that it waits for are gone, or earlier if it fits elsewhere.
   */
  preempting(uid: string, node: string, victims: readonly string[]): void;
  /** The pod is currently unschedulable. It is retried automatically after a change that could help. */
  unschedulable(uid: string, rejection: Refusal): void;
}

export interface SessionStats {
  readonly nodes: number;
  readonly pods: number;
  /** Waiting for a decision. */
  readonly pending: number;
  /** The number of currently unschedulable pods. */
  readonly parked: number;
  readonly classes: number;
  readonly counters: number;
}

/**
 * The scheduler's state and logic. The caller passes it stored objects and asks it for decisions. It does no I/O and
 * has no clock, so the same calls in the same order give the same decisions on every machine.
 */
export interface Session {
  upsertNode(node: Node): void;
  removeNode(name: string): void;
  /** A pod in any state: pending, bound, being deleted, done. */
  upsertPod(pod: Pod | SchedulingView): void;
  removePod(uid: string): void;
  /** Labels that terms with a namespaceSelector read; undefined when the namespace is gone. The default weight is 1. */
  setNamespace(name: string, labels: Readonly<Record<string, string>> | undefined, weight?: number): void;
  /** All storage drivers of a node, which need not be known yet. */
  setNodeDrivers(nodeName: string, drivers: readonly NodeDriver[]): void;
  upsertClaim(claim: VolumeClaim): void;
  removeClaim(namespace: string, name: string): void;
  upsertBudget(budget: DisruptionBudget): void;
  removeBudget(namespace: string, name: string): void;
  /** Reports that a binding failed. The pod becomes pending again. */
  release(uid: string): void;
  /** Whether `schedule` would have something to decide. */
  readonly hasWork: boolean;
  /** Schedules up to `limit` pods and returns how many it processed. */
  schedule(limit: number, sink: DecisionSink): number;
  /**
   * Schedules all pending pods as one batch for each priority, which packs them more tightly than scheduling them one
   * at a time. Intended for pods that are submitted together. The order of arrival is ignored. Pods of several
   * namespaces are scheduled one at a time, by their shares.
   */
  scheduleBatch(sink: DecisionSink): number;
  /**
   * Re-evaluates unschedulable pods, and reports up to `limit` of those whose reasons have changed. It costs more than
   * scheduling, so call it every few seconds, not after every change.
   */
  review(limit: number, sink: Pick<DecisionSink, 'unschedulable'>): number;
  /**
   * Places a waiting pod on a node, to replay an earlier decision. Returns false if the pod is not waiting or the node
   * does not exist.
   */
  assume(uid: string, node: string): boolean;
  /** Sets the store revision that the objects passed so far correspond to. It is recorded with every decision. */
  setRevision(revision: number): void;
  /** The latest placements, oldest first. */
  decisions(fromSequence?: number): readonly DecisionRecord[];
  /** Evaluates every node for a pod, and suggests what would make it fit. Undefined for an unknown pod. */
  explain(uid: string): Explanation | undefined;
  /** How many more pods like this one fit now, all rules observed. */
  headroom(pod: Pod | SchedulingView, replicasMax: number): Headroom;
  /** What would become of the pods on these nodes if the nodes were lost together. */
  nodeLoss(names: readonly string[], onPlace?: (uid: string, nodeName: string) => void): NodeLoss;
  /** Which pods should run elsewhere; nothing is changed. */
  planMoves(limits: RebalanceLimits): RebalancePlan;
  stats(): SessionStats;
}
