import type { Pod } from '@berth/api';
import { messageOf } from '../../engine/engine-error.ts';
import { type PodEvent, type PodPorts, PodStepError } from '../../pod-model/pod-ports.ts';
import type { SpecifiedContainer } from '../../pod-model/pod-situation.ts';
import type { Failure } from '../../pod-model/pod-worker-state-view.ts';
import type { DatabaseGuard } from '../database-guard.ts';
import type { PodWorkerState } from '../pod-worker-state.ts';

/** The context of the steps of one pod worker. */
export interface StepContext {
  readonly uid: string;
  /** The last known pod. Undefined only for leftovers of a pod that this process never saw. */
  readonly pod: Pod | undefined;
  readonly workerState: PodWorkerState;
  readonly ports: PodPorts;
  readonly guard: DatabaseGuard;
  /** Aborted when the pod will start no more containers. */
  readonly ending: AbortSignal;
}

export function knownPod({ pod, uid }: StepContext): Pod {
  if (pod === undefined) throw new Error(`the spec of pod ${uid} is not known`);
  return pod;
}

export function failureOf({ ports }: StepContext, error: unknown, reason: string): Omit<Failure, 'count'> {
  return {
    reason: error instanceof PodStepError ? error.reason : reason,
    message: messageOf(error),
    atMs: ports.world.clock.monotonicMs(),
  };
}

type EventText = Pick<PodEvent, 'type' | 'reason' | 'message'>;

export function emitPodEvent(context: StepContext, event: EventText): void {
  if (context.pod !== undefined) context.ports.events.emit(context.pod, { ...event, container: '', role: 'container' });
}

export function emitContainerEvent(context: StepContext, { spec, role }: SpecifiedContainer, event: EventText): void {
  if (context.pod !== undefined) context.ports.events.emit(context.pod, { ...event, container: spec.name, role });
}
