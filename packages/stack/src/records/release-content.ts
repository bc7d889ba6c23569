import { type ApiObject, deepEqual, lastApplied, startDependencies } from '@berth/api';
import { podOf } from '@berth/client';
import { isIdle, templateOf, type Workload } from '@berth/compose';
import { autoscalerOf } from '../cluster/autoscaled-replicas.ts';
import {
  type Content,
  contentKey,
  contentsOf,
  dataOf,
  isContent,
  isVersion,
  plainKey,
} from '../cluster/content-versions.ts';

/** The objects of a release. Claims and the registry login are not among them, because a rollback leaves those alone. */
export interface ReleaseContent {
  readonly objects: readonly ApiObject[];
  /** For each config and secret that is stored without its data, the immutable version that has it. Both as `contentKey`. */
  readonly dataFrom: Readonly<Record<string, string>>;
}

export function isWorkload(object: ApiObject): object is Workload {
  return podOf(object) !== undefined;
}

export function isLogin(object: ApiObject): boolean {
  return 'type' in object && object.type === 'kubernetes.io/dockerconfigjson';
}

/** Whether one of the workloads waits for the completion of this Job. */
export function isAwaited({ metadata }: Workload, workloads: readonly Workload[]): boolean {
  return workloads
    .filter((each) => !isIdle(each))
    .flatMap((each) => startDependencies(templateOf(each)))
    .some(({ kind, name, until }) => kind === 'Job' && name === metadata.name && until === undefined);
}

/** Stored objects as a deploy wrote them. Those that no deploy wrote are left out. */
export function asApplied(members: readonly ApiObject[]): readonly ApiObject[] {
  return members.flatMap((member) => {
    if (member.metadata.ownerReferences?.length) return [];
    const applied = isContent(member) ? member : (lastApplied(member) as ApiObject | undefined);
    if (applied === undefined) return [];
    const { annotations = {}, labels = {} } = applied.metadata;
    const { name = '', namespace = '' } = member.metadata;
    const { type, ...rest } = applied as ApiObject & { readonly type?: string };
    const metadata = { name, namespace, labels, ...(Object.keys(annotations).length > 0 && { annotations }) };
    return { ...rest, ...(type !== undefined && type !== 'Opaque' && { type }), metadata };
  });
}

/** Of two objects with the same kind and name, the first counts. */
export function releaseContent(given: readonly ApiObject[]): ReleaseContent {
  const all = [...Map.groupBy(given, contentKey).values()].flatMap((same) => same.slice(0, 1));
  const mounted = all.filter(isWorkload).flatMap((each) => contentsOf(templateOf(each).spec));
  const versions = all.filter((each): each is Content => isVersion(each) && mounted.includes(contentKey(each)));
  const dataFrom: Record<string, string> = {};
  const objects = all.flatMap((object): ApiObject | [] => {
    if (object.kind === 'PersistentVolumeClaim' || isLogin(object)) return [];
    if (isWorkload(object)) return withoutAutoscaledReplicas(object, all);
    const version = versions.find(
      (each) =>
        each === object ||
        (plainKey(each) === contentKey(object) && deepEqual(dataOf(each), dataOf(object as Content))),
    );
    if (version === undefined) return isVersion(object) ? [] : object;
    dataFrom[contentKey(object)] = contentKey(version);
    return { ...object, data: undefined, binaryData: undefined } as ApiObject;
  });
  return JSON.parse(JSON.stringify({ objects, dataFrom }));
}

function withoutAutoscaledReplicas(workload: Workload, objects: readonly ApiObject[]): Workload {
  if (workload.kind !== 'Deployment' || autoscalerOf(workload, objects) === undefined) return workload;
  const { replicas: _replicas, ...spec } = workload.spec;
  return { ...workload, spec };
}

/** The objects with their data. A config or secret whose version is not `present` is left out. */
export function objectsOfContent({ dataFrom, objects }: ReleaseContent, present: readonly ApiObject[]): ApiObject[] {
  return objects.flatMap((object) => {
    const key = dataFrom[contentKey(object)];
    if (key === undefined) return object;
    const version = present.find((each) => contentKey(each) === key);
    const data = Object.entries(version ?? {}).filter(([field]) => field === 'data' || field === 'binaryData');
    return version === undefined ? [] : { ...object, ...Object.fromEntries(data) };
  });
}

export function isSameContent(one: ReleaseContent | undefined, other: ReleaseContent | undefined): boolean {
  const byKey = ({ objects }: ReleaseContent) => Object.fromEntries(objects.map((each) => [contentKey(each), each]));
  return one !== undefined && other !== undefined && deepEqual(byKey(one), byKey(other));
}
