import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import { dependencyName, type PodDependency, readableDependencies } from './pod-dependencies.ts';

// These are separate annotations because servers of the first release reject any other syntax in
// `berth.dev/depends-on`.
/** `deployment/db=started, job/cache=ready`. */
const conditionsAnnotation = 'berth.dev/depends-on-conditions';
/** `deployment/metrics`. */
const optionalAnnotation = 'berth.dev/depends-on-optional';

/** A workload that a pod depends on, and what it waits for. */
export interface StartDependency extends PodDependency {
  /** `started`: one of its pods runs. `ready`: for a Job, one of its pods is ready. Absent: a Job is complete, another workload is available. */
  readonly until?: 'started' | 'ready';
  /** The pod also starts when the workload is missing or has failed. */
  readonly isOptional?: boolean;
}

function itemsOf(text = ''): readonly string[] {
  return text.split(',').map((item) => item.trim().toLowerCase());
}

/** The dependencies of a pod or template. Items that cannot be read are ignored. */
export function startDependencies(pod: { readonly metadata?: ObjectMeta }): readonly StartDependency[] {
  const { annotations = {} } = pod.metadata ?? {};
  return readableDependencies(pod).map((dependency) => {
    const name = dependencyName(dependency);
    const conditions = itemsOf(annotations[conditionsAnnotation]);
    const until = (['started', 'ready'] as const).find((each) => conditions.includes(`${name}=${each}`));
    const isOptional = itemsOf(annotations[optionalAnnotation]).includes(name);
    return { ...dependency, ...(until && { until }), ...(isOptional && { isOptional }) };
  });
}

/** The annotations of a pod that has these dependencies. */
export function dependencyAnnotations(dependencies: readonly StartDependency[]): Readonly<Record<string, string>> {
  const lists = {
    'berth.dev/depends-on': dependencies.map(dependencyName),
    [conditionsAnnotation]: dependencies.flatMap((each) =>
      each.until ? [`${dependencyName(each)}=${each.until}`] : [],
    ),
    [optionalAnnotation]: dependencies.filter(({ isOptional }) => isOptional).map(dependencyName),
  };
  return Object.fromEntries(
    Object.entries(lists).flatMap(([key, items]) => (items.length === 0 ? [] : [[key, items.join(', ')]])),
  );
}
