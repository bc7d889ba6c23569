import {
  type ContainerState,
  type ContainerStateTerminated,
  type ContainerStatus,
  formatTime,
  isFinalPhase,
  type Pod,
  type ResourceRequirements,
  withStopCause,
} from '@berth/api';
import { memoryKillReason } from '@berth/api/health';
import { restartRequestedReason } from '@berth/api/stack';
import { label } from '../pod-model/container-identity.ts';
import { type ExitedMember, isExitedMember, type ObservedMember } from '../pod-model/observed-container.ts';
import { currentMember, isBeingDeleted, type PodSituation } from '../pod-model/pod-situation.ts';
import {
  type ContainerSyncState,
  type Failure,
  freshContainer,
  type RunState,
} from '../pod-model/pod-worker-state-view.ts';
import { lastRunOf } from '../pod-model/restart-record.ts';
import { isReady } from '../pod-plan/container-progress.ts';
import { hasSize } from '../pod-plan/container-size.ts';
import type { PodOutcome, TrackedContainer } from '../pod-plan/pod-progress.ts';
import { freshFailureMs } from '../pod-plan/run-plan.ts';

/**
 * One entry of `status.containerStatuses` or `status.initContainerStatuses`, with the kubelet's reasons and messages.
 */
export function containerStatus(
  situation: PodSituation,
  pod: Pod,
  container: TrackedContainer,
  previous: ContainerStatus | undefined,
  outcome: PodOutcome,
): ContainerStatus {
  const { spec, progress } = container;
  if (progress.kind === 'skipped' || (progress.kind === 'absent' && container.isPassed))
    return completedWithoutRecord(situation, pod, container, previous);
  const isOver = isEnding(pod) || (container.role === 'init' && !container.sidecar);
  if (progress.kind === 'absent' && previous?.state?.terminated !== undefined && isOver) return previous;
  const known = situation.workerState.containers.get(spec.name) ?? freshContainer;
  const newest = currentMember(situation, spec.name);
  // A pod that has ended restarts nothing, whatever its restart policy says.
  const state =
    progress.kind === 'waiting' && outcome.kind !== 'open'
      ? { terminated: terminatedState(progress.member, situation.workerState.runs) }
      : currentState(situation, pod, container, known);
  // A container that was created but has not started yet does not count.
  const restartCount = Math.max(0, previous?.restartCount ?? 0, newest?.state.kind === 'created' ? 0 : known.attempt);
  const ended = lastEnded(situation, newest, { state, restartCount }, previous);
  return {
    ...resourceStatus(situation, pod, container, previous),
    ...(newest && securityStatus(pod, container, newest)),
    name: spec.name,
    state,
    lastState: ended === undefined ? {} : { terminated: ended },
    ready:
      container.role === 'init' && !container.sidecar ? hasSucceeded(container) : isReady(pod, container, progress),
    restartCount,
    image: spec.image ?? '',
    imageID: newest?.imageDigest ?? newest?.imageId ?? previous?.imageID ?? '',
    ...(newest === undefined || newest.state.kind === 'created'
      ? keptId(previous)
      : { containerID: engineId(newest.id) }),
    // For a regular init container, completion counts instead of its start.
    started: (container.role === 'container' || container.sidecar) && progress.kind === 'running' && progress.started,
  };
}

/** The user and the mounts with which the container was created, if it has `Strict` groups or `recursiveReadOnly`. */
function securityStatus(
  pod: Pod,
  { spec }: TrackedContainer,
  { labels }: ObservedMember,
): Pick<ContainerStatus, 'user' | 'volumeMounts'> {
  const [uid, ...supplementalGroups] = labels[label.user]?.split(',').map(Number) ?? [];
  const mounts = spec.volumeMounts?.some((mount) => mount.recursiveReadOnly) ? spec.volumeMounts : undefined;
  const volumeMounts = mounts?.map(({ mountPath, name, readOnly, recursiveReadOnly = 'Disabled' }) => {
    const isRecursive = recursiveReadOnly !== 'Disabled' && labels[label.recursiveReadOnly] === 'true';
    return { name, mountPath, ...(readOnly && { readOnly, recursiveReadOnly: isRecursive ? 'Enabled' : 'Disabled' }) };
  });
  const isStrict = uid !== undefined && pod.spec.securityContext?.supplementalGroupsPolicy === 'Strict';
  return {
    ...(volumeMounts && { volumeMounts }),
    ...(isStrict && { user: { linux: { uid, gid: supplementalGroups[0] ?? 0, supplementalGroups } } }),
  };
}

/** The completion may never have been reported, or an agent of an earlier release may have overwritten it. */
function completedWithoutRecord(
  situation: PodSituation,
  pod: Pod,
  container: TrackedContainer,
  previous: ContainerStatus | undefined,
): ContainerStatus {
  if (previous?.ready === true && previous.state?.terminated?.exitCode === 0) return previous;
  const { image = '', name } = container.spec;
  const ends = [previous?.state?.terminated, previous?.lastState?.terminated];
  const failure = ends.find((ended) => ended !== undefined && ended.exitCode !== 0);
  return {
    ...resourceStatus(situation, pod, container, previous),
    name,
    state: { terminated: ends.find((ended) => ended?.exitCode === 0) ?? { exitCode: 0, reason: 'Completed' } },
    lastState: failure === undefined ? {} : { terminated: failure },
    ready: true,
    restartCount: previous?.restartCount ?? 0,
    image,
    imageID: previous?.imageID ?? '',
    ...keptId(previous),
    started: false,
  };
}

/** The container's allocated resources, and those that the engine currently enforces. */
function resourceStatus(
  situation: PodSituation,
  pod: Pod,
  { progress, role, spec }: TrackedContainer,
  previous: ContainerStatus | undefined,
): Pick<ContainerStatus, 'allocatedResources' | 'resources'> {
  if (role === 'debug') return {};
  const { resources = {} } = spec;
  const isInForce = progress.kind !== 'running' || hasSize(situation, pod, spec, progress.member);
  return {
    ...(resources.requests === undefined ? {} : { allocatedResources: resources.requests }),
    resources: enforcedResources(situation, isInForce ? resources : (previous?.resources ?? resources)),
  };
}

/** Leaves out the limits that the engine drops. */
export function enforcedResources(
  { workerState: { unenforced = [] } }: PodSituation,
  resources: ResourceRequirements,
): ResourceRequirements {
  if (unenforced.length === 0 || resources.limits === undefined) return resources;
  const { limits, ...rest } = resources;
  const kept = Object.entries(limits).filter(([name]) => !unenforced.some((feature) => feature === `${name}-limits`));
  return kept.length === 0 ? rest : { ...rest, limits: Object.fromEntries(kept) };
}

/** Its containers will not run again, so their reported state stays valid after they are removed from the engine. */
function isEnding(pod: Pod): boolean {
  return isBeingDeleted(pod) || isFinalPhase(pod.status?.phase);
}

function hasSucceeded({ progress }: TrackedContainer): boolean {
  return progress.kind === 'finished' && progress.succeeded;
}

function keptId(previous: ContainerStatus | undefined): { readonly containerID?: string } {
  return previous?.containerID === undefined ? {} : { containerID: previous.containerID };
}

export function engineId(containerId: string): string {
  return `docker://${containerId}`;
}

function currentState(
  situation: PodSituation,
  pod: Pod,
  { spec, progress }: TrackedContainer,
  known: ContainerSyncState,
): ContainerState {
  if (progress.kind === 'running') {
    return { running: { startedAt: formatTime(progress.member.state.startedAtMs) } };
  }
  if (progress.kind === 'finished') return { terminated: terminatedState(progress.member, situation.workerState.runs) };
  const problem =
    known.image.kind === 'failed'
      ? imageWaitingReason(known.image.failure, spec.image, situation.nowMs)
      : known.failure;
  if (problem !== undefined) return { waiting: { reason: problem.reason, message: problem.message } };
  if (progress.kind === 'waiting') {
    if (progress.isPodRestart && situation.nowMs >= progress.dueMs && !isEnding(pod))
      return { waiting: { reason: 'RestartingAllContainers' } };
    const terminated = terminatedState(progress.member, situation.workerState.runs);
    // A container that had exited before the request keeps its own reason.
    if (progress.isRequested && situation.workerState.stops.has(progress.member.id))
      return { terminated: { ...terminated, reason: restartRequestedReason } };
    if (situation.nowMs >= progress.dueMs || progress.delaySeconds === 0) return { terminated };
    const where = `${spec.name} pod=${pod.metadata.name}_${pod.metadata.namespace}(${situation.uid})`;
    const message = `back-off ${delayText(progress.delaySeconds)} restarting failed container=${where}`;
    return { waiting: { reason: 'CrashLoopBackOff', message } };
  }
  const hasInit = (pod.spec.initContainers ?? []).length > 0;
  return { waiting: { reason: hasInit ? 'PodInitializing' : 'ContainerCreating' } };
}

/** A recent pull failure is reported as is, and afterwards as a backoff until the next attempt. */
function imageWaitingReason(
  failure: Failure,
  image: string | undefined,
  nowMs: number,
): Pick<Failure, 'reason' | 'message'> {
  if (failure.reason !== 'ErrImagePull' || nowMs < failure.atMs + freshFailureMs) return failure;
  return { reason: 'ImagePullBackOff', message: `Back-off pulling image "${image}": ErrImagePull: ${failure.message}` };
}

/** As Go prints durations: `200ms`, `10s`, `1m20s`, `5m0s`. */
function delayText(seconds: number): string {
  if (seconds < 1) return `${Math.round(seconds * 1000)}ms`;
  return seconds < 60 ? `${seconds}s` : `${Math.floor(seconds / 60)}m${seconds % 60}s`;
}

function terminatedState(member: ExitedMember, runs: ReadonlyMap<string, RunState>): ContainerStateTerminated {
  const { state } = member;
  const { stopCause, terminationMessage } = runs.get(member.id) ?? {};
  const message = state.startError === '' ? terminationMessage : state.startError;
  const ended = {
    exitCode: state.exitCode,
    reason: terminationReason(state),
    ...(message === undefined || message === '' ? {} : { message }),
    ...(state.startedAtMs === undefined ? {} : { startedAt: formatTime(state.startedAtMs) }),
    finishedAt: formatTime(state.finishedAtMs),
    containerID: engineId(member.id),
  };
  return stopCause === undefined || state.oomKilled ? ended : withStopCause(ended, stopCause);
}

function terminationReason(state: ExitedMember['state']): string {
  if (state.startError !== '') return 'StartError';
  if (state.oomKilled) return memoryKillReason;
  return state.exitCode === 0 ? 'Completed' : 'Error';
}

/**
 * The termination before the current `state`: from the engine if it still has the container, else from the last status.
 */
function lastEnded(
  situation: PodSituation,
  newest: ObservedMember | undefined,
  { restartCount, state }: { readonly restartCount: number; readonly state: ContainerState },
  previous: ContainerStatus | undefined,
): ContainerStateTerminated | undefined {
  const { runs } = situation.workerState;
  if (isExitedMember(newest) && state.terminated === undefined) return terminatedState(newest, runs);
  // Only the last status has the earlier runs of a container that was restarted in place.
  if (newest !== undefined && lastRunOf(newest).sinceMs > 0)
    return (
      (previous?.restartCount === restartCount ? undefined : previous?.state?.terminated) ??
      previous?.lastState?.terminated
    );
  const older = situation.members
    .get(newest?.identity.container ?? '')
    ?.slice(1)
    .find(isExitedMember);
  if (older !== undefined) return terminatedState(older, runs);
  const currentId = newest === undefined ? undefined : engineId(newest.id);
  const reported = [previous?.state?.terminated, previous?.lastState?.terminated];
  return reported.find((ended) => ended !== undefined && ended.containerID !== currentId);
}
