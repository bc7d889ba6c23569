import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, none, textColumn } from '../../kind/table-column.ts';
import { type Condition, condition } from '../../meta/v1/condition.ts';
import { filled, required } from '../../schema/field.ts';
import { flag, int32, list, nested, text, textMap, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel, dnsSubdomain } from '../../schema/text-formats.ts';
import { checkCidr, isIpv4 } from '../../text/ip-address.ts';
import { checkDnsLabel } from '../../text/name-format.ts';

/** The Entrance of the classes that name none. */
export const defaultEntranceName = 'default';

interface EntranceReference {
  readonly namespace: string;
  readonly name: string;
}

export interface EntranceSpec {
  readonly ports?: { readonly http: number; readonly https: number };
  readonly address?: string;
  readonly addressPool?: string;
  readonly sourceRanges?: readonly string[];
  readonly trustedProxies?: readonly string[];
  readonly proxyProtocol?: boolean;
  readonly defaultCertificate?: EntranceReference;
  readonly https?: { readonly redirect?: boolean; readonly acme?: boolean; readonly redirectPort?: number };
  readonly hsts?: { readonly maxAgeSeconds: number; readonly includeSubdomains?: boolean; readonly preload?: boolean };
  readonly responseHeaders?: Readonly<Record<string, string>>;
  readonly middlewares?: readonly EntranceReference[];
  readonly entryPoints?: { readonly http?: readonly string[]; readonly https?: readonly string[] };
  readonly namespaces?: readonly string[];
  readonly middlewareNamespaces?: readonly string[];
  readonly maxRequestBodyBytes?: number;
  readonly requestLog?: { readonly disabled?: boolean; readonly shortenClients?: boolean };
}

interface EntranceStatus {
  readonly addresses?: readonly string[];
  readonly classes?: readonly string[];
  readonly conditions?: readonly Condition[];
}

export interface Entrance extends ApiObject {
  readonly spec?: EntranceSpec;
  readonly status?: EntranceStatus;
}

type Part<Name extends keyof EntranceSpec> = Message<NonNullable<EntranceSpec[Name]>>;

const reference: Message<EntranceReference> = message({
  name: 'berth.v1.EntranceReference',
  description: 'An object that an Entrance uses.',
  fields: {
    namespace: filled(text(1, 'Its namespace.', { format: dnsLabel, default: 'kube-system' })),
    name: required(text(2, 'Its name.', { format: dnsSubdomain })),
  },
});

const ports: Part<'ports'> = message({
  name: 'berth.v1.EntrancePorts',
  description: 'The ports that clients connect to.',
  fields: {
    http: required(int32(1, 'The port for HTTP.', { min: 1, max: 65_535 })),
    https: required(int32(2, 'The port for HTTPS.', { min: 1, max: 65_535 })),
  },
  check({ http, https }, errors) {
    if (http === https) errors.invalid('https', https, 'must differ from the port for HTTP');
  },
});

const https: Part<'https'> = message({
  name: 'berth.v1.EntranceHttps',
  description: 'HTTPS for Ingresses that do not ask for it.',
  fields: {
    redirect: flag(1, 'Redirects HTTP to HTTPS for every host that has a certificate.'),
    acme: flag(2, 'Orders a certificate for each host that neither spec.tls nor the default certificate covers.'),
    redirectPort: int32(3, 'The port in redirects, if a load balancer has another one. Default: ports.https.', {
      min: 1,
      max: 65_535,
    }),
  },
});

const hsts: Part<'hsts'> = message({
  name: 'berth.v1.EntranceHsts',
  description: 'The header Strict-Transport-Security.',
  fields: {
    maxAgeSeconds: filled(
      int32(1, 'How long browsers use only HTTPS.', { min: 0, keepZero: true, default: 31_536_000 }),
    ),
    includeSubdomains: flag(2, 'Applies to the subdomains of each host too.'),
    preload: flag(3, 'Allows browsers to include the hosts in their built-in lists.'),
  },
});

const entryPoints: Part<'entryPoints'> = message({
  name: 'berth.v1.EntranceEntryPoints',
  description: 'The names of Traefik entry points that mean this Entrance.',
  fields: { http: texts(1, 'The names of its HTTP port.'), https: texts(2, 'The names of its HTTPS port.') },
});

const requestLog: Part<'requestLog'> = message({
  name: 'berth.v1.EntranceRequestLog',
  description: 'What the nodes record about the requests of all routes.',
  fields: {
    disabled: flag(1, 'Records no requests.'),
    shortenClients: flag(2, 'Records only the first 24 bits of an IPv4 address, and 48 of an IPv6 address.'),
  },
});

const spec: Message<EntranceSpec> = message({
  name: 'berth.v1.EntranceSpec',
  description: 'Where the ingress proxy listens, and the settings of all routes there.',
  fields: {
    ports: nested(1, 'Ports of its own. Default: 80 and 443.', ports),
    address: text(2, 'An address of its own, from an address pool.'),
    addressPool: text(3, 'The pool from which it gets an address of its own.', { format: dnsLabel }),
    sourceRanges: texts(4, 'The CIDRs of the clients that are admitted. If empty, all are.'),
    trustedProxies: texts(5, 'The CIDRs of the load balancers that may state the address and scheme of a client.'),
    proxyProtocol: flag(6, 'Connections from the trusted proxies begin with a header of the PROXY protocol.'),
    defaultCertificate: nested(7, 'The TLS Secret for hosts that have no certificate.', reference),
    https: nested(8, 'HTTPS by default.', https),
    hsts: nested(9, 'Makes browsers use only HTTPS.', hsts),
    responseHeaders: textMap(10, 'Headers that are set in responses. An empty value removes the header.'),
    middlewares: list(11, 'The RouteMiddlewares that apply before those of each route.', reference, atomicList),
    entryPoints: nested(12, 'Its names in Traefik labels and annotations.', entryPoints),
    namespaces: texts(13, 'The namespaces that may use it. If empty, all may.'),
    middlewareNamespaces: texts(14, 'The namespaces whose middlewares every route may name. Default: kube-system.'),
    maxRequestBodyBytes: int32(
      15,
      'The largest request body for Ingresses without proxy-body-size. Default: no limit.',
      {
        min: 0,
      },
    ),
    requestLog: nested(16, 'The request log of the whole cluster. Only the Entrance default has it.', requestLog),
  },
  check: checkSpec,
});

const status: Message<EntranceStatus> = message({
  name: 'berth.v1.EntranceStatus',
  description: 'The state of an Entrance.',
  fields: {
    addresses: texts(1, 'Where clients reach its Ingresses.'),
    classes: texts(2, 'The IngressClasses and GatewayClasses that use it.'),
    conditions: list(3, 'Ready: its settings can be applied, and a proxy listens for it.', condition, atomicList),
  },
});

const entranceMessage: Message<Entrance> = message({
  name: 'berth.v1.Entrance',
  description: 'The addresses, ports and settings of the built-in ingress for a class of Ingresses or Gateways.',
  fields: { ...apiObjectFields, spec: nested(2, 'The settings.', spec), status: nested(3, 'The state.', status) },
});

/** Whether its Ingresses are served at the addresses and ports of the Entrance `default`. */
export function sharesDefaultPorts({ metadata, spec = {} }: Entrance): boolean {
  return metadata.name !== defaultEntranceName && (spec.ports ?? spec.address ?? spec.addressPool) === undefined;
}

export const entrance: Kind<Entrance> = kind({
  group: 'berth.dev',
  version: 'v1',
  kind: 'Entrance',
  plural: 'entrances',
  singular: 'entrance',
  namespaced: false,
  message: entranceMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  jsonOnly: true,
  rejectsUnknownFields: true,
  nameError: checkDnsLabel,
  prepareForCreate(object) {
    object.status = {};
  },
  specChanged: specDiffers,
  checkCreate: checkSharedSettings,
  checkUpdate: (object, _old, errors) => checkSharedSettings(object, errors),
  columns: [
    nameColumn,
    textColumn('Classes', 'The classes that use it.', ({ status }) => status?.classes?.join(',') || none),
    textColumn('Address', 'Where clients reach it.', ({ status }) => status?.addresses?.join(',') || none),
    textColumn('Ports', 'Its ports for HTTP and HTTPS.', (object) =>
      sharesDefaultPorts(object) ? '<shared>' : `${object.spec?.ports?.http ?? 80},${object.spec?.ports?.https ?? 443}`,
    ),
    textColumn('Sources', 'The clients that are admitted.', ({ spec: { sourceRanges = [] } = {} }) =>
      sourceRanges.length > 3 ? `${sourceRanges.length} ranges` : sourceRanges.join(',') || '<all>',
    ),
    textColumn('Status', 'Its state.', ({ status }) => status?.conditions?.[0]?.reason ?? 'Pending'),
    ageColumn,
  ],
});

/** They determine where a message ends, or apply only to one connection. */
const framingHeaders = ['connection', 'content-length', 'transfer-encoding', 'upgrade'];

function checkSpec(spec: EntranceSpec, errors: FieldErrorList): void {
  const checkEach = (path: string, values: readonly string[] | undefined, check: typeof checkCidr): void => {
    for (const [at, value] of (values ?? []).entries()) errors.invalidIf(`${path}[${at}]`, value, check(value));
  };
  for (const field of ['sourceRanges', 'trustedProxies'] as const) checkEach(field, spec[field], checkCidr);
  for (const field of ['namespaces', 'middlewareNamespaces'] as const) checkEach(field, spec[field], checkDnsLabel);
  for (const scheme of ['http', 'https'] as const)
    checkEach(`entryPoints.${scheme}`, spec.entryPoints?.[scheme], (name) =>
      /^[\w.-]{1,63}$/.test(name) ? undefined : 'must be one name of letters, digits, ".", "_" and "-"',
    );
  if (spec.address !== undefined && !isIpv4(spec.address))
    errors.invalid('address', spec.address, 'must be an IPv4 address from an address pool');
  if (spec.proxyProtocol === true && (spec.trustedProxies ?? []).length === 0)
    errors.required('trustedProxies', 'list the load balancers that send the PROXY protocol');
  for (const [name, value] of Object.entries(spec.responseHeaders ?? {})) {
    if (!/^[\w-]{1,256}$/.test(name) || framingHeaders.includes(name.toLowerCase()))
      errors.invalid('responseHeaders', name, `must be the name of a header other than ${framingHeaders.join(', ')}`);
    if (!/^[ -~]{0,4096}$/.test(value))
      errors.invalid(`responseHeaders[${name}]`, value, 'must be one line of at most 4096 ASCII characters');
  }
}

function checkSharedSettings(object: Entrance, errors: FieldErrorList): void {
  if (object.metadata.name !== defaultEntranceName && object.spec?.requestLog !== undefined)
    errors.forbidden('spec.requestLog', 'applies to the whole cluster; set the field in the Entrance "default"');
  if (sharesDefaultPorts(object) && (object.spec?.trustedProxies ?? []).length > 0)
    errors.forbidden(
      'spec.trustedProxies',
      'this Entrance shares the ports of the Entrance "default"; set the field there, or set ports, address or addressPool',
    );
}
