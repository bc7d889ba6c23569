import type { Application } from './applications.ts';
import { byName } from './fleet.ts';
import { healths } from './health.ts';

/** The workloads of one Compose stack, as one application. */
export interface Stack
  extends Pick<Application, 'health' | 'images' | 'label' | 'name' | 'namespace' | 'replicas' | 'wanted'> {
  readonly kind: 'stacks';
  readonly services: readonly Application[];
}

export function stackNameOf({ object }: Application): string | undefined {
  return object.metadata.labels?.['berth.dev/stack'];
}

/** Replaces the workloads of each stack with one entry, which counts the replicas of its long-running services. */
export function withStacks(applications: readonly Application[]): readonly (Application | Stack)[] {
  const groups = Map.groupBy(applications, (each) => {
    const stack = stackNameOf(each);
    return stack === undefined ? each : `${each.namespace}/${stack}`;
  });
  return [...groups]
    .map(([key, services]): Application | Stack => {
      if (typeof key !== 'string') return key;
      const [namespace = '', name = ''] = key.split('/');
      const lasting = services.filter(({ wanted }) => wanted !== undefined);
      // A schedule keeps the pods of failed runs after a later one has succeeded.
      const present = services.filter(({ kind }) => kind !== 'cronjobs' && kind !== 'pods');
      return {
        kind: 'stacks',
        label: 'Stack',
        namespace,
        name,
        services,
        health: healths.find((health) => present.some((each) => each.health === health)) ?? 'ended',
        images: [...new Set(services.flatMap(({ images }) => images))],
        replicas: (lasting.length === 0 ? services : lasting).flatMap(({ replicas }) => replicas),
        wanted: lasting.length === 0 ? undefined : lasting.reduce((sum, { wanted = 0 }) => sum + wanted, 0),
      };
    })
    .sort((left, right) => byName(left.namespace, right.namespace) || byName(left.name, right.name));
}
