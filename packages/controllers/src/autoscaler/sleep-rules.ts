import {
  type Deployment,
  dependencyName,
  isNodeReady,
  type Node,
  type Pod,
  type PodDependency,
  resources,
  type Stored,
} from '@berth/api';
import { holdSecondsMax, scaledToZeroCondition, selectsWorkload, wakeFailedReason } from '@berth/api/autoscaling';
import { parseTime } from '@berth/api/basics';
import { proxiesWithoutHolding, proxyNodes, proxyStatusOf } from '@berth/api/ingress';
import { followsConfig } from '@berth/api/rollout';
import { findCondition } from '../conditions.ts';
import type { Now, View } from '../controller.ts';
import { hasUntriedRevision } from '../deployment/deployment-rollout.ts';
import { readDeploymentState } from '../deployment/deployment-state.ts';
import { isActive } from '../pod-state.ts';
import { looksUnhealthy } from '../replica-health.ts';
import { revisionsOf } from '../revision-history.ts';
import { isUnschedulable, waiting } from '../rollout/wait-condition.ts';
import { firstPodOf } from '../template-pods.ts';
import { claimedVolume, lastingClaims } from '../volume-copy/claimed-volume.ts';
import type { StoredWakeable } from '../wakeables.ts';
import type { AutoscalerCondition } from './autoscaler-status.ts';

/** Why a workload that can be woken needs a replica. */
export interface AwakeReason {
  readonly reason: string;
  readonly message: string;
  /** The cause of a scaling decision, if it says more than the message. The condition must not change as often. */
  readonly cause?: string;
}

/** The proxy of a node that has not been ready for this long no longer keeps workloads awake. */
const lostNodeMs = 300_000;
const namesMax = 3;

export function sleepCondition(replicas: number, awake: AwakeReason | undefined): AutoscalerCondition {
  const { reason, message } = awake ?? {
    reason: 'Idle',
    message:
      replicas === 0
        ? 'the workload sleeps, and a request through the ingress wakes it'
        : 'the workload has no requests, and sleeps when its metrics have allowed that for the stabilization window',
  };
  return { type: scaledToZeroCondition, status: replicas === 0 ? 'True' : 'False', reason, message };
}

/** These reasons wake a workload, and begin its stabilization window again. `pods` lists those of the workload. */
export function needOf(
  wakeable: StoredWakeable,
  pods: () => readonly Stored<Pod>[],
  view: View,
  now: Now,
): AwakeReason | undefined {
  const { workload } = wakeable;
  // Asleep, a workload that cannot start would look healthy.
  if (workload.spec.replicas !== 0 && (workload.status?.readyReplicas ?? 0) === 0) {
    const failure = startFailure(wakeable, pods(), now);
    return failure === undefined
      ? { reason: 'Starting', message: 'the workload has no ready pod yet' }
      : { reason: wakeFailedReason, message: failure };
  }
  return (
    requestsTo(wakeable, view) ?? rolloutOf(wakeable, view) ?? dependentsOf(wakeable, view) ?? volumesOf(wakeable, view)
  );
}

function startFailure(
  { autoscaler, workload }: StoredWakeable,
  pods: readonly Stored<Pod>[],
  { wallMs }: Now,
): string | undefined {
  const rejection = conditionOf(workload, 'ReplicaFailure');
  if (rejection !== undefined) return `its pods are rejected: ${rejection.message}`;
  const active = pods.filter(isActive);
  if (active.some(looksUnhealthy)) return 'a container of its pods fails';
  if (active.some(isUnschedulable)) return 'its pods fit on no node';
  const times = pods.map(
    ({ metadata, status }) =>
      findCondition(status?.conditions, 'Ready')?.lastTransitionTime ?? metadata.creationTimestamp,
  );
  const sinceMs = Math.max(
    ...[...times, autoscaler.status?.lastScaleTime, workload.metadata.creationTimestamp].map(
      (time) => parseTime(time ?? '') ?? 0,
    ),
  );
  const isLate = wallMs - sinceMs > holdSecondsMax * 1000;
  return isLate ? `no pod has become ready within the ${holdSecondsMax} s that requests wait` : undefined;
}

function requestsTo({ workload }: StoredWakeable, view: View): AwakeReason | undefined {
  const { namespace = '' } = workload.metadata;
  const [demand] = (view.proxyDemand?.inNamespace(namespace) ?? [])
    .filter(({ service: name }) => {
      const service = view.of(resources.services).get(`${namespace}/${name}`);
      return service !== undefined && selectsWorkload(service, workload);
    })
    .toSorted((left, right) => right.held - left.held);
  if (demand === undefined) return undefined;
  const { kind, name, namespace: routeNamespace } = demand.source;
  return {
    reason: 'Requests',
    message: 'the workload has open or recent requests through the ingress',
    cause: `${kind} ${routeNamespace}/${name} has a request`,
  };
}

/** A revision is judged only while it runs. */
function rolloutOf({ workload }: StoredWakeable, view: View): AwakeReason | undefined {
  const { kind, metadata, spec, status } = workload;
  if (spec.replicas !== 0 && followsConfig(workload) && revisionsOf(workload, view).isConfigRejected)
    return {
      reason: 'Rollout',
      message: 'a new pod would read the ConfigMaps or Secrets that were rolled back; correct them',
    };
  const isUnfinished =
    spec.replicas !== 0 &&
    ((status?.observedGeneration ?? 0) < (metadata.generation ?? 0) || conditionOf(workload, waiting) !== undefined);
  const isUntried = () =>
    kind === resources.deployments.kind &&
    hasUntriedRevision(readDeploymentState(view, workload as Stored<Deployment>));
  return isUnfinished || isUntried()
    ? { reason: 'Rollout', message: 'the workload has an unfinished rollout' }
    : undefined;
}

/** Their calls do not pass the ingress, so they could not wake it. */
function dependentsOf({ workload: { kind, metadata } }: StoredWakeable, view: View): AwakeReason | undefined {
  const key = `${metadata.namespace}/${dependencyName({ kind, name: metadata.name } as PodDependency)}`;
  if (!view.of(resources.pods).by('dependent', key).some(isActive)) return undefined;
  return { reason: 'Dependents', message: 'other pods depend on the workload' };
}

/** A running pod could not start again. A sleeping workload wakes, so that its failure shows before a request waits. */
function volumesOf({ workload }: StoredWakeable, view: View): AwakeReason | undefined {
  const volumes = lastingClaims(firstPodOf(workload, view), view).flatMap((claim) => claimedVolume(claim, view) ?? []);
  if (new Set(volumes.map(({ location }) => location.nodeName)).size > 1)
    return { reason: 'VolumeNode', message: 'the volumes of its claims are on different nodes' };
  for (const own of volumes) {
    const node = view.of(resources.nodes).get(own.location.nodeName);
    if (node !== undefined && isNodeReady(node) && node.spec.unschedulable !== true) continue;
    const message = `the node of claim ${own.claim.metadata.name} is cordoned or not ready`;
    return { reason: 'VolumeNode', message };
  }
  return undefined;
}

/** Why an idle workload must keep its last replica for now. */
export function sleepObstacle(view: View, { wallMs }: Now): AwakeReason | undefined {
  const nodes = view.of(resources.nodes).list();
  const outdated = proxiesWithoutHolding(nodes).map((name) => `node ${name}`);
  if (outdated.length > 0) {
    const message = `requests would be lost while the workload sleeps, because of ${listed(outdated)}; use an HAProxy with Lua there`;
    return { reason: 'UpgradeNeeded', message };
  }
  const isSilent = (node: Stored<Node>): boolean => {
    const { name } = node.metadata;
    const ready = findCondition(node.status?.conditions, 'Ready');
    const isLost = ready?.status !== 'True' && wallMs - (parseTime(ready?.lastTransitionTime ?? '') ?? 0) > lostNodeMs;
    const isReporting = view.nodeSession(name)?.connected === true && view.proxyDemand?.isComplete(name) === true;
    return !isReporting && !isLost && proxyStatusOf(node)?.state === 'ready';
  };
  const silent = proxyNodes(nodes).flatMap((node) => (isSilent(node) ? `node ${node.metadata.name}` : []));
  if (silent.length === 0) return undefined;
  return { reason: 'ReportsMissing', message: `the workload may have requests that ${listed(silent)} did not report` };
}

function listed(names: readonly string[]): string {
  return names.slice(0, namesMax).join(', ') + (names.length > namesMax ? ' and others' : '');
}

function conditionOf({ status }: StoredWakeable['workload'], wanted: string) {
  const conditions: readonly { readonly type: string; readonly status: string; readonly message?: string }[] =
    status?.conditions ?? [];
  return conditions.find((each) => each.type === wanted && each.status === 'True');
}
