import { deepEqual, resources } from '@berth/api';
import {
  hasAutoRollback,
  isProven,
  monitorSeconds,
  originalName,
  retainedFor,
  retainedName,
  retainingRevisions,
  revisionNeeds,
  servingRevisions,
  type WorkloadRevision,
  workloadMarksOf,
} from '@berth/api/rollout';
import type { AnyObject, Controller, Plan, View } from './controller.ts';
import { keyOf, objectKey } from './object-key.ts';

const { configMaps, controllerRevisions, daemonSets, deployments, pods } = resources;
const { replicaSets, secrets, serviceAccounts, statefulSets } = resources;
const copiedKinds = [configMaps, secrets, serviceAccounts];

/**
 * Deletes the copy of a deleted ConfigMap, Secret or ServiceAccount when its revisions no longer need it, and passes it
 * on to a revision that takes their place. Keys are `RESOURCE NAMESPACE/NAME` of copies.
 */
export const retainedConfigController: Controller = {
  name: 'retained-config',
  watches: [
    ...copiedKinds.map(({ resource }) => ({
      resource,
      keys(object: AnyObject, view: View) {
        const key = keyOf(object.metadata.namespace, retainedName(originalName(object) ?? object.metadata.name));
        return view.of(resource).get(key) === undefined ? [] : [`${resource} ${key}`];
      },
    })),
    ...[deployments, statefulSets, daemonSets].map(({ resource }) => ({
      resource,
      keys: (workload: AnyObject, view: View) =>
        monitorSeconds(workload.metadata) === undefined ? [] : copiesIn(workload, view),
    })),
    ...[replicaSets, controllerRevisions].map(({ resource }) => ({
      resource,
      keys: (revision: AnyObject, view: View) =>
        isProven(revision as WorkloadRevision) ? copiesIn(revision, view) : [],
    })),
  ],
  reconcile(view, text): Plan {
    const [resource = '', key = ''] = text.split(' ');
    const copy = view.of(resource).get(key);
    const name = copy && originalName(copy);
    if (copy === undefined || name === undefined) return { writes: [] };
    const { namespace, resourceVersion, uid } = copy.metadata;
    const revisions = view.of(resource).get(keyOf(namespace, name)) === undefined ? neededBy(copy, name, view) : [];
    const isAccountInUse =
      copy.kind === serviceAccounts.kind &&
      view
        .of(pods)
        .list(namespace)
        .some(({ spec }) => spec.serviceAccountName === copy.metadata.name);
    if (revisions?.length === 0 && !isAccountInUse)
      return { writes: [{ kind: 'delete', resource, key, uid, resourceVersion }] };
    const object = revisions?.length
      ? { ...copy, metadata: { ...copy.metadata, ...retainedFor(copy.metadata, revisions) } }
      : copy;
    return { writes: deepEqual(object, copy) ? [] : [{ kind: 'update', resource, object }] };
  },
};

/** Undefined during a restore, and if its revisions are gone, in which case the garbage collector deletes it. */
function neededBy(copy: AnyObject, name: string, view: View): readonly WorkloadRevision[] | undefined {
  const { namespace } = copy.metadata;
  const isListed = ({ metadata }: WorkloadRevision): boolean => retainingRevisions(copy).includes(metadata.name ?? '');
  const workloads = [
    ...view.of(deployments).list(namespace),
    ...view.of(statefulSets).list(namespace),
    ...view.of(daemonSets).list(namespace),
  ].filter((workload) => revisionsOf(workload.metadata.uid, view).some(isListed));
  if (workloads.length === 0 || workloads.some((each) => workloadMarksOf(each).isRestoring)) return undefined;
  return workloads.filter(hasAutoRollback).flatMap((workload) => {
    const { uid } = workload.metadata;
    const { candidate, restart, stable } = servingRevisions(
      workload,
      revisionsOf(uid, view),
      view.of(pods).ownedBy(uid),
    );
    // An agent has one object for each name, so a new revision may have succeeded with the copy of its neighbor.
    return [stable ?? [], candidate ?? []]
      .flat()
      .filter(
        (each) =>
          revisionNeeds(each, copy.kind ?? '', name) && (isListed(each) || isProven(each) || restart !== undefined),
      );
  });
}

function revisionsOf(uid: string, view: View): readonly WorkloadRevision[] {
  return [...view.of(replicaSets).ownedBy(uid), ...view.of(controllerRevisions).ownedBy(uid)];
}

/** The keys of the copies in the namespace of an object. */
function copiesIn({ metadata }: AnyObject, view: View): readonly string[] {
  return copiedKinds.flatMap(({ resource }) =>
    view
      .of(resource)
      .list(metadata.namespace)
      .filter(originalName)
      .map((copy) => `${resource} ${objectKey(copy)}`),
  );
}
