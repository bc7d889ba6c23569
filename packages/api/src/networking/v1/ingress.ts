import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, orNone, textColumn } from '../../kind/table-column.ts';
import { filled, required } from '../../schema/field.ts';
import { embedded, int32, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsSubdomain, hostName, ipAddress } from '../../schema/text-formats.ts';
import type { TextFormat } from '../../schema/value-type.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { type IngressBackend, ingressBackend } from './ingress-backend.ts';

const displayedHostsMax = 3;
/** The annotation that selected a class before `ingressClassName` existed. */
export const ingressClassAnnotation = 'kubernetes.io/ingress.class';

/** A `*` may stand for the first label. */
const withoutWildcard = (host: string): string => host.replace(/^\*\./, 'a.');
const ruleHost: TextFormat = { name: 'host name or wildcard', check: (host) => hostName.check(withoutWildcard(host)) };
const tlsHost: TextFormat = {
  name: 'host name or wildcard',
  check: (host) => checkDnsSubdomain(withoutWildcard(host)),
};

export interface HTTPIngressPath {
  readonly path?: string;
  readonly pathType: string;
  readonly backend: IngressBackend;
}

const httpIngressPath: Message<HTTPIngressPath> = message({
  name: 'networking.v1.HTTPIngressPath',
  description: 'Routes an HTTP path to a backend.',
  fields: {
    path: text(1, 'The path to match.'),
    pathType: required(
      text(3, 'How the request path is matched.', {
        keepZero: true,
        values: ['Exact', 'ImplementationSpecific', 'Prefix'],
      }),
    ),
    backend: required(nested(2, 'The backend that receives matching requests.', ingressBackend)),
  },
  check: checkPath,
});

export interface HTTPIngressRuleValue {
  readonly paths: readonly HTTPIngressPath[];
}

const httpIngressRuleValue: Message<HTTPIngressRuleValue> = message({
  name: 'networking.v1.HTTPIngressRuleValue',
  description: 'The HTTP paths and their backends.',
  fields: {
    paths: required(list(1, 'The paths. The first of the best matches applies.', httpIngressPath, atomicList)),
  },
});

export interface IngressRuleValue {
  readonly http?: HTTPIngressRuleValue;
}

const ingressRuleValue: Message<IngressRuleValue> = message({
  name: 'networking.v1.IngressRuleValue',
  description: 'The routing of a rule.',
  fields: {
    http: nested(1, 'The HTTP paths and their backends.', httpIngressRuleValue),
  },
});

export interface IngressRule extends IngressRuleValue {
  readonly host?: string;
}

const ingressRule: Message<IngressRule> = message({
  name: 'networking.v1.IngressRule',
  description: 'Routes the requests for a host.',
  fields: {
    host: text(1, 'The host name. The first label can be *. If absent, all hosts match.', { format: ruleHost }),
    ...embedded(2, ingressRuleValue),
  },
});

export interface IngressTLS {
  readonly hosts?: readonly string[];
  readonly secretName?: string;
}

const ingressTLS: Message<IngressTLS> = message({
  name: 'networking.v1.IngressTLS',
  description: 'The TLS certificate for a set of hosts.',
  fields: {
    hosts: texts(1, 'The hosts that the certificate covers.', { ...atomicList, each: { format: tlsHost } }),
    secretName: text(2, 'The Secret with the certificate and key.', { format: dnsSubdomain }),
  },
});

export interface IngressSpec {
  readonly ingressClassName?: string;
  readonly defaultBackend?: IngressBackend;
  readonly tls?: readonly IngressTLS[];
  readonly rules?: readonly IngressRule[];
}

const ingressSpec: Message<IngressSpec> = message({
  name: 'networking.v1.IngressSpec',
  description: 'The routing rules and TLS settings of an Ingress.',
  fields: {
    ingressClassName: text(4, 'The name of the IngressClass.', { keepZero: true, format: dnsSubdomain }),
    defaultBackend: nested(1, 'The backend for requests that match no rule.', ingressBackend),
    tls: list(2, 'The TLS certificates.', ingressTLS, atomicList),
    rules: list(3, 'Routing rules by host and path.', ingressRule, atomicList),
  },
  check: checkIngress,
});

export interface IngressPortStatus {
  readonly port: number;
  readonly protocol: string;
  readonly error?: string;
}

const ingressPortStatus: Message<IngressPortStatus> = message({
  name: 'networking.v1.IngressPortStatus',
  description: 'A port of the load balancer.',
  fields: {
    port: filled(int32(1, 'The port number.')),
    protocol: filled(text(2, 'The protocol of the port.')),
    error: text(3, 'The error for this port, if any.', { keepZero: true }),
  },
});

export interface IngressLoadBalancerIngress {
  readonly ip?: string;
  readonly hostname?: string;
  readonly ports?: readonly IngressPortStatus[];
}

const ingressLoadBalancerIngress: Message<IngressLoadBalancerIngress> = message({
  name: 'networking.v1.IngressLoadBalancerIngress',
  description: 'An address at which the load balancer accepts traffic.',
  fields: {
    ip: text(1, 'The IP address of the load balancer.', { format: ipAddress }),
    hostname: text(2, 'The DNS name of the load balancer.', { format: hostName }),
    ports: list(4, 'The status of each port.', ingressPortStatus, atomicList),
  },
});

export interface IngressLoadBalancerStatus {
  readonly ingress?: readonly IngressLoadBalancerIngress[];
}

const ingressLoadBalancerStatus: Message<IngressLoadBalancerStatus> = message({
  name: 'networking.v1.IngressLoadBalancerStatus',
  description: 'The load balancer addresses of the Ingress.',
  fields: {
    ingress: list(1, 'The addresses of the load balancer.', ingressLoadBalancerIngress, atomicList),
  },
});

export interface IngressStatus {
  readonly loadBalancer?: IngressLoadBalancerStatus;
}

const ingressStatus: Message<IngressStatus> = message({
  name: 'networking.v1.IngressStatus',
  description: 'The state reported by the ingress controller.',
  fields: {
    loadBalancer: nested(1, 'The load balancer addresses of the Ingress.', ingressLoadBalancerStatus, { default: {} }),
  },
});

export interface Ingress extends ApiObject {
  readonly spec?: IngressSpec;
  readonly status?: IngressStatus;
}

const ingressMessage: Message<Ingress> = message({
  name: 'networking.v1.Ingress',
  description: 'Routes external HTTP and HTTPS requests to Services by host and path.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The routing rules and TLS settings.', ingressSpec, { default: {} }),
    status: nested(3, 'The state reported by the ingress controller.', ingressStatus, { default: {} }),
  },
});

function checkPath({ path = '', pathType }: HTTPIngressPath, errors: FieldErrorList): void {
  const isCompared = pathType === 'Exact' || pathType === 'Prefix';
  if (!isCompared && (pathType !== 'ImplementationSpecific' || path === '')) return;
  if (!path.startsWith('/')) errors.invalid('path', path, 'must be an absolute path');
  const unclear = isCompared ? /\/\/|\/\.\.?(?:\/|$)|%2f/i.exec(path) : null;
  if (unclear !== null) errors.invalid('path', path, `must not contain '${unclear[0]}'`);
}

function checkIngress({ defaultBackend, rules = [] }: IngressSpec, errors: FieldErrorList): void {
  if (defaultBackend === undefined && rules.length === 0)
    errors.invalid('', '', 'either `defaultBackend` or `rules` must be specified');
}

export const ingress: Kind<Ingress> = kind({
  group: 'networking.k8s.io',
  version: 'v1',
  kind: 'Ingress',
  plural: 'ingresses',
  singular: 'ingress',
  shortNames: ['ing'],
  namespaced: true,
  message: ingressMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameError: checkDnsSubdomain,
  prepareForCreate: (object) => {
    object.status = { loadBalancer: {} };
  },
  specChanged: specDiffers,
  checkCreate({ metadata, spec }, errors) {
    const named = metadata.annotations?.[ingressClassAnnotation];
    if (named !== undefined && (spec?.ingressClassName ?? named) !== named)
      errors.invalid(
        `annotations.${ingressClassAnnotation}`,
        named,
        'must match `ingressClassName` when both are specified',
      );
  },
  warnOnCreate({ metadata, spec }, warnings) {
    if (metadata.annotations?.[ingressClassAnnotation] !== undefined && spec?.ingressClassName === undefined)
      warnings.say(`annotation "${ingressClassAnnotation}" is deprecated, please use 'spec.ingressClassName' instead`);
  },
  columns: [
    nameColumn,
    textColumn('Class', 'The name of the IngressClass.', ({ spec }) => orNone(spec?.ingressClassName)),
    textColumn('Hosts', 'The hosts in the rules.', ({ spec }) => hostsOf(spec?.rules ?? [])),
    textColumn('Address', 'The load balancer addresses of the Ingress.', ({ status }) =>
      (status?.loadBalancer?.ingress ?? []).map(({ hostname, ip }) => ip ?? hostname ?? '').join(','),
    ),
    textColumn('Ports', 'The ports that the Ingress uses.', ({ spec }) =>
      (spec?.tls ?? []).length > 0 ? '80, 443' : '80',
    ),
    ageColumn,
  ],
});

function hostsOf(rules: readonly IngressRule[]): string {
  const hosts = rules.map(({ host }) => host ?? '').filter((host) => host !== '');
  if (hosts.length === 0) return '*';
  const more = hosts.length > displayedHostsMax ? ` + ${hosts.length - displayedHostsMax} more...` : '';
  return hosts.slice(0, displayedHostsMax).join(',') + more;
}
