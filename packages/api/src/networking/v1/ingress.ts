import type { FaultList } from '../../errors/fault-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, orNone, textColumn } from '../../kind/table-column.ts';
import { filled, required } from '../../schema/field.ts';
import { embedded, int32, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-facts.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsSubdomain, hostName, ipAddress } from '../../schema/text-formats.ts';
import type { TextFormat } from '../../schema/value-type.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { type IngressBackend, ingressBackend } from './ingress-backend.ts';

const hostsShown = 3;
/** How an Ingress named its class before there was a field for it. */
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
  description: 'A path and who answers for it.',
  fields: {
    path: text(1, 'The path.'),
    pathType: required(
      text(3, 'How the path of a request is compared.', {
        keepZero: true,
        values: ['Exact', 'ImplementationSpecific', 'Prefix'],
      }),
    ),
    backend: required(nested(2, 'Who answers.', ingressBackend)),
  },
  check: checkPath,
});

export interface HTTPIngressRuleValue {
  readonly paths: readonly HTTPIngressPath[];
}

const httpIngressRuleValue: Message<HTTPIngressRuleValue> = message({
  name: 'networking.v1.HTTPIngressRuleValue',
  description: 'Paths and who answers for them.',
  fields: {
    paths: required(list(1, 'The first that fits best.', httpIngressPath, atomicList)),
  },
});

export interface IngressRuleValue {
  readonly http?: HTTPIngressRuleValue;
}

const ingressRuleValue: Message<IngressRuleValue> = message({
  name: 'networking.v1.IngressRuleValue',
  description: 'What becomes of requests.',
  fields: {
    http: nested(1, 'Paths and who answers for them.', httpIngressRuleValue),
  },
});

export interface IngressRule extends IngressRuleValue {
  readonly host?: string;
}

const ingressRule: Message<IngressRule> = message({
  name: 'networking.v1.IngressRule',
  description: 'What becomes of requests for a host.',
  fields: {
    host: text(1, 'The host; a * may stand for its first part. Every host when absent.', { format: ruleHost }),
    ...embedded(2, ingressRuleValue),
  },
});

export interface IngressTLS {
  readonly hosts?: readonly string[];
  readonly secretName?: string;
}

const ingressTLS: Message<IngressTLS> = message({
  name: 'networking.v1.IngressTLS',
  description: 'A certificate for some hosts.',
  fields: {
    hosts: texts(1, 'The hosts.', { ...atomicList, each: { format: tlsHost } }),
    secretName: text(2, 'The Secret that holds it.', { format: dnsSubdomain }),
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
  description: 'Which requests from outside go to which service.',
  fields: {
    ingressClassName: text(4, 'Which controller it is for.', { keepZero: true, format: dnsSubdomain }),
    defaultBackend: nested(1, 'Who answers where no rule fits.', ingressBackend),
    tls: list(2, 'Certificates.', ingressTLS, atomicList),
    rules: list(3, 'What becomes of requests, by host and path.', ingressRule, atomicList),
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
    port: filled(int32(1, 'Its number.')),
    protocol: filled(text(2, 'Its protocol.')),
    error: text(3, 'Why it does not work.', { keepZero: true }),
  },
});

export interface IngressLoadBalancerIngress {
  readonly ip?: string;
  readonly hostname?: string;
  readonly ports?: readonly IngressPortStatus[];
}

const ingressLoadBalancerIngress: Message<IngressLoadBalancerIngress> = message({
  name: 'networking.v1.IngressLoadBalancerIngress',
  description: 'Where requests come in.',
  fields: {
    ip: text(1, 'An address.', { format: ipAddress }),
    hostname: text(2, 'A name.', { format: hostName }),
    ports: list(4, 'Ports.', ingressPortStatus, atomicList),
  },
});

export interface IngressLoadBalancerStatus {
  readonly ingress?: readonly IngressLoadBalancerIngress[];
}

const ingressLoadBalancerStatus: Message<IngressLoadBalancerStatus> = message({
  name: 'networking.v1.IngressLoadBalancerStatus',
  description: 'Where requests come in.',
  fields: {
    ingress: list(1, 'The places.', ingressLoadBalancerIngress, atomicList),
  },
});

export interface IngressStatus {
  readonly loadBalancer?: IngressLoadBalancerStatus;
}

const ingressStatus: Message<IngressStatus> = message({
  name: 'networking.v1.IngressStatus',
  description: 'What its controller has made of it.',
  fields: {
    loadBalancer: nested(1, 'Where requests come in.', ingressLoadBalancerStatus, { default: {} }),
  },
});

export interface Ingress extends ApiObject {
  readonly spec?: IngressSpec;
  readonly status?: IngressStatus;
}

const ingressMessage: Message<Ingress> = message({
  name: 'networking.v1.Ingress',
  description: 'Lets requests from outside in, by host and path.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'Which requests go where.', ingressSpec, { default: {} }),
    status: nested(3, 'What its controller has made of it.', ingressStatus, { default: {} }),
  },
});

function checkPath({ path = '', pathType }: HTTPIngressPath, faults: FaultList): void {
  const isCompared = pathType === 'Exact' || pathType === 'Prefix';
  if (!isCompared && (pathType !== 'ImplementationSpecific' || path === '')) return;
  if (!path.startsWith('/')) faults.invalid('path', path, 'must be an absolute path');
  const unclear = isCompared ? /\/\/|\/\.\.?(?:\/|$)|%2f/i.exec(path) : null;
  if (unclear !== null) faults.invalid('path', path, `must not contain '${unclear[0]}'`);
}

function checkIngress({ defaultBackend, rules = [] }: IngressSpec, faults: FaultList): void {
  if (defaultBackend === undefined && rules.length === 0)
    faults.invalid('', '', 'either `defaultBackend` or `rules` must be specified');
}

export const ingress: Kind<Ingress> = kind({
  group: 'networking.k8s.io',
  version: 'v1',
  kind: 'Ingress',
  plural: 'ingresses',
  singular: 'ingress',
  shortNames: ['ing'],
  categories: [],
  namespaced: true,
  message: ingressMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameFault: checkDnsSubdomain,
  prepareForCreate: (object) => {
    object.status = { loadBalancer: {} };
  },
  specChanged: specDiffers,
  checkCreate({ metadata, spec }, faults) {
    const named = metadata.annotations?.[ingressClassAnnotation];
    if (named !== undefined && (spec?.ingressClassName ?? named) !== named)
      faults.invalid(
        `annotations.${ingressClassAnnotation}`,
        named,
        'must match `ingressClassName` when both are specified',
      );
  },
  warnOfCreate({ metadata, spec }, warnings) {
    if (metadata.annotations?.[ingressClassAnnotation] !== undefined && spec?.ingressClassName === undefined)
      warnings.say(`annotation "${ingressClassAnnotation}" is deprecated, please use 'spec.ingressClassName' instead`);
  },
  columns: [
    nameColumn,
    textColumn('Class', 'Which controller it is for.', ({ spec }) => orNone(spec?.ingressClassName)),
    textColumn('Hosts', 'The hosts of its rules.', ({ spec }) => hostsOf(spec?.rules ?? [])),
    textColumn('Address', 'Where requests come in.', ({ status }) =>
      (status?.loadBalancer?.ingress ?? []).map(({ hostname, ip }) => ip ?? hostname ?? '').join(','),
    ),
    textColumn('Ports', 'The ports of its hosts.', ({ spec }) => ((spec?.tls ?? []).length > 0 ? '80, 443' : '80')),
    ageColumn,
  ],
  selectableFields: {},
});

function hostsOf(rules: readonly IngressRule[]): string {
  const hosts = rules.map(({ host }) => host ?? '').filter((host) => host !== '');
  if (hosts.length === 0) return '*';
  const more = hosts.length > hostsShown ? ` + ${hosts.length - hostsShown} more...` : '';
  return hosts.slice(0, hostsShown).join(',') + more;
}
