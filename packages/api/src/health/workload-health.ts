import { isStopped } from '../annotation/stopped-workloads.ts';
import type { DaemonSet } from '../apps/v1/daemon-set.ts';
import type { Deployment } from '../apps/v1/deployment.ts';
import type { StatefulSet } from '../apps/v1/stateful-set.ts';
import { sleepStateOf, type WakeableWorkload, wakingAutoscaler } from '../autoscaling/scale-to-zero.ts';
import type { Job } from '../batch/v1/job.ts';
import { isReleaseFinished } from '../berth/v1/stack-release.ts';
import { logsCommand } from '../core/ended-runs.ts';
import type { Pod } from '../core/v1/pod.ts';
import type { ApiObject } from '../kind/api-object.ts';
import * as resources from '../resources.ts';
import { rolloutStateOf } from '../rollout/rollout-state.ts';
import { servingPods } from '../rollout/serving-revisions.ts';
import { hasDeferred, workloadMarksOf } from '../rollout/workload-marks.ts';
import { isOneOff } from '../stack/one-off-pods.ts';
import { stackServiceOf } from '../stack/stack-names.ts';
import { indexClaims, withLostData, withLostVolumes, withMissingClaim } from './claim-health.ts';
import {
  type HealthProblem,
  healthProblem,
  type ListObjects,
  type ProblemCode,
  type ProblemSubject,
} from './health-problem.ts';
import { jobFailureText } from './job-failure.ts';
import { unreadyPods } from './outages.ts';
import {
  isPodHealthy,
  killProblems,
  lastPodWarnings,
  memoryKillProblems,
  memoryKillReason,
  siblingProblems,
} from './pod-health.ts';
import { overdueSchedule } from './schedule-health.ts';

export interface WorkloadReplicas extends ProblemSubject {
  readonly ready: number;
  readonly desired: number;
  /** What an unfinished rollout is waiting for. */
  readonly rollout?: string;
  /** It has no replicas until a request wakes it. */
  readonly sleeping?: true;
  /** A user or a restore has stopped it. */
  readonly stopped?: true;
}

export interface WorkloadFindings {
  readonly workloads: readonly WorkloadReplicas[];
  readonly problems: readonly HealthProblem[];
}

type Workload = DaemonSet | Deployment | StatefulSet;

/**
 * The problems of pods, rolled up to the workloads that own them, and the problems of the workloads themselves. `outage`
 * is the problem because of which the servers cannot write.
 */
export function inspectWorkloads(
  list: ListObjects,
  nowMs: number,
  outage?: HealthProblem,
  listHidden: ListObjects = list,
): WorkloadFindings {
  const autoscalers = Map.groupBy(list(resources.horizontalPodAutoscalers), ({ metadata, spec }) =>
    keyOf({ ...spec.scaleTargetRef, namespace: metadata.namespace ?? '' }),
  );
  const ownerOf = topOwners(list);
  const events = list(resources.events);
  const warnings = lastPodWarnings(events);
  const replicas = list(resources.pods).filter((pod) => !isOneOff(pod));
  const podsByOwner = Map.groupBy(replicas, (pod) => keyOf(ownerOf('Pod', pod)));
  const claims = indexClaims(list, listHidden);
  const podProblems = new Map(
    [...podsByOwner].map(([key, pods]) => [
      key,
      siblingProblems(pods, (pod) => ownerOf('Pod', pod), warnings, nowMs).map((each) =>
        withLostData(each, pods, claims),
      ),
    ]),
  );
  const kills = lastPodWarnings(events.filter(({ reason }) => reason === memoryKillReason));
  const killed = [...podsByOwner.values()].flatMap((pods) => [
    ...memoryKillProblems(pods, (pod) => ownerOf('Pod', pod), kills, nowMs),
    ...killProblems(pods, (pod) => ownerOf('Pod', pod), nowMs),
  ]);
  // The pods of a canary at 0% serve nobody, so they must not hide an outage of the stable revision.
  const sets = new Map(list(resources.replicaSets).map((set) => [set.metadata.uid, set]));
  const setOf = (pod: ApiObject) => sets.get(controllerOf(pod)?.uid ?? '');
  const workloads: WorkloadReplicas[] = [];
  const problems: HealthProblem[] = [];
  for (const [kind, workload] of workloadsOf(list)) {
    if (workload.metadata.deletionTimestamp !== undefined) continue;
    const subject = subjectOf(kind, workload);
    const pods = podsByOwner.get(keyOf(subject)) ?? [];
    const ready = servingPods(pods, setOf).filter(isPodHealthy).length;
    const desired = rolloutStateOf(kind, workload).wanted;
    const rollout = conditionOf(workload, 'Waiting', 'True')?.message;
    const autoscaler = wakingAutoscaler(kind, workload, autoscalers.get(keyOf(subject)) ?? []);
    const sleep = autoscaler && sleepStateOf({ autoscaler, workload: workload as WakeableWorkload });
    const sleeping = sleep?.kind === 'sleeping';
    workloads.push({
      ...subject,
      ready,
      desired,
      ...(rollout === undefined ? {} : { rollout }),
      ...(sleeping && { sleeping }),
      ...(isStopped(workload) && { stopped: true }),
    });
    const own = conditionProblems(subject, workload);
    const cause =
      desired > 0 && ready === 0
        ? (podProblems.get(keyOf(subject))?.[0] ??
          own.find(({ code }) => code !== 'RolledBack') ??
          unreadyPods(workload, pods, warnings, { nowMs, maySleep: autoscaler !== undefined }))
        : undefined;
    if (cause !== undefined) {
      const message = `0 of ${desired} replicas are ready: ${cause.message}`;
      problems.push(withLostVolumes(healthProblem('WorkloadUnavailable', subject, message, cause.since), pods, claims));
    } else if (sleep?.kind === 'failed')
      problems.push(healthProblem('WakeFailed', subject, sleep.message, sleep.since));
    else if (sleeping && outage !== undefined)
      problems.push(healthProblem('WakeFailed', subject, 'it sleeps, and the servers cannot write', outage.since));
    problems.push(...own);
  }
  problems.push(...deferredRoutes(list), ...killed);
  problems.push(...list(resources.cronJobs).flatMap((cronJob) => overdueSchedule(cronJob, nowMs) ?? []));
  const all = [...problems, ...failedJobs(list, ownerOf, podsByOwner), ...[...podProblems.values()].flat()];
  return {
    workloads,
    problems: all.map((each) => withMissingClaim(each, podsByOwner.get(keyOf(each.subject)) ?? [], claims)),
  };
}

/** The earlier routes are correct while a service of the stack rolls out, and after a rollback. */
function deferredRoutes(list: ListObjects): readonly HealthProblem[] {
  const all = workloadsOf(list);
  const busy = new Set(
    all.filter(([, each]) => conditionOf(each, 'Waiting', 'True')).map(([, each]) => each.metadata.namespace),
  );
  for (const release of list(resources.stackReleases))
    if (!isReleaseFinished(release)) busy.add(release.metadata.namespace);
  const message = 'the route changes of its last deploy are not applied; run "berth stack deploy" again';
  return all
    .filter(([, each]) => hasDeferred(each, 'routes') && !busy.has(each.metadata.namespace))
    .filter(([, each]) => conditionOf(each, 'RolledBack', 'True') === undefined)
    .map(([kind, each]) => healthProblem('RouteDegraded', subjectOf(kind, each), message));
}

function workloadsOf(list: ListObjects): readonly (readonly [string, Workload])[] {
  return [
    ...list(resources.deployments).map((each) => ['Deployment', each] as const),
    ...list(resources.statefulSets).map((each) => ['StatefulSet', each] as const),
    ...list(resources.daemonSets).map((each) => ['DaemonSet', each] as const),
  ];
}

function conditionProblems(subject: ProblemSubject, workload: Workload): readonly HealthProblem[] {
  const problems: HealthProblem[] = [];
  const report = (code: ProblemCode, found: Condition | undefined): void => {
    if (found) problems.push(healthProblem(code, subject, found.message ?? found.type, found.lastTransitionTime));
  };
  report('ReplicasNotCreated', conditionOf(workload, 'ReplicaFailure', 'True'));
  const { cause, phase } = rolloutStateOf(subject.kind, workload);
  report(phase === 'rolledBack' ? 'RolledBack' : 'RolloutStalled', cause);
  // After a refused dry run, and for the other kinds, no ReplicaSet reports the refusal.
  const wait = conditionOf(workload, 'Waiting', 'True');
  if (wait?.reason === 'PodsRefused' && !problems.some(({ code }) => code === 'ReplicasNotCreated'))
    problems.push(healthProblem('ReplicasNotCreated', subject, `it waits ${wait.message}`, wait.lastTransitionTime));
  if (workloadMarksOf(workload).isRestoring)
    return [healthProblem('RolloutStalled', subject, 'it waits for its revisions: repeat an interrupted restore')];
  return problems;
}

function failedJobs(
  list: ListObjects,
  ownerOf: TopOwner,
  podsByOwner: ReadonlyMap<string, readonly Pod[]>,
): readonly HealthProblem[] {
  const isFinished = (job: Job): boolean =>
    (conditionOf(job, 'Failed', 'True') ?? conditionOf(job, 'Complete', 'True')) !== undefined;
  const byOwner = Map.groupBy(list(resources.jobs).filter(isFinished), (job) => keyOf(ownerOf('Job', job)));
  return [...byOwner.values()].flatMap((jobs) => {
    const newest = jobs.reduce((a, b) =>
      (a.metadata.creationTimestamp ?? '') > (b.metadata.creationTimestamp ?? '') ? a : b,
    );
    const failed = conditionOf(newest, 'Failed', 'True');
    if (failed === undefined) return [];
    const pods = podsByOwner.get(keyOf(ownerOf('Job', newest))) ?? [];
    const message = `job ${newest.metadata.name} failed: ${jobFailureText(newest, pods)}`;
    const problem = healthProblem('JobFailed', ownerOf('Job', newest), message, failed.lastTransitionTime);
    const own = stackServiceOf(newest.metadata.labels);
    if (own) {
      const command = `berth stack logs ${own.stack} ${own.service} -n ${newest.metadata.namespace}`;
      const next =
        problem.subject.kind === 'CronJob'
          ? 'The problem ends when a scheduled run succeeds.'
          : 'Then deploy a correction, or roll the stack back.';
      return [{ ...problem, action: `Run "${command}". ${next}` }];
    }
    // The subject may be the CronJob, whose other Jobs have not failed.
    return [{ ...problem, action: problem.action.replace('berth logs job/NAME', logsCommand('Job', newest.metadata)) }];
  });
}

interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
  readonly lastTransitionTime?: string;
}

function conditionOf({ status }: Job | Workload, type: string, wanted: string): Condition | undefined {
  const conditions: readonly Condition[] = status?.conditions ?? [];
  return conditions.find((condition) => condition.type === type && condition.status === wanted);
}

type TopOwner = (kind: string, object: ApiObject) => ProblemSubject;

/** Follows controller references through ReplicaSets and Jobs. An object without a controller is its own owner. */
function topOwners(list: ListObjects): TopOwner {
  const between = new Map<string, ApiObject>(
    [...list(resources.replicaSets), ...list(resources.jobs)].map((each) => [
      `${each.metadata.namespace}/${each.metadata.uid}`,
      each,
    ]),
  );
  return (kind, object) => {
    const { namespace = '' } = object.metadata;
    const direct = controllerOf(object);
    if (direct === undefined) return subjectOf(kind, object);
    const top = controllerOf(between.get(`${namespace}/${direct.uid}`)) ?? direct;
    return { kind: top.kind, namespace, name: top.name };
  };
}

function controllerOf(object: ApiObject | undefined) {
  return object?.metadata.ownerReferences?.find(({ controller }) => controller === true);
}

function subjectOf(kind: string, { metadata: { name = '', namespace = '' } }: ApiObject): ProblemSubject {
  return { kind, namespace, name };
}

function keyOf({ kind, name, namespace }: ProblemSubject): string {
  return `${kind}/${namespace}/${name}`;
}
