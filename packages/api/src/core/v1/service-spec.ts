import { required } from '../../schema/field.ts';
import { flag, int32, intOrString, list, nested, text, textMap, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { addressText, dnsLabel, ipAddress, qualifiedName } from '../../schema/text-formats.ts';
import { fillServicePort, fillServiceSpec } from './service-defaults.ts';
import { checkServicePort, checkServiceSpec } from './service-validation.ts';

export interface ClientIPConfig {
  readonly timeoutSeconds?: number;
}

const clientIPConfig: Message<ClientIPConfig> = message({
  name: 'core.v1.ClientIPConfig',
  description: 'Settings for session affinity by client IP address.',
  fields: {
    timeoutSeconds: int32(1, 'Seconds after the last connection at which the affinity expires.', {
      keepZero: true,
      default: 10800,
      min: 1,
      max: 86400,
    }),
  },
});

export interface SessionAffinityConfig {
  readonly clientIP?: ClientIPConfig;
}

const sessionAffinityConfig: Message<SessionAffinityConfig> = message({
  name: 'core.v1.SessionAffinityConfig',
  description: 'Settings of session affinity.',
  fields: {
    clientIP: nested(1, 'Settings for the affinity type ClientIP.', clientIPConfig),
  },
});

export interface ServicePort {
  readonly name?: string;
  readonly protocol?: string;
  readonly port: number;
  readonly targetPort?: number | string;
  readonly nodePort?: number;
  readonly appProtocol?: string;
}

const servicePort: Message<ServicePort> = message({
  name: 'core.v1.ServicePort',
  description: 'A port of a service.',
  fields: {
    name: text(1, 'The name of the port. Required if the Service has several ports.', { format: dnsLabel }),
    protocol: text(2, 'Transport protocol.', { default: 'TCP', values: ['SCTP', 'TCP', 'UDP'] }),
    port: required(int32(3, 'The port that the Service exposes.', { min: 1, max: 65535 })),
    targetPort: intOrString(4, 'The number or name of the port on the pods. Defaults to port.'),
    nodePort: int32(5, 'The port on every node, for NodePort and LoadBalancer. Allocated if unset.', {
      min: 0,
      max: 65535,
    }),
    appProtocol: text(6, 'Application protocol.', { keepZero: true, format: qualifiedName }),
  },
  fill: fillServicePort,
  check: checkServicePort,
});

export interface ServiceSpec {
  readonly ports?: readonly ServicePort[];
  readonly selector?: Readonly<Record<string, string>>;
  readonly clusterIP?: string;
  readonly type?: string;
  readonly externalIPs?: readonly string[];
  readonly sessionAffinity?: string;
  readonly loadBalancerIP?: string;
  readonly loadBalancerSourceRanges?: readonly string[];
  readonly externalName?: string;
  readonly externalTrafficPolicy?: string;
  readonly healthCheckNodePort?: number;
  readonly publishNotReadyAddresses?: boolean;
  readonly sessionAffinityConfig?: SessionAffinityConfig;
  readonly ipFamilyPolicy?: string;
  readonly clusterIPs?: readonly string[];
  readonly ipFamilies?: readonly string[];
  readonly allocateLoadBalancerNodePorts?: boolean;
  readonly loadBalancerClass?: string;
  readonly internalTrafficPolicy?: string;
  readonly trafficDistribution?: string;
}

export const serviceSpec: Message<ServiceSpec> = message({
  name: 'core.v1.ServiceSpec',
  description: 'The ports, selector and addresses of a Service.',
  fields: {
    ports: list(1, 'The ports that the Service exposes.', servicePort, {
      listType: 'map',
      mapKeys: ['port', 'protocol'],
      patchStrategy: 'merge',
      mergeKey: 'port',
    }),
    selector: textMap(2, 'Routes traffic to pods with these labels. If unset, you manage the endpoints.', {
      atomic: true,
    }),
    clusterIP: text(3, 'The IP address within the cluster. Allocated if empty. None creates a headless Service.', {
      format: addressText,
    }),
    type: text(
      4,
      'ClusterIP is internal. NodePort also opens a port on every node. LoadBalancer adds an external address. ExternalName is a DNS alias.',
      { default: 'ClusterIP', values: ['ClusterIP', 'ExternalName', 'LoadBalancer', 'NodePort'] },
    ),
    externalIPs: texts(5, 'Additional IP addresses on which nodes accept traffic for the Service.', {
      ...atomicList,
      each: { format: ipAddress },
    }),
    sessionAffinity: text(7, 'ClientIP sends each client to the same pod.', {
      default: 'None',
      values: ['ClientIP', 'None'],
    }),
    loadBalancerIP: text(8, 'The requested load balancer address. Ignored unless it is the address of a node.'),
    loadBalancerSourceRanges: texts(9, 'The client IP ranges that the load balancer allows. Empty allows all.', {
      ...atomicList,
      each: { format: addressText },
    }),
    externalName: text(10, 'The DNS name that an ExternalName Service resolves to.'),
    externalTrafficPolicy: text(
      11,
      'Local routes external traffic only to pods on the receiving node and preserves the client IP address.',
      { values: ['Cluster', 'Local'] },
    ),
    healthCheckNodePort: int32(
      12,
      'The node port on which a load balancer checks whether a node has a ready pod. Allocated if unset.',
      { min: 0, max: 65535 },
    ),
    publishNotReadyAddresses: flag(13, 'Whether pods that are not ready are also published as endpoints.'),
    sessionAffinityConfig: nested(14, 'Settings of session affinity.', sessionAffinityConfig),
    ipFamilyPolicy: text(17, 'Whether the Service is single-stack or dual-stack.', {
      keepZero: true,
      values: ['PreferDualStack', 'RequireDualStack', 'SingleStack'],
    }),
    clusterIPs: texts(18, 'All addresses within the cluster; the first is clusterIP.', {
      ...atomicList,
      each: { format: addressText },
    }),
    ipFamilies: texts(19, 'The IP families of the Service.', { ...atomicList, each: { values: ['IPv4', 'IPv6'] } }),
    allocateLoadBalancerNodePorts: flag(20, 'Whether a LoadBalancer service gets node ports.', { keepZero: true }),
    loadBalancerClass: text(21, 'The load balancer implementation to use.', { keepZero: true, format: qualifiedName }),
    internalTrafficPolicy: text(22, 'Local routes internal traffic only to pods on the same node.', {
      keepZero: true,
      values: ['Cluster', 'Local'],
    }),
    trafficDistribution: text(23, 'Prefers endpoints in the same zone or on the same node.', {
      keepZero: true,
      values: ['PreferClose', 'PreferSameNode', 'PreferSameZone'],
    }),
  },
  fill: fillServiceSpec,
  check: checkServiceSpec,
});
