import type { LifecycleHandler, StopCause } from '@berth/api';
import type { ContainerLimits } from '../engine/container-spec.ts';
import type { SpecifiedContainer } from '../pod-model/pod-situation.ts';
import type { RestartRecord } from '../pod-model/restart-record.ts';

/** A step that the planner wants executed now. */
export type PodAction =
  /** Volumes, hosts file, resolver settings. */
  | { readonly kind: 'prepare-files' }
  | { readonly kind: 'ensure-image'; readonly container: SpecifiedContainer; readonly attempt: number }
  | { readonly kind: 'create-sandbox'; readonly attempt: number }
  | { readonly kind: 'start-sandbox'; readonly containerId: string }
  | { readonly kind: 'attach-network'; readonly containerId: string }
  | {
      readonly kind: 'create-container';
      readonly container: SpecifiedContainer;
      readonly attempt: number;
      readonly sandboxId: string;
      readonly backoffSeconds: number;
      readonly podRestarts: number;
    }
  | { readonly kind: 'start-container'; readonly containerId: string; readonly container: SpecifiedContainer }
  /** Starts an exited container again. */
  | ({
      readonly kind: 'restart-container';
      readonly containerId: string;
      readonly container: SpecifiedContainer;
    } & Pick<RestartRecord, 'count' | 'delayMs'>)
  | { readonly kind: 'limit-pod'; readonly containerId: string; readonly limits: ContainerLimits }
  | {
      readonly kind: 'resize-container';
      readonly containerId: string;
      readonly container: SpecifiedContainer;
      readonly limits: ContainerLimits;
    }
  | { readonly kind: 'run-post-start'; readonly containerId: string; readonly container: SpecifiedContainer }
  | {
      readonly kind: 'begin-stop';
      readonly containerId: string;
      readonly name: string;
      readonly graceMs: number;
      /** The message of the `Killing` event. */
      readonly reason: string;
      readonly cause?: StopCause;
      readonly preStop: LifecycleHandler | undefined;
    }
  | { readonly kind: 'signal'; readonly containerId: string; readonly signal: string; readonly final: boolean }
  | {
      readonly kind: 'collect-termination';
      readonly containerId: string;
      readonly container: SpecifiedContainer;
      readonly attempt: number;
    }
  | { readonly kind: 'remove'; readonly containerId: string }
  /** Unmounts the volumes of a finished pod, so that other nodes can use them. */
  | { readonly kind: 'unmount' }
  /** Removes the pod's remaining files and mounts. This is the last step. */
  | { readonly kind: 'release' };

/** Two actions with the same key never run at once. */
export function actionKey(action: PodAction): string {
  switch (action.kind) {
    case 'prepare-files':
    case 'create-sandbox':
    case 'unmount':
    case 'release':
      return action.kind;
    case 'ensure-image':
    case 'create-container':
      return `${action.kind}/${action.container.spec.name}`;
    case 'start-sandbox':
    case 'attach-network':
    case 'start-container':
    case 'restart-container':
    case 'limit-pod':
    case 'resize-container':
    case 'run-post-start':
    case 'begin-stop':
    case 'signal':
    case 'collect-termination':
    case 'remove':
      return `${action.kind}/${action.containerId}`;
  }
}

export interface PodPlan {
  readonly actions: readonly PodAction[];
  /** When to plan again even without an event, on the clock of `PodSituation.nowMs`. */
  readonly wakeAtMs: number | undefined;
}

/** A builder for a `PodPlan`. */
export class PlanDraft {
  readonly #actions: PodAction[] = [];
  #wakeAtMs: number | undefined;

  add(action: PodAction): void {
    this.#actions.push(action);
  }

  /** The earliest requested time wins. */
  wakeAt(ms: number): void {
    this.#wakeAtMs = Math.min(ms, this.#wakeAtMs ?? ms);
  }

  /** Omits actions that are already in progress. */
  finish(busy: ReadonlySet<string>): PodPlan {
    return { actions: this.#actions.filter((action) => !busy.has(actionKey(action))), wakeAtMs: this.#wakeAtMs };
  }
}
