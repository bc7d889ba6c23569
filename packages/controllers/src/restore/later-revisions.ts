import { type Deployment, isOneOff, isStopped, resources, type StatefulSet, type Stored } from '@berth/api';
import type { RestoreWorkload } from '@berth/api/backup';
import {
  recordsProof,
  revisionLabelOf,
  revisionTemplate,
  sameTemplate,
  type WorkloadRevision,
  withMarks,
} from '@berth/api/rollout';
import type { AnyObject, View, Write } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { isFinished } from '../pod-state.ts';
import { revisionOfPod, revisionsOf } from '../revision-history.ts';
import { podDeletion } from '../volume-copy/pod-stopping.ts';

const { controllerRevisions, daemonSets, deployments, jobs, pods, replicaSets, statefulSets } = resources;
const ownerKinds = [daemonSets, deployments, jobs, replicaSets, resources.replicationControllers, statefulSets];
const workloadKinds = { Deployment: deployments, StatefulSet: statefulSets, DaemonSet: daemonSets };

type Revision = WorkloadRevision & AnyObject;

/** The revisions and pods that must be gone before restored data is used, and the writes that remove them. */
interface Leftovers {
  readonly objects: readonly AnyObject[];
  readonly writes: readonly Write[];
}

export function leftoversOf(namespace: string, workloads: readonly RestoreWorkload[], view: View): Leftovers {
  const later = workloads.map((each) => laterRevisions(namespace, each, view));
  const stopping = view
    .of(pods)
    .list(namespace)
    .filter((pod) => !isFinished(pod) && (isOneOff(pod) || hasStoppedOwner(pod, view)));
  const oneOffs = stopping.filter((pod) => isOneOff(pod) && !isDeleting(pod));
  return {
    objects: [...new Set([...later.flatMap(({ objects }) => objects), ...stopping])],
    writes: [
      ...later.flatMap(({ writes }) => writes),
      ...oneOffs.map((pod) => podDeletion(pod, 'VolumeRestore', 'A one-off command is not in the restored backup')),
    ],
  };
}

/**
 * A rollout keeps the later revision until the restored one is ready, which that cannot become without its data. So a
 * revision is deleted if it has pods or could get some. Idle revisions stay as history.
 */
function laterRevisions(namespace: string, { kind, name, revisions = [] }: RestoreWorkload, view: View): Leftovers {
  const found = view.of(workloadKinds[kind].resource).get(keyOf(namespace, name));
  if (found === undefined) return { objects: [], writes: [] };
  const workload = found as Stored<StatefulSet>;
  const { resource } = kind === 'Deployment' ? replicaSets : controllerRevisions;
  const owned = view.of(resource).ownedBy(workload.metadata.uid) as readonly Revision[];
  const ownPods = view.of(pods).ownedBy(workload.metadata.uid);
  const { candidate, current, stable } = revisionsOf(workload, view, ownPods);
  const allowed = owned.filter(
    (each) =>
      revisions.includes(each.metadata.name) ||
      each === candidate ||
      sameTemplate(revisionTemplate(each), workload.spec.template),
  );
  const canRun = (each: Revision): boolean =>
    each === stable ||
    // A StatefulSet creates the pods below its partition from this revision.
    each.metadata.name === workload.status?.currentRevision ||
    ('spec' in each && each.spec.replicas !== 0);
  const later = owned.filter((each) => !allowed.includes(each) && canRun(each));
  if (later.length === 0) {
    const labels = allowed.map(revisionLabelOf);
    const outdated = ownPods.filter((pod) => !labels.includes(revisionOfPod(pod)));
    const why = "The pod's revision is not in the restored backup";
    const writes = outdated.filter((pod) => !isDeleting(pod)).map((pod) => podDeletion(pod, 'VolumeRestore', why));
    return { objects: outdated, writes };
  }
  const restored = owned.find((each) => each.metadata.name === revisions[0]) ?? (current as Revision | undefined);
  const marked = restored && asStable(restored, workload);
  const deletions = later
    .filter((each) => !isDeleting(each))
    .map((each): Write => ({ kind: 'delete', resource, key: objectKey(each), uid: each.metadata.uid }));
  const object = marked === restored ? undefined : marked;
  return { objects: later, writes: object ? [{ kind: 'update', resource, object }, ...deletions] : deletions };
}

/** Forgets the rollout from the later revision to this one, which ran without the data. */
function asStable(revision: Revision, workload: Stored<StatefulSet>): Revision {
  return withMarks(revision, {
    ...(recordsProof(workload) && { proof: 'last' }),
    verdict: undefined,
    job: undefined,
    canary: undefined,
    promoted: undefined,
    domain: undefined,
  });
}

/** Whether a built-in controller above the object was deleted, or wants no pods. */
function hasStoppedOwner(object: AnyObject, view: View): boolean {
  const owner = ownerOf(object, view);
  const owners = typeof owner === 'object' ? [owner, ownerOf(owner, view)] : [owner];
  return owners.some((each) => {
    if (typeof each !== 'object') return each === 'deleted';
    const spec = (each as Stored<Deployment>).spec as { readonly replicas?: number; readonly parallelism?: number };
    return (spec.replicas ?? spec.parallelism) === 0 || isStopped(each);
  });
}

function ownerOf(object: AnyObject, view: View): AnyObject | 'deleted' | undefined {
  const { apiVersion, kind, name = '', uid } = controllerOf(object) ?? {};
  const known = ownerKinds.find((each) => each.kind === kind && each.apiVersion === apiVersion);
  if (known === undefined) return undefined;
  const owner = view.of(known.resource).get(keyOf(object.metadata.namespace, name));
  return owner?.metadata.uid === uid ? owner : 'deleted';
}
