import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { checkLabels } from '../../meta/v1/object-meta-validation.ts';
import { notSupported } from '../../schema/field-options.ts';
import type { WarningList } from '../../schema/field-warnings.ts';
import { checkEndpointAddress } from '../../text/endpoint-address.ts';
import { checkCidr, isIpAddress, withoutLeadingZeros } from '../../text/ip-address.ts';
import { ambiguityOfCidr } from '../../text/ip-number.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkPortReference } from './probe-validation.ts';
import type { Service } from './service.ts';
import { isExternallyAccessible, needsHealthCheckPort } from './service-defaults.ts';
import type { ServicePort, ServiceSpec } from './service-spec.ts';

export function checkServicePort({ targetPort }: ServicePort, errors: FieldErrorList): void {
  checkPortReference('targetPort', targetPort, errors);
}

export function checkServiceSpec(spec: ServiceSpec, errors: FieldErrorList): void {
  checkLabels('selector', spec.selector, errors);
  checkPorts(spec, errors);
  if (spec.type !== 'ExternalName') checkAddresses(spec, errors);
  checkExternalAddresses(spec, errors);
  checkTrafficPolicies(spec, errors);
  checkSourceRanges(spec, errors);
  checkPairs(spec, errors);
  if (spec.type === 'ExternalName') checkExternalName(spec, errors);
}

/** Nodes can need a rule for each pair of a port and an element of these lists. A Service with more is rejected. */
const pairsMax = { externalIPs: 25_000, loadBalancerSourceRanges: 250_000 };

function checkPairs(spec: ServiceSpec, errors: FieldErrorList): void {
  for (const field of ['externalIPs', 'loadBalancerSourceRanges'] as const)
    errors.limit(
      field,
      (spec.ports?.length ?? 0) * (spec[field]?.length ?? 0),
      pairsMax[field],
      'combinations with ports',
    );
}

function checkPorts({ ports = [], type, clusterIP }: ServiceSpec, errors: FieldErrorList): void {
  if (ports.length === 0 && clusterIP !== 'None' && type !== 'ExternalName') errors.required('ports');
  const names = new Set<string>();
  const places = new Set<string>();
  const nodePorts = new Set<string>();
  ports.forEach(({ name, port, protocol, nodePort }, index) => {
    if (ports.length > 1 && (name === undefined || name === '')) errors.required(`ports[${index}].name`);
    if (name !== undefined && names.has(name)) errors.duplicate(`ports[${index}].name`, name);
    if (name !== undefined) names.add(name);
    const place = `${protocol}/${port}`;
    if (places.has(place)) errors.duplicate(`ports[${index}]`, { port, protocol });
    places.add(place);
    if (nodePort === undefined) return;
    if (type === 'ClusterIP') {
      errors.forbidden(`ports[${index}].nodePort`, `may not be used when \`type\` is '${type}'`);
    }
    const nodePlace = `${protocol}/${nodePort}`;
    if (nodePorts.has(nodePlace)) errors.duplicate(`ports[${index}].nodePort`, nodePort);
    nodePorts.add(nodePlace);
  });
}

function checkAddresses(spec: ServiceSpec, errors: FieldErrorList): void {
  const { clusterIP, clusterIPs = [], type, ipFamilies = [], ipFamilyPolicy } = spec;
  if (clusterIP === 'None' && (type === 'NodePort' || type === 'LoadBalancer')) {
    errors.invalid('clusterIPs[0]', 'None', `may not be set to 'None' for ${type} services`);
  }
  const first = clusterIPs[0] ?? clusterIP;
  if (first !== undefined && first !== 'None' && !isIpAddress(first)) {
    errors.invalid('clusterIPs[0]', first, 'must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)');
  }
  if (clusterIPs.length > 0 && clusterIPs[0] !== clusterIP) {
    errors.invalid('clusterIPs', clusterIPs, 'first value must match `clusterIP`');
  }
  if (clusterIPs.length > 1) errors.forbidden('clusterIPs', notSupported('services with two address families'));
  if (ipFamilyPolicy === 'RequireDualStack')
    errors.forbidden('ipFamilyPolicy', notSupported('services with two address families'));
  if (ipFamilies.includes('IPv6')) errors.forbidden('ipFamilies', notSupported('services with IPv6 addresses'));
  else if (ipFamilies[1] === 'IPv4') errors.duplicate('ipFamilies[1]', 'IPv4');
}

function checkExternalAddresses({ externalIPs = [] }: ServiceSpec, errors: FieldErrorList): void {
  externalIPs.forEach((ip, index) => {
    const error = checkEndpointAddress(ip);
    if (error !== undefined) errors.invalid(`externalIPs[${index}]`, ip, error);
  });
}

function checkTrafficPolicies(spec: ServiceSpec, errors: FieldErrorList): void {
  const { type, externalTrafficPolicy, healthCheckNodePort, allocateLoadBalancerNodePorts, loadBalancerClass } = spec;
  if (healthCheckNodePort !== undefined && !needsHealthCheckPort(spec))
    errors.invalid(
      'healthCheckNodePort',
      healthCheckNodePort,
      "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'",
    );
  if (externalTrafficPolicy !== undefined && !isExternallyAccessible(spec)) {
    const rule = 'may only be set for externally-accessible services';
    errors.invalid('externalTrafficPolicy', externalTrafficPolicy, rule);
  }
  if (type === 'LoadBalancer') return;
  const rule = "may only be used when `type` is 'LoadBalancer'";
  if (allocateLoadBalancerNodePorts !== undefined) errors.forbidden('allocateLoadBalancerNodePorts', rule);
  if (loadBalancerClass !== undefined) errors.forbidden('loadBalancerClass', rule);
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
  if (spec.trafficDistribution === 'PreferClose')
    warnings.add('spec.trafficDistribution', '"PreferClose" is deprecated; use "PreferSameZone"');
  if (clusterIP !== 'None') return;
  if (spec.loadBalancerIP !== undefined) warnings.say('spec.loadBalancerIP is ignored for headless services');
  if (externalIPs.length > 0) warnings.say('spec.externalIPs is ignored for headless services');
  if (spec.sessionAffinity !== 'None') warnings.say('spec.SessionAffinity is ignored for headless services');
}

const topologyAnnotation = 'service.kubernetes.io/topology-mode';
const oldTopologyAnnotation = 'service.kubernetes.io/topology-aware-hints';
const rangesAnnotation = 'service.beta.kubernetes.io/load-balancer-source-ranges';

export function checkServiceAnnotations(
  { metadata: { annotations = {} }, spec }: Service,
  errors: FieldErrorList,
): void {
  const { [topologyAnnotation]: mode, [oldTopologyAnnotation]: oldMode, [rangesAnnotation]: ranges } = annotations;
  if (mode !== undefined && oldMode !== undefined && mode !== oldMode)
    errors.invalid(
      `metadata.annotations[${topologyAnnotation}]`,
      mode,
      `must match ${oldTopologyAnnotation} when both are specified`,
    );
  if (ranges === undefined || spec.loadBalancerSourceRanges !== undefined) return;
  const field = `metadata.annotations[${rangesAnnotation}]`;
  if (spec.type !== 'LoadBalancer') errors.forbidden(field, "may only be used when `type` is 'LoadBalancer'");
  if (ranges.trim() !== '')
    for (const range of ranges.split(',')) errors.invalidIf(field, range, checkCidr(withoutLeadingZeros(range.trim())));
}

export function checkServiceStatus({ spec, status }: Service, _old: Service, errors: FieldErrorList): void {
  if (spec.type !== 'LoadBalancer' && status?.loadBalancer?.ingress !== undefined)
    errors.forbidden('status.loadBalancer.ingress', "may only be used when `spec.type` is 'LoadBalancer'");
}

function checkSourceRanges({ type, loadBalancerSourceRanges: ranges = [] }: ServiceSpec, errors: FieldErrorList): void {
  if (ranges.length > 0 && type !== 'LoadBalancer') {
    errors.forbidden('loadBalancerSourceRanges', "may only be used when `type` is 'LoadBalancer'");
  }
  ranges.forEach((range, index) => {
    // Kubernetes allows surrounding whitespace, because these values were once given in an annotation.
    const error = checkCidr(range.trim());
    if (error !== undefined) errors.invalid(`loadBalancerSourceRanges[${index}]`, range, error);
  });
}

function checkExternalName(spec: ServiceSpec, errors: FieldErrorList): void {
  const { externalName, clusterIP, clusterIPs = [] } = spec;
  for (const field of ['ipFamilies', 'ipFamilyPolicy'] as const) {
    errors.discard(field);
    if (spec[field] !== undefined) errors.forbidden(field, 'may not be set for ExternalName services');
  }
  if (clusterIP !== undefined || clusterIPs.length > 0) {
    errors.forbidden('clusterIPs', 'may not be set for ExternalName services');
  }
  const name = externalName?.endsWith('.') ? externalName.slice(0, -1) : externalName;
  if (name === undefined || name === '') {
    errors.required('externalName');
    return;
  }
  const error = checkDnsSubdomain(name);
  if (error !== undefined) errors.invalid('externalName', externalName, error);
}
