import type { Node } from '@berth/api';
import type { DisruptionBudget, NodeDriver, SchedulingView, Strategy, VolumeClaim } from '@berth/scheduler';

/** A change for the scheduler. It is plain data, because it is sent to another thread. */
export type ClusterChange =
  | { readonly kind: 'node'; readonly node: Node }
  | { readonly kind: 'node-gone'; readonly name: string }
  | { readonly kind: 'pod'; readonly pod: SchedulingView }
  | { readonly kind: 'pod-gone'; readonly uid: string }
  | {
      readonly kind: 'namespace';
      readonly name: string;
      readonly labels: Readonly<Record<string, string>>;
      readonly weight: number;
    }
  | { readonly kind: 'namespace-gone'; readonly name: string }
  | { readonly kind: 'budget'; readonly budget: DisruptionBudget }
  | { readonly kind: 'budget-gone'; readonly namespace: string; readonly name: string }
  | { readonly kind: 'drivers'; readonly nodeName: string; readonly drivers: readonly NodeDriver[] }
  | { readonly kind: 'claim'; readonly claim: VolumeClaim }
  | { readonly kind: 'claim-gone'; readonly namespace: string; readonly name: string }
  /** The binding of a placed pod failed. */
  | { readonly kind: 'released'; readonly uid: string };

/** One scheduler step: apply the changes, schedule pods, then re-evaluate unschedulable pods. */
export interface StepRequest {
  readonly changes: readonly ClusterChange[];
  /** The maximum number of pods to schedule. */
  readonly decisions: number;
  /** The maximum number of unschedulable pods to report new reasons for. */
  readonly reviews: number;
}

export interface Placement {
  readonly uid: string;
  readonly node: string;
  /** For pods that request devices: the value of `devicesAnnotation`. */
  readonly devices?: string;
}

export interface Unschedulable {
  readonly uid: string;
  /** The message for the event and the condition. */
  readonly message: string;
}

/** A pod is nominated for a node where other pods must be evicted first. */
export interface Preempting {
  readonly uid: string;
  readonly node: string;
  /** Uids. */
  readonly victims: readonly string[];
}

export interface StepResult {
  readonly placed: readonly Placement[];
  readonly preempting: readonly Preempting[];
  readonly rejected: readonly Unschedulable[];
  /** Errors for invalid objects that were skipped. */
  readonly errors: readonly string[];
  /** Whether there is more to decide. */
  readonly hasWork: boolean;
  /** The numbers of pending and of unschedulable pods. */
  readonly pending: number;
  readonly parked: number;
  /** Milliseconds spent deciding. */
  readonly decisionMs: number;
}

/** A scheduler name, and its strategy for choosing among equally suitable nodes. */
export interface SchedulerConfig {
  readonly schedulerName: string;
  readonly strategy: Strategy;
}

/** The default schedulers. */
export const standardSchedulers: readonly SchedulerConfig[] = [
  { schedulerName: 'default-scheduler', strategy: 'pack' },
];

/** Runs the scheduler's session, in a worker thread or in the calling thread. */
export interface PlacementEngine extends AsyncDisposable {
  /** One call at a time; rejects when the session is lost. */
  step(request: StepRequest): Promise<StepResult>;
}
