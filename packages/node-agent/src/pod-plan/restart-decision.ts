import { type Container, isDoneOnSuccess, isFinalPhase, isMarkedComplete, type Pod } from '@berth/api';
import { behavesAsDocker } from '@berth/api/stack';
import { label } from '../pod-model/container-identity.ts';
import { type ExitedMember, isExitedMember, type ObservedMember } from '../pod-model/observed-container.ts';
import { isBeingDeleted, liveSandbox, type PodSituation, type SpecifiedContainer } from '../pod-model/pod-situation.ts';

export function restartPolicyOf(pod: Pod, container: Container): string {
  return container.restartPolicy ?? pod.spec.restartPolicy ?? 'Always';
}

export function hasSucceeded({ state }: ExitedMember): boolean {
  return state.exitCode === 0 && state.startError === '';
}

/** Whether the container has exited, and its sandbox has since been replaced or started again in place. */
export function isOfFormerSandbox({ goal, sandboxes }: PodSituation, member: ObservedMember | undefined): boolean {
  const [newest] = sandboxes;
  if (!isExitedMember(member) || newest === undefined) return false;
  if (member.identity.sandboxId !== newest.id) return true;
  if (!behavesAsDocker(goal.pod?.metadata) || newest.state.kind !== 'running') return false;
  return (member.state.startedAtMs ?? Number.POSITIVE_INFINITY) < newest.state.startedAtMs;
}

/**
 * What restarts after an exit: the first matching rule decides, and otherwise the restart policy. Even under `Always`, an
 * init container is done once it succeeds. So is a container marked as done on success, unless it was stopped externally
 * or by an engine shutdown, because servers also exit with 0 then.
 */
export function restartDecision(
  situation: PodSituation,
  pod: Pod,
  { role, sidecar, spec }: SpecifiedContainer,
  member: ExitedMember,
): 'nothing' | 'container' | 'pod' {
  const rule = spec.restartPolicyRules?.find(
    ({ exitCodes }) => (exitCodes?.values ?? []).includes(member.state.exitCode) === (exitCodes?.operator === 'In'),
  );
  if (rule !== undefined) return rule.action === 'Restart' ? 'container' : 'pod';
  const policy = restartPolicyOf(pod, spec);
  if (role === 'debug' || policy === 'Never') return 'nothing';
  if (sidecar || !hasSucceeded(member)) return 'container';
  if (role === 'init') return 'nothing';
  if (policy === 'OnFailure') return isInterruptedJob(situation, pod, member) ? 'container' : 'nothing';
  if (!isDoneOnSuccess(pod, spec.name) || wasStopped(member)) return 'container';
  const run = situation.workerState.containers.get(spec.name)?.attempt ?? 0;
  return isMarkedComplete(pod, spec.name, run) || !hasLostSandbox(situation, member) ? 'nothing' : 'container';
}

function wasStopped({ isSignalled, isStopped }: ExitedMember): boolean {
  return isStopped || isSignalled === true;
}

/** An agent that has not seen the exit cannot tell whether a shutdown has caused it. */
function hasLostSandbox(situation: PodSituation, member: ExitedMember): boolean {
  return liveSandbox(situation) === undefined || isOfFormerSandbox(situation, member);
}

/** A stack's service with `restart: on-failure` is a Job, but may be a server that a shutdown has stopped. */
function isInterruptedJob(situation: PodSituation, pod: Pod, member: ExitedMember): boolean {
  if (!behavesAsDocker(pod.metadata) || isFinalPhase(pod.status?.phase) || isBeingDeleted(pod)) return false;
  return wasStopped(member) || hasLostSandbox(situation, member);
}

/** The state of `RestartAllContainers`. It follows from the engine's containers alone, so a new agent continues it. */
export interface PodRestarts {
  /** Includes a restart that has just begun. New containers carry it as a label. */
  readonly count: number;
  /** The run whose exit restarts the pod, until the first new container exists. */
  readonly cause?: ExitedMember;
}

export function podRestarts(situation: PodSituation, pod: Pod, containers: readonly SpecifiedContainer[]): PodRestarts {
  if (containers.every(({ spec }) => spec.restartPolicyRules === undefined)) return { count: 0 };
  const runs = [...situation.members.values()].flat().filter(({ identity }) => identity.role !== 'debug');
  const count = Math.max(0, ...runs.map(countOf));
  if (isBeingDeleted(pod) || isFinalPhase(pod.status?.phase)) return { count };
  const exits = containers
    .flatMap((container) => {
      const member = situation.members.get(container.spec.name)?.[0];
      if (!isExitedMember(member) || countOf(member) < count) return [];
      return { member, role: container.role, decision: restartDecision(situation, pod, container, member) };
    })
    .sort((a, b) => a.member.state.finishedAtMs - b.member.state.finishedAtMs);
  const cause = exits.find(({ decision }) => decision === 'pod')?.member;
  if (cause === undefined) return { count };
  // The sidecars of a pod that has ended are stopped, which must not start it again.
  const earlier = exits.filter(
    ({ decision, member }) => decision === 'nothing' && member.state.finishedAtMs < cause.state.finishedAtMs,
  );
  const hadEnded =
    earlier.some(({ member, role }) => role === 'init' && !hasSucceeded(member)) ||
    earlier.filter(({ role }) => role === 'container').length === pod.spec.containers.length;
  return hadEnded ? { count } : { count: count + 1, cause };
}

/** Whether a run is from before the pod's last restart. Ephemeral containers do not take part in it. */
export function precedesRestart(member: ObservedMember, { count }: PodRestarts): boolean {
  return member.identity.role !== 'debug' && countOf(member) < count;
}

function countOf({ labels }: ObservedMember): number {
  return Number(labels[label.podRestarts]) || 0;
}
