import {
  awaitsAttach,
  backoffDelay,
  killedReason,
  type Pod,
  type StopCause,
  secondsToMs,
  stoppedReason,
} from '@berth/api';
import { isStackPod } from '@berth/api/stack';
import { matchesSpec } from '../pod-model/config-hash.ts';
import type { ObservedMember } from '../pod-model/observed-container.ts';
import { isRunningMember, type ObservedSandbox } from '../pod-model/observed-container.ts';
import {
  abandonedMembers,
  liveSandbox,
  type PodSituation,
  unreadTerminationMessages,
} from '../pod-model/pod-situation.ts';
import { freshContainer, type RunState } from '../pod-model/pod-worker-state-view.ts';
import { podCgroupLimits } from '../pod-spec/resource-settings.ts';
import type { WaitingProgress } from './container-progress.ts';
import { restartsForSize } from './container-size.ts';
import { nextRestartCount, reusableSandbox } from './in-place-restart.ts';
import type { PlanDraft } from './pod-action.ts';
import type { PodProgress, TrackedContainer } from './pod-progress.ts';
import { planResize } from './resize-plan.ts';
import { precedesRestart } from './restart-decision.ts';
import { retryDelayMs } from './restart-delay.ts';
import { databaseInUse } from './second-instance.ts';
import type { StopRequest } from './stop-plan.ts';
import { isStarting, isStillServed, planStopOf, podGraceMs } from './teardown-plan.ts';

/** How long a new failure is reported as `ErrImagePull` before it becomes `ImagePullBackOff`. */
export const freshFailureMs = 2000;
const createRetryMs = 10_000;
/** Short, because the database is down from the end of its other instance until then. */
const databaseRetryMs = 1_000;
const hookOutputLengthMax = 400;
const failedPostStartHook = 'FailedPostStartHook';

/** Plans the steps that start a pod or keep it running. */
export function planRun(draft: PlanDraft, situation: PodSituation, pod: Pod, progress: PodProgress): void {
  planFiles(draft, situation);
  if (planPodRestart(draft, situation, pod, progress)) return;
  const sandbox = planSandbox(draft, situation, pod);
  let isFree = true;
  for (const container of progress.due) {
    // Ephemeral containers do not wait for other containers.
    const mayStart = isFree || container.role === 'debug';
    const placement = sandbox === undefined ? undefined : { ...sandbox, isOpen: sandbox.isOpen && mayStart };
    planContainer(draft, situation, pod, placement, container);
    isFree &&= !isAboutToStart(situation, container);
  }
  if (sandbox !== undefined) planUnexpectedRuns(draft, situation, pod, progress);
  planResize(draft, situation, pod, progress);
  planLeftovers(draft, situation);
}

/** Kills the containers from before a restart of the pod, without hooks or grace period. True until none is left. */
function planPodRestart(draft: PlanDraft, situation: PodSituation, pod: Pod, { restarts }: PodProgress): boolean {
  if (restarts.count === 0) return false;
  const left = [...situation.members.values()]
    .flat()
    .filter((member) => precedesRestart(member, restarts) && member.state.kind !== 'exited' && !member.removed);
  for (const member of left) {
    const stop = stopBecause(member, 'a rule restarts all containers');
    if (member.state.kind === 'running') planStopOf(draft, situation, pod, member, { graceMs: 0, ...stop });
    else if (!isStarting(situation, member)) draft.add({ kind: 'remove', containerId: member.id });
  }
  return left.length > 0;
}

/**
 * Containers start in order, each after the previous one's postStart hook has finished. So a proxy that is listed first
 * can hold back the others until it is ready. A container that cannot start now blocks no others.
 */
function isAboutToStart({ workerState, nowMs }: PodSituation, { spec, progress }: TrackedContainer): boolean {
  const { image, failure } = workerState.containers.get(spec.name) ?? freshContainer;
  switch (progress.kind) {
    case 'absent':
      return image.kind !== 'failed' && failure === undefined;
    case 'waiting':
      return image.kind !== 'failed' && failure === undefined && nowMs >= progress.dueMs;
    case 'created':
      return failure?.reason !== databaseInUse;
    case 'running':
      return spec.lifecycle?.postStart !== undefined && ['none', 'running'].includes(String(progress.run.postStart));
    case 'finished':
    case 'skipped':
      return false;
  }
}

/** Stops containers that were started externally but should not run: older attempts and finished init containers. */
function planUnexpectedRuns(draft: PlanDraft, situation: PodSituation, pod: Pod, { due }: PodProgress): void {
  const wanted = new Set(due.flatMap(({ progress }) => (progress.kind === 'running' ? [progress.member.id] : [])));
  for (const member of [...situation.members.values()].flat().filter(isRunningMember)) {
    if (wanted.has(member.id)) continue;
    const stop = stopBecause(member, 'an exited run was restarted externally');
    planStopOf(draft, situation, pod, member, { graceMs: podGraceMs(pod), ...stop });
  }
}

function planFiles(draft: PlanDraft, { workerState, nowMs }: PodSituation): void {
  if (workerState.files.kind === 'pending') draft.add({ kind: 'prepare-files' });
  if (!('failure' in workerState.files)) return;
  const dueMs = workerState.files.failure.atMs + backoffDelay(workerState.files.failure.count - 1, 2000, 120_000);
  if (nowMs >= dueMs) draft.add({ kind: 'prepare-files' });
  else draft.wakeAt(dueMs);
}

/** A sandbox in which containers can be created. */
interface UsableSandbox {
  readonly sandbox: ObservedSandbox;
  /** Containers may start in it. */
  readonly isOpen: boolean;
}

function planSandbox(draft: PlanDraft, situation: PodSituation, pod: Pod): UsableSandbox | undefined {
  const { workerState } = situation;
  const live = liveSandbox(situation);
  if (live !== undefined) {
    const isAttached = pod.spec.hostNetwork === true || workerState.attachedSandboxes.has(live.id);
    if (!isAttached) draft.add({ kind: 'attach-network', containerId: live.id });
    const isLimited = podCgroupLimits(pod) === undefined || workerState.podCgroupLimits?.sandboxId === live.id;
    return { sandbox: live, isOpen: isAttached && isLimited };
  }
  const newest = situation.sandboxes[0];
  if (newest?.state.kind === 'created' && !newest.removed) {
    draft.add({ kind: 'start-sandbox', containerId: newest.id });
    return { sandbox: newest, isOpen: false };
  }
  planNewSandbox(draft, situation, pod);
  return undefined;
}

/** First stops everything that ran in the old sandbox. Then that is started again, or init containers run in a new one. */
function planNewSandbox(draft: PlanDraft, situation: PodSituation, pod: Pod): void {
  const { workerState, nowMs } = situation;
  const running = [...situation.members.values()].flat().filter(isRunningMember);
  for (const member of running) {
    const stop = stopBecause(member, "the pod's sandbox is gone");
    planStopOf(draft, situation, pod, member, { graceMs: podGraceMs(pod), ...stop });
  }
  if (running.length > 0) return;
  const kept = reusableSandbox(situation, pod);
  if (kept !== undefined) {
    if ([...situation.members.values()].flat().some((member) => isStarting(situation, member))) return;
    // One that was restarted externally has lost its network.
    if (kept.state.kind === 'running')
      draft.add({ kind: 'signal', containerId: kept.id, signal: 'SIGKILL', final: true });
    else draft.add({ kind: 'start-sandbox', containerId: kept.id });
    return;
  }
  const stale = [
    ...situation.sandboxes,
    ...[...situation.members.values()].flat().filter(({ identity }) => identity.role === 'init'),
  ].filter(({ removed }) => !removed);
  for (const { id } of stale) draft.add({ kind: 'remove', containerId: id });
  if (stale.length > 0) return;
  const failure = workerState.sandboxFailure;
  const dueMs = failure === undefined ? nowMs : failure.atMs + retryDelayMs(failure.count);
  if (nowMs >= dueMs) draft.add({ kind: 'create-sandbox', attempt: workerState.sandboxAttempt + 1 });
  else draft.wakeAt(dueMs);
}

function planContainer(
  draft: PlanDraft,
  situation: PodSituation,
  pod: Pod,
  usable: UsableSandbox | undefined,
  container: TrackedContainer,
): void {
  const { progress } = container;
  const attempt = nextRestartCount(situation, pod, container);
  switch (progress.kind) {
    case 'absent':
      planCreate(draft, situation, usable, container, { attempt, backoffSeconds: 0 });
      return;
    case 'waiting':
      if (situation.nowMs < progress.dueMs) draft.wakeAt(progress.dueMs);
      else if (progress.inPlace !== undefined)
        planRestart(draft, situation, usable, container, { ...progress, count: attempt, ...progress.inPlace });
      else planCreate(draft, situation, usable, container, { attempt, backoffSeconds: progress.backoffSeconds });
      return;
    case 'created':
      planStart(draft, situation, usable, container, progress.member);
      return;
    case 'running':
      planRunning(draft, situation, pod, usable, container);
      return;
    case 'finished':
    case 'skipped':
  }
}

/** Image first (it needs no sandbox), then the container itself. */
function planCreate(
  draft: PlanDraft,
  situation: PodSituation,
  usable: UsableSandbox | undefined,
  container: TrackedContainer,
  { attempt, backoffSeconds }: { readonly attempt: number; readonly backoffSeconds: number },
): void {
  const { workerState, nowMs } = situation;
  const known = workerState.containers.get(container.spec.name) ?? freshContainer;
  if (known.image.kind === 'failed') {
    const { atMs, count } = known.image.failure;
    const dueMs = atMs + retryDelayMs(count);
    if (nowMs < atMs + freshFailureMs) draft.wakeAt(atMs + freshFailureMs);
    if (nowMs >= dueMs) draft.add({ kind: 'ensure-image', container, attempt });
    else draft.wakeAt(dueMs);
    return;
  }
  const alwaysPulls = container.spec.imagePullPolicy === 'Always';
  if (known.image.kind === 'unknown' || (alwaysPulls && known.image.attempt !== attempt)) {
    draft.add({ kind: 'ensure-image', container, attempt });
    return;
  }
  if (!mayCompose(draft, situation, container) || usable === undefined) return;
  draft.add({
    kind: 'create-container',
    container,
    attempt,
    sandboxId: usable.sandbox.id,
    backoffSeconds,
    podRestarts: container.podRestarts,
  });
}

/** Whether the volumes are there, and the delay after a failure to prepare the container has passed. */
function mayCompose(draft: PlanDraft, { workerState, nowMs }: PodSituation, { spec }: TrackedContainer): boolean {
  const { failure } = workerState.containers.get(spec.name) ?? freshContainer;
  const retryMs =
    failure === undefined ? nowMs : failure.atMs + (failure.reason === databaseInUse ? databaseRetryMs : createRetryMs);
  if (nowMs < retryMs) draft.wakeAt(retryMs);
  return nowMs >= retryMs && (workerState.files.kind === 'ready' || workerState.files.kind === 'outdated');
}

/**
 * The engine forgets a run when the next one starts, so the exit is reported first, which needs the termination
 * messages. A hook or signal that is still under way would hit the next run.
 */
function planRestart(
  draft: PlanDraft,
  situation: PodSituation,
  usable: UsableSandbox | undefined,
  container: TrackedContainer,
  { count, delayMs, member }: Pick<WaitingProgress, 'member'> & { readonly count: number; readonly delayMs: number },
): void {
  if (!mayCompose(draft, situation, container) || usable?.isOpen !== true) return;
  const isBusy = situation.workerState.busy.values().some((key) => key.endsWith(`/${member.id}`));
  if (isBusy || unreadTerminationMessages(situation).length > 0) return;
  draft.add({ kind: 'restart-container', containerId: member.id, container, count, delayMs });
}

function planStart(
  draft: PlanDraft,
  situation: PodSituation,
  usable: UsableSandbox | undefined,
  container: TrackedContainer,
  member: ObservedMember,
): void {
  if (usable === undefined || isStarting(situation, member)) return;
  const isHeld = situation.workerState.containers.get(container.spec.name)?.failure?.reason === databaseInUse;
  if (isHeld && !mayCompose(draft, situation, container)) return;
  const isCurrent = member.identity.sandboxId === usable.sandbox.id && matchesSpec(member, container.spec);
  if (!isCurrent) draft.add({ kind: 'remove', containerId: member.id });
  else if (usable.isOpen && !awaitsAttach(situation.goal.pod))
    draft.add({ kind: 'start-container', containerId: member.id, container });
}

/** A running container stays unless it belongs to another sandbox, has been redefined, is unhealthy or is to be restarted. */
function planRunning(
  draft: PlanDraft,
  situation: PodSituation,
  pod: Pod,
  usable: UsableSandbox | undefined,
  { spec, role, sidecar, progress }: TrackedContainer,
): void {
  if (progress.kind !== 'running' || usable === undefined) return;
  const { member, run } = progress;
  const graceMs = podGraceMs(pod);
  if (run.intrusion !== undefined) {
    // A second server would write a checkpoint during an orderly stop.
    const cause = { reason: killedReason, because: run.intrusion } as const;
    planStopOf(draft, situation, pod, member, { ...stopBecause(member, run.intrusion), graceMs: 0, cause });
    return;
  }
  if (member.identity.sandboxId !== usable.sandbox.id) {
    planStopOf(draft, situation, pod, member, { graceMs, ...stopBecause(member, "the pod's sandbox has changed") });
    return;
  }
  if (!matchesSpec(member, spec)) {
    const reason = `Container ${spec.name} definition changed, will be restarted`;
    planStopOf(draft, situation, pod, member, {
      graceMs,
      ...stopBecause(member, 'its definition has changed'),
      reason,
    });
    return;
  }
  if (restartsForSize(situation, pod, spec, member)) {
    const reason = `Container ${spec.name} resize requires restart`;
    planStopOf(draft, situation, pod, member, {
      graceMs,
      ...stopBecause(member, 'its resize needs a restart'),
      reason,
    });
    return;
  }
  if (progress.isRequested) {
    const reason = `Container ${spec.name} is restarted on request`;
    if (situation.workerState.stops.has(member.id) || !isStillServed(draft, situation))
      planStopOf(draft, situation, pod, member, { graceMs, reason, cause: undefined });
    return;
  }
  if (run.unhealthy !== undefined) {
    const own = run.unhealthy.startsWith(failedPostStartHook) ? undefined : probeGraceMs(spec, run.startup === true);
    planStopOf(draft, situation, pod, member, {
      graceMs: own ?? graceMs,
      reason: run.unhealthy,
      cause: unhealthyCause(pod, spec, run),
    });
    return;
  }
  if (spec.lifecycle?.postStart !== undefined && run.postStart === 'none') {
    draft.add({ kind: 'run-post-start', containerId: member.id, container: { spec, role, sidecar } });
  }
}

function stopBecause({ identity }: ObservedMember, because: string): Pick<StopRequest, 'cause' | 'reason'> {
  return { reason: `Stopping container ${identity.container}: ${because}`, cause: { reason: stoppedReason, because } };
}

function unhealthyCause(
  pod: Pod,
  spec: TrackedContainer['spec'],
  { checkOutput = 'no output', postStart, startup }: RunState,
): StopCause {
  if (typeof postStart === 'object') {
    const hook = isStackPod(pod) ? 'post_start' : 'postStart';
    return {
      reason: killedReason,
      because: `its ${hook} hook failed: ${postStart.failed.slice(-hookOutputLengthMax).toWellFormed()}`,
    };
  }
  const probe = spec.startupProbe !== undefined && startup !== true ? 'startup probe' : 'liveness probe';
  return {
    reason: killedReason,
    because: `its ${isStackPod(pod) ? 'health check' : probe} kept failing: ${checkOutput}`,
  };
}

/** A probe can override the pod's termination grace period. */
function probeGraceMs(spec: TrackedContainer['spec'], started: boolean): number | undefined {
  const probe = spec.startupProbe !== undefined && !started ? spec.startupProbe : spec.livenessProbe;
  return probe?.terminationGracePeriodSeconds === undefined
    ? undefined
    : secondsToMs(probe.terminationGracePeriodSeconds);
}

/** Keeps the newest exited run of each container for its log, and removes older attempts and sandboxes. */
function planLeftovers(draft: PlanDraft, situation: PodSituation): void {
  const olderRuns = [...situation.members.values()].flatMap((members) =>
    members.filter(({ state, removed }) => state.kind === 'exited' && !removed).slice(1),
  );
  const olderSandboxes = situation.sandboxes.slice(1).filter(({ removed }) => !removed);
  for (const { id } of [...olderRuns, ...abandonedMembers(situation), ...olderSandboxes])
    draft.add({ kind: 'remove', containerId: id });
}
