import type { Application, WorkloadKind } from './applications.ts';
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
        label: namespace === name ? 'Stack' : `Stack in ${namespace}`,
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

const serviceLabels: Partial<Record<WorkloadKind, string>> = {
  daemonsets: 'Global service',
  cronjobs: 'Scheduled service',
  jobs: 'One-off service',
  pods: 'One-off container',
};

/** What a workload of a stack is in the words of its Compose file. */
export function serviceLabelOf({ kind }: Application): string {
  return serviceLabels[kind] ?? 'Service';
}

/** The heading of the list. */
export function summaryOf(entries: readonly Pick<Application, 'health'>[]): string {
  const { waiting = [], unhealthy = [] } = Object.groupBy(entries, ({ health }) =>
    health === 'bad' || health === 'unknown' ? 'unhealthy' : health,
  );
  const all = `${entries.length.toLocaleString('en')} application${entries.length === 1 ? '' : 's'}`;
  const faults = [
    ...(unhealthy.length > 0 ? [`${unhealthy.length} unhealthy`] : []),
    ...(waiting.length > 0 ? [`${waiting.length} not ready`] : []),
  ];
  return [all, ...(faults.length > 0 ? faults : ['all healthy'])].join(', ');
}
