import { isDoneOnSuccess, type Pod } from '@berth/api';
import {
  type ExitedMember,
  isExitedMember,
  isRunningMember,
  type ObservedMember,
  type RunningMember,
} from './observed-container.ts';
import { freshRun, type RunMemory } from './pod-memory.ts';
import { currentMember, type PodSituation, type SpecifiedContainer } from './pod-situation.ts';
import { afterCrash, afterLostSandbox } from './restart-delay.ts';

/** Who restarts a container by hand starts it again at once: so long we keep out of the way. */
const startedAgainWithinMs = 1000;

/** How far a container of the specification has come. */
export type ContainerProgress =
  | { readonly kind: 'absent' }
  | { readonly kind: 'created'; readonly member: ObservedMember }
  | { readonly kind: 'running'; readonly member: RunningMember; readonly run: RunMemory; readonly started: boolean }
  /** It ended and will run again at `dueMs` (monotonic). */
  | {
      readonly kind: 'waiting';
      readonly member: ExitedMember;
      readonly dueMs: number;
      readonly delaySeconds: number;
      /** To wait when the next attempt ends early as well. */
      readonly backoffSeconds: number;
    }
  /** It ended for good. */
  | { readonly kind: 'finished'; readonly member: ExitedMember; readonly succeeded: boolean };

export function containerProgress(situation: PodSituation, pod: Pod, container: SpecifiedContainer): ContainerProgress {
  const member = currentMember(situation, container.spec.name);
  if (container.role === 'init' && isOfFormerSandbox(situation, member)) return { kind: 'absent' };
  if (isRunningMember(member)) {
    const run = situation.memory.runs.get(member.id) ?? freshRun;
    return { kind: 'running', member, run, started: hasStarted(container, run) };
  }
  if (isExitedMember(member)) return endedProgress(situation, pod, container, member);
  if (member === undefined || member.removed) return { kind: 'absent' };
  return { kind: 'created', member };
}

/** What an init container has done for a sandbox is gone with that, also when somebody has removed its record before we could. */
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
  const endedAtMs = situation.memory.runs.get(member.id)?.endedAtMs ?? situation.nowMs;
  // Somebody took it away, which is no crash: the series stays where it was.
  if (member.removed) return { kind: 'waiting', member, delaySeconds: 0, backoffSeconds, dueMs: endedAtMs };
  const delay = (hasLostSandbox ? afterLostSandbox : afterCrash)({ ...member.state, backoffSeconds });
  const dueMs = endedAtMs + Math.max(delay.delaySeconds * 1000, member.isStopped ? startedAgainWithinMs : 0);
  return { kind: 'waiting', member, ...delay, dueMs };
}

/**
 * Kubernetes' rule; an init container of a pod that is always restarted still ends when it succeeds. So do containers that say so, unless somebody has stopped
 * them, or the engine all of them: servers end well, too.
 */
function runsAgain(
  pod: Pod,
  { role, sidecar, spec }: SpecifiedContainer,
  { isDone, succeeded }: { readonly isDone: boolean; readonly succeeded: boolean },
): boolean {
  if (sidecar) return true;
  if (role === 'debug') return false;
  if (isEndless(pod) && role === 'container') return !(isDone && isDoneOnSuccess(pod, spec.name));
  return pod.spec.restartPolicy !== 'Never' && !succeeded;
}

/** Its start hook has ended and its startup probe, if it has one, has succeeded. */
function hasStarted({ spec }: SpecifiedContainer, run: RunMemory): boolean {
  const hookEnded = spec.lifecycle?.postStart === undefined || run.postStart === 'done';
  return hookEnded && (spec.startupProbe === undefined || run.startup === true);
}

/** Ready for traffic: started, and its readiness probe, if it has one, succeeds. Or done, where that is enough. */
export function isReady(pod: Pod, container: SpecifiedContainer, progress: ContainerProgress): boolean {
  if (progress.kind === 'finished' && isEndless(pod)) return container.role === 'container' && progress.succeeded;
  if (progress.kind !== 'running' || !progress.started) return false;
  return container.spec.readinessProbe === undefined || progress.run.readiness === true;
}

/** Always restarted: the pod goes on when its containers are done. */
export function isEndless({ spec }: Pod): boolean {
  return (spec.restartPolicy ?? 'Always') === 'Always';
}
