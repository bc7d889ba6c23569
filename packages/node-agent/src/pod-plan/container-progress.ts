import { isDoneOnSuccess, type Pod } from '@berth/api';
import {
  type ExitedMember,
  isExitedMember,
  isRunningMember,
  type ObservedMember,
  type RunningMember,
} from '../pod-model/observed-container.ts';
import { currentMember, type PodSituation, type SpecifiedContainer } from '../pod-model/pod-situation.ts';
import { freshRun, type RunState } from '../pod-model/pod-worker-state-view.ts';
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
    }
  /** It exited and will not be restarted. */
  | { readonly kind: 'finished'; readonly member: ExitedMember; readonly succeeded: boolean };

export function containerProgress(situation: PodSituation, pod: Pod, container: SpecifiedContainer): ContainerProgress {
  const member = currentMember(situation, container.spec.name);
  if (container.role === 'init' && isOfFormerSandbox(situation, member)) return { kind: 'absent' };
  if (isRunningMember(member)) {
    const run = situation.workerState.runs.get(member.id) ?? freshRun;
    return { kind: 'running', member, run, started: hasStarted(container, run) };
  }
  if (isExitedMember(member)) return endedProgress(situation, pod, container, member);
  if (member === undefined || member.removed) return { kind: 'absent' };
  return { kind: 'created', member };
}

/** An init container's work is lost with its sandbox, even if the sandbox was removed externally. */
function isOfFormerSandbox({ sandboxes }: PodSituation, member: ObservedMember | undefined): boolean {
  const [newest] = sandboxes;
  return isExitedMember(member) && newest !== undefined && member.identity.sandboxId !== newest.id;
}

function endedProgress(
  situation: PodSituation,
  pod: Pod,
  container: SpecifiedContainer,
  member: ExitedMember,
): ContainerProgress {
  const { exitCode, startError } = member.state;
  const succeeded = exitCode === 0 && startError === '';
  const hasLostSandbox = isOfFormerSandbox(situation, member);
  const isDone = succeeded && !member.isStopped && !hasLostSandbox;
  if (!runsAgain(pod, container, { isDone, succeeded })) return { kind: 'finished', member, succeeded };
  const { backoffSeconds } = member.identity;
  const endedAtMs = situation.workerState.runs.get(member.id)?.endedAtMs ?? situation.nowMs;
  // An external removal is not a crash, so the backoff does not grow.
  if (member.removed) return { kind: 'waiting', member, delaySeconds: 0, backoffSeconds, dueMs: endedAtMs };
  const delay = (hasLostSandbox ? afterLostSandbox : afterCrash)({ ...member.state, backoffSeconds });
  const dueMs = endedAtMs + Math.max(delay.delaySeconds * 1000, member.isStopped ? startedAgainWithinMs : 0);
  return { kind: 'waiting', member, ...delay, dueMs };
}

/**
 * Applies the restart policy. Even under `Always`, an init container is done once it succeeds. So is a container marked
 * as done on success, unless it was stopped externally or by an engine shutdown, because servers also exit with 0 then.
 */
function runsAgain(
  pod: Pod,
  { role, sidecar, spec }: SpecifiedContainer,
  { isDone, succeeded }: { readonly isDone: boolean; readonly succeeded: boolean },
): boolean {
  if (sidecar) return true;
  if (role === 'debug') return false;
  if (alwaysRestarts(pod) && role === 'container') return !(isDone && isDoneOnSuccess(pod, spec.name));
  return pod.spec.restartPolicy !== 'Never' && !succeeded;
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
  if (progress.kind === 'finished' && alwaysRestarts(pod)) return container.role === 'container' && progress.succeeded;
  if (progress.kind !== 'running' || !progress.started) return false;
  return container.spec.readinessProbe === undefined || progress.run.readiness === true;
}

/** With `restartPolicy: Always`, the pod keeps running even when its containers are done. */
export function alwaysRestarts({ spec }: Pod): boolean {
  return (spec.restartPolicy ?? 'Always') === 'Always';
}
