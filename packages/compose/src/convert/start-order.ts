import { dependencyAnnotations, type StartDependency } from '@berth/api';
import { restartWithAnnotation } from '@berth/api/stack';
import type { Origin } from '../document/compose-value.ts';
import type { Problems } from '../document/problems.ts';
import type { Project } from '../project/load-project.ts';
import { volumesFromEntry } from './declared-mounts.ts';
import { type ComposeService, objectName } from './object-parts.ts';
import type { Workload } from './workloads.ts';

export type Condition = 'service_started' | 'service_healthy' | 'service_completed_successfully';

/** A condition that must be met before a service starts. */
export interface Dependency {
  readonly service: string;
  readonly condition: Condition;
  /** If false, the service starts even if the dependency is missing. */
  readonly isRequired: boolean;
  /** The service is restarted after an update or a restart of the dependency. */
  readonly restart?: true;
}

const conditions = ['service_started', 'service_healthy', 'service_completed_successfully'] as const;

/** The dependencies from `depends_on`, and the implicit ones from `links` and `volumes_from`. */
export function dependenciesOf({ fields, name }: ComposeService, project: Project): readonly Dependency[] {
  const found = new Map<string, Dependency>();
  const add = (service: string, at: Origin, condition: Condition, isRequired: boolean): void => {
    if (project.services.has(service) && service !== name) found.set(service, { service, condition, isRequired });
    else if (isRequired) {
      const why = project.inactive.has(service) ? 'belongs to a profile that is not enabled' : 'is not in the file';
      fields.problems.error(
        at,
        service === name ? 'a service cannot wait for itself' : `the service ${service} ${why}`,
      );
    }
  };
  for (const { at, text } of fields.texts('links')) add(text.split(':')[0] ?? '', at, 'service_started', true);
  for (const { at, text } of fields.texts('volumes_from')) {
    const other = volumesFromEntry(text, project)?.service.name ?? name;
    if (other !== name) add(other, at, 'service_started', true);
  }
  const wanted = fields.fields('depends_on');
  for (const service of wanted?.names ?? []) {
    const dependency = wanted?.fields(service);
    const condition = dependency?.oneOf('condition', conditions) ?? 'service_started';
    add(service, wanted?.at(service) ?? fields.at('depends_on'), condition, dependency?.flag('required') ?? true);
    const added = found.get(service);
    if (dependency?.flag('restart') === true && added !== undefined) found.set(service, { ...added, restart: true });
  }
  return [...found.values()];
}

/** Rejects dependency cycles. */
export function checkOrder(
  services: readonly ComposeService[],
  waitsFor: ReadonlyMap<string, readonly Dependency[]>,
  problems: Problems,
): void {
  const settled = new Set<string>();
  const visit = (name: string, chain: readonly string[]): readonly string[] | undefined => {
    if (chain.includes(name)) return [...chain.slice(chain.indexOf(name)), name];
    if (settled.has(name)) return undefined;
    for (const { service } of waitsFor.get(name) ?? []) {
      const cycle = visit(service, [...chain, name]);
      if (cycle !== undefined) return cycle;
    }
    settled.add(name);
    return undefined;
  };
  for (const { fields, name } of services) {
    const cycle = visit(name, []);
    if (cycle === undefined) continue;
    problems.error(fields.at('depends_on'), `dependency cycle: ${cycle.join(' → ')}`);
    return;
  }
}

/** The annotations that make the controllers hold a pod back until its dependencies are met. `workloadOf` finds the workload of a service. */
export function orderAnnotations(
  waitsFor: readonly Dependency[],
  workloadOf: (service: string) => Workload | undefined,
): Readonly<Record<string, string>> {
  return dependencyAnnotations(
    waitsFor.flatMap(({ condition, isRequired, service }): readonly StartDependency[] => {
      const workload = workloadOf(service);
      if (workload === undefined || workload.kind === 'CronJob') return [];
      const { kind, metadata } = workload;
      const isReadyJob = kind === 'Job' && condition === 'service_healthy';
      const until = condition === 'service_started' ? 'started' : isReadyJob ? 'ready' : undefined;
      return [{ kind, name: metadata.name ?? '', ...(until && { until }), ...(!isRequired && { isOptional: true }) }];
    }),
  );
}

/** `service` is the name under which the dependency is followed. */
export function dependencyOf({ isOptional, kind, until }: StartDependency, service: string): Dependency {
  const usual = kind === 'Job' && until === undefined ? 'service_completed_successfully' : 'service_healthy';
  return { service, condition: until === 'started' ? 'service_started' : usual, isRequired: isOptional !== true };
}

/** Records `depends_on.restart` outside the pod template, so that changing it replaces no pod. */
export function withRestartOrder(workload: Workload, waitsFor: readonly Dependency[]): Workload {
  const names = waitsFor.flatMap(({ restart, service }) => (restart ? objectName(service) : []));
  if (names.length === 0 || workload.kind === 'CronJob') return workload;
  const annotations = { ...workload.metadata.annotations, [restartWithAnnotation]: names.join(',') };
  return { ...workload, metadata: { ...workload.metadata, annotations } };
}

/**
 * The dependencies of each pod, from those of the services in it; the strictest condition wins. Services in one pod start together, so a dependency of
 * a member that would make two pods wait for each other is dropped with a warning.
 */
export function podDependencies(
  groups: readonly { readonly main: ComposeService; readonly members: readonly ComposeService[] }[],
  waitsFor: ReadonlyMap<string, readonly Dependency[]>,
): ReadonlyMap<string, readonly Dependency[]> {
  const mains = new Map(groups.flatMap(({ main, members }) => [main, ...members].map(({ name }) => [name, main.name])));
  const result = new Map(groups.map(({ main }) => [main.name, new Map<string, Dependency>()]));
  const reaches = (from: string, to: string): boolean => {
    const seen = new Set([from]);
    for (const each of seen) for (const next of result.get(each)?.keys() ?? []) seen.add(next);
    return seen.has(to);
  };
  const all = [...groups.map(({ main }) => main), ...groups.flatMap(({ members }) => members)];
  for (const { fields, name } of all) {
    const pod = mains.get(name) ?? name;
    for (const dependency of waitsFor.get(name) ?? []) {
      const service = mains.get(dependency.service) ?? pod;
      if (service === pod) continue;
      const known = result.get(pod)?.get(service) ?? dependency;
      const strictest =
        conditions.indexOf(known.condition) > conditions.indexOf(dependency.condition) ? known : dependency;
      const isRequired = known.isRequired || dependency.isRequired;
      const restart = known.restart ?? dependency.restart;
      if (!reaches(service, pod))
        result
          .get(pod)
          ?.set(service, { service, condition: strictest.condition, isRequired, ...(restart && { restart }) });
      else fields.warn('depends_on', `ignored: ${name} is in the pod of ${pod}, which ${service} waits for`);
    }
  }
  return new Map([...result].map(([pod, dependencies]) => [pod, [...dependencies.values()]]));
}

/** Sorts services so that each comes after its dependencies. */
export function inStartOrder<T extends { readonly name: string; readonly waitsFor: readonly Dependency[] }>(
  services: readonly T[],
): readonly T[] {
  const seen = new Set<T>();
  const visit = (service: T): readonly T[] => {
    if (seen.has(service)) return [];
    seen.add(service);
    const needed = services.filter(({ name }) => service.waitsFor.some((each) => each.service === name));
    return [...needed.flatMap(visit), service];
  };
  return services.flatMap(visit);
}
