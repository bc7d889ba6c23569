import { type Pod, podClaims, resources, type Stored } from '@berth/api';
import { revisionLabelOf, revisionTemplate, type WorkloadRevision } from '@berth/api/rollout';
import type { View } from '../controller.ts';
import { findWorkload, workloadOf } from '../order/pod-workload.ts';
import { controllerOf } from '../ownership.ts';
import { revisionOfPod, revisionsOf } from '../revision-history.ts';
import { type ClaimedVolume, usersOf } from './claimed-volume.ts';

/** A Job has no revisions, so its pods are judged as they are. */
type Workload = Parameters<typeof revisionsOf>[0];

/**
 * The pods that have to fit on a node to which the volumes go: those of the revisions that serve. A newer release that
 * cannot start on any node must not tie the volumes to their present one.
 */
export function servingUsersOf(members: readonly ClaimedVolume[], view: View): readonly Pod[] {
  const names = members.map(({ claim }) => claim.metadata.name);
  const byWorkload = Map.groupBy(usersOf(members, view), (pod) => revisionedWorkloadOf(pod, view));
  return [...byWorkload].flatMap(([workload, users]): readonly Pod[] => {
    const serving = workload && servingRevisionOf(workload, view);
    if (serving === undefined) return users;
    const own = users.filter((pod) => isPodOf(serving, pod));
    if (own.length > 0) return own;
    // The release has replaced the pods, and a rollback would create them from this template.
    const { spec = { containers: [] } } = revisionTemplate(serving);
    const isUser = 'revision' in serving || podClaims({ metadata: {}, spec }).some(({ name }) => names.includes(name));
    return isUser ? users.map((pod) => ({ ...pod, spec })) : users;
  });
}

function revisionedWorkloadOf(pod: Stored<Pod>, view: View): Workload | undefined {
  const owner = workloadOf(pod, view);
  return owner && (findWorkload(owner, pod.metadata.namespace, view) as Workload | undefined);
}

/**
 * Without automatic rollback, a revision is stable only while it has a ready pod, so the loss of its node makes the
 * stuck one stable. The earlier ReplicaSet still serves, because the rollout keeps its replicas.
 */
function servingRevisionOf(workload: Workload, view: View): WorkloadRevision | undefined {
  const { current, retained, stable } = revisionsOf(
    workload,
    view,
    view.of(resources.pods).ownedBy(workload.metadata.uid),
  );
  if (stable !== current) return stable;
  return retained.find((each) => 'spec' in each && Number(each.spec.replicas) > 0) ?? stable;
}

function isPodOf(revision: WorkloadRevision, pod: Stored<Pod>): boolean {
  return 'revision' in revision
    ? revisionOfPod(pod) === revisionLabelOf(revision)
    : controllerOf(pod)?.uid === revision.metadata.uid;
}
