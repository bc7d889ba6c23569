import { formatTime, type Pod, type PodCondition, type PodStatus } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import {
  behavesAsDocker,
  healthCheckCondition,
  podCondition,
  repeatedCrashesCondition,
  startLimitMs,
  startLimitReason,
  startupWindowMs,
} from '@berth/api/stack';
import { liveSandbox, type PodSituation } from '../pod-model/pod-situation.ts';
import { restartRecordOf } from '../pod-model/restart-record.ts';
import type { PodProgress } from '../pod-plan/pod-progress.ts';
import { isOfFormerSandbox } from '../pod-plan/restart-decision.ts';
import { resetAfterMs } from '../pod-plan/restart-delay.ts';

interface Verdict {
  readonly condition: PodCondition;
  /** The times at which it may change without an event, in milliseconds since the Unix epoch. */
  readonly changesAtMs: readonly number[];
}

/**
 * The conditions of a pod that behaves as in Docker. Its restart count does not show for how long it has been failing,
 * so these do. `changeAtMs` is when they must be computed again, on the clock of `PodSituation.nowMs`.
 */
export function dockerConditions(
  situation: PodSituation,
  pod: Pod,
  progress: PodProgress,
  status: PodStatus,
): { readonly conditions: readonly PodCondition[]; readonly changeAtMs: number | undefined } {
  if (!behavesAsDocker(pod.metadata)) return { conditions: [], changeAtMs: undefined };
  const { nowMs, wallMs } = situation;
  const verdicts = [
    crashVerdict(situation, progress, podCondition({ status }, repeatedCrashesCondition)),
    ...healthVerdicts(situation, progress, podCondition({ status }, healthCheckCondition)),
  ];
  const waitsMs = verdicts
    .flatMap(({ changesAtMs }) => changesAtMs.map((atMs) => atMs - wallMs))
    .filter((ms) => ms > 0);
  return {
    conditions: verdicts.map(({ condition }) => condition),
    changeAtMs: waitsMs.length === 0 ? undefined : nowMs + Math.min(...waitsMs),
  };
}

/** A series of crashes ends with a restart on request or, as in Kubernetes, with a run of ten minutes. */
function crashVerdict(situation: PodSituation, { due }: PodProgress, before: PodCondition | undefined): Verdict {
  const { wallMs } = situation;
  const type = repeatedCrashesCondition;
  const crashesMs = due.flatMap(({ progress }) => {
    if (progress.kind !== 'waiting' || liveSandbox(situation) === undefined) return [];
    const { member } = progress;
    const { finishedAtMs, startedAtMs = finishedAtMs } = member.state;
    const followsCrash = restartRecordOf(member).delayMs > 0 || member.identity.backoffSeconds > 0;
    const isRepeated = followsCrash && finishedAtMs - startedAtMs < resetAfterMs;
    return isRepeated && !isOfFormerSandbox(situation, member) ? [finishedAtMs] : [];
  });
  const earlier = before?.status === 'True' ? before : undefined;
  const lastMs = Math.max(timeOf(earlier?.lastProbeTime) ?? Number.NEGATIVE_INFINITY, ...crashesMs);
  const isRequested = due.some(({ progress }) => 'isRequested' in progress && progress.isRequested);
  if (isRequested || wallMs - lastMs >= resetAfterMs)
    return { condition: dated({ type, status: 'False' }, before, wallMs), changesAtMs: [] };
  const limitMs = (timeOf(earlier?.lastTransitionTime) ?? lastMs) + startLimitMs;
  const isExceeded = lastMs >= limitMs || (crashesMs.length > 0 && wallMs >= limitMs);
  const reason = isExceeded ? startLimitReason : 'Restarting';
  return {
    condition: dated({ type, status: 'True', reason, lastProbeTime: formatTime(lastMs) }, before, lastMs),
    changesAtMs: [limitMs, lastMs + resetAfterMs],
  };
}

/** The first container that has not passed its check decides. */
function healthVerdicts(
  { wallMs }: PodSituation,
  { due }: PodProgress,
  before: PodCondition | undefined,
): readonly Verdict[] {
  const type = healthCheckCondition;
  const checked = due.filter(({ spec }) => spec.startupProbe !== undefined);
  if (checked.length === 0) return [];
  const open = checked.find(({ progress }) => progress.kind !== 'running' || progress.run.startup !== true);
  if (open === undefined) return [{ condition: dated({ type, status: 'True' }, before, wallMs), changesAtMs: [] }];
  const { progress, spec } = open;
  const starting = { type, status: 'Unknown', reason: 'Starting' };
  if (progress.kind !== 'running' || progress.isRequested)
    return [{ condition: dated(starting, before, wallMs), changesAtMs: [] }];
  const { checkOutput } = progress.run;
  const port = spec.startupProbe?.tcpSocket?.port;
  const failure =
    port === undefined
      ? `the health check of ${spec.name} fails`
      : `${spec.name} accepts no connection on port ${port}`;
  // A restarted agent keeps the reported output until it has run the check itself.
  const message = checkOutput === undefined ? before?.message : `${failure}: ${checkOutput}`;
  const { startedAtMs } = progress.member.state;
  const unhealthyMs = startedAtMs + startupWindowMs(spec);
  const limitMs = Math.max(unhealthyMs, startedAtMs + startLimitMs);
  const unhealthy = { type, status: 'False', reason: wallMs < limitMs ? 'Unhealthy' : startLimitReason };
  const verdict = message === undefined ? starting : { ...(wallMs < unhealthyMs ? starting : unhealthy), message };
  return [{ condition: dated(verdict, before, wallMs), changesAtMs: [unhealthyMs, limitMs] }];
}

function dated(condition: PodCondition, before: PodCondition | undefined, atMs: number): PodCondition {
  const since = before?.status === condition.status ? before.lastTransitionTime : undefined;
  return { ...condition, lastTransitionTime: since ?? formatTime(atMs) };
}

function timeOf(time: string | undefined): number | undefined {
  return time === undefined ? undefined : parseTime(time);
}
