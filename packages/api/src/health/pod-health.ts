import type { ContainerStatus } from '../core/v1/container-status.ts';
import type { Event } from '../core/v1/event.ts';
import type { Pod } from '../core/v1/pod.ts';
import type { PodCondition } from '../core/v1/pod-status.ts';
import {
  healthCheckCondition,
  podCondition,
  repeatedCrashesCondition,
  restartPendingReason,
  startLimitMs,
  startLimitReason,
  unhealthyCondition,
} from '../stack/docker-restarts.ts';
import { killedReason, stopCauseText } from '../stack/stop-causes.ts';
import { parseTime } from '../text/time.ts';
import { frozenReason, resumeFailedCondition } from '../volume/backup-annotations.ts';
import { type HealthProblem, healthProblem, type ProblemCode, type ProblemSubject } from './health-problem.ts';

/** What is wrong with one pod. */
interface PodIssue {
  readonly code: ProblemCode;
  readonly message: string;
  readonly since: string | undefined;
}

const notReadyAfterMs = 120_000;
/** A pod that has not started and has a warning event, such as FailedMount, is reported sooner. */
const warnedAfterMs = 20_000;
const stuckTerminatingAfterMs = 300_000;
/** A kill is over at once, but it has to stay a problem until a notification has been sent. */
const killShownMs = 900_000;
const startingReasons: ReadonlySet<string> = new Set(['ContainerCreating', 'PodInitializing']);

/** The reason of a container's termination, and of the event that its agent records for it. */
export const memoryKillReason = 'OOMKilled';

export function isPodReady({ status }: Pod): boolean {
  return status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True') === true;
}

/** A pod that may still be suspended does not count, even if it has no probe that would notice. */
export function isPodHealthy(pod: Pod): boolean {
  return isPodReady(pod) && resumeIssue(pod) === undefined;
}

function resumeIssue(pod: Pod): PodIssue | undefined {
  const { lastTransitionTime: since, message, reason, status } = podCondition(pod, resumeFailedCondition) ?? {};
  if (status !== 'True') return undefined;
  return reason === frozenReason
    ? { code: 'ContainerPaused', message: `is paused on node ${pod.spec.nodeName}: ${message}`, since }
    : { code: 'PodResumeFailed', message: `may still be suspended: ${message}`, since };
}

/** The problems of the pods of one owner. Pods with the same problem are reported once. */
export function siblingProblems(
  pods: readonly Pod[],
  ownerOf: (pod: Pod) => ProblemSubject,
  warnings: ReadonlyMap<string, Event>,
  nowMs: number,
): readonly HealthProblem[] {
  const issues = pods.flatMap((pod) => {
    const issue = podIssue(pod, warnings.get(podKey(pod)), nowMs);
    return issue === undefined ? [] : [{ pod, issue }];
  });
  return [...Map.groupBy(issues, ({ issue }) => issue.code).values()].flatMap(([first, ...others]) =>
    first === undefined ? [] : [podProblem(ownerOf(first.pod), first.pod, first.issue, others.length)],
  );
}

/** The problems of pods when no other objects are known: each is attributed to the pod's direct controller. */
export function standalonePodProblems(pods: readonly Pod[], nowMs: number): readonly HealthProblem[] {
  const ownerOf = ({ metadata: { name = '', namespace = '', ownerReferences } }: Pod): ProblemSubject => {
    const owner = ownerReferences?.find(({ controller }) => controller === true);
    return { kind: owner?.kind ?? 'Pod', namespace, name: owner?.name ?? name };
  };
  const siblings = Map.groupBy(pods, (pod) => JSON.stringify(ownerOf(pod)));
  return [...siblings.values()].flatMap((group) => [
    ...siblingProblems(group, ownerOf, new Map(), nowMs),
    ...killProblems(group, ownerOf, nowMs),
  ]);
}

function podProblem(
  owner: ProblemSubject,
  pod: Pod,
  { code, message, since }: PodIssue,
  others: number,
): HealthProblem {
  const { name, namespace } = pod.metadata;
  const summary = `pod ${name} ${message}${others === 0 ? '' : ` (and ${others} more with this problem)`}`;
  const problem = healthProblem(code, owner, summary, since);
  return { ...problem, pod: name ?? '', action: problem.action.replaceAll('NAME', () => `${name} -n ${namespace}`) };
}

/** Undefined for a pod that is healthy, finished or still within its time to start. */
function podIssue(pod: Pod, lastWarning: Event | undefined, nowMs: number): PodIssue | undefined {
  const { metadata, spec, status } = pod;
  const ageMs = (time: string | undefined): number => nowMs - (parseTime(time ?? '') ?? nowMs);
  if (metadata.deletionTimestamp !== undefined) {
    if (ageMs(metadata.deletionTimestamp) < stuckTerminatingAfterMs) return undefined;
    const finalizers = metadata.finalizers ?? [];
    const cause =
      finalizers.length > 0
        ? `it has the finalizers ${finalizers.join(', ')}`
        : `node ${spec.nodeName} has not confirmed that it stopped`;
    return { code: 'PodStuckTerminating', message: `is terminating: ${cause}`, since: metadata.deletionTimestamp };
  }
  const since = podCondition(pod, 'Ready')?.lastTransitionTime ?? metadata.creationTimestamp;
  if (status?.phase === 'Succeeded') return undefined;
  if (status?.phase === 'Failed') return failedPodIssue(pod, since);
  if (status?.reason === 'NodeLost')
    return { code: 'PodNodeLost', message: `is on node ${spec.nodeName}, which is not reachable`, since };
  const suspended = resumeIssue(pod);
  if (suspended !== undefined) return suspended;
  const unhealthy = podCondition(pod, unhealthyCondition);
  if (unhealthy?.status === 'True' && unhealthy.reason !== restartPendingReason)
    return {
      code: 'ContainerUnhealthy',
      message: `is unhealthy: ${unhealthy.message}`,
      since: unhealthy.lastTransitionTime,
    };
  const crashing = crashIssue(pod, podCondition(pod, repeatedCrashesCondition), nowMs);
  if (crashing !== undefined) return crashing;
  if (isPodReady(pod)) return undefined;
  const scheduled = podCondition(pod, 'PodScheduled');
  if (scheduled?.reason === 'SchedulingGated') return undefined;
  if (scheduled?.status === 'False') {
    const message = `cannot be scheduled: ${scheduled.message ?? scheduled.reason}`;
    return { code: 'PodUnschedulable', message, since: scheduled.lastTransitionTime ?? since };
  }
  const failing = containerStatuses(pod)
    .map(waitingIssue)
    .find((issue) => issue !== undefined);
  if (failing !== undefined) return { code: 'ContainerFailing', message: `is not running: ${failing}`, since };
  const check = podCondition(pod, healthCheckCondition);
  if (check?.message !== undefined && (check.reason === startLimitReason || ageMs(since) >= notReadyAfterMs))
    return { code: 'PodNotReady', message: `is not ready: ${check.message}`, since };
  const isWarned = lastWarning !== undefined && status?.phase !== 'Running';
  if (ageMs(since) < (isWarned ? warnedAfterMs : notReadyAfterMs)) return undefined;
  return { code: 'PodNotReady', message: `is not ready: ${unreadyCause(pod, lastWarning)}`, since };
}

export function unreadyCause(pod: Pod, lastWarning: Event | undefined): string {
  const warning = lastWarning && `${lastWarning.reason}: ${lastWarning.message}`;
  return (
    podCondition(pod, healthCheckCondition)?.message ??
    warning ??
    podCondition(pod, 'Ready')?.message ??
    `its phase is ${pod.status?.phase ?? 'Pending'}`
  );
}

/** The latest recent kill among the pods of one owner. `kills` are the last such events of all pods. */
export function memoryKillProblems(
  pods: readonly Pod[],
  ownerOf: (pod: Pod) => ProblemSubject,
  kills: ReadonlyMap<string, Event>,
  nowMs: number,
): readonly HealthProblem[] {
  return pods
    .flatMap((pod) => {
      const kill = kills.get(podKey(pod));
      if (kill === undefined || nowMs - (parseTime(timeOf(kill)) ?? 0) >= killShownMs) return [];
      const message = `in pod ${pod.metadata.name}, ${kill.message}`;
      return healthProblem('ContainerOutOfMemory', ownerOf(pod), message, timeOf(kill));
    })
    .toSorted(({ since: a = '' }, { since: b = '' }) => b.localeCompare(a))
    .slice(0, 1);
}

/** The latest recent time at which Berth has killed a container or evicted a pod, among the pods of one owner. */
export function killProblems(
  pods: readonly Pod[],
  ownerOf: (pod: Pod) => ProblemSubject,
  nowMs: number,
): readonly HealthProblem[] {
  return pods
    .filter((pod) => pod.status?.phase !== 'Failed' || isControlled(pod))
    .flatMap((pod) => killsOf(pod).map((issue) => ({ pod, issue })))
    .filter(({ issue }) => nowMs - (parseTime(issue.since ?? '') ?? 0) < killShownMs)
    .toSorted((a, b) => (b.issue.since ?? '').localeCompare(a.issue.since ?? ''))
    .slice(0, 1)
    .map(({ issue, pod }) => podProblem(ownerOf(pod), pod, issue, 0));
}

function killsOf(pod: Pod): readonly PodIssue[] {
  const code = 'ContainerKilled';
  if (pod.status?.reason === 'Evicted') {
    const since = podCondition(pod, 'DisruptionTarget')?.lastTransitionTime;
    return [{ code, message: `was evicted by Berth: ${pod.status.message}`, since }];
  }
  return containerStatuses(pod).flatMap(({ lastState, name, state }) =>
    [state?.terminated, lastState?.terminated].flatMap((ended) =>
      ended?.reason === killedReason
        ? { code, message: `was interrupted: ${stopCauseText(name, ended)}`, since: ended.finishedAt }
        : [],
    ),
  );
}

function isControlled({ metadata }: Pod): boolean {
  return metadata.ownerReferences?.some(({ controller }) => controller === true) === true;
}

/** The key of a pod in the result of `lastPodWarnings`. */
export function podKey({ metadata }: Pod): string {
  return `${metadata.namespace}/${metadata.uid}`;
}

function timeOf(event: Event): string {
  return event.lastTimestamp ?? event.eventTime ?? '';
}

/**
 * With Docker's delays, a container that keeps crashing runs most of the time. It is reported until it has run for a
 * minute, and for twice as long as the last time.
 */
function crashIssue(pod: Pod, crashes: PodCondition | undefined, nowMs: number): PodIssue | undefined {
  if (crashes?.reason !== startLimitReason) return undefined;
  for (const { lastState, name, state } of containerStatuses(pod)) {
    const ended = state?.terminated ?? lastState?.terminated;
    const { exitCode = 0, finishedAt = '', reason = 'Error', startedAt = '' } = ended ?? {};
    const cause = stopCauseText(name, ended);
    const [startMs = 0, endMs = 0] = [startedAt || finishedAt, finishedAt].map((time) => parseTime(time));
    if ((exitCode === 0 && cause === undefined) || nowMs - endMs >= Math.max(startLimitMs, 2 * (endMs - startMs)))
      continue;
    const message = cause
      ? `keeps restarting: ${cause}`
      : `keeps crashing: container ${name} exited with code ${exitCode} (${reason})`;
    return { code: 'ContainerFailing', message, since: crashes.lastTransitionTime };
  }
  return undefined;
}

/** A controller replaces a failed pod or fails itself, so only a pod without one is a problem. */
function failedPodIssue(pod: Pod, since: string | undefined): PodIssue | undefined {
  if (isControlled(pod)) return undefined;
  const stated = [pod.status?.reason, pod.status?.message].filter((part) => part !== undefined && part !== '');
  const exited = containerStatuses(pod).find(({ state }) => (state?.terminated?.exitCode ?? 0) !== 0);
  if (stated.length === 0 && exited !== undefined)
    stated.push(
      stopCauseText(exited.name, exited.state?.terminated) ??
        `container ${exited.name} exited with code ${exited.state?.terminated?.exitCode}`,
    );
  return { code: 'PodFailed', message: ['failed', ...stated].join(': '), since };
}

function containerStatuses({ status }: Pod): readonly ContainerStatus[] {
  return [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
}

function waitingIssue({ lastState, name, state }: ContainerStatus): string | undefined {
  const { message, reason } = state?.waiting ?? {};
  if (reason === undefined || startingReasons.has(reason)) return undefined;
  const last = lastState?.terminated;
  if (reason === 'CrashLoopBackOff' && last !== undefined)
    return (
      stopCauseText(name, last) ??
      `${reason}: container ${name} exited with code ${last.exitCode} (${last.reason ?? 'Error'})`
    );
  return `${reason}: container ${name}${message === undefined ? '' : `: ${message}`}`;
}

/** The most recent Warning event of each pod, by `NAMESPACE/UID`. */
export function lastPodWarnings(events: readonly Event[]): ReadonlyMap<string, Event> {
  const last = new Map<string, Event>();
  for (const event of events) {
    const { kind, namespace, uid } = event.involvedObject ?? {};
    // An event of another namespace could put foreign text into this namespace's problems.
    if (event.type !== 'Warning' || kind !== 'Pod' || uid === undefined || namespace !== event.metadata.namespace)
      continue;
    const key = `${namespace}/${uid}`;
    const known = last.get(key);
    if (known === undefined || timeOf(known) <= timeOf(event)) last.set(key, event);
  }
  return last;
}
