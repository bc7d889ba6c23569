// What a stack looks like while the earlier and the new revisions of its services run side by side.
import {
  type ApiObject,
  deepEqual,
  type Ingress,
  lastApplied,
  type NetworkPolicy,
  podTemplateHash,
  type Service,
} from '@berth/api';
import { targetPortsAnnotation } from '@berth/api/rollout';
import { dnsAliasesAnnotation, networkNamesAnnotation, stackListLengthMax } from '@berth/api/stack';
import { podOf, valuesAt } from '@berth/client';
import { serviceLabel, writtenMounts } from '@berth/compose';
import { isAutoscaler } from '../cluster/autoscaled-replicas.ts';
import { isContent } from '../cluster/content-versions.ts';
import { isPolicy } from '../cluster/stack-kinds.ts';
import type { StackPlan } from './stack-plan.ts';

/** The object as the previous deploy wrote it. */
export function previous<T extends ApiObject>({ kind, metadata }: T, { members }: StackPlan): T | undefined {
  const live = members.find((each) => each.kind === kind && each.metadata.name === metadata.name);
  return live && (lastApplied(live) as T | undefined);
}

/** Further objects that keep what an update would close. The file does not have them, so they are pruned. */
export function earlierCopies(plan: StackPlan, written: readonly ApiObject[] = plan.shared): readonly ApiObject[] {
  const routes = written.flatMap((object) => {
    const lost = lostRoutes(object, plan);
    if (lost === undefined || hasSameRestrictions(lost, object)) return [];
    return [{ ...lost, metadata: { ...lost.metadata, name: `${lost.metadata.name}.${podTemplateHash(lost.spec)}` } }];
  });
  return [...earlierPolicies(plan), ...routes];
}

/** The earlier form of an Ingress, with only the paths that it loses. */
function lostRoutes(object: ApiObject, plan: StackPlan): Ingress | undefined {
  const before = object.kind === 'Ingress' ? previous(object as Ingress, plan) : undefined;
  const wanted = (object as Ingress).spec?.rules ?? [];
  const rules = (before?.spec?.rules ?? []).flatMap((rule) => {
    const kept = wanted.filter(({ host }) => host === rule.host).flatMap(({ http }) => http?.paths ?? []);
    const paths = rule.http?.paths.filter(({ path }) => !kept.some((each) => each.path === path)) ?? [];
    return paths.length === 0 ? [] : [{ ...rule, http: { paths } }];
  });
  return before && rules.length > 0 ? { ...before, spec: { ...before.spec, rules } } : undefined;
}

function hasSameRestrictions(one: ApiObject, other: ApiObject): boolean {
  return deepEqual(one.metadata.annotations ?? {}, other.metadata.annotations ?? {});
}

/** Policies add up, so a copy of each changed one keeps the earlier connections open until it is pruned. */
function earlierPolicies(plan: StackPlan): readonly NetworkPolicy[] {
  const applied = plan.members
    .filter(isPolicy)
    .flatMap((each) => (lastApplied(each) as NetworkPolicy | undefined) ?? []);
  return (plan.shared.filter(isPolicy) as readonly NetworkPolicy[]).flatMap((wanted) =>
    applied
      .filter(({ spec }) => deepEqual(spec?.podSelector, wanted.spec?.podSelector) && !deepEqual(spec, wanted.spec))
      .map(({ metadata: { name = '' }, spec }) => ({
        ...wanted,
        metadata: {
          ...wanted.metadata,
          name: name === wanted.metadata.name ? `${name}.${podTemplateHash(spec)}` : name,
        },
        // A copy must not restrict a direction that either revision has open.
        spec: {
          podSelector: {},
          ...wanted.spec,
          ingress: spec?.ingress ?? [],
          ...(wanted.spec?.egress && { egress: spec?.egress ?? [{}] }),
        },
      })),
  );
}

/** An object with the hosts, paths, ports, DNS aliases and networks that it loses. Returns the same object if there are none. */
export function widened(object: ApiObject, plan: StackPlan): ApiObject {
  if (object.kind === 'Service') return withEarlierNames(withEarlierPorts(object as Service, plan), plan);
  const lost = lostRoutes(object, plan);
  if (lost === undefined || !hasSameRestrictions(lost, object)) return object;
  const { spec } = object as Ingress;
  const rules = [...(spec?.rules ?? []), ...(lost.spec?.rules ?? [])];
  const tls = new Map([...(spec?.tls ?? []), ...(lost.spec?.tls ?? [])].map((each) => [String(each.hosts), each]));
  return { ...object, spec: { ...spec, rules, tls: [...tls.values()] } } as Ingress;
}

/** The name of a port in a stack contains its number. A headless Service does not restrict ports. */
function withEarlierPorts(service: Service, plan: StackPlan): Service {
  const { clusterIP, ports = [] } = service.spec;
  const before = previous(service, plan);
  const lost = before?.spec.ports?.filter(({ name }) => !ports.some((each) => each.name === name)) ?? [];
  if (lost.length === 0 || clusterIP === 'None') return service;
  const recordOf = (each?: Service): Readonly<Record<string, readonly unknown[]>> =>
    JSON.parse(each?.metadata.annotations?.[targetPortsAnnotation] ?? '{}');
  const record = { ...recordOf(before), ...recordOf(service) };
  // The port that replaces a lost one knows the container port of each revision.
  for (const { name = '', port, targetPort = port } of lost) {
    const [, successor] =
      Object.entries(recordOf(service)).find(
        ([key, targets]) => targets.includes(targetPort) && !before?.spec.ports?.some((each) => each.name === key),
      ) ?? [];
    if (successor !== undefined) record[name] = successor;
  }
  const annotations = { ...service.metadata.annotations, [targetPortsAnnotation]: JSON.stringify(record) };
  const metadata = { ...service.metadata, ...(Object.keys(record).length > 0 && { annotations }) };
  return { ...service, metadata, spec: { ...service.spec, ports: [...ports, ...lost] } };
}

function withEarlierNames(object: ApiObject, plan: StackPlan): ApiObject {
  const lists = [dnsAliasesAnnotation, networkNamesAnnotation].flatMap((key) => {
    const namesOf = (each?: ApiObject) => each?.metadata.annotations?.[key]?.split(',') ?? [];
    const names = [...new Set([...namesOf(object), ...namesOf(previous(object, plan))])];
    const fitting = key === networkNamesAnnotation ? names.slice(0, stackListLengthMax) : names;
    return fitting.length === namesOf(object).length ? [] : [[key, fitting.join()]];
  });
  if (lists.length === 0) return object;
  const annotations = { ...object.metadata.annotations, ...Object.fromEntries(lists) };
  return { ...object, metadata: { ...object.metadata, annotations } };
}

/** The earlier form of the Services whose names this deploy gives to another service. */
export function movedNames(plan: StackPlan): readonly Service[] {
  return plan.shared
    .filter((each): each is Service => each.kind === 'Service')
    .flatMap((service) => {
      const before = previous(service, plan);
      return before === undefined || deepEqual(before.spec.selector, service.spec.selector) ? [] : [before];
    });
}

/**
 * The removed objects that cannot stay during the rollout: a service whose name, writable volume or host port another
 * one takes over, and the autoscaler of a service that gets a fixed size.
 */
export function displacedObjects<T extends ApiObject>(
  surplus: readonly T[],
  { live, services }: StackPlan,
): readonly T[] {
  const names = services
    .filter(({ workload }) => !surplus.some((object) => startsBeside(workload, object)))
    .map(({ workload }) => workload.metadata.name);
  const taken = services.flatMap(({ workload }) => {
    const before = live.get(workload.metadata.name ?? '')?.workload;
    return exclusiveNeeds(workload).filter((need) => !(before && exclusiveNeeds(before))?.includes(need));
  });
  const stopped = surplus
    .filter((object) => exclusiveNeeds(object).some((need) => taken.includes(need)))
    .map(serviceOf);
  return surplus.filter((object) =>
    names.includes(serviceOf(object))
      ? isAutoscaler(object) || podOf(object) !== undefined
      : stopped.includes(serviceOf(object)) && !isContent(object),
  );
}

/** Whether a service with `start-first` changes its mode, and both of its workloads can run at once. */
export function startsBeside(workload: ApiObject, earlier: ApiObject): boolean {
  const has = (path: string, value: unknown): boolean => valuesAt(workload, `spec.${path}`).includes(value);
  return (
    earlier.metadata.name === workload.metadata.name &&
    String([earlier.kind, workload.kind].sort()) === 'DaemonSet,Deployment' &&
    ['strategy', 'updateStrategy'].some((field) => has(`${field}.rollingUpdate.maxUnavailable`, 0)) &&
    !has('template.spec.topologySpreadConstraints.whenUnsatisfiable', 'DoNotSchedule') &&
    !exclusiveNeeds(workload).some((need) => exclusiveNeeds(earlier).includes(need))
  );
}

export function serviceOf({ metadata }: ApiObject): string | undefined {
  return metadata.labels?.[serviceLabel];
}

function exclusiveNeeds(workload: ApiObject): readonly string[] {
  const { containers = [], hostNetwork } = podOf(workload)?.spec ?? {};
  return [
    ...(hostNetwork ? ['host network'] : []),
    ...containers
      .flatMap(({ ports = [] }) => ports)
      .flatMap(({ hostPort, protocol }) => (hostPort ? `${hostPort}/${protocol}` : [])),
    ...writtenData(workload),
  ];
}

/** The claims and the paths of its node that a workload can write to. */
export function writtenData(workload: ApiObject): readonly string[] {
  return writtenMounts(podOf(workload)?.spec).map(({ data }) => data);
}
