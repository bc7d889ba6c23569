import type { FaultList } from '../../errors/fault-list.ts';
import { checkLabels } from '../../meta/v1/object-meta-validation.ts';
import { notServed } from '../../schema/field-facts.ts';
import type { WarningList } from '../../schema/field-warnings.ts';
import { checkEndpointAddress } from '../../text/endpoint-address.ts';
import { checkCidr, isIpAddress, withoutLeadingZeros } from '../../text/ip-address.ts';
import { ambiguityOfCidr } from '../../text/ip-number.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkPortReference } from './probe-validation.ts';
import type { Service } from './service.ts';
import { isExternallyAccessible, needsHealthCheckPort } from './service-defaults.ts';
import type { ServicePort, ServiceSpec } from './service-spec.ts';

export function checkServicePort({ targetPort }: ServicePort, faults: FaultList): void {
  checkPortReference('targetPort', targetPort, faults);
}

export function checkServiceSpec(spec: ServiceSpec, faults: FaultList): void {
  checkLabels('selector', spec.selector, faults);
  checkPorts(spec, faults);
  if (spec.type !== 'ExternalName') checkAddresses(spec, faults);
  checkExternalAddresses(spec, faults);
  checkTrafficPolicies(spec, faults);
  checkSourceRanges(spec, faults);
  if (spec.type === 'ExternalName') checkExternalName(spec, faults);
}

function checkPorts({ ports = [], type, clusterIP }: ServiceSpec, faults: FaultList): void {
  if (ports.length === 0 && clusterIP !== 'None' && type !== 'ExternalName') faults.required('ports');
  const names = new Set<string>();
  const places = new Set<string>();
  const nodePorts = new Set<string>();
  ports.forEach(({ name, port, protocol, nodePort }, index) => {
    if (ports.length > 1 && (name === undefined || name === '')) faults.required(`ports[${index}].name`);
    if (name !== undefined && names.has(name)) faults.duplicate(`ports[${index}].name`, name);
    if (name !== undefined) names.add(name);
    const place = `${protocol}/${port}`;
    if (places.has(place)) faults.duplicate(`ports[${index}]`, { port, protocol });
    places.add(place);
    if (nodePort === undefined) return;
    if (type === 'ClusterIP') {
      faults.forbidden(`ports[${index}].nodePort`, `may not be used when \`type\` is '${type}'`);
    }
    const nodePlace = `${protocol}/${nodePort}`;
    if (nodePorts.has(nodePlace)) faults.duplicate(`ports[${index}].nodePort`, nodePort);
    nodePorts.add(nodePlace);
  });
}

function checkAddresses(spec: ServiceSpec, faults: FaultList): void {
  const { clusterIP, clusterIPs = [], type, ipFamilies = [], ipFamilyPolicy } = spec;
  if (clusterIP === 'None' && (type === 'NodePort' || type === 'LoadBalancer')) {
    faults.invalid('clusterIPs[0]', 'None', `may not be set to 'None' for ${type} services`);
  }
  const first = clusterIPs[0] ?? clusterIP;
  if (first !== undefined && first !== 'None' && !isIpAddress(first)) {
    faults.invalid('clusterIPs[0]', first, 'must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)');
  }
  if (clusterIPs.length > 0 && clusterIPs[0] !== clusterIP) {
    faults.invalid('clusterIPs', clusterIPs, 'first value must match `clusterIP`');
  }
  if (clusterIPs.length > 1) faults.forbidden('clusterIPs', notServed('services with two address families'));
  if (ipFamilyPolicy === 'RequireDualStack')
    faults.forbidden('ipFamilyPolicy', notServed('services with two address families'));
  if (ipFamilies.includes('IPv6')) faults.forbidden('ipFamilies', notServed('services with IPv6 addresses'));
  else if (ipFamilies[1] === 'IPv4') faults.duplicate('ipFamilies[1]', 'IPv4');
}

function checkExternalAddresses({ externalIPs = [] }: ServiceSpec, faults: FaultList): void {
  externalIPs.forEach((ip, index) => {
    const fault = checkEndpointAddress(ip);
    if (fault !== undefined) faults.invalid(`externalIPs[${index}]`, ip, fault);
  });
}

function checkTrafficPolicies(spec: ServiceSpec, faults: FaultList): void {
  const { type, externalTrafficPolicy, healthCheckNodePort, allocateLoadBalancerNodePorts, loadBalancerClass } = spec;
  if (healthCheckNodePort !== undefined && !needsHealthCheckPort(spec))
    faults.invalid(
      'healthCheckNodePort',
      healthCheckNodePort,
      "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'",
    );
  if (externalTrafficPolicy !== undefined && !isExternallyAccessible(spec)) {
    const rule = 'may only be set for externally-accessible services';
    faults.invalid('externalTrafficPolicy', externalTrafficPolicy, rule);
  }
  if (type === 'LoadBalancer') return;
  const rule = "may only be used when `type` is 'LoadBalancer'";
  if (allocateLoadBalancerNodePorts !== undefined) faults.forbidden('allocateLoadBalancerNodePorts', rule);
  if (loadBalancerClass !== undefined) faults.forbidden('loadBalancerClass', rule);
}

/** The same warnings as in Kubernetes, with the same wording. */
export function warnOfService({ metadata, spec }: Service, warnings: WarningList): void {
  const { type, clusterIP, externalIPs = [], externalName = '', loadBalancerSourceRanges = [] } = spec;
  if (metadata.annotations?.[oldTopologyAnnotation] !== undefined)
    warnings.say(`annotation ${oldTopologyAnnotation} is deprecated, please use ${topologyAnnotation} instead`);
  if (type !== 'ExternalName' && externalName !== '')
    warnings.say('spec.externalName is ignored when spec.type is not "ExternalName"');
  if (type === 'ExternalName' && externalIPs.length > 0)
    warnings.say('spec.externalIPs is ignored when spec.type is "ExternalName"');
  for (const [index, range] of loadBalancerSourceRanges.entries())
    warnings.addIf(`spec.loadBalancerSourceRanges[${index}]`, ambiguityOfCidr(range));
  if (clusterIP !== 'None') return;
  if (spec.loadBalancerIP !== undefined) warnings.say('spec.loadBalancerIP is ignored for headless services');
  if (externalIPs.length > 0) warnings.say('spec.externalIPs is ignored for headless services');
  if (spec.sessionAffinity !== 'None') warnings.say('spec.SessionAffinity is ignored for headless services');
}

const topologyAnnotation = 'service.kubernetes.io/topology-mode';
const oldTopologyAnnotation = 'service.kubernetes.io/topology-aware-hints';
const rangesAnnotation = 'service.beta.kubernetes.io/load-balancer-source-ranges';

export function checkServiceAnnotations({ metadata: { annotations = {} }, spec }: Service, faults: FaultList): void {
  const { [topologyAnnotation]: mode, [oldTopologyAnnotation]: oldMode, [rangesAnnotation]: ranges } = annotations;
  if (mode !== undefined && oldMode !== undefined && mode !== oldMode)
    faults.invalid(
      `metadata.annotations[${topologyAnnotation}]`,
      mode,
      `must match ${oldTopologyAnnotation} when both are specified`,
    );
  if (ranges === undefined || spec.loadBalancerSourceRanges !== undefined) return;
  const field = `metadata.annotations[${rangesAnnotation}]`;
  if (spec.type !== 'LoadBalancer') faults.forbidden(field, "may only be used when `type` is 'LoadBalancer'");
  if (ranges.trim() !== '')
    for (const range of ranges.split(',')) faults.invalidIf(field, range, checkCidr(withoutLeadingZeros(range.trim())));
}

export function checkServiceStatus({ spec, status }: Service, _old: Service, faults: FaultList): void {
  if (spec.type !== 'LoadBalancer' && status?.loadBalancer?.ingress !== undefined)
    faults.forbidden('status.loadBalancer.ingress', "may only be used when `spec.type` is 'LoadBalancer'");
}

function checkSourceRanges({ type, loadBalancerSourceRanges: ranges = [] }: ServiceSpec, faults: FaultList): void {
  if (ranges.length > 0 && type !== 'LoadBalancer') {
    faults.forbidden('loadBalancerSourceRanges', "may only be used when `type` is 'LoadBalancer'");
  }
  ranges.forEach((range, index) => {
    // Kubernetes allows surrounding whitespace, because these values were once given in an annotation.
    const fault = checkCidr(range.trim());
    if (fault !== undefined) faults.invalid(`loadBalancerSourceRanges[${index}]`, range, fault);
  });
}

function checkExternalName(spec: ServiceSpec, faults: FaultList): void {
  const { externalName, clusterIP, clusterIPs = [] } = spec;
  for (const field of ['ipFamilies', 'ipFamilyPolicy'] as const) {
    faults.discard(field);
    if (spec[field] !== undefined) faults.forbidden(field, 'may not be set for ExternalName services');
  }
  if (clusterIP !== undefined || clusterIPs.length > 0) {
    faults.forbidden('clusterIPs', 'may not be set for ExternalName services');
  }
  const name = externalName?.endsWith('.') ? externalName.slice(0, -1) : externalName;
  if (name === undefined || name === '') {
    faults.required('externalName');
    return;
  }
  const fault = checkDnsSubdomain(name);
  if (fault !== undefined) faults.invalid('externalName', externalName, fault);
}
