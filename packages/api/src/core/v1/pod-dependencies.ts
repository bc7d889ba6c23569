import { ApiError } from '../../errors/api-error.ts';
import { badRequest } from '../../errors/request-error.ts';
import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import type { Pod } from './pod.ts';
import type { PodCondition } from './pod-status.ts';

/** Annotation on pods and pod templates: the workloads that must be available before the pod starts. */
const dependsOnAnnotation = 'berth.dev/depends-on';
/** The scheduling gate that holds a pod until its dependencies are available. */
export const dependencyGate = 'berth.dev/depends-on';

/** The condition of a pod with scheduling gates. `kubectl get pods` reads it. */
export const schedulingGated: PodCondition = {
  type: 'PodScheduled',
  status: 'False',
  reason: 'SchedulingGated',
  message: 'Scheduling is blocked due to non-empty scheduling gates',
  observedGeneration: 1,
};

/** Whether the pod is still waiting for its dependencies. */
export function waitsForWorkloads({ spec }: Pick<Pod, 'spec'>): boolean {
  return spec.schedulingGates?.some(({ name }) => name === dependencyGate) === true;
}

const dependencyKinds = ['Deployment', 'StatefulSet', 'DaemonSet', 'Job'] as const;
const dependenciesMax = 100;

export interface PodDependency {
  readonly kind: (typeof dependencyKinds)[number];
  /** In the namespace of the pod. */
  readonly name: string;
}

export function dependenciesError(text: string): string | undefined {
  try {
    podDependencies({ annotations: { [dependsOnAnnotation]: text } });
    return undefined;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return `pods cannot be created: ${error.message.replace(`metadata.annotations[${dependsOnAnnotation}]: `, '')}`;
  }
}

/**
 * Parses a value such as `deployment/db, job/migrate`. Throws a `BadRequest` if it is invalid; returns an empty list if
 * it is absent.
 */
export function podDependencies({ annotations }: ObjectMeta): readonly PodDependency[] {
  const text = annotations?.[dependsOnAnnotation] ?? '';
  if (text.trim() === '') return [];
  const parts = text.split(',').map((part) => part.trim());
  if (parts.length > dependenciesMax)
    throw badRequest(
      `metadata.annotations[${dependsOnAnnotation}]: at most ${dependenciesMax} names, got ${parts.length}`,
    );
  return parts.map(dependencyOf);
}

/** The annotation may have changed since it was validated. An invalid value counts as no dependencies. */
export function readableDependencies({ metadata = {} }: { readonly metadata?: ObjectMeta }): readonly PodDependency[] {
  try {
    return podDependencies(metadata);
  } catch (error) {
    if (error instanceof ApiError) return [];
    throw error;
  }
}

/** `deployment/db`. */
export function dependencyName({ kind, name }: PodDependency): string {
  return `${kind.toLowerCase()}/${name}`;
}

/** Index keys of a pod: `NAMESPACE/deployment/db` for each dependency, and `NAMESPACE` while the pod is waiting. */
export function dependentKeys(pod: Pod): readonly string[] {
  const { annotations, namespace = '' } = pod.metadata;
  const waits = waitsForWorkloads(pod) ? [namespace] : [];
  if (annotations?.[dependsOnAnnotation] === undefined) return waits;
  return [...waits, ...new Set(readableDependencies(pod).map((each) => `${namespace}/${dependencyName(each)}`))];
}

function dependencyOf(part: string): PodDependency {
  const [word = '', name = '', ...rest] = part.split('/');
  const kind = dependencyKinds.find((each) => each.toLowerCase() === word.toLowerCase());
  if (kind !== undefined && rest.length === 0 && checkDnsSubdomain(name) === undefined) return { kind, name };
  const wanted = `KIND/NAME with one of ${dependencyKinds.map((each) => each.toLowerCase()).join(', ')}, e.g. "deployment/db, job/migrate"`;
  throw badRequest(`metadata.annotations[${dependsOnAnnotation}]: must be ${wanted}, got ${JSON.stringify(part)}`);
}
