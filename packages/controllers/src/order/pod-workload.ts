import { type Pod, type PodDependency, resources, type Stored } from '@berth/api';
import type { AnyObject, View } from '../controller.ts';
import { templateHashLabel } from '../deployment-revision.ts';
import { keyOf } from '../object-key.ts';
import { controllerOf } from '../ownership.ts';

export const workloadResources: Readonly<Record<PodDependency['kind'], string>> = {
  DaemonSet: resources.daemonSets.resource,
  Deployment: resources.deployments.resource,
  Job: resources.jobs.resource,
  StatefulSet: resources.statefulSets.resource,
};

export function findWorkload(
  { kind, name }: PodDependency,
  namespace: string | undefined,
  view: View,
): AnyObject | undefined {
  return view.of(workloadResources[kind]).get(keyOf(namespace, name));
}

/** The workload that a pod belongs to, as a dependency would name it. The workload may no longer exist. */
export function workloadOf(pod: Stored<Pod>, view: View): PodDependency | undefined {
  const { kind, name = '' } = controllerOf(pod) ?? {};
  if (kind === 'DaemonSet' || kind === 'Job' || kind === 'StatefulSet') return { kind, name };
  if (kind !== 'ReplicaSet') return undefined;
  const replicaSet = view.of(resources.replicaSets).get(keyOf(pod.metadata.namespace, name));
  if (replicaSet !== undefined) {
    const owner = controllerOf(replicaSet);
    return owner?.kind === 'Deployment' ? { kind: owner.kind, name: owner.name } : undefined;
  }
  const suffix = `-${pod.metadata.labels?.[templateHashLabel]}`;
  return name.endsWith(suffix) ? { kind: 'Deployment', name: name.slice(0, -suffix.length) } : undefined;
}
