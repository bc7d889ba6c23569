import type { ProxyChallenge, ProxyFrontend, ProxyHost, ProxyTlsHost } from '@berth/api';
import type { Backends } from './backends.ts';
import { clientRules, proxyProtocolRules } from './client-rules.ts';
import type { ConfigWriter } from './config-writer.ts';
import { hidesParentSegment } from './decoded-paths.ts';
import { inRanges, isSet } from './filter-context.ts';
import type { ProxySettings } from './proxy-settings.ts';
import { logLines } from './request-log.ts';
import { type HostValue, hostLookup, RouteSelection } from './route-selection.ts';
import {
  handoverRules,
  isFirstPass,
  redirectChoices,
  sniHeader,
  writeBodyCount,
  writeSuccessor,
} from './second-passes.ts';

/** A frontend with its valid entries. */
export interface FrontendInput {
  readonly frontend: ProxyFrontend;
  readonly listenPort: number;
  readonly hosts: readonly ProxyHost[];
  readonly tlsHosts: readonly CertifiedHost[];
  readonly challenges: readonly ProxyChallenge[];
  /** The listen ports of the frontends of the same Gateway that serve HTTPS, by their own ports. */
  readonly httpsPorts: ReadonlyMap<number, number>;
}

export interface CertifiedHost extends ProxyTlsHost {
  readonly certificateFiles?: readonly string[] | undefined;
}

interface Context {
  readonly out: ConfigWriter;
  readonly backends: Backends;
  readonly settings: ProxySettings;
}

export function writeFrontend(context: Context, input: FrontendInput): void {
  const { frontend, listenPort, tlsHosts } = input;
  const { listenAddress, ipv6ListenAddress } = context.settings;
  const outside = (options = '') => [
    `bind ${listenAddress}:${listenPort}${options} id 1`,
    ...(ipv6ListenAddress === undefined ? [] : [`bind ipv6@${ipv6ListenAddress}:${listenPort} v6only${options} id 4`]),
  ];
  const opening = proxyProtocolRules(context.out, frontend);
  if (frontend.protocol === 'http') writeHttp(context, input, outside(), opening);
  else if (tlsHosts.length > 0 && tlsHosts.every(isHttps))
    writeHttp(context, input, outside(` ${httpsOptions(context.out, input)}`), opening);
  else writeByServerName(context, input, [...outside(), ...opening]);
}

export function isHttps({ certificateFiles, route }: CertifiedHost): boolean {
  return certificateFiles !== undefined && route === undefined;
}

function httpsOptions(out: ConfigWriter, input: FrontendInput): string {
  return `${tlsOptions(out, input.tlsHosts.filter(isHttps), input)} alpn h2,http/1.1`;
}

/** Reads the server name first. Connections whose TLS ends in the proxy go on to an internal socket. */
function writeByServerName(context: Context, input: FrontendInput, outside: readonly string[]): void {
  const { out } = context;
  const { frontend, listenPort, tlsHosts } = input;
  const decrypted = tlsHosts.filter(
    ({ certificateFiles, route }) => certificateFiles !== undefined && route !== undefined,
  );
  const internal = (name: string): string => {
    const socket = `abns@berth-${name}-${listenPort}`;
    out.section(`backend to-${name}-${listenPort}`, ['mode tcp', `server internal ${socket} send-proxy-v2`]);
    return `${socket} accept-proxy`;
  };
  if (tlsHosts.some(isHttps)) writeHttp(context, input, [`bind ${internal('https')} ${httpsOptions(out, input)} id 1`]);
  if (decrypted.length > 0) {
    const bind = `${internal('tls')} ${tlsOptions(out, decrypted, input)}`;
    writeStream(context, `tls-${listenPort}`, [`bind ${bind}`], 'ssl_fc_sni', decrypted, () => undefined);
  }
  // HTTPS clients are judged for each request, because a trusted proxy may name them.
  const isForHttps = `{ var(txn.route) -m str to-https-${listenPort} }`;
  const { allowSources } = frontend;
  const refusals =
    allowSources === undefined ? [] : [`reject unless ${inRanges(out, 'src', allowSources)} || ${isForHttps}`];
  const inspect = ['tcp-request inspect-delay 10s', 'tcp-request content reject unless { req.ssl_hello_type 1 }'];
  writeStream(
    context,
    `sni-${listenPort}`,
    [...outside, ...inspect],
    'req.ssl_sni',
    tlsHosts,
    (host) =>
      host.certificateFiles === undefined
        ? undefined
        : `to-${host.route === undefined ? 'https' : 'tls'}-${listenPort}`,
    refusals,
  );
}

/**
 * Each certificate serves only the name of its entry, whatever other names it has. HAProxy's wildcards cover one label,
 * so deeper hosts with rules are listed by name. The first certificate serves all other names, if it is a catch-all.
 */
function tlsOptions(
  out: ConfigWriter,
  certified: readonly CertifiedHost[],
  { frontend, hosts }: FrontendInput,
): string {
  const wildcards = certified.filter(({ host }) => host.startsWith('*')).sort((a, b) => a.host.length - b.host.length);
  const names = new Map([...wildcards, ...certified].map(({ host, certificateFiles }) => [host, certificateFiles]));
  const bySuffix = new Map(wildcards.map(({ host, certificateFiles }) => [host.slice(1), certificateFiles]));
  for (const { host } of wildcards.length === 0 ? [] : hosts) {
    const suffix = [...host.matchAll(/\./g)].map(({ index }) => host.slice(index)).find((each) => bySuffix.has(each));
    if (suffix !== undefined && !names.has(host)) names.set(host, bySuffix.get(suffix));
  }
  const lines = [...names].flatMap(([host, files = []]) =>
    files.map((file) => `${file} ${host === '*' ? 'default.invalid' : host}\n`),
  );
  // All Ingresses share a frontend, where one tenant's wildcard certificate must not become the default.
  const hasDefault = names.has('*') || (frontend.gateway !== undefined && wildcards.length > 0);
  return `ssl crt-list ${out.file('list', lines.join(''))}${hasDefault ? '' : ' strict-sni'}`;
}

function writeStream(
  { out, backends }: Context,
  name: string,
  head: readonly string[],
  sample: string,
  hosts: readonly CertifiedHost[],
  internalBackend: (host: CertifiedHost) => string | undefined,
  refusals: readonly string[] = [],
): void {
  const selection = new RouteSelection(out, 'tcp', backends);
  const values = hosts.map((host) => ({
    host: host.host,
    value: internalBackend(host) ?? (host.route === undefined ? 'closed' : selection.destination(host.route)),
  }));
  const lookup = hostLookup(out, 'txn.route', `${sample},lower`, values);
  out.section(`frontend ${name}`, [
    'mode tcp',
    ...head,
    ...[...lookup, ...refusals].map((action) => `tcp-request content ${action}`),
  ]);
  selection.writeChoices();
}

function writeHttp(
  { out, backends, settings }: Context,
  input: FrontendInput,
  binds: readonly string[],
  opening: readonly string[] = [],
): void {
  const { frontend, listenPort, hosts } = input;
  const selection = new RouteSelection(out, 'http', backends);
  const ids = hosts.map(({ host, singleLabel, rules }) => {
    const value = out.name('host');
    selection.addHost(value, rules);
    return { host, singleLabel, value, rules };
  });
  const successor = writeSuccessor(out, listenPort);
  const passes = { listenPort, routes: selection.routes };
  const counting = writeBodyCount(out, passes, settings);
  const hasTrustedProxies = (frontend.trustedProxies ?? []).length > 0;
  const logged = { backends, routes: selection.routes, hosts: ids, hasTrustedProxies };
  const isBehindProxy = frontend.protocol === 'http' && hasTrustedProxies;
  const redirects = isBehindProxy ? redirectChoices(out, passes, input.httpsPorts) : [];
  out.section(`frontend http-${listenPort}`, [
    ...binds,
    successor,
    ...counting.binds,
    ...opening,
    ...(settings.logsRequests ? logLines(out, logged) : []),
    ...counting.rules,
    ...handoverRules(listenPort),
    // These precede all refusals, so that the log knows to whom a refused request belongs.
    'http-request set-var(txn.host) req.fhdr(host),lower,field(1,:),rtrim(.)',
    'http-request set-var(txn.host) req.fhdr(host),lower,field(1,]),concat(]) if { var(txn.host) -m beg [ }',
    ...hostLookup(out, 'txn.vhost', 'var(txn.host)', ids).map((action) => `http-request ${action}`),
    ...normalizationRules,
    'http-request set-var(txn.path) path',
    'http-request set-var(txn.uri) pathq',
    'http-request set-var(txn.authority) req.fhdr(host)',
    ...challengeRules(out, input),
    ...clientRules(out, frontend),
    ...misdirectionRules(out, input),
    `http-request del-header ${sniHeader} if ${isSet('odd_names')}`,
  ]);
  selection.writePathLookup();
  selection.writeChoices([...redirects, ...counting.choices]);
  out.add(['default_backend unmatched']);
}

/** Routes are chosen by the normalized path, or a client could pass a route's access rules with `/public/../admin`. */
const normalizationRules: readonly string[] = [
  "http-request set-var(txn.unusual) bool(1) if { path -m reg '[%;#\\\\]|[^!-~]|/[/.]' }",
  'acl unusual var(txn.unusual) -m found',
  // Pods resolve dot segments in different ways, and some read a path that begins with two slashes as a host name.
  "http-request set-var(txn.raw) path if unusual !{ path -m reg -i '^//|/(\\.|%2E){1,2}(/|$)' }",
  // The normalizers would change the query too.
  'http-request set-var(txn.query) query if unusual',
  'http-request set-pathq %[path] if unusual',
  ...[
    'percent-decode-unreserved strict',
    'percent-to-uppercase strict',
    'path-merge-slashes',
    'path-strip-dot',
    'path-strip-dotdot full',
  ].map((normalizer) => `http-request normalize-uri ${normalizer} if unusual`),
  'http-request set-pathq %[path]?%[var(txn.query)] if unusual { var(txn.query) -m found }',
  `acl ambiguous ${hidesParentSegment}`,
  "acl ambiguous path -m sub '#' %00",
  'http-request deny deny_status 400 if unusual ambiguous || unusual !{ path,url_dec -m found }',
];

function challengeRules(out: ConfigWriter, { challenges }: FrontendInput): string[] {
  if (challenges.length === 0) return [];
  const map = out.map(challenges.map((each) => [`/.well-known/acme-challenge/${each.token}`, each.keyAuthorization]));
  return [
    `http-request set-var(txn.challenge) path,map_str(${map})`,
    'http-request return status 200 content-type text/plain lf-string %[var(txn.challenge)] if { var(txn.challenge) -m found }',
  ];
}

/** A client may reuse a TLS connection for a host of another listener. 421 makes it open a new one. */
function misdirectionRules(out: ConfigWriter, { hosts, tlsHosts }: FrontendInput): string[] {
  const listeners = [...new Set([...hosts, ...tlsHosts].flatMap(({ listener }) => listener ?? []))];
  if (tlsHosts.length === 0 || listeners.length < 2) return [];
  const numbers = new Map(listeners.map((listener, at) => [listener, at]));
  const numbered = (list: readonly (ProxyHost | ProxyTlsHost)[]): HostValue[] =>
    list.map((each) => ({
      ...each,
      value: each.listener === undefined ? 'any' : `l${numbers.get(each.listener)}`,
    }));
  return [
    `set-var(txn.sni) ssl_fc_sni,lower if ${isFirstPass}`,
    `set-var(txn.sni) req.fhdr(${sniHeader}),lower unless ${isFirstPass}`,
    ...hostLookup(out, 'txn.sni_listener', 'var(txn.sni)', numbered(tlsHosts)),
    ...hostLookup(out, 'txn.listener', 'var(txn.host)', numbered(hosts)),
    'return status 421 if { var(txn.listener) -m beg l } { var(txn.sni_listener) -m beg l } !{ var(txn.listener),strcmp(txn.sni_listener) eq 0 }',
  ].map((action) => `http-request ${action}`);
}
