import {
  type ApiObject,
  type Deployment,
  isFinalPhase,
  type Pod,
  podClaims,
  rolloutStateOf,
  type StatefulSet,
  type Stored,
} from '@berth/api';
import { canarySteps, waitsInCanaryStep } from '@berth/api/rollout';
import { Outage } from './outage.ts';
import type { WorkloadResult } from './report.ts';

/** `gone`: finished or terminating. `lost`: on a node that is powered off or unreachable. */
export type PodState = 'ready' | 'waiting' | 'unschedulable' | 'lost' | 'gone';

export function podStateOf(pod: Stored<Pod>, isNodeOff: boolean): PodState {
  if (isFinalPhase(pod.status?.phase)) return 'gone';
  if (isNodeOff || conditionOf(pod, 'berth.dev/Disconnected')?.status === 'True') return 'lost';
  if (pod.metadata.deletionTimestamp !== undefined) return 'gone';
  if (conditionOf(pod, 'Ready')?.status === 'True') return 'ready';
  return conditionOf(pod, 'PodScheduled')?.reason === 'Unschedulable' ? 'unschedulable' : 'waiting';
}

function conditionOf({ status }: Pod, wanted: string) {
  return status?.conditions?.find(({ type }) => type === wanted);
}

export interface TrackedPod {
  readonly pod: Stored<Pod>;
  readonly state: PodState;
}

/** The pods of one workload, and the history of their readiness. */
export class WorkloadState {
  readonly id: string;
  readonly pods: Map<string, TrackedPod> = new Map();
  readonly counts: Record<PodState, number> = { ready: 0, waiting: 0, unschedulable: 0, lost: 0, gone: 0 };
  readonly outage: Outage = new Outage();
  /** The workload object. Undefined for a pod without a controller, for a Job, and after deletion. */
  object: Stored<ApiObject> | undefined;
  /** For a pod without a controller: whether it should be running. */
  isExpected = false;
  #readyAtStart = 0;
  #lowest = 0;
  #peak = 0;
  #figures = '';
  #isChanged = false;

  constructor(id: string) {
    this.id = id;
  }

  get desired(): number {
    const { counts, object } = this;
    if (object === undefined) return Number(this.isExpected);
    if (object.metadata.deletionTimestamp !== undefined) return 0;
    // The pods of a DaemonSet are not replaced when their node is lost.
    if (object.kind === 'DaemonSet') return counts.ready + counts.waiting + counts.unschedulable;
    return (object as Stored<Deployment>).spec.replicas ?? 1;
  }

  setPod(uid: string, next: TrackedPod | undefined): void {
    const before = this.pods.get(uid);
    if (before !== undefined) this.counts[before.state]--;
    if (next === undefined) return void this.pods.delete(uid);
    this.counts[next.state]++;
    this.pods.set(uid, next);
  }

  /** Makes the present state the start of the measurement. */
  begin(): void {
    this.#readyAtStart = this.counts.ready;
    this.#lowest = this.counts.ready;
    this.update(0);
    this.#isChanged = false;
  }

  /** Returns whether a figure has changed. */
  update(nowMs: number): boolean {
    const { ready, unschedulable } = this.counts;
    const { desired } = this;
    this.#lowest = Math.min(this.#lowest, ready);
    this.#peak = Math.max(this.#peak, ready + this.counts.waiting + unschedulable);
    const isDown = ready < desired || unschedulable > 0 || !this.#isRolledOut();
    this.outage.set(isDown, nowMs);
    const figures = `${ready * Number(this.#hasReplicas)} ${desired} ${unschedulable} ${isDown}`;
    if (figures === this.#figures) return false;
    this.#figures = figures;
    this.#isChanged = true;
    return true;
  }

  /** Undefined if there is nothing to report. */
  result(nowMs: number, hints: readonly string[]): WorkloadResult | undefined {
    const { isOpen } = this.outage;
    if (!isOpen && !(this.#isChanged && this.#hasReplicas)) return undefined;
    const [, namespace = '', name = ''] = this.id.split('/');
    const pods = [...this.pods.values()];
    const messages = pods.flatMap(({ pod, state }) =>
      state === 'unschedulable' ? [conditionOf(pod, 'PodScheduled')?.message ?? ''] : [],
    );
    const pending = [...Map.groupBy(messages, (message) => message)].map(([message, { length }]) => ({
      count: length,
      message,
    }));
    return {
      id: this.id,
      namespace,
      name,
      readyAtStart: this.#readyAtStart,
      lowest: this.#lowest,
      readyAtEnd: this.counts.ready,
      desired: this.desired,
      ...(canarySteps(this.object?.metadata ?? {}).length > 0 && { peak: this.#peak }),
      ...this.outage.summary(nowMs),
      causes: isOpen ? this.#causes(hints) : [],
      pending,
    };
  }

  /** The pods of Jobs come and go without being a change. */
  get #hasReplicas(): boolean {
    return !this.id.startsWith('job/');
  }

  #causes(hints: readonly string[]): readonly string[] {
    const { counts, id, pods } = this;
    const isReplaced = counts.ready + counts.waiting + counts.unschedulable >= this.desired;
    const ofPods = [...pods.values()].flatMap(({ pod, state }) => {
      if (state === 'waiting') return [waitingCause(pod)];
      return state === 'lost' && !isReplaced ? [lostCause(pod)] : [];
    });
    const bare = id.startsWith('pod/') && counts.waiting === 0 ? ['no controller replaces it'] : [];
    const causes = [...new Set([...hints, ...ofPods, ...bare])].slice(0, 3);
    return causes.length === 0 && counts.unschedulable === 0 && !this.#isRolledOut()
      ? [rollbackCause(this.object) ?? 'its rollout is not complete']
      : causes;
  }

  #isRolledOut(): boolean {
    const { desired, object } = this;
    if (object === undefined || desired === 0) return true;
    if (!['Deployment', 'StatefulSet', 'DaemonSet'].includes(object.kind)) return true;
    // Readiness is measured from the pods, so only the templates count here.
    const { all, phase, updated } = rolloutStateOf(object.kind, object as Stored<Deployment>);
    if (phase === 'pending') return false;
    if (object.kind === 'Deployment') {
      const deployment = object as Stored<Deployment>;
      if (waitsInCanaryStep(deployment) || deployment.spec.paused === true) return true;
      return updated >= desired && all - this.counts.lost <= updated;
    }
    const { updateStrategy } = (object as Stored<StatefulSet>).spec;
    return updateStrategy?.type === 'OnDelete' || updated >= desired - (updateStrategy?.rollingUpdate?.partition ?? 0);
  }
}

function rollbackCause(workload: ApiObject | undefined): string | undefined {
  const state = workload && rolloutStateOf(workload.kind ?? '', workload as Deployment);
  return state?.phase === 'rolledBack' ? `it is rolled back: ${state.cause?.message}` : undefined;
}

function waitingCause(pod: Stored<Pod>): string {
  const { containerStatuses = [], initContainerStatuses = [] } = pod.status ?? {};
  const waiting = [...initContainerStatuses, ...containerStatuses].find(({ state }) => state?.waiting?.message)?.state;
  const unmet = pod.status?.conditions?.find(({ message, status }) => status === 'False' && message !== undefined);
  return waiting?.waiting?.message ?? unmet?.message ?? 'its pods have not started';
}

function lostCause(pod: Stored<Pod>): string {
  const [claim] = podClaims(pod);
  const place = `${pod.metadata.name} is on the lost node ${pod.spec.nodeName}`;
  return claim === undefined ? place : `${place} with its volume ${claim.name}`;
}
