import type { Access } from '@berth/api';
import type { PlanRequest, PlanResult } from '@berth/scenario';
import type { ForkSource } from '../state/fork-source.ts';

export interface PlanLimits {
  /** The size of the JavaScript heap. */
  readonly memoryMib: number;
  /** For the whole plan, or with `isPerRun` for each run of it. */
  readonly cpuMs: number;
  readonly isPerRun: boolean;
  /** The simulated time that a cluster gets to settle. */
  readonly settleLimitMs: number;
}

export type ToWorker =
  | { readonly kind: 'plan'; readonly source: ForkSource; readonly request: PlanRequest; readonly limits: PlanLimits }
  | { readonly kind: 'decision'; readonly isAllowed: boolean };

export type FromWorker =
  | { readonly kind: 'run'; readonly done: number; readonly total: number }
  /** The worker waits for the decision. */
  | { readonly kind: 'access'; readonly access: Access }
  | { readonly kind: 'result'; readonly result: PlanResult }
  /** `isExpected`: the request or a limit is the cause, not a defect. */
  | { readonly kind: 'error'; readonly message: string; readonly isExpected: boolean };
