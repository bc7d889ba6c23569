// What a stack looks like while the earlier and the new revisions of its services run side by side.
import {
  type ApiObject,
  deepEqual,
  dnsAliasesAnnotation,
  lastApplied,
  type NetworkPolicy,
  podTemplateHash,
  type Service,
} from '@berth/api';
import { podOf } from '@berth/client';
import { serviceLabel } from '../convert/object-parts.ts';
import { isAutoscaler } from './autoscaled-replicas.ts';
import { isPolicy } from './stack-kinds.ts';
import type { StackPlan } from './stack-plan.ts';

/** The object as the previous deploy wrote it. */
function previous<T extends ApiObject>({ kind, metadata }: T, { members }: StackPlan): T | undefined {
  const live = members.find((each) => each.kind === kind && each.metadata.name === metadata.name);
  return live && (lastApplied(live) as T | undefined);
}

/** Policies add up, so a copy of each changed one keeps the earlier connections open until it is pruned. */
export function earlierPolicies(plan: StackPlan): readonly NetworkPolicy[] {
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

/** A Service with the DNS aliases that it loses. Returns the same object if there are none. */
export function withEarlierAliases(object: ApiObject, plan: StackPlan): ApiObject {
  const aliasesOf = (each?: ApiObject) => each?.metadata.annotations?.[dnsAliasesAnnotation]?.split(',') ?? [];
  const aliases = [...new Set([...aliasesOf(object), ...aliasesOf(previous(object, plan))])];
  if (aliases.length === aliasesOf(object).length) return object;
  const annotations = { ...object.metadata.annotations, [dnsAliasesAnnotation]: aliases.join() };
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
  const names = services.map(({ workload }) => workload.metadata.name);
  const taken = services.flatMap(({ workload }) => {
    const before = live.get(workload.metadata.name ?? '')?.workload;
    return exclusiveNeeds(workload).filter((need) => before === undefined || !exclusiveNeeds(before).includes(need));
  });
  const serviceOf = ({ metadata }: ApiObject) => metadata.labels?.[serviceLabel];
  const stopped = surplus
    .filter((object) => exclusiveNeeds(object).some((need) => taken.includes(need)))
    .map(serviceOf);
  return surplus.filter((object) =>
    names.includes(serviceOf(object))
      ? isAutoscaler(object) || podOf(object) !== undefined
      : stopped.includes(serviceOf(object)),
  );
}

function exclusiveNeeds(workload: ApiObject): readonly string[] {
  const { containers = [], hostNetwork, volumes = [] } = podOf(workload)?.spec ?? {};
  const mounts = containers.flatMap(({ volumeMounts = [] }) => volumeMounts).filter(({ readOnly }) => !readOnly);
  return [
    ...(hostNetwork ? ['host network'] : []),
    ...containers
      .flatMap(({ ports = [] }) => ports)
      .flatMap(({ hostPort, protocol }) => (hostPort ? `${hostPort}/${protocol}` : [])),
    ...volumes
      .filter(({ name }) => mounts.some((mount) => mount.name === name))
      .flatMap(({ hostPath, persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? hostPath?.path ?? []),
  ];
}
