import type { Deployment, Pod, PodTemplateSpec } from '@berth/api';
import { type ComparedObject, kindOf, type RestoreWorkload } from '@berth/api/backup';
import {
  configHashAnnotation,
  revisionLabelOf,
  revisionNumber,
  revisionTemplate,
  sameTemplate,
  servingPods,
  servingRevisions,
  type WorkloadRevision,
} from '@berth/api/rollout';
import { listKind } from '@berth/stack';
import type { ApiClient } from '../client/api-client.ts';

const workloadKinds = ['Deployment', 'StatefulSet', 'DaemonSet'] as const;

/** The objects of one namespace, now or in a backup. */
type Objects = readonly ComparedObject[];

function ofKind<T>(objects: Objects, kind: string): readonly T[] {
  return objects.filter((each) => kindOf(each) === kind) as T[];
}

function rolloutsIn(objects: Objects) {
  const pods = ofKind<Pod>(objects, 'Pod');
  const ownedBy = (owner: { readonly metadata: { readonly uid?: string } }) =>
    pods.filter(({ metadata }) => metadata.ownerReferences?.some(({ uid }) => uid === owner.metadata.uid));
  return workloadKinds.flatMap((kind) => {
    const revisions = ofKind<WorkloadRevision>(objects, kind === 'Deployment' ? 'ReplicaSet' : 'ControllerRevision');
    return ofKind<Deployment>(objects, kind).map((workload) => {
      const own = ownedBy(workload);
      const { candidate, retained, stable } = servingRevisions(workload, revisions, own);
      const podsOf = (revision: WorkloadRevision): readonly Pod[] => [
        ...ownedBy(revision),
        ...own.filter(({ metadata }) => metadata.labels?.['controller-revision-hash'] === revisionLabelOf(revision)),
      ];
      const serving = [stable ?? [], candidate ?? []].flat();
      const running = [...new Set([...serving, ...retained.filter((each) => podsOf(each).length > 0)])];
      return { kind, name: workload.metadata.name ?? '', podsOf, running, serving, workload };
    });
  });
}

/** The workloads among `written`, with the revisions that served in the backup `saved`. */
export function savedWorkloads(saved: Objects, written: Objects): readonly RestoreWorkload[] {
  return rolloutsIn(saved)
    .filter(({ kind, name }) => written.some((each) => kindOf(each) === kind && each.metadata.name === name))
    .map(({ kind, name, serving }) => ({ kind, name, revisions: serving.map(({ metadata }) => metadata.name ?? '') }));
}

export interface RunningRevision {
  readonly line: string;
  readonly isFromBackup: boolean;
}

/** What the workloads of the backup `saved` run in the namespace at this moment. */
export async function runningRevisions(
  client: ApiClient,
  namespace: string,
  saved: Objects,
): Promise<readonly RunningRevision[]> {
  const past = rolloutsIn(saved);
  if (past.length === 0) return [];
  const lists = [...workloadKinds, 'ReplicaSet', 'ControllerRevision', 'Pod'].map(async (kind) =>
    (await listKind(client, kind, namespace)).map((each) => ({ ...each, kind })),
  );
  return rolloutsIn((await Promise.all(lists)).flat()).flatMap(({ kind, name, podsOf, running, workload }) => {
    const before = past.find((each) => each.kind === kind && each.name === name);
    if (before === undefined) return [];
    const templates =
      before.serving.length > 0 ? before.serving.map(revisionTemplate) : [before.workload.spec.template];
    return (running.length > 0 ? running : [undefined]).map((revision) => {
      const template = revision ? revisionTemplate(revision) : workload.spec.template;
      const isFromBackup = templates.some((each) => sameTemplate(each, template, [configHashAnnotation]));
      const origin = isFromBackup
        ? "with the backup's template"
        : `which differs from the backup's (${imagesOf(templates[0])})`;
      const pods = revision ? podsOf(revision) : [];
      const ready = servingPods(pods, () => undefined).length;
      const readiness = pods.length === 0 ? 'it has no pod now' : `${ready} of ${pods.length} pods are ready now`;
      const subject = revision ? `runs revision ${revisionNumber(revision)}` : 'has a pod template';
      const line = `${kind.toLowerCase()}/${name} ${subject} (${imagesOf(template)}), ${origin}; ${readiness}`;
      return { isFromBackup, line };
    });
  });
}

function imagesOf(template: PodTemplateSpec | undefined): string {
  return [...new Set(template?.spec?.containers.map(({ image }) => image))].join(', ');
}
