import {
  type ControllerRevision,
  type CronJob,
  type DaemonSet,
  type Deployment,
  deepEqual,
  type HorizontalPodAutoscaler,
  type Job,
  type Pod,
  type PodTemplateSpec,
  type ReplicaSet,
} from '@berth/api';
import { noneIfForbidden } from '@berth/api/basics';
import { isPodReady } from '@berth/api/health';
import { isProven, revisionTemplate, servingRevisions, type WorkloadRevision } from '@berth/api/rollout';
import { appliedTemplate, isIdle, serviceLabel, templateOf, type Workload } from '@berth/compose';
import type { DeployContext } from './deploy-context.ts';
import { type RolledOutWorkload, rollbackOf } from './service-state.ts';
import { isRun, selectorOf } from './stack-scope.ts';

/** A service as it is in the cluster, by the name of its workload. */
export interface LiveService<T extends RolledOutWorkload = Workload> {
  readonly workload: T;
  /** The pods of its current template or, after a rollback, the pods that replace them. */
  readonly pods: readonly Pod[];
  readonly allPods: readonly Pod[];
  /** A revision has completed, and serves again if an update fails. */
  readonly hasProvenRevision?: boolean;
  /** The stable revision, whose template differs from that of the spec during and after a failed update. */
  readonly serving?: { readonly template: PodTemplateSpec; readonly pods: readonly Pod[] } | undefined;
  /** The Jobs of a scheduled service. */
  readonly runs?: readonly Job[];
  /** Absent also if the user may not list autoscalers. */
  readonly autoscaler?: HorizontalPodAutoscaler | undefined;
}

const podOwners = { Deployment: 'ReplicaSet', DaemonSet: 'DaemonSet', Job: 'Job', CronJob: 'Job' } as const;
const hashLabel = 'pod-template-hash';
const revisionLabel = 'controller-revision-hash';

/**
 * While its mode changes, a service has two workloads. It is then that of the kind in `wanted`. An idle service is left
 * out unless it is wanted, so that commands treat it as not deployed.
 */
export async function liveServices(
  context: Pick<DeployContext, 'client' | 'namespace' | 'stack'>,
  wanted: readonly { readonly workload: RolledOutWorkload }[] = [],
  { includesIdle = false }: { readonly includesIdle?: boolean } = {},
): Promise<ReadonlyMap<string, LiveService>> {
  const [deployments, daemonSets, jobs, cronJobs, replicaSets, revisions, pods, autoscalers] = await Promise.all([
    listOf<Deployment>(context, '/apis/apps/v1', 'deployments'),
    listOf<DaemonSet>(context, '/apis/apps/v1', 'daemonsets'),
    listOf<Job>(context, '/apis/batch/v1', 'jobs'),
    listOf<CronJob>(context, '/apis/batch/v1', 'cronjobs').catch(noneIfForbidden),
    listOf<ReplicaSet>(context, '/apis/apps/v1', 'replicasets'),
    listOf<ControllerRevision>(context, '/apis/apps/v1', 'controllerrevisions'),
    listOf<Pod>(context, '/api/v1', 'pods'),
    listOf<HorizontalPodAutoscaler>(context, '/apis/autoscaling/v2', 'horizontalpodautoscalers').catch(noneIfForbidden),
  ]);
  // List items omit their kind.
  const workloads: readonly Workload[] = [
    ...deployments.map((each) => ({ ...each, apiVersion: 'apps/v1', kind: 'Deployment' as const })),
    ...daemonSets.map((each) => ({ ...each, apiVersion: 'apps/v1', kind: 'DaemonSet' as const })),
    ...jobs.filter((each) => !isRun(each)).map((each) => ({ ...each, apiVersion: 'batch/v1', kind: 'Job' as const })),
    ...cronJobs.map((each) => ({ ...each, apiVersion: 'batch/v1', kind: 'CronJob' as const })),
  ];
  const history = [...replicaSets, ...revisions];
  const services = new Map<string, LiveService>();
  for (const workload of workloads) {
    const { name = '' } = workload.metadata;
    const isWanted = wanted.some(
      ({ workload: { kind, metadata } }) => kind === workload.kind && metadata.name === name,
    );
    const isShown = includesIdle || !isIdle(workload) || wanted.some((each) => each.workload.metadata.name === name);
    if (!isShown || (services.has(name) && !isWanted)) continue;
    const owner = podOwners[workload.kind];
    const own = pods.filter(
      ({ metadata }) =>
        metadata.labels?.[serviceLabel] === name && (metadata.ownerReferences?.[0]?.kind ?? owner) === owner,
    );
    const autoscaler = autoscalers.find(({ spec }) => spec.scaleTargetRef.name === name);
    const { candidate, stable } =
      workload.kind === 'Job' || workload.kind === 'CronJob' || isIdle(workload) || history.length === 0
        ? { candidate: undefined, stable: undefined }
        : servingRevisions(workload, history, own);
    const active = candidate && stable && hasReplaced(candidate, stable, own) ? candidate : stable;
    const serving = active && { template: revisionTemplate(active), pods: own.filter((pod) => isOf(active, pod)) };
    const runs = jobs.filter(({ metadata }) => metadata.ownerReferences?.[0]?.uid === workload.metadata.uid);
    services.set(name, {
      ...liveServiceOf(workload, own, { replicaSets, revisions }),
      autoscaler,
      hasProvenRevision: isProven(stable),
      serving,
      runs,
    });
  }
  return services;
}

/** A revision that is still being monitored gets all requests once the stable one has no replicas. */
function hasReplaced(candidate: WorkloadRevision, stable: WorkloadRevision, pods: readonly Pod[]): boolean {
  const left = pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  const isGone = 'revision' in stable ? !left.some((pod) => isOf(stable, pod)) : stable.spec.replicas === 0;
  return isGone && left.some((pod) => isOf(candidate, pod) && isPodReady(pod));
}

function isOf(revision: ControllerRevision | ReplicaSet, pod: Pod): boolean {
  const label = 'revision' in revision ? revisionLabel : hashLabel;
  return pod.metadata.labels?.[label] === revision.metadata.labels?.[label];
}

interface Revisions {
  readonly replicaSets: readonly ReplicaSet[];
  readonly revisions: readonly ControllerRevision[];
}

export function liveServiceOf<T extends RolledOutWorkload>(
  workload: T,
  allPods: readonly Pod[],
  history: Revisions,
): LiveService<T> {
  const isPresent = presentPodTest(workload, history);
  const isRolledBack = rollbackOf(workload) !== undefined;
  return { workload, pods: allPods.filter((pod) => isPresent(pod) !== isRolledBack), allPods };
}

async function listOf<T>(
  { client, namespace, stack }: Pick<DeployContext, 'client' | 'namespace' | 'stack'>,
  api: string,
  plural: string,
): Promise<readonly T[]> {
  const path = `${api}/namespaces/${encodeURIComponent(namespace)}/${plural}`;
  const { items } = await client.json<{ readonly items: readonly T[] }>({
    path,
    query: { labelSelector: selectorOf(stack) },
  });
  return items;
}

/** If the controller has not created a revision for the current template yet, no pod matches. */
function presentPodTest(
  { kind, metadata, spec, status }: RolledOutWorkload,
  { replicaSets, revisions }: Revisions,
): (pod: Pod) => boolean {
  if (kind === 'Job' || kind === 'CronJob') return () => true;
  if (kind === 'Deployment') {
    const wanted = comparable(spec.template);
    return (pod) => replicaSets.some((set) => isOf(set, pod) && deepEqual(comparable(set.spec.template), wanted));
  }
  const isSeen = (status?.observedGeneration ?? 0) >= (metadata.generation ?? 0);
  if (kind === 'StatefulSet') return (pod) => isSeen && pod.metadata.labels?.[revisionLabel] === status?.updateRevision;
  const [newest] = revisions
    .filter((revision) => revision.metadata.ownerReferences?.some(({ uid }) => uid === metadata.uid))
    .toSorted((one, other) => (one.revision < other.revision ? 1 : -1));
  return (pod) => isSeen && pod.metadata.labels?.[revisionLabel] === newest?.metadata.labels?.[revisionLabel];
}

function comparable(template: PodTemplateSpec | undefined): unknown {
  const { [hashLabel]: _hash, ...labels } = template?.metadata?.labels ?? {};
  return [labels, template?.metadata?.annotations ?? {}, template?.spec];
}

/** Whether the last deploy wrote the pod template of `wanted`. */
export function hasSameTemplate(wanted: Workload, live: Workload | undefined): boolean {
  return live?.kind === wanted.kind && deepEqual(appliedTemplate(live), JSON.parse(JSON.stringify(templateOf(wanted))));
}
