import {
  type ApiObject,
  dependencyGate,
  dependencyName,
  type Pod,
  type PodCondition,
  type PodDependency,
  type PodTemplateSpec,
  readableDependencies,
  resources,
  type StartDependency,
  type Stored,
  startDependencies,
  waitsForWorkloads,
} from '@berth/api';
import { behavesAsDocker, pacedRestartCount } from '@berth/api/stack';
import { findCondition, withCondition } from '../conditions.ts';
import type { AnyObject, Controller, Plan, View } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { isReady } from '../pod-state.ts';
import { looksUnhealthy } from '../replica-health.ts';
import { wakerOf } from '../wakeables.ts';
import { findWorkload, workloadOf, workloadResources } from './pod-workload.ts';
import { hasRevisionStarted, isUpgrade, onlyRestarts, replicasToReplace } from './upgrade-order.ts';

const { pods } = resources;

/** The condition on a gated pod that names the dependencies it waits for. */
export const dependenciesReady = 'berth.dev/DependenciesReady';

const cycleMarker = 'dependency cycle';
/** The default `backoffLimit`. It stands in for a Job that retries without limit. */
const jobRestartsMax = 6;

/** Removes the scheduling gate of a pod as soon as the workloads that it depends on are available. */
export const podDependencyController: Controller = {
  name: 'pod-dependency',
  watches: [
    {
      resource: pods.resource,
      keys: (pod, view) =>
        waitsForWorkloads(pod as Pod) ? [objectKey(pod)] : podsWaitingForStart(pod as Stored<Pod>, view),
    },
    ...Object.values(workloadResources).map((resource) => ({ resource, keys: waitingPods })),
    { resource: resources.horizontalPodAutoscalers.resource, keys: waitingPods },
  ],
  reconcile(view, key): Plan {
    const pod = view.of(pods).get(key);
    if (pod === undefined || isDeleting(pod) || !waitsForWorkloads(pod)) return { writes: [] };
    // A stack's migration must not run on a database that the same deploy is about to replace.
    const isStackJob = behavesAsDocker(pod.metadata) && workloadOf(pod, view)?.kind === 'Job';
    const replaced = () => (isStackJob || isUpgrade(pod, view) ? workloadOf(pod, view) : undefined);
    const missing = unmetDependencies(pod, pod.metadata.namespace, replaced, view, () => hasRevisionStarted(pod, view));
    if (missing.length > 0) return { writes: waitWrites(pod, missing.join('; ')) };
    const schedulingGates = (pod.spec.schedulingGates ?? []).filter(({ name }) => name !== dependencyGate);
    const object: Stored<Pod> = { ...pod, spec: { ...pod.spec, schedulingGates } };
    return { writes: [{ kind: 'update', resource: pods.resource, object }] };
  },
};

/**
 * One message for each dependency that a pod with this metadata would wait for. `replaced` returns the pod's workload
 * if pods of an earlier revision are still serving. In that case the pod also waits for the rollouts of its
 * dependencies. A revision that has started has passed its Jobs, so a later run that fails or is deleted does not stop it.
 */
export function unmetDependencies(
  pod: Pick<PodTemplateSpec, 'metadata'>,
  namespace: string | undefined,
  replaced: () => PodDependency | undefined,
  view: View,
  hasStarted: () => boolean,
  { skipsSleeping = false }: { readonly skipsSleeping?: boolean } = {},
): readonly string[] {
  return startDependencies(pod).flatMap((dependency) => {
    const found = find(dependency, namespace, view);
    // Only a pod wakes a workload that it depends on.
    if (skipsSleeping && found?.spec?.replicas === 0 && wakerOf(view, found) !== undefined) return [];
    if (dependency.isOptional === true && hasFailed(found, view)) return [];
    if (dependency.kind === 'Job' && (found === undefined || hasJobFailed(found, view)) && hasStarted()) return [];
    const reasons = unmetReasonsWithCycle(dependency, namespace, view);
    return reasons.length > 0 ? reasons : pendingRollout(dependency, namespace, replaced, view);
  });
}

/** The state of the Jobs that a pod would wait for. Each flag holds for at least one of them. */
export type JobRun = Readonly<Record<'isMissing' | 'isRunning' | 'hasFailed', boolean>>;

export function jobRunOf(template: PodTemplateSpec, namespace: string | undefined, view: View): JobRun {
  const states = startDependencies(template).flatMap((dependency) => {
    if (dependency.kind !== 'Job') return [];
    const job = find(dependency, namespace, view);
    if (job === undefined) return 'missing';
    if (dependency.isOptional || unmetReasons(dependency, namespace, view).length === 0) return [];
    return hasJobFailed(job, view) ? 'failed' : 'running';
  });
  return {
    isMissing: states.includes('missing'),
    isRunning: states.includes('running'),
    hasFailed: states.includes('failed'),
  };
}

/** The status of a workload does not show that a pod has started or keeps failing, so pod changes are watched too. */
function podsWaitingForStart(pod: Stored<Pod>, view: View): readonly string[] {
  const waiting = view.of(pods).by('dependent', pod.metadata.namespace ?? '');
  const own = waiting.length === 0 ? undefined : workloadOf(pod, view);
  if (own === undefined) return [];
  const isConcerned = ({ isOptional, kind, name, until }: StartDependency): boolean =>
    kind === own.kind && name === own.name && (until === 'started' || isOptional === true || kind === 'Job');
  return waiting.filter((other) => startDependencies(other).some(isConcerned)).map(objectKey);
}

/** A Job may still succeed after a failed pull or a few restarts, and earlier pods must not start beside it. */
function hasJobFailed(job: Workload, view: View): boolean {
  const keepsFailing = (pod: Stored<Pod>): boolean =>
    !isReady(pod) &&
    (pod.status?.containerStatuses ?? []).some((each) => pacedRestartCount(pod, each) >= jobRestartsMax);
  return findCondition(job.status?.conditions, 'Failed')?.status === 'True' || podsOf(job, view).some(keepsFailing);
}

function hasFailed(workload: Workload | undefined, view: View): boolean {
  if (workload === undefined) return true;
  const isFailure = ({ status, type }: { readonly status: string; readonly type: string }): boolean =>
    type === 'Progressing' ? status === 'False' : status === 'True' && ['Failed', 'RolledBack'].includes(type);
  const isFailing = (pod: Stored<Pod>): boolean => !isReady(pod) && looksUnhealthy(pod);
  return workload.status?.conditions?.some(isFailure) === true || podsOf(workload, view).some(isFailing);
}

function podsOf({ kind, metadata }: Workload, view: View): readonly Stored<Pod>[] {
  const sets = kind === 'Deployment' ? view.of(resources.replicaSets).ownedBy(metadata.uid) : [{ metadata }];
  return sets.flatMap((set) => view.of(pods).ownedBy(set.metadata.uid)).filter((pod) => !isDeleting(pod));
}

/** All gated pods in the namespace. There are few, and any of them may be waiting for this workload. */
function waitingPods({ metadata }: AnyObject, view: View): readonly string[] {
  return view
    .of(pods)
    .by('dependent', metadata.namespace ?? '')
    .map(objectKey);
}

interface Workload extends Stored<ApiObject> {
  readonly spec?: { readonly replicas?: number; readonly template?: PodTemplateSpec };
  readonly status?: {
    readonly observedGeneration?: number;
    readonly availableReplicas?: number;
    readonly desiredNumberScheduled?: number;
    readonly numberAvailable?: number;
    readonly ready?: number;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

/** Why a dependency is not satisfied, including any cycle that blocks it. Empty if it is satisfied. */
function unmetReasonsWithCycle(
  dependency: StartDependency,
  namespace: string | undefined,
  view: View,
): readonly string[] {
  const cycle = cycleFrom(dependency, namespace, view);
  const why = cycle.length === 0 ? '' : ` (${cycleMarker}: ${cycle.join(' > ')}; remove one of these dependencies)`;
  return unmetReasons(dependency, namespace, view).map((reason) => `${reason}${why}`);
}

/** A path through unsatisfied dependencies back to `first`, in which no workload can start. Empty if there is none. */
function cycleFrom(first: StartDependency, namespace: string | undefined, view: View): readonly string[] {
  const seen = new Set<string>();
  const pathBack = (at: StartDependency): readonly string[] => {
    if (unmetReasons(at, namespace, view).length === 0) return [];
    for (const next of startDependencies(find(at, namespace, view)?.spec?.template ?? {})) {
      if (dependencyName(next) === dependencyName(first)) return [dependencyName(at), dependencyName(next)];
      if (seen.has(dependencyName(next))) continue;
      seen.add(dependencyName(next));
      const rest = pathBack(next);
      if (rest.length > 0) return [dependencyName(at), ...rest];
    }
    return [];
  };
  return pathBack(first);
}

/** A dependency is rolled out before its dependent, unless they depend on each other. */
function pendingRollout(
  dependency: PodDependency,
  namespace: string | undefined,
  replaced: () => PodDependency | undefined,
  view: View,
): readonly string[] {
  const found = find(dependency, namespace, view);
  const own = found === undefined || replicasToReplace(found) <= 0 ? undefined : replaced();
  if (own === undefined) return [];
  // A rolled-back dependency never finishes, and the dependent's template already runs beside its stable revision.
  const isRolledBack = findCondition(found?.status?.conditions, 'RolledBack')?.status === 'True';
  if (isRolledBack && (own.kind === 'Job' || onlyRestarts(find(own, namespace, view), view))) return [];
  const needed = new Map([[dependencyName(dependency), dependency]]);
  for (const at of needed.values())
    for (const next of readableDependencies(find(at, namespace, view)?.spec?.template ?? {}))
      needed.set(dependencyName(next), next);
  return needed.has(dependencyName(own))
    ? []
    : [`${dependencyName(dependency)} has not rolled out its current template`];
}

function find(dependency: PodDependency, namespace: string | undefined, view: View): Workload | undefined {
  return findWorkload(dependency, namespace, view) as Workload | undefined;
}

/** One replica may be unavailable, so that a lost node does not prevent other workloads from starting. */
export function availableNeeded(wanted: number): number {
  return Math.min(wanted, Math.max(1, wanted - 1));
}

function unmetReasons(dependency: StartDependency, namespace: string | undefined, view: View): readonly string[] {
  const { kind, until } = dependency;
  const displayName = dependencyName(dependency);
  const found = find(dependency, namespace, view);
  if (found === undefined) return [`${displayName} does not exist`];
  const { metadata, spec, status = {} } = found;
  const unstarted = () =>
    podsOf(found, view).some((pod) => pod.status?.phase === 'Running') ? [] : [`${displayName} has no running pod`];
  if (kind === 'Job') {
    if (findCondition(status.conditions, 'Complete')?.status === 'True') return [];
    if (until === 'started') return unstarted();
    if (until === 'ready') return (status.ready ?? 0) > 0 ? [] : [`${displayName} has no ready pod`];
    return [`${displayName} is not complete`];
  }
  if ((status.observedGeneration ?? 0) < (metadata.generation ?? 0))
    return [`${displayName} has a change that its controller has not processed yet`];
  const wanted = kind === 'DaemonSet' ? (status.desiredNumberScheduled ?? 0) : (spec?.replicas ?? 1);
  if (wanted === 0 && wakerOf(view, found) !== undefined) return [`${displayName} sleeps, and is being woken`];
  if (until === 'started') return wanted === 0 ? [] : unstarted();
  const available = (kind === 'DaemonSet' ? status.numberAvailable : status.availableReplicas) ?? 0;
  return available >= availableNeeded(wanted)
    ? []
    : [`${displayName} has ${available} of ${wanted} replicas available`];
}

function waitWrites(pod: Stored<Pod>, what: string): Plan['writes'] {
  const message = `waiting for dependencies: ${what}`;
  if (findCondition(pod.status?.conditions, dependenciesReady)?.message === message) return [];
  const next: PodCondition = { type: dependenciesReady, status: 'False', reason: 'Waiting', message };
  const status = { ...pod.status, conditions: withCondition(pod.status?.conditions, next) };
  const object: Stored<Pod> = { ...pod, status };
  const type = what.includes(cycleMarker) ? 'Warning' : 'Normal';
  const event = { about: pod, type, reason: 'WaitingForDependency', message } as const;
  return [{ kind: 'updateStatus', resource: pods.resource, object, event }];
}
