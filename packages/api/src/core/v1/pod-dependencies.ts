import { ApiError } from '../../errors/api-error.ts';
import { badRequest } from '../../errors/request-error.ts';
import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import type { Pod } from './pod.ts';
import type { PodCondition } from './pod-status.ts';

/** On pods, and so in the templates of workloads: what has to work before they start. */
const dependsOnAnnotation = 'berth.dev/depends-on';
/** Keeps a pod from its node until everything that it depends on works. */
export const dependencyGate = 'berth.dev/depends-on';

/** What a pod that may not be placed yet shows: `kubectl get pods` reads it. */
export const schedulingGated: PodCondition = {
  type: 'PodScheduled',
  status: 'False',
  reason: 'SchedulingGated',
  message: 'Scheduling is blocked due to non-empty scheduling gates',
  observedGeneration: 1,
};

/** Until everything works that it depends on. */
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

export function dependenciesFault(text: string): string | undefined {
  try {
    podDependencies({ annotations: { [dependsOnAnnotation]: text } });
    return undefined;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return `no pod can be made: ${error.message.replace(`metadata.annotations[${dependsOnAnnotation}]: `, '')}`;
  }
}

/** `deployment/db, job/migrate`. Throws a `BadRequest` that says what is wrong; empty without the annotation. */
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

/** The annotation may have been changed since it was checked: what cannot be read keeps nobody waiting. */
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

/** What a pod is found by: `NAMESPACE/deployment/db` for each workload that it depends on, and `NAMESPACE` while it waits for them. */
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
