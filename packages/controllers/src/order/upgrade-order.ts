import {
  type DaemonSet,
  type Deployment,
  type Int64,
  type Pod,
  resources,
  type StatefulSet,
  type Stored,
  waitsForWorkloads,
} from '@berth/api';
import {
  configHashAnnotation,
  isProven,
  marksOf,
  revisionLabelOf,
  revisionNumber,
  revisionTemplate,
  sameTemplate,
} from '@berth/api/rollout';
import { behavesAsDocker } from '@berth/api/stack';
import type { AnyObject, View } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { controllerOf } from '../ownership.ts';
import { isActive, isReady } from '../pod-state.ts';
import { revisionOfPod, revisionsOf } from '../revision-history.ts';
import { findWorkload, workloadOf } from './pod-workload.ts';

const { controllerRevisions, pods, replicaSets } = resources;

/** The number of replicas that a workload's rollout still has to replace. Excludes those that the user holds back. */
export function replicasToReplace(workload: AnyObject): number {
  if (workload.kind === 'Deployment') {
    const { spec, status } = workload as Stored<Deployment>;
    return spec.paused === true ? 0 : (status?.replicas ?? 0) - (status?.updatedReplicas ?? 0);
  }
  if (workload.kind === 'StatefulSet') {
    const { spec, status } = workload as Stored<StatefulSet>;
    const old = (status?.replicas ?? 0) - (status?.updatedReplicas ?? 0);
    return spec.updateStrategy?.type === 'OnDelete' ? 0 : old - (spec.updateStrategy?.rollingUpdate?.partition ?? 0);
  }
  if (workload.kind !== 'DaemonSet') return 0;
  const { spec, status } = workload as Stored<DaemonSet>;
  const old = (status?.currentNumberScheduled ?? 0) - (status?.updatedNumberScheduled ?? 0);
  return spec.updateStrategy?.type === 'OnDelete' ? 0 : old;
}

/**
 * Whether replicas of an earlier revision are serving in place of this pod. Only then can it safely wait for another
 * workload's rollout.
 */
export function isUpgrade(pod: Stored<Pod>, view: View): boolean {
  const owner = controllerOf(pod);
  if (owner === undefined) return false;
  if (owner.kind === 'ReplicaSet') {
    const own = view.of(replicaSets).get(keyOf(pod.metadata.namespace, owner.name));
    if (own === undefined) return false;
    const siblings = view.of(replicaSets).ownedBy(controllerOf(own)?.uid ?? '');
    return siblings.some((set) => revisionNumber(set) < revisionNumber(own) && (set.status?.readyReplicas ?? 0) > 0);
  }
  const numbers = new Map(
    view
      .of(controllerRevisions)
      .ownedBy(owner.uid)
      .map((each) => [revisionLabelOf(each), each.revision]),
  );
  const numberOf = (replica: Stored<Pod>): Int64 => numbers.get(revisionOfPod(replica)) ?? 0;
  return view
    .of(pods)
    .ownedBy(owner.uid)
    .some((other) => numberOf(other) < numberOf(pod) && isActive(other) && isReady(other));
}

/** Whether the workload's rollout changes nothing but the data of its ConfigMaps and Secrets. */
export function onlyRestarts(found: AnyObject | undefined, view: View): boolean {
  if (found === undefined) return false;
  const workload = found as Stored<Deployment | StatefulSet | DaemonSet>;
  const { barred, restart, retained } = revisionsOf(workload, view, view.of(pods).ownedBy(workload.metadata.uid));
  const wanted = restart ?? workload.spec.template;
  return retained.every(
    (each) => barred.includes(each) || sameTemplate(revisionTemplate(each), wanted, [configHashAnnotation]),
  );
}

/** Whether the revision has completed a rollout, and was not released again with a new run of a Job. */
export function hasPassedJobs(revision: AnyObject | undefined): boolean {
  return isProven(revision) && marksOf(revision).job !== 'needed';
}

/** Whether the pod's revision has passed its Jobs, has started a pod, or restarts the target of a rollback. */
export function hasRevisionStarted(pod: Stored<Pod>, view: View): boolean {
  const owner = controllerOf(pod);
  if (owner === undefined) return false;
  if (owner.kind === 'Job') {
    // A deploy writes the CronJob of a stack only after the stack's Jobs have succeeded.
    const job = view.of(resources.jobs).get(keyOf(pod.metadata.namespace, owner.name));
    return behavesAsDocker(pod.metadata) && job !== undefined && controllerOf(job)?.kind === 'CronJob';
  }
  const label = revisionOfPod(pod);
  const revision =
    owner.kind === 'ReplicaSet'
      ? view.of(replicaSets).get(keyOf(pod.metadata.namespace, owner.name))
      : view
          .of(controllerRevisions)
          .ownedBy(owner.uid)
          .find((each) => revisionLabelOf(each) === label);
  if (revision === undefined) return false;
  const siblings = view.of(pods).ownedBy(owner.uid);
  const isStarted = (other: Stored<Pod>): boolean => revisionOfPod(other) === label && !waitsForWorkloads(other);
  if (hasPassedJobs(revision) || siblings.some(isStarted)) return true;
  const own = workloadOf(pod, view);
  const workload = own && findWorkload(own, pod.metadata.namespace, view);
  const serving = workload && revisionsOf(workload as Stored<Deployment | StatefulSet | DaemonSet>, view, siblings);
  return serving?.restart !== undefined && serving.candidate === revision;
}
