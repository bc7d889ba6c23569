import { isSafeSysctl, type Pod } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import {
  currentMember,
  type PodSituation,
  type SpecifiedContainer,
  specifiedContainers,
} from '../pod-model/pod-situation.ts';
import { type ContainerProgress, containerProgress } from './container-progress.ts';
import { type PodRestarts, podRestarts, precedesRestart, restartPolicyOf } from './restart-decision.ts';

export interface TrackedContainer extends SpecifiedContainer {
  readonly progress: ContainerProgress;
  /** An init container counts as succeeded once a later container has started, regardless of its engine record. */
  readonly isPassed: boolean;
  /** The label of its next run. See `PodRestarts`. */
  readonly podRestarts: number;
}

/** The lifecycle state of a whole pod. */
export interface PodProgress {
  readonly containers: readonly TrackedContainer[];
  readonly initialized: boolean;
  /**
   * The containers that should run now: the current init container and earlier sidecars, or sidecars and app
   * containers.
   */
  readonly due: readonly TrackedContainer[];
  readonly outcome: PodOutcome;
  readonly restarts: PodRestarts;
}

export type PodOutcome =
  | { readonly kind: 'open' }
  | { readonly kind: 'succeeded' }
  | { readonly kind: 'failed'; readonly reason?: string; readonly message?: string };

export function podProgress(situation: PodSituation, pod: Pod): PodProgress {
  const specified = specifiedContainers(pod);
  const restarts = podRestarts(situation, pod, specified);
  // An init container may have been removed or rerun externally. A later container proves that it succeeded.
  const lastBegun = specified.findLastIndex(
    ({ role, spec }) => role !== 'debug' && hasBegun(situation, spec.name, restarts),
  );
  const containers = specified.map((container, index): TrackedContainer => {
    const progress = containerProgress(situation, pod, container, restarts);
    const isPassed = container.role === 'init' && !container.sidecar && index < lastBegun;
    return {
      ...container,
      isPassed,
      podRestarts: restarts.count,
      progress: isPassed ? asCompleted(progress) : progress,
    };
  });
  const init = containers.filter(({ role }) => role === 'init');
  const main = containers.filter(({ role }) => role === 'container');
  const mainBegan = lastBegun >= init.length;
  const blocked = mainBegan ? undefined : init.find((each) => !each.isPassed && !letsNextBegin(each));
  const initialized = blocked === undefined;
  const reached = initialized ? init : init.slice(0, init.indexOf(blocked) + 1);
  const due = initialized
    ? [...init.filter(({ sidecar }) => sidecar), ...main]
    : reached.filter((container) => container.sidecar || container === blocked);
  // Ephemeral containers do not wait for init containers, because they may be there to debug them.
  const debug = containers.filter(({ role }) => role === 'debug');
  return { containers, initialized, restarts, due: [...due, ...debug], outcome: outcomeOf(situation, pod, init, main) };
}

/** The engine reports only the last run, but for an init container the earlier, successful run counts. */
function asCompleted(progress: ContainerProgress): ContainerProgress {
  if (progress.kind !== 'finished' && progress.kind !== 'waiting') return progress;
  const state = { ...progress.member.state, exitCode: 0, oomKilled: false, startError: '' };
  return { kind: 'finished', member: { ...progress.member, state }, succeeded: true };
}

function hasBegun(situation: PodSituation, name: string, restarts: PodRestarts): boolean {
  const member = currentMember(situation, name);
  return (
    member !== undefined &&
    member.identity.sandboxId === situation.sandboxes[0]?.id &&
    !precedesRestart(member, restarts)
  );
}

function letsNextBegin({ sidecar, progress }: TrackedContainer): boolean {
  return sidecar ? progress.kind === 'running' && progress.started : progress.kind === 'finished' && progress.succeeded;
}

function outcomeOf(
  situation: PodSituation,
  pod: Pod,
  init: readonly TrackedContainer[],
  main: readonly TrackedContainer[],
): PodOutcome {
  const reported = pod.status;
  if (reported?.phase === 'Succeeded') return { kind: 'succeeded' };
  if (reported?.phase === 'Failed') {
    const { reason, message } = reported;
    return {
      kind: 'failed',
      ...(reason === undefined ? {} : { reason }),
      ...(message === undefined ? {} : { message }),
    };
  }
  const sysctl = forbiddenSysctl(pod);
  if (sysctl !== undefined) {
    return { kind: 'failed', reason: 'SysctlForbidden', message: `forbidden sysctl: "${sysctl}" not allowlisted` };
  }
  if (isOverDeadline(situation, pod)) {
    return {
      kind: 'failed',
      reason: 'DeadlineExceeded',
      message: 'Pod was active on the node longer than the specified deadline',
    };
  }
  if (init.some(({ progress }) => progress.kind === 'finished' && !progress.succeeded)) return { kind: 'failed' };
  const ended = main.flatMap(({ progress }) => (progress.kind === 'finished' ? [progress] : []));
  // A container that is marked as done on success keeps its pod running.
  if (ended.length < main.length || main.some(({ spec }) => restartPolicyOf(pod, spec) === 'Always'))
    return { kind: 'open' };
  return ended.every(({ succeeded }) => succeeded) ? { kind: 'succeeded' } : { kind: 'failed' };
}

/** When `activeDeadlineSeconds` expires, in milliseconds since the epoch. Undefined if it is not set. */
export function deadlineMs(pod: Pod): number | undefined {
  const seconds = pod.spec.activeDeadlineSeconds;
  const start = pod.status?.startTime === undefined ? undefined : parseTime(pod.status.startTime);
  return seconds === undefined || start === undefined ? undefined : start + seconds * 1000;
}

function isOverDeadline(situation: PodSituation, pod: Pod): boolean {
  const deadline = deadlineMs(pod);
  return deadline !== undefined && situation.wallMs >= deadline;
}

/** The first sysctl that this node does not allow, if any. */
function forbiddenSysctl(pod: Pod): string | undefined {
  return pod.spec.securityContext?.sysctls
    ?.map(({ name }) => name.replaceAll('/', '.'))
    .find((name) => !isSafeSysctl(name));
}
