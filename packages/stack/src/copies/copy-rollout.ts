// Starts the services of a release on a copy, and watches them.

import { type ApiObject, type Pod, stopCauseText } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { memoryKillReason } from '@berth/api/health';
import {
  hasPendingRestart,
  podCondition,
  type ReportLine,
  requestedRestartCount,
  type ServiceReport,
  worksAgain,
} from '@berth/api/stack';
import { inStartOrder } from '@berth/compose';
import { contentKey, isContent } from '../cluster/content-versions.ts';
import { serviceState } from '../cluster/service-state.ts';
import { stackMembers } from '../cluster/stack-kinds.ts';
import { applyObject, manifestOf, removeObject, targetOfObject } from '../cluster/stack-objects.ts';
import { type LiveService, liveServices } from '../cluster/stack-view.ts';
import { RolloutProgress, verdictOf } from '../releases/rollout-progress.ts';
import { HealthTimes } from './copy-patience.ts';
import { runsAlone } from './copy-releases.ts';
import type { CopyRun } from './copy-run.ts';
import type { CopyService } from './copy-workloads.ts';
import type { ReleaseFailure } from './verdicts.ts';

export type Live = ReadonlyMap<string, LiveService>;

/** The copy has reached a limit that production does not have, so the stack cannot be judged. */
export class CopyLimit extends Error {}

export interface Settled {
  readonly live: Live;
  readonly failures: readonly ReleaseFailure[];
}

interface Watching {
  /** How long a service must stay ready. */
  steadyMs(service: CopyService): number;
  /** A service fails at this many restarts. By default, the rule of a deploy applies. */
  readonly restartsMax?: number;
  /** A service that has crashed must show that it has recovered. */
  readonly awaitsRecovery?: boolean;
  /** A service that is not ready after this time fails. By default, the time of the copy applies, and fails none. */
  readonly timeoutSeconds?: number | undefined;
  /** No health check fails a service while one of these does not answer. */
  readonly databases?: readonly CopyService[];
}

const pollMs = 250;
/** A pod can be unschedulable while its predecessor stops. */
const schedulingMs = 20_000;
/** A container that has crashed has recovered when it has run this long. */
const recoveryMs = 20_000;
/** A program may crash this long while another one starts. */
const crashingMs = 60_000;

/** Makes the copy have exactly these objects. A repetition starts nothing a second time. */
export async function writeRelease(
  { target }: CopyRun,
  objects: readonly ApiObject[],
  services: readonly CopyService[],
): Promise<void> {
  const wanted = new Set([...objects, ...services.map(({ workload }) => workload)].map(contentKey));
  const surplus = (await stackMembers(target)).filter((each) => !wanted.has(contentKey(each)) && !isContent(each));
  await Promise.all(surplus.map((each) => removeObject(target, targetOfObject(each, target.namespace))));
  await writeObjects({ target }, objects);
  await writeServices({ target }, services);
}

export async function writeObjects({ target }: Pick<CopyRun, 'target'>, objects: readonly ApiObject[]): Promise<void> {
  await Promise.all(objects.map((each) => applyObject(target, manifestOf(each), { dryRun: false })));
}

/** A dependency comes first, so that the others do not take its earlier state for the new one. */
export async function writeServices(
  { target }: Pick<CopyRun, 'target'>,
  services: readonly CopyService[],
): Promise<void> {
  for (const { workload } of inStartOrder(services)) await applyObject(target, manifestOf(workload), { dryRun: false });
}

/** Waits until all services are ready, one has failed, or the time is over. Throws `CopyLimit`. */
export async function settle(run: CopyRun, services: readonly CopyService[], watching: Watching): Promise<Settled> {
  const { target } = run;
  const { clock } = target.world;
  const { timeoutSeconds = run.timeoutSeconds } = watching;
  const mustEnd = ({ role }: CopyService): boolean => role === 'completes' || runsAlone({ role });
  const steadyMs = (each: CopyService) =>
    mustEnd(each) ? Infinity : each.role === 'skipped' ? 0 : watching.steadyMs(each);
  // The output of a failed container is read early, as it is before an automatic rollback.
  const progress = new RolloutProgress(
    services.map((each) => ({ ...each, steadyMs: steadyMs(each), mayBeReverted: true })),
  );
  const health = new HealthTimes(run, watching.databases?.map(({ name }) => name) ?? []);
  for (const beginMs = clock.wallMs(); ; await run.untilChange(pollMs)) {
    const live = await liveServices(target, services);
    const nowMs = clock.wallMs();
    for (const [name, { allPods }] of live) for (const pod of allPods) rejectLimit(name, pod, nowMs);
    progress.advance(({ name }) => live.get(name), nowMs);
    const { reports } = progress;
    await health.advance(live, nowMs);
    await run.save({ services: reports });
    const hasFailed = ({ name, step }: ServiceReport): boolean =>
      step === 'failed' ||
      restartsOf(live.get(name)) >= (watching.restartsMax ?? Infinity) ||
      services.some((each) => each.name === name && health.failingMs(name, nowMs) >= each.healthMs);
    const failed = reports.filter(hasFailed);
    if (failed.length > 0) {
      // The command prints the last lines of a container that has only failed its health check too.
      const shown = reports.map((each) =>
        failed.includes(each) && each.unready ? { evidence: each.unready, ...each } : each,
      );
      await run.save({ services: shown });
      return { live, failures: failed.map((each) => failureOf(each, live)) };
    }
    const crashed = watching.awaitsRecovery ? services.filter(({ name }) => lastCrashMs(live.get(name)) > 0) : [];
    const crashing = crashed.filter(({ name }) => lastCrashMs(live.get(name)) - beginMs >= crashingMs);
    if (crashing.length > 0) return { live, failures: crashing.map(({ name }) => crashFailure(name, live)) };
    const hasRecovered = crashed
      .map(({ name }) => live.get(name))
      .every((own) => worksAgain(own?.pods ?? [], { sinceMs: lastCrashMs(own), steadyMs: recoveryMs, nowMs }));
    const isRestarting = live.values().some(({ pods }) => pods.some(hasPendingRestart));
    if (verdictOf(reports) === 'ready' && hasRecovered && !isRestarting) return { live, failures: [] };
    if (nowMs - beginMs < timeoutSeconds * 1_000) continue;
    if (verdictOf(reports) === 'ready' && !hasRecovered)
      return { live, failures: crashed.map(({ name }) => crashFailure(name, live)) };
    const late = reports
      .filter(({ step }) => step === 'starting')
      .map(({ name, note }) => {
        const what = services.some((each) => each.name === name && mustEnd(each)) ? 'has not ended' : 'is not ready';
        return { service: name, text: `${name} ${what} after ${timeoutSeconds} s: ${note}` };
      });
    const failures = late.filter(({ service }) => watching.timeoutSeconds ?? restartsOf(live.get(service)) > 0);
    if (failures.length > 0) return { live, failures };
    const text = late[0]?.text ?? `the services are not ready after ${timeoutSeconds} s`;
    throw new CopyLimit(`${text}. To wait longer, pass --timeout`);
  }
}

/** Their counts leave out the restarts up to the last one that `depends_on.restart` has caused. */
const statusesOf = (live: LiveService | undefined) =>
  (live?.pods ?? []).flatMap((pod) =>
    (pod.status?.containerStatuses ?? []).map((each) => ({
      ...each,
      restartCount: Math.max(0, each.restartCount - requestedRestartCount(pod, each.name)),
    })),
  );

export function restartsOf(live: LiveService | undefined): number {
  return statusesOf(live).reduce((sum, { restartCount }) => sum + restartCount, 0);
}

/** When a running container of the service has last started after a crash, or else 0. */
function lastCrashMs(live: LiveService | undefined): number {
  const startsMs = statusesOf(live)
    .filter(({ lastState, restartCount = 0 }) => restartCount > 0 && lastState?.terminated?.exitCode !== 0)
    .map(({ state }) => parseTime(state?.running?.startedAt ?? '') ?? 0);
  return Math.max(0, ...startsMs);
}

function crashFailure(name: string, live: Live): ReleaseFailure {
  const [cause] = statusesOf(live.get(name)).flatMap(
    (each) => stopCauseText(each.name, each.lastState?.terminated) ?? [],
  );
  const count = `with ${restartsOf(live.get(name))} restarts so far`;
  return {
    service: name,
    text: `${name}: ${cause ? `keeps restarting, ${count}: ${cause}` : `keeps crashing, ${count}`}`,
  };
}

/** `exit code 0 after 48 s`, for a service whose container has ended. */
function endText(live: LiveService | undefined): string | undefined {
  const { exitCode, finishedAt = '', startedAt = '' } = statusesOf(live).at(-1)?.state?.terminated ?? {};
  if (exitCode === undefined) return undefined;
  const seconds = Math.round(((parseTime(finishedAt) ?? 0) - (parseTime(startedAt) ?? Infinity)) / 1_000);
  return `exit code ${exitCode}${seconds >= 0 ? ` after ${seconds || 'less than 1'} s` : ''}`;
}

function failureOf({ name, note }: ServiceReport, live: Live): ReleaseFailure {
  const own = live.get(name);
  const end = own?.workload.kind === 'Job' ? endText(own) : undefined;
  return { service: name, text: `${name}: ${end ?? note}` };
}

function rejectLimit(service: string, pod: Pod, nowMs: number): void {
  const { spec, status } = pod;
  if (status?.reason === 'Evicted')
    throw new CopyLimit(`the node has stopped ${service} of the copy: ${status.message}`);
  const isKilled = status?.containerStatuses?.some(
    ({ lastState, name, state }) =>
      [state, lastState].some((each) => each?.terminated?.reason === memoryKillReason) &&
      spec.containers.find((each) => each.name === name)?.resources?.limits?.['memory'] === undefined,
  );
  if (isKilled) throw new CopyLimit(`${service} needs more memory than the node has for copies`);
  const { waiting } =
    status?.containerStatuses?.find(({ state }) => state?.waiting?.reason === 'ImagePullBackOff')?.state ?? {};
  if (waiting) throw new CopyLimit(`the image of ${service} cannot be pulled: ${waiting.message}`);
  const { lastTransitionTime = '', message, reason } = podCondition(pod, 'PodScheduled') ?? {};
  if (reason === 'Unschedulable' && nowMs - (parseTime(lastTransitionTime) ?? nowMs) >= schedulingMs)
    throw new CopyLimit(`no node can run ${service} of the copy: ${message}`);
}

/** A line for each service that has completed, and one for those that run. */
export function serviceLines(
  title: string,
  services: readonly CopyService[],
  { failures, live }: Settled,
): readonly ReportLine[] {
  const { ended = [], running = [] } = Object.groupBy(
    services.filter(({ name }) => live.get(name)?.pods.length && !failures.some(({ service }) => service === name)),
    ({ name }) => {
      const { pods, workload } = live.get(name) as LiveService;
      return serviceState(workload, pods).isCompleted ? 'ended' : 'running';
    },
  );
  const restarted = running.filter(({ name }) => restartsOf(live.get(name)) > 0).map(({ name }) => name);
  const names = running.map(({ name }) => name).join(', ');
  const restarts = restarted.length === 0 ? 'no restarts' : `${restarted.join(', ')} only after a restart`;
  const ready: ReportLine = {
    subject: title,
    result: restarted.length === 0 ? 'passed' : 'warning',
    text: `${names} ready, ${restarts}`,
  };
  return [
    ...ended.map(
      ({ name }): ReportLine => ({ subject: name, result: 'passed', text: endText(live.get(name)) ?? 'completed' }),
    ),
    ...failures.map(
      ({ service = title, text }): ReportLine => ({
        subject: service,
        result: 'failed',
        text: text.replace(`${service}: `, ''),
      }),
    ),
    ...(failures.length === 0 && running.length > 0 ? [ready] : []),
  ];
}
