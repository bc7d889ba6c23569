import { copyNamespace } from '../berth/v1/stack-copy.ts';
import { imageNamespace, isSharedImage, recordedName } from '../core/v1/namespace-images.ts';
import { isFinalPhase } from '../core/v1/pod-phase.ts';
import { valuesAtFields } from '../json-path/path-values.ts';
import type { ApiObject, Stored } from '../kind/api-object.ts';
import type { Kind } from '../kind/kind.ts';
import * as resources from '../resources.ts';
import { engineSettingsPrefix, parseEngineSettings } from '../stack/engine-settings.ts';
import { releaseImages } from './release-images.ts';

export interface ImageUse {
  readonly usedBy: 'Revision' | 'Workload';
  /** The nodes of the pods that name the image. */
  readonly podNodes?: ReadonlySet<string>;
}

const { controllerRevisions, cronJobs, daemonSets, deployments, jobs, pods } = resources;
const { replicaSets, replicationControllers, secrets, statefulSets } = resources;
const workloads: readonly Kind[] = [daemonSets, deployments, replicationControllers, statefulSets];

/** The kinds that `imageUses` reads. */
export const imageUserKinds: readonly Kind[] = [
  ...workloads,
  controllerRevisions,
  cronJobs,
  jobs,
  pods,
  replicaSets,
  secrets,
];

/** The uses of the recorded images of one namespace. All namespaces can use the shared ones. */
export function usesOfRecords(
  namespace: string,
  list: <T extends ApiObject>(kind: Kind<T>, namespace?: string) => readonly Stored<T>[],
): ReadonlyMap<string, ImageUse> {
  // The copies of a stack run the images of their source.
  const users = [namespace, ...list(resources.stackCopies, namespace).map(copyNamespace)];
  const own = imageUses(namespace, (kind) => users.flatMap((each) => list(kind, each)));
  const hasShared = list(resources.loadedImages, namespace).some(({ spec }) => isSharedImage(spec.image));
  return hasShared ? new Map([...own, ...imageUses('', list)]) : own;
}

/** The images that the objects of one namespace name. `list` returns only those objects. */
export function imageUses(
  namespace: string,
  list: <T extends ApiObject>(kind: Kind<T>) => readonly Stored<T>[],
): ReadonlyMap<string, ImageUse> {
  const uses = new Map<string, { usedBy: ImageUse['usedBy']; readonly podNodes: Set<string> }>();
  const add = (template: unknown, usedBy: ImageUse['usedBy'], nodeName?: string): void => {
    for (const image of loadedImagesOf(namespace, template)) {
      const use = uses.get(image) ?? { usedBy, podNodes: new Set() };
      uses.set(image, use);
      if (usedBy === 'Workload') use.usedBy = usedBy;
      if (nodeName !== undefined) use.podNodes.add(nodeName);
    }
  };
  for (const secret of list(secrets))
    add({ spec: { containers: releaseImages(secret).map((image) => ({ image })) } }, 'Revision');
  for (const { data } of list(controllerRevisions)) add(valuesAtFields(data, 'spec.template')[0], 'Revision');
  for (const kind of workloads)
    for (const each of list(kind)) add(valuesAtFields(each, 'spec.template')[0], 'Workload');
  for (const each of list(cronJobs)) add(valuesAtFields(each, 'spec.jobTemplate.spec.template')[0], 'Workload');
  for (const { spec } of list(replicaSets)) add(spec.template, spec.replicas === 0 ? 'Revision' : 'Workload');
  for (const { spec, status } of list(jobs)) {
    const isOver = status?.conditions?.some((each) => /^(?:Complete|Failed) True$/.test(`${each.type} ${each.status}`));
    add(spec.template, isOver ? 'Revision' : 'Workload');
  }
  for (const pod of list(pods)) if (!isFinalPhase(pod.status?.phase)) add(pod, 'Workload', pod.spec.nodeName);
  return uses;
}

/**
 * The images of the containers, image volumes and volume seeds of a pod or template that may have a record. The
 * template may be any value, because the data of a ControllerRevision is not validated.
 */
export function loadedImagesOf(namespace: string, template: unknown): readonly string[] {
  const seeds = Object.entries(valuesAtFields(template, 'metadata.annotations')[0] ?? {}).flatMap(([key, text]) =>
    key.startsWith(engineSettingsPrefix) && typeof text === 'string'
      ? Object.values(parseEngineSettings(text)?.seeds ?? {})
      : [],
  );
  return [
    ...['initContainers', 'containers', 'ephemeralContainers'].flatMap((list) =>
      valuesAtFields(template, `spec.${list}.image`),
    ),
    ...valuesAtFields(template, 'spec.volumes.image.reference'),
    // The data that a pod hands over stays on its node, and is removed after use.
    ...seeds.filter(({ fromPod }) => fromPod === undefined).map(({ image }) => image),
  ].flatMap((name) =>
    typeof name === 'string' && (imageNamespace(name) === namespace || isSharedImage(recordedName(name)))
      ? recordedName(name)
      : [],
  );
}
