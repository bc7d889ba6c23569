import { type PodTemplateSpec, resources } from '@berth/api';

const workloads = [
  'replicationControllers',
  'replicaSets',
  'deployments',
  'statefulSets',
  'daemonSets',
  'jobs',
] as const;

/** The fields that lead to the pod or pod template of each kind that has one. */
const paths: ReadonlyMap<string, readonly string[]> = new Map([
  [resources.pods.resource, []],
  [resources.podTemplates.resource, ['template']],
  [resources.cronJobs.resource, ['spec', 'jobTemplate', 'spec', 'template']],
  ...workloads.map((name): [string, string[]] => [resources[name].resource, ['spec', 'template']]),
]);

/** Empty for a pod; undefined for a kind that does not describe pods. */
export function podTemplatePath(resource: string): readonly string[] | undefined {
  return paths.get(resource);
}

/** The pod itself, or the template of a workload. */
export function podTemplateOf(resource: string, object: object | undefined): PodTemplateSpec | undefined {
  const step = (found: object | undefined, field: string) => (found as Record<string, object> | undefined)?.[field];
  return paths.get(resource)?.reduce(step, object);
}
