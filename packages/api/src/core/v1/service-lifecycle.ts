import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import type { Draft } from '../../schema/message.ts';
import type { Service } from './service.ts';
import { getsNodePorts, isExternallyAccessible, mayHaveNodePorts, needsHealthCheckPort } from './service-defaults.ts';
import type { ServicePort, ServiceSpec } from './service-spec.ts';

/** Initializes a new Service. The registry allocates its addresses and node ports. */
export function prepareService(service: Draft<Service>): void {
  service.status = { loadBalancer: {} };
  fillFamilies(service.spec);
}

/**
 * An update can omit allocated values: they are kept if the type still needs them. Values that the new type does not
 * need are dropped, unless the update itself changed them.
 */
export function keepAllocated(service: Draft<Service>, { spec: old }: Service): void {
  const { spec } = service;
  const dropUnchanged = (...fields: readonly (keyof ServiceSpec)[]): void => {
    for (const field of fields) if (deepEqual(spec[field], old[field])) delete spec[field];
  };
  followClusterIp(spec, old);
  if (!needsClusterIp(spec)) dropUnchanged('clusterIP', 'clusterIPs', 'ipFamilies', 'ipFamilyPolicy');
  else if (spec.clusterIP === undefined && spec.clusterIPs === undefined && old.clusterIP !== undefined) {
    spec.clusterIP = old.clusterIP;
    spec.clusterIPs = [...(old.clusterIPs ?? [old.clusterIP])];
  }
  if (needsClusterIp(spec) && old.ipFamilyPolicy !== undefined) spec.ipFamilyPolicy ??= old.ipFamilyPolicy;
  if (getsNodePorts(spec)) keepNodePorts(spec.ports ?? [], old.ports ?? []);
  else if (!mayHaveNodePorts(spec)) dropNodePorts(spec.ports ?? [], old.ports ?? []);
  if (!needsHealthCheckPort(spec)) dropUnchanged('healthCheckNodePort');
  else if (old.healthCheckNodePort !== undefined) spec.healthCheckNodePort ??= old.healthCheckNodePort;
  if (!isExternallyAccessible(spec)) dropUnchanged('externalTrafficPolicy');
  if (spec.type !== 'LoadBalancer' && old.type === 'LoadBalancer') {
    dropUnchanged('allocateLoadBalancerNodePorts', 'loadBalancerClass');
    service.status = { ...service.status, loadBalancer: {} };
  }
  fillFamilies(spec);
}

/**
 * A change to `clusterIP` alone also applies to the first of `clusterIPs`, because a merge patch leaves the list
 * unchanged.
 */
function followClusterIp(spec: Draft<ServiceSpec>, old: ServiceSpec): void {
  if (spec.clusterIP === old.clusterIP || !deepEqual(spec.clusterIPs, old.clusterIPs)) return;
  if (spec.clusterIP === undefined) delete spec.clusterIPs;
  else if (spec.clusterIPs !== undefined) spec.clusterIPs = [spec.clusterIP, ...spec.clusterIPs.slice(1)];
}

export function checkServiceUpdate({ spec }: Service, { spec: old }: Service, errors: FieldErrorList): void {
  const fixed = needsClusterIp(spec) && needsClusterIp(old) && old.clusterIP !== undefined;
  if (fixed && spec.clusterIP !== old.clusterIP) {
    errors.invalid('spec.clusterIPs[0]', spec.clusterIPs ?? [], 'may not change once set');
  }
  if (spec.type === 'LoadBalancer' && old.type === 'LoadBalancer' && spec.loadBalancerClass !== old.loadBalancerClass)
    errors.invalid('spec.loadBalancerClass', spec.loadBalancerClass, 'may not change once set');
  const port = old.healthCheckNodePort;
  if (needsHealthCheckPort(spec) && port !== undefined && spec.healthCheckNodePort !== port)
    errors.forbidden('spec.healthCheckNodePort', 'field is immutable');
}

/** Every type except ExternalName has a `clusterIP`, which can be `None`. */
function needsClusterIp({ type }: { readonly type?: string }): boolean {
  return type !== 'ExternalName';
}

function fillFamilies(spec: Draft<ServiceSpec>): void {
  if (!needsClusterIp(spec)) return;
  spec.ipFamilies ??= ['IPv4'];
  spec.ipFamilyPolicy ??= 'SingleStack';
  if (spec.clusterIP !== undefined) spec.clusterIPs ??= [spec.clusterIP];
}

/** Ports are matched by name, as in Kubernetes. A renamed port is matched by protocol and number. */
function keepNodePorts(ports: readonly Draft<ServicePort>[], old: readonly ServicePort[]): void {
  const used = new Set(ports.map(({ nodePort }) => nodePort));
  const names = new Set(ports.map(({ name = '' }) => name));
  const placeOf = ({ port, protocol }: Pick<Draft<ServicePort>, 'port' | 'protocol'>) => `${protocol}/${port}`;
  const byName = new Map(old.map(({ name = '', nodePort }) => [name, nodePort]));
  const renamed = old.filter(({ name = '' }) => !names.has(name));
  const byPlace = new Map(renamed.map((entry) => [placeOf(entry), entry.nodePort]));
  for (const port of ports) {
    if (port.nodePort !== undefined) continue;
    const before = byName.get(port.name ?? '') ?? byPlace.get(placeOf(port));
    if (before !== undefined && !used.has(before)) port.nodePort = before;
  }
}

function dropNodePorts(ports: readonly Draft<ServicePort>[], old: readonly ServicePort[]): void {
  const held = new Set(old.map(({ nodePort }) => nodePort));
  if (ports.every(({ nodePort }) => nodePort === undefined || held.has(nodePort)))
    for (const port of ports) delete port.nodePort;
}
