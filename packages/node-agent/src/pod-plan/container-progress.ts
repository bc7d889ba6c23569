import type { Pod } from '@berth/api';
import {
  type ExitedMember,
  isExitedMember,
  isRunningMember,
  type ObservedMember,
  type RunningMember,
} from '../pod-model/observed-container.ts';
import { currentMember, type PodSituation, type SpecifiedContainer } from '../pod-model/pod-situation.ts';
import { freshRun, type RunState } from '../pod-model/pod-worker-state-view.ts';
import {
  hasSucceeded,
  isOfFormerSandbox,
  type PodRestarts,
  precedesRestart,
  restartDecision,
  restartPolicyOf,
} from './restart-decision.ts';
import { afterCrash, afterLostSandbox } from './restart-delay.ts';

/** After an external stop, wait this long, because `docker restart` is about to start the container itself. */
const startedAgainWithinMs = 1000;

/** The lifecycle state of one container of the pod spec. */
export type ContainerProgress =
  | { readonly kind: 'absent' }
  | { readonly kind: 'created'; readonly member: ObservedMember }
  | { readonly kind: 'running'; readonly member: RunningMember; readonly run: RunState; readonly started: boolean }
  /** It exited and will be restarted at `dueMs` (monotonic). */
  | {
      readonly kind: 'waiting';
      readonly member: ExitedMember;
      readonly dueMs: number;
      readonly delaySeconds: number;
      /** The backoff if the next attempt also exits early. */
      readonly backoffSeconds: number;
      readonly isPodRestart?: true;
    }
  /** It exited and will not be restarted. */
  | { readonly kind: 'finished'; readonly member: ExitedMember; readonly succeeded: boolean };

export function containerProgress(
  situation: PodSituation,
  pod: Pod,
  container: SpecifiedContainer,
  restarts: PodRestarts,
): ContainerProgress {
  const member = currentMember(situation, container.spec.name);
  // An init container's work is lost with its sandbox, even if the sandbox was removed externally.
  if (container.role === 'init' && isOfFormerSandbox(situation, member)) return { kind: 'absent' };
  if (isRunningMember(member)) {
    const run = situation.workerState.runs.get(member.id) ?? freshRun;
    return { kind: 'running', member, run, started: hasStarted(container, run) };
  }
  if (isExitedMember(member)) return endedProgress(situation, pod, container, member, restarts);
  if (member === undefined || member.removed) return { kind: 'absent' };
  return { kind: 'created', member };
}

function endedProgress(
  situation: PodSituation,
  pod: Pod,
  container: SpecifiedContainer,
  member: ExitedMember,
  restarts: PodRestarts,
): ContainerProgress {
  const decision = restartDecision(situation, pod, container, member);
  if (precedesRestart(member, restarts)) {
    // All containers wait for the backoff of the one that restarts the pod. Being killed for it is not a crash.
    const { backoffSeconds } = decision === 'pod' ? backoff(situation, member) : member.identity;
    const wait = restarts.cause ? backoff(situation, restarts.cause) : { dueMs: situation.nowMs, delaySeconds: 0 };
    return { ...wait, kind: 'waiting', member, backoffSeconds, isPodRestart: true };
  }
  return decision === 'nothing'
    ? { kind: 'finished', member, succeeded: hasSucceeded(member) }
    : backoff(situation, member);
}

function backoff(situation: PodSituation, member: ExitedMember): Extract<ContainerProgress, { kind: 'waiting' }> {
  const hasLostSandbox = isOfFormerSandbox(situation, member);
  const { backoffSeconds } = member.identity;
  const endedAtMs = situation.workerState.runs.get(member.id)?.endedAtMs ?? situation.nowMs;
  // An external removal is not a crash, so the backoff does not grow.
  if (member.removed) return { kind: 'waiting', member, delaySeconds: 0, backoffSeconds, dueMs: endedAtMs };
  const delay = (hasLostSandbox ? afterLostSandbox : afterCrash)({ ...member.state, backoffSeconds });
  const dueMs = endedAtMs + Math.max(delay.delaySeconds * 1000, member.isStopped ? startedAgainWithinMs : 0);
  return { kind: 'waiting', member, ...delay, dueMs };
}

/** True once the postStart hook has finished and the startup probe, if any, has succeeded. */
function hasStarted({ spec }: SpecifiedContainer, run: RunState): boolean {
  const hookEnded = spec.lifecycle?.postStart === undefined || run.postStart === 'done';
  return hookEnded && (spec.startupProbe === undefined || run.startup === true);
}

/**
 * True if the container has started and passes its readiness probe, if any, or is done on success and has succeeded.
 */
export function isReady(pod: Pod, container: SpecifiedContainer, progress: ContainerProgress): boolean {
  if (progress.kind === 'finished' && restartPolicyOf(pod, container.spec) === 'Always')
    return container.role === 'container' && progress.succeeded;
  if (progress.kind !== 'running' || !progress.started) return false;
  return container.spec.readinessProbe === undefined || progress.run.readiness === true;
}
