import { barrierTimeoutMs, killedReason, type Pod, type StopCause, secondsToMs, stoppedReason } from '@berth/api';
import { behavesAsDocker } from '@berth/api/stack';
import { isRunningMember, type ObservedMember, type RunningMember } from '../pod-model/observed-container.ts';
import {
  abandonedMembers,
  isBeingDeleted,
  type PodSituation,
  type SpecifiedContainer,
  specifiedContainers,
} from '../pod-model/pod-situation.ts';
import { isMounted } from '../volume/volume-mounter.ts';
import { reusableSandbox } from './in-place-restart.ts';
import type { PlanDraft } from './pod-action.ts';
import type { PodOutcome } from './pod-progress.ts';
import { graceMsMin, planStop, type StopRequest } from './stop-plan.ts';

/** The short grace period for containers whose pod object no longer exists. */
const goneGraceMs = 1000;
/** An additional wait, in which the requests on the last new connections arrive. */
const settleMs = 100;

/** The `status.reason` of a pod that its node evicted for exceeding a limit. */
export const evicted = 'Evicted';
/** The `status.reason` of a pod that was stopped because its host shut down. */
export const terminated = 'Terminated';

/** The deletion's grace period if the pod is being deleted, otherwise the spec's. An evicted pod has none. */
export function podGraceMs(pod: Pod): number {
  if (pod.status?.reason === evicted) return 0;
  const ofDeletion = isBeingDeleted(pod) ? pod.metadata.deletionGracePeriodSeconds : undefined;
  return secondsToMs(ofDeletion ?? pod.spec.terminationGracePeriodSeconds ?? 30);
}

/** Plans stopping one running container of a pod. */
export function planStopOf(
  draft: PlanDraft,
  situation: PodSituation,
  pod: Pod | undefined,
  member: ObservedMember,
  { cause, graceMs, reason }: Pick<StopRequest, 'cause' | 'graceMs' | 'reason'>,
): void {
  const { container: name } = member.identity;
  const lifecycle =
    pod === undefined ? undefined : specifiedContainers(pod).find(({ spec }) => spec.name === name)?.spec.lifecycle;
  planStop(draft, situation.workerState, situation.nowMs, member, {
    name,
    graceMs,
    reason,
    cause,
    preStop: lifecycle?.preStop,
    stopSignal: lifecycle?.stopSignal,
  });
}

/** The container may already be running, so removing it now would kill it without its grace period. */
export function isStarting({ workerState }: PodSituation, { id }: ObservedMember): boolean {
  return workerState.busy.has(`start-container/${id}`) || workerState.busy.has(`restart-container/${id}`);
}

/** Whether the pod keeps its containers across a shutdown of the host, to start them again after the boot. */
export function outlastsShutdown({ metadata, spec }: Pod): boolean {
  return behavesAsDocker(metadata) && (spec.restartPolicy ?? 'Always') === 'Always';
}

/**
 * Terminates a pod: its containers (sidecars last, in reverse order), then its sandbox. With `erase`, everything is
 * removed. Otherwise the exited containers are kept for their logs.
 */
export function planTeardown(
  draft: PlanDraft,
  situation: PodSituation,
  options: { readonly pod: Pod | undefined; readonly erase: boolean; readonly outcome?: PodOutcome },
): void {
  const { pod, erase } = options;
  const running = [...situation.members.values()].flat().filter(isRunningMember);
  if (running.length > 0 && isStillServed(draft, situation)) return;
  if (running.length > 0) {
    const graceMs = situation.goal.kind === 'gone' || pod === undefined ? goneGraceMs : podGraceMs(pod);
    for (const member of nextToStop(running, pod)) {
      const leftMs = isSidecar(pod, member) ? leftGraceMs(situation, member, graceMs) : graceMs;
      const reason = `Stopping container ${member.identity.container}`;
      planStopOf(draft, situation, pod, member, { graceMs: leftMs, reason, cause: teardownCause(options.outcome) });
    }
    return;
  }
  if ([...situation.members.values()].flat().some((member) => isStarting(situation, member))) return;
  const members = erase ? [...situation.members.values()].flat() : abandonedMembers(situation);
  const isShutDown = !erase && pod?.status?.reason === terminated && outlastsShutdown(pod);
  const kept = isShutDown ? reusableSandbox(situation, pod) : undefined;
  if (kept?.state.kind === 'running')
    draft.add({ kind: 'signal', containerId: kept.id, signal: 'SIGKILL', final: true });
  const leftovers = [...situation.sandboxes, ...members].filter((each) => !each.removed && each !== kept);
  for (const { id } of leftovers) draft.add({ kind: 'remove', containerId: id });
  // A step in progress may still create something.
  const settled = leftovers.length === 0 && situation.workerState.busy.size === 0;
  if (!settled) return;
  if (erase) draft.add({ kind: 'release' });
  else if (situation.workerState.files.kind !== 'unmounted' && pod?.spec.volumes?.some(isMounted) === true)
    draft.add({ kind: 'unmount' });
}

/** A pod that has failed without a message has done so by itself. */
function teardownCause(outcome: PodOutcome | undefined): StopCause | undefined {
  if (outcome?.kind !== 'failed' || outcome.message === undefined) return undefined;
  const { message, reason } = outcome;
  const because = `its pod ${reason === evicted ? 'was evicted' : 'had to stop'}: ${message}`;
  return { reason: reason === terminated ? stoppedReason : killedReason, because };
}

/** Sidecars stop last, and get what remains of the deletion's grace period. */
function leftGraceMs({ goal, workerState, nowMs }: PodSituation, { id }: ObservedMember, graceMs: number): number {
  if (goal.kind === 'gone' || graceMs === 0 || workerState.deletionSeenMs === undefined) return graceMs;
  const beganMs = workerState.stops.get(id)?.sinceMs ?? nowMs;
  return Math.max(Math.min(graceMsMin, graceMs), graceMs - (beganMs - workerState.deletionSeenMs));
}

/** To avoid dropped requests, the pod leaves its services before it gets the stop signal. */
export function isStillServed(draft: PlanDraft, { goal, workerState, nowMs }: PodSituation): boolean {
  const { deletionSeenMs, lastServedMs, unservedLimitMs = barrierTimeoutMs(1) } = workerState;
  if (goal.kind === 'gone' || podGraceMs(goal.pod) === 0) return false;
  if (deletionSeenMs === undefined || lastServedMs === undefined) return false;
  const untilMs = Math.min(lastServedMs + settleMs, deletionSeenMs + Math.min(unservedLimitMs, podGraceMs(goal.pod)));
  if (nowMs >= untilMs) return false;
  draft.wakeAt(untilMs);
  return true;
}

function nextToStop(running: readonly RunningMember[], pod: Pod | undefined): readonly RunningMember[] {
  const others = running.filter((member) => !isSidecar(pod, member));
  if (others.length > 0) return others;
  const last = sidecarsOf(pod).findLast((sidecar: SpecifiedContainer) =>
    running.some(({ identity }) => identity.container === sidecar.spec.name),
  );
  return running.filter(({ identity }) => identity.container === last?.spec.name);
}

function sidecarsOf(pod: Pod | undefined): readonly SpecifiedContainer[] {
  return pod === undefined ? [] : specifiedContainers(pod).filter(({ sidecar }) => sidecar);
}

function isSidecar(pod: Pod | undefined, { identity }: ObservedMember): boolean {
  return sidecarsOf(pod).some(({ spec }) => spec.name === identity.container);
}
