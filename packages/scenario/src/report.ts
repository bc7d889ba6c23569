import type { StepEffect } from './driver.ts';
import type { OutageSummary } from './outage.ts';
import type { Check, Severity } from './scenario.ts';

/** A workload or a pod without a controller, such as `deployment/shop/web`. */
export interface WorkloadResult extends OutageSummary {
  readonly id: string;
  readonly namespace: string;
  readonly name: string;
  /** Numbers of ready pods. */
  readonly readyAtStart: number;
  readonly lowest: number;
  readonly readyAtEnd: number;
  readonly desired: number;
  /** For a Deployment with canary steps: the most pods at one time, which can exceed `maxSurge`. */
  readonly peak?: number;
  /** In a plan: it has the same figures without the steps. */
  readonly isUnrelated?: true;
  /** In a plan: its figures mean nothing, because its pods need objects that the user may not list. */
  readonly isUnjudged?: true;
  /** Why pods are missing at the end. Pods that cannot be scheduled are in `pending`. */
  readonly causes: readonly string[];
  /** The pods that cannot be scheduled at the end, by the scheduler's message. */
  readonly pending: readonly { readonly count: number; readonly message: string }[];
}

/** A Service without a ready endpoint, or a disruption budget that is not met. */
export interface OutageResult extends OutageSummary {
  readonly namespace: string;
  readonly name: string;
}

export interface PodCounts {
  readonly created: number;
  readonly deleted: number;
  /** At the end: pods that cannot be scheduled, and scheduled pods on reachable nodes that are not ready. */
  readonly pending: number;
  readonly waiting: number;
}

/** What was measured. It lists only what changed or was unhealthy. */
export interface Measurements {
  readonly workloads: readonly WorkloadResult[];
  readonly services: readonly OutageResult[];
  readonly budgets: readonly OutageResult[];
  readonly quorum: OutageSummary;
  readonly pods: PodCounts;
}

export interface Finding {
  /** In a plan: names the problem, and is the same in each plan that has it. */
  readonly id?: string;
  readonly check: Check['kind'] | 'write' | 'aborted' | 'simulated';
  /** `existing`: the problem also occurs without the scenario's steps. It does not affect the grade. */
  readonly severity: Severity | 'existing';
  readonly subject: string;
  readonly message: string;
  /** The ID of a Service, if a comparison has found the problem because that Service has no ready endpoint. */
  readonly emptyService?: string;
  /** What would prevent it. */
  readonly advice?: string;
  /** The number of pods that are missing at the end; 1 for any other problem that lasts, 0 for one that has passed. */
  readonly lasting: number;
  /** In a plan that loses each zone after changes: whether the loss causes it without the changes too. */
  readonly alsoWithoutChanges?: boolean;
}

export interface CheckResult extends Check {
  readonly holds: boolean;
  /** The longest outage. Absent if one lasts until the end. */
  readonly measuredMs?: number;
}

/** A: all checks hold. B: warnings. C: recovered, but a check failed. F: not recovered, or aborted. */
export type Grade = 'A' | 'B' | 'C' | 'F';

export interface Report extends Measurements {
  readonly effects: readonly (StepEffect & { readonly atMs: number })[];
  readonly checks: readonly CheckResult[];
  readonly findings: readonly Finding[];
  readonly grade: Grade;
  /** False if figures were still changing at the time limit. */
  readonly isSettled: boolean;
  readonly durationMs: number;
}

/** `0.4s`, `48s`, `2m5s`. */
export function durationText(durationMs: number): string {
  if (durationMs < 9_950) return `${Number((durationMs / 1_000).toFixed(1))}s`;
  const seconds = Math.round(durationMs / 1_000);
  return seconds < 120 ? `${seconds}s` : `${Math.floor(seconds / 60)}m${seconds % 60 === 0 ? '' : `${seconds % 60}s`}`;
}

/** `1 pod`, `1,200 pods`. */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en-US')} ${noun}${count === 1 ? '' : 's'}`;
}
