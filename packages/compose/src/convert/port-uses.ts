import type { ApiObject, Ingress, PodTemplateSpec, Service, ServicePort } from '@berth/api';
import { recordedPorts } from '@berth/api/rollout';
import { policyName } from './network-policies.ts';
import { serviceLabel } from './object-parts.ts';

/** One way in which clients outside the stack reach a container port. */
export interface PortUse {
  readonly type: 'route' | 'LoadBalancer' | 'NodePort' | 'hostPort';
  /** What the clients ask for, such as a host and path, or a published port. */
  readonly address: string;
  /** The object that records its container ports: the Service or, for a host port, the NetworkPolicy. */
  readonly owner: ApiObject;
  readonly port: ServicePort;
  readonly protocol: string;
  readonly target: number;
  /** See `recordedPorts`. */
  readonly recorded: readonly number[];
  readonly route?: { readonly ingress: string | undefined; readonly backend: object };
}

/** The uses of a workload's ports in these objects. */
export function portUses(
  workload: string,
  template: PodTemplateSpec,
  objects: readonly ApiObject[],
): readonly PortUse[] {
  const paths = objects
    .filter((object): object is Ingress => object.kind === 'Ingress')
    .flatMap(({ metadata, spec }) => (spec?.rules ?? []).map((rule) => ({ ...rule, ingress: metadata.name })))
    .flatMap(({ http, ...rule }) => (http?.paths ?? []).map((path) => ({ ...rule, ...path })));
  return objects.flatMap((owner) => {
    const { name } = owner.metadata;
    if (owner.kind === 'NetworkPolicy' && name === policyName(workload))
      return hostPorts(template).map((port) => useOf('hostPort', owner, port));
    const { spec } = owner as Service;
    if (owner.kind !== 'Service' || spec.selector?.[serviceLabel] !== workload) return [];
    return (spec.ports ?? []).flatMap((port): PortUse | PortUse[] => {
      if (spec.type === 'LoadBalancer' || spec.type === 'NodePort') return useOf(spec.type, owner, port);
      return paths
        .filter(({ backend: { service } }) => service?.name === name && service?.port?.number === port.port)
        .map(({ backend, host, ingress, path }) => ({
          ...useOf('route', owner, port),
          address: `${host} ${path}`,
          route: { ingress, backend },
        }));
    });
  });
}

function hostPorts({ spec }: PodTemplateSpec): readonly ServicePort[] {
  return (spec?.containers ?? [])
    .flatMap(({ ports = [] }) => ports)
    .flatMap(({ containerPort, hostIP = '', hostPort, protocol = 'TCP' }) =>
      hostPort
        ? { name: `${hostIP}:${hostPort}/${protocol}`, protocol, port: hostPort, targetPort: containerPort }
        : [],
    );
}

function useOf(type: PortUse['type'], owner: ApiObject, port: ServicePort): PortUse {
  const [target, protocol] = [Number(port.targetPort) || port.port, port.protocol ?? 'TCP'];
  const address = type === 'NodePort' ? `any ${protocol} ${target}` : `${protocol} ${port.port}`;
  return { type, address, owner, port, protocol, target, recorded: recordedPorts(owner.metadata, port.name, target) };
}

/**
 * The deployed use that each wanted one continues: that with its address, else that of its container port. The remaining
 * published ports are paired in order. Routes are not, because a new host must not lead to a port that was restricted.
 */
export function predecessors(
  wanted: readonly PortUse[],
  deployed: readonly PortUse[],
): ReadonlyMap<PortUse, PortUse | undefined> {
  const classOf = ({ protocol, type }: PortUse): string => (type === 'route' ? type : protocol);
  const targetOf = (use: PortUse): string => `${classOf(use)} ${use.target}`;
  const byAddress = Map.groupBy(deployed, ({ address }) => address);
  const byTarget = new Map(deployed.map((use) => [targetOf(use), use]));
  const found = new Map<PortUse, PortUse | undefined>();
  for (const use of wanted) {
    const same = byAddress.get(use.address) ?? [];
    const unchanged = same.filter(({ target }) => target === use.target);
    const candidates = unchanged.length > 0 ? unchanged : same;
    // Routers can share a host and path, and differ in other conditions.
    const before = candidates.find(({ route }) => route?.ingress === use.route?.ingress) ?? candidates[0];
    const isAdded = (other: PortUse) => other.address === use.address && other.target === before?.target;
    if (before === undefined || (unchanged.length === 0 && same.length === 1 && wanted.some(isAdded))) continue;
    found.set(use, before);
    byTarget.set(targetOf(use), before);
  }
  const [continued, targets] = [new Set(found.values()), new Set(wanted.map(targetOf))];
  const removed = Map.groupBy(
    deployed.filter((use) => use.type !== 'route' && !continued.has(use) && !targets.has(targetOf(use))),
    classOf,
  );
  for (const use of wanted) {
    const before = found.get(use) ?? byTarget.get(targetOf(use)) ?? removed.get(classOf(use))?.shift();
    found.set(use, before);
  }
  return found;
}
