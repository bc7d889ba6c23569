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
  type Stored,
  waitsForWorkloads,
} from '@berth/api';
import { findCondition, withCondition } from '../conditions.ts';
import type { AnyObject, Controller, Plan, View } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { findWorkload, workloadOf, workloadResources } from './pod-workload.ts';
import { copiesToReplace, isUpgrade } from './upgrade-order.ts';

const { pods } = resources;

/** On a pod that waits: what for. */
export const dependenciesReady = 'berth.dev/DependenciesReady';

const circleMark = 'a circle';

/** Lets pods to a node as soon as the workloads work that they depend on. */
export const podDependencyController: Controller = {
  name: 'pod-dependency',
  watches: [
    { resource: pods.resource, keys: (pod) => (waitsForWorkloads(pod as Pod) ? [objectKey(pod)] : []) },
    ...Object.values(workloadResources).map((resource) => ({ resource, keys: waitingPods })),
  ],
  reconcile(view, key): Plan {
    const pod = view.of(pods).get(key);
    if (pod === undefined || isDeleting(pod) || !waitsForWorkloads(pod)) return { writes: [] };
    const missing = readableDependencies(pod).flatMap((dependency) => {
      const faults = missingOf(dependency, pod.metadata.namespace, view);
      return faults.length > 0 ? faults : upgradeAhead(dependency, pod, view);
    });
    if (missing.length > 0) return { writes: waitWrites(pod, missing.join('; ')) };
    const schedulingGates = (pod.spec.schedulingGates ?? []).filter(({ name }) => name !== dependencyGate);
    const object: Stored<Pod> = { ...pod, spec: { ...pod.spec, schedulingGates } };
    return { writes: [{ kind: 'update', resource: pods.resource, object }] };
  },
};

/** Pods of the namespace that wait: there are few, and what they wait for may be this. */
function waitingPods({ metadata }: AnyObject, view: View): readonly string[] {
  return view
    .of(pods)
    .by('dependent', metadata.namespace ?? '')
    .map(objectKey);
}

interface Counted extends Stored<ApiObject> {
  readonly spec?: { readonly replicas?: number; readonly template?: PodTemplateSpec };
  readonly status?: {
    readonly observedGeneration?: number;
    readonly availableReplicas?: number;
    readonly desiredNumberScheduled?: number;
    readonly numberAvailable?: number;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

/** Why a workload does not work yet, and whether it ever can; empty when it does. */
function missingOf(dependency: PodDependency, namespace: string | undefined, view: View): readonly string[] {
  const circle = circleFrom(dependency, namespace, view);
  const why = circle.length === 0 ? '' : ` (${circleMark}: ${circle.join(' > ')}; take one of them out)`;
  return faultOf(dependency, namespace, view).map((fault) => `${fault}${why}`);
}

/** Through workloads that do not work, back to the first: none of them can start before the others. Empty when there is no such way. */
function circleFrom(first: PodDependency, namespace: string | undefined, view: View): readonly string[] {
  const seen = new Set<string>();
  const wayBack = (at: PodDependency): readonly string[] => {
    if (faultOf(at, namespace, view).length === 0) return [];
    for (const next of readableDependencies(find(at, namespace, view)?.spec?.template ?? {})) {
      if (dependencyName(next) === dependencyName(first)) return [dependencyName(at), dependencyName(next)];
      if (seen.has(dependencyName(next))) continue;
      seen.add(dependencyName(next));
      const rest = wayBack(next);
      if (rest.length > 0) return [dependencyName(at), ...rest];
    }
    return [];
  };
  return wayBack(first);
}

/** Of two rollouts that of the dependency comes first, unless it depends on the other in turn. */
function upgradeAhead(dependency: PodDependency, pod: Stored<Pod>, view: View): readonly string[] {
  const { namespace } = pod.metadata;
  const found = find(dependency, namespace, view);
  const own = workloadOf(pod, view);
  if (found === undefined || own === undefined || copiesToReplace(found) <= 0 || !isUpgrade(pod, view)) return [];
  const needed = new Map([[dependencyName(dependency), dependency]]);
  for (const at of needed.values())
    for (const next of readableDependencies(find(at, namespace, view)?.spec?.template ?? {}))
      needed.set(dependencyName(next), next);
  return needed.has(dependencyName(own))
    ? []
    : [`${dependencyName(dependency)} has not rolled out its present template`];
}

function find(dependency: PodDependency, namespace: string | undefined, view: View): Counted | undefined {
  return findWorkload(dependency, namespace, view) as Counted | undefined;
}

/** One copy may be missing: a node that is lost shall not keep others from starting. */
function faultOf(dependency: PodDependency, namespace: string | undefined, view: View): readonly string[] {
  const { kind } = dependency;
  const called = dependencyName(dependency);
  const found = find(dependency, namespace, view);
  if (found === undefined) return [`${called} does not exist`];
  const { metadata, spec, status = {} } = found;
  if (kind === 'Job')
    return findCondition(status.conditions, 'Complete')?.status === 'True' ? [] : [`${called} is not complete`];
  if ((status.observedGeneration ?? 0) < (metadata.generation ?? 0)) return [`${called} has just been changed`];
  const wanted = kind === 'DaemonSet' ? (status.desiredNumberScheduled ?? 0) : (spec?.replicas ?? 1);
  const available = (kind === 'DaemonSet' ? status.numberAvailable : status.availableReplicas) ?? 0;
  return available >= Math.min(wanted, Math.max(1, wanted - 1))
    ? []
    : [`${called} has ${available} of ${wanted} copies`];
}

function waitWrites(pod: Stored<Pod>, what: string): Plan['writes'] {
  const message = `waits for what it depends on: ${what}`;
  if (findCondition(pod.status?.conditions, dependenciesReady)?.message === message) return [];
  const next: PodCondition = { type: dependenciesReady, status: 'False', reason: 'Waiting', message };
  const status = { ...pod.status, conditions: withCondition(pod.status?.conditions, next) };
  const object: Stored<Pod> = { ...pod, status };
  const type = what.includes(circleMark) ? 'Warning' : 'Normal';
  const event = { about: pod, type, reason: 'WaitingForDependency', message } as const;
  return [{ kind: 'updateStatus', resource: pods.resource, object, event }];
}
