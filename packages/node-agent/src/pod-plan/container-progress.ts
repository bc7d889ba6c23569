import { isMarkedComplete, type Pod } from '@berth/api';
import {
  type ExitedMember,
  isExitedMember,
  isRunningMember,
  type ObservedMember,
  type RunningMember,
} from '../pod-model/observed-container.ts';
import { currentMember, type PodSituation, type SpecifiedContainer } from '../pod-model/pod-situation.ts';
import { freshRun, type RunState } from '../pod-model/pod-worker-state-view.ts';
import { restartRecordOf } from '../pod-model/restart-record.ts';
import { canRestartInPlace, isRestartRequested } from './in-place-restart.ts';
import {
  hasSucceeded,
  isOfFormerSandbox,
  type PodRestarts,
  precedesRestart,
  restartDecision,
  restartPolicyOf,
} from './restart-decision.ts';
import { afterCrash, afterLostSandbox, dockerDelayMs, dockerDelaysMs } from './restart-delay.ts';

/** After an external stop, wait this long, because `docker restart` is about to start the container itself. */
const startedAgainWithinMs = 1000;

/** The lifecycle state of one container of the pod spec. */
export type ContainerProgress =
  | { readonly kind: 'absent' }
  /** It has completed in an earlier pod, or the engine has lost its completed run. */
  | { readonly kind: 'skipped' }
  | { readonly kind: 'created'; readonly member: ObservedMember }
  | {
      readonly kind: 'running';
      readonly member: RunningMember;
      readonly run: RunState;
      readonly started: boolean;
      /** It is to be restarted on request. */
      readonly isRequested: boolean;
    }
  /** It exited and will be restarted at `dueMs` (monotonic). */
  | {
      readonly kind: 'waiting';
      readonly member: ExitedMember;
      readonly dueMs: number;
      readonly delaySeconds: number;
      /** The backoff if the next attempt also exits early. */
      readonly backoffSeconds: number;
      readonly isPodRestart?: true;
      readonly isRequested?: true;
      /** Set if the same container is started again. The delay is that of its `RestartRecord`. */
      readonly inPlace?: { readonly delayMs: number };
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
    return {
      kind: 'running',
      member,
      run,
      started: hasStarted(container, run),
      isRequested: isRestartRequested(situation, pod, container),
    };
  }
  if (isExitedMember(member)) return endedProgress(situation, pod, container, member, restarts);
  if (member !== undefined && !member.removed) return { kind: 'created', member };
  const { name } = container.spec;
  const isComplete = isMarkedComplete(pod, name, situation.workerState.containers.get(name)?.attempt ?? 0);
  return { kind: isComplete && !isRestartRequested(situation, pod, container) ? 'skipped' : 'absent' };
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
  const isInPlace = canRestartInPlace(situation, pod, container, member);
  if (isRestartRequested(situation, pod, container)) {
    const atOnce = { dueMs: situation.nowMs, delaySeconds: 0, backoffSeconds: 0 };
    return { ...atOnce, kind: 'waiting', member, isRequested: true, ...(isInPlace && { inPlace: { delayMs: 0 } }) };
  }
  if (decision === 'nothing') return { kind: 'finished', member, succeeded: hasSucceeded(member) };
  return (isInPlace ? dockerBackoff : backoff)(situation, member);
}

export type WaitingProgress = Extract<ContainerProgress, { kind: 'waiting' }>;

/** As with Kubernetes' backoff, the first delay of a series is not reported as one. */
function dockerBackoff(situation: PodSituation, member: ExitedMember): WaitingProgress {
  const lastDelayMs = isOfFormerSandbox(situation, member) ? 0 : restartRecordOf(member).delayMs;
  const delayMs = dockerDelayMs(member.state, lastDelayMs);
  const endedAtMs = situation.workerState.runs.get(member.id)?.endedAtMs ?? situation.nowMs;
  const dueMs = endedAtMs + Math.max(delayMs, member.isStopped ? startedAgainWithinMs : 0);
  const delaySeconds = delayMs > dockerDelaysMs.first ? delayMs / 1000 : 0;
  return { kind: 'waiting', member, dueMs, delaySeconds, backoffSeconds: 0, inPlace: { delayMs } };
}

function backoff(situation: PodSituation, member: ExitedMember): WaitingProgress {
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
 * A request for a restart makes it unready, so that it leaves its services before it is stopped.
 */
export function isReady(pod: Pod, container: SpecifiedContainer, progress: ContainerProgress): boolean {
  if (progress.kind === 'skipped') return true;
  if (progress.kind === 'finished' && restartPolicyOf(pod, container.spec) === 'Always')
    return container.role === 'container';
  if (progress.kind !== 'running' || !progress.started || progress.isRequested) return false;
  return container.spec.readinessProbe === undefined || progress.run.readiness === true;
}
