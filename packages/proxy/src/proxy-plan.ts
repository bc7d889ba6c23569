import type { ProxyHost, ProxyRoute, ProxyRule } from '@berth/api';
import type { ProxyEndpoints, ProxySectionEntry } from '@berth/api/ingress';
import { authScript } from './auth-script.ts';
import type { ChosenEndpoints } from './backend-servers.ts';
import { type BackendInput, Backends, type PlannedBackend } from './backends.ts';
import { pemOf, word } from './config-text.ts';
import { type ConfigFile, type ConfigLine, ConfigWriter } from './config-writer.ts';
import { Destinations, machineFault } from './destinations.ts';
import { type ProxyEntries, routeFaults, ruleFault } from './entry-faults.ts';
import { type CertifiedHost, isHttps, writeFrontend } from './frontends.ts';
import { HeldRequests } from './held-requests.ts';
import type { HoldSubject } from './hold-script.ts';
import { rateScript } from './limit-rules.ts';
import { currentEntry } from './migrations/wrapped-entries.ts';
import { NamespaceShares } from './namespace-shares.ts';
import { isConditional } from './path-lookups.ts';
import { countsBodies, type ProxySettings } from './proxy-settings.ts';
import { serviceKey } from './route-filters.ts';
import { bodyScript } from './second-passes.ts';
import { excessFault, excessRoutes, unconditional } from './sequential-rules.ts';

export const configFileName = 'haproxy.cfg';

/**
 * Frontends set these for the routes that may read them, and each one costs time in every request. `counted` comes
 * before `client`, from which it is made.
 */
const optionalVariables = ['asker', 'authority', 'uri', 'counted', 'client', 'scheme', 'port', 'version'];

/** Everything that HAProxy needs to serve a set of entries. */
export interface ProxyPlan {
  readonly lines: readonly ConfigLine[];
  /** The files beside the configuration, by name. */
  readonly files: ReadonlyMap<string, ConfigFile>;
  readonly backends: ReadonlyMap<string, PlannedBackend>;
  /** The backends that hold requests while they have no server, by name. */
  readonly holding: ReadonlyMap<string, HoldSubject>;
  readonly ports: readonly number[];
  /** The ACME tokens that are served. */
  readonly challenges: readonly string[];
  /** See `routeFaults`. It also has the routes whose destination is refused. */
  readonly faults: ReadonlyMap<string, string>;
}

type EntryOf<Kind> = Extract<ProxySectionEntry, { kind: Kind }>;

/** The valid entries of one kind, in the order of their keys. */
type Entries = <Kind extends ProxySectionEntry['kind']>(kind: Kind) => ReadonlyMap<string, EntryOf<Kind>>;

type Choose = (entry: ProxyEndpoints) => ChosenEndpoints;

/** `rejected` has the entries that HAProxy itself has refused, with its messages. */
export function proxyPlan(
  sent: ProxyEntries,
  settings: ProxySettings,
  rejected: ReadonlyMap<string, string> = new Map(),
  choose: Choose = ({ endpoints }) => ({ preferred: endpoints, fallback: [] }),
): ProxyPlan {
  const entries = Object.fromEntries(Object.entries(sent).map(([key, entry]) => [key, currentEntry(entry)]));
  const faults = new Map([...rejected, ...routeFaults(entries)]);
  for (const [key, entry] of Object.entries(entries)) {
    const fault = !faults.has(key) && entry.kind === 'route' ? machineFault(entry, settings) : undefined;
    if (fault !== undefined) faults.set(key, fault);
  }
  const of = validEntries(entries, faults);
  const hosts = servedHosts(entries, of, faults, rejected);
  const listenPorts = new Map([...of('binding').values()].map(({ frontend, port }) => [frontend, port]));
  const bound = [...of('frontend')].flatMap(([key, frontend]) => {
    const listenPort = listenPorts.get(key);
    return listenPort === undefined ? [] : [{ key, frontend, listenPort }];
  });
  const ports = bound.map(({ listenPort }) => listenPort).sort((a, b) => a - b);
  const out = new ConfigWriter();
  writeDefaults(out, settings);
  const authSocket = `abns@berth-auth-${ports[0]}`;
  const held = new HeldRequests([...of('endpoints').values()], settings);
  const sourceOf = (key: string) => (entries[key] as Partial<ProxyRoute> | undefined)?.source;
  const backends = backendsOf(out, of, { settings, authSocket, held, sourceOf }, choose);
  const tlsHosts = Map.groupBy(certifiedHosts(out, of), ({ frontend }) => frontend);
  const secure = Map.groupBy(
    bound.filter(({ key, frontend }) => frontend.protocol === 'tls' && tlsHosts.get(key)?.some(isHttps)),
    ({ frontend }) => frontend.gateway,
  );
  const tokens = new Set<string>();
  for (const { key, frontend, listenPort } of bound) {
    const served = hosts.get(key) ?? [];
    const isPort80 = frontend.protocol === 'http' && frontend.port === 80;
    const challenges = [...of('challenge').values()].filter((each) =>
      each.frontend === undefined ? isPort80 : each.frontend === key,
    );
    for (const { token } of challenges) tokens.add(token);
    const httpsPorts = new Map(secure.get(frontend.gateway)?.map((each) => [each.frontend.port, each.listenPort]));
    const input = { frontend, listenPort, hosts: served, tlsHosts: tlsHosts.get(key) ?? [], challenges, httpsPorts };
    writeFrontend({ out, backends, settings }, input);
  }
  writeSharedParts(out, backends, authSocket, settings);
  const holdScript = held.finish(out);
  if (holdScript !== undefined) out.lines.splice(2, 0, { text: `  lua-load ${out.file('lua', holdScript)}` });
  for (const name of optionalVariables) out.removeIfUnread(`txn.${name}`);
  for (const [key, refusal] of backends.refusals) faults.set(key, refusal);
  const { files, lines } = out;
  return { lines, files, backends: backends.planned, holding: held.subjects, ports, challenges: [...tokens], faults };
}

function writeSharedParts(out: ConfigWriter, { used }: Backends, authSocket: string, settings: ProxySettings): void {
  const { nameServer } = settings;
  if (used.has('forwardAuth') || used.has('external'))
    out.section('resolvers cluster', [`nameserver node ${nameServer}`, 'accepted_payload_size 4096', 'hold valid 10s']);
  if (used.has('forwardAuth'))
    out.section('frontend auth', [
      `bind ${authSocket}`,
      'http-request set-var(txn.route) req.fhdr(x-berth-auth)',
      'http-request del-header x-berth-auth',
      'use_backend %[var(txn.route)]',
    ]);
  // An action must be registered before the line that uses it.
  if (used.has('forwardAuth') || used.has('basicAuth') || used.has('rateLimit'))
    out.lines.splice(2, 0, { text: `  lua-load ${out.file('lua', authScript + rateScript)}` });
  if (!used.has('bodyLimit') || !countsBodies(settings)) return;
  // Further threads load the file when `default-path` no longer applies, so its path is made from the configuration's.
  out.files.set(`${configFileName}.lua`, { content: bodyScript });
  out.lines.splice(2, 0, { text: `  lua-load-per-thread "$\{.FILE}.lua"` });
}

/** Also leaves out the entries that get a fault later. */
function validEntries(entries: ProxyEntries, faults: ReadonlyMap<string, string>): Entries {
  const valid = Object.entries(entries)
    .filter(([key]) => !faults.has(key))
    .sort(([a], [b]) => (a < b ? -1 : 1));
  const byKind = Map.groupBy(valid, ([, { kind }]) => kind);
  return <Kind extends ProxySectionEntry['kind']>(kind: Kind) =>
    new Map(byKind.get(kind)?.filter(([key]) => !faults.has(key)) as [string, EntryOf<Kind>][] | undefined);
}

function backendsOf(
  out: ConfigWriter,
  of: Entries,
  shared: Pick<BackendInput, 'authSocket' | 'held' | 'settings' | 'sourceOf'>,
  choose: Choose,
): Backends {
  const { settings } = shared;
  const endpoints = new Map([...of('endpoints').values()].map((entry) => [serviceKey(entry.service), choose(entry)]));
  const routes = of('route');
  return new Backends(out, {
    ...shared,
    destinations: new Destinations(out, settings, [...of('clusterAddresses').values()][0]),
    namespaceShares: new NamespaceShares(out, [...routes.values()], settings),
    route: (key) => routes.get(key),
    endpoints: (service) => endpoints.get(serviceKey(service)),
  });
}

/** The hosts of each frontend. Adds the routes that do not fit on a port to `faults`. */
function servedHosts(
  entries: ProxyEntries,
  of: Entries,
  faults: Map<string, string>,
  rejected: ProxyPlan['faults'],
): ReadonlyMap<string, readonly ProxyHost[]> {
  const hosts = [...of('host').values()].map((host) => withServedRules(host, faults, rejected));
  const namespaceOf = (key: string) => (entries[key] as Partial<ProxyRoute> | undefined)?.source?.namespace;
  const routes = of('route');
  const ports = Map.groupBy([...hosts, ...of('tlsHost').values()], ({ frontend }) => frontend);
  const excess = new Set(ports.values().flatMap((each) => excessRoutes(each, namespaceOf, routes)));
  for (const key of excess) faults.set(key, faults.get(key) ?? excessFault);
  const limited = (rule: ProxyRule) => (excess.has(rule.route) ? unconditional(rule) : rule);
  return Map.groupBy(
    hosts.map((host) => ({ ...host, rules: host.rules.map(limited) })),
    ({ frontend }) => frontend,
  );
}

/** A faulty route keeps its paths, so that its requests get 500 and do not reach a less protected route. */
function withServedRules(host: ProxyHost, faults: ProxyPlan['faults'], rejected: ProxyPlan['faults']): ProxyHost {
  const rules = host.rules.map((rule) => {
    if (!faults.has(rule.route)) return rule;
    const isRejected = isConditional(rule) && rejected.get(rule.route)?.startsWith(rejectedMatch) === true;
    return isRejected || ruleFault(rule) !== undefined ? widened(rule) : rule;
  });
  return { ...host, rules };
}

/** A valid rule that matches at least the requests that a rule with a faulty match was meant for. */
export function widened({ route, path }: ProxyRule): ProxyRule {
  if (path?.type !== 'regex' && ruleFault({ route, path }) === undefined) return { route, path };
  const text = String(path?.value);
  // An alternative may begin with other text, and a quantifier may leave out the character before it.
  const start = text.includes('|') ? '' : (/^\^?((?:\/[\w-]{1,100}){1,8})(?![?*{])/.exec(text)?.[1] ?? '');
  return { route, path: { type: 'regex', value: `${start}.*`, ignoreCase: true } };
}

/** A host without a usable certificate stays only where it must keep the entry of a wildcard from serving it. */
function certifiedHosts(out: ConfigWriter, of: Entries): CertifiedHost[] {
  const files = new Map<string, string>();
  for (const [key, { chainPem, keyPem }] of of('certificate'))
    files.set(key, out.file('pem', pemOf(chainPem, 'CERTIFICATE') + pemOf(keyPem, '(?:RSA |EC )?PRIVATE KEY'), key));
  const all = [...of('tlsHost').values()].map((host): CertifiedHost => {
    if (host.certificate === undefined) return host;
    const certificateFiles = [host.certificate, ...(host.otherCertificates ?? [])].flatMap(
      (key) => files.get(key) ?? [],
    );
    if (certificateFiles.length > 0) return { ...host, certificateFiles };
    return { kind: 'tlsHost', frontend: host.frontend, host: host.host };
  });
  const isOpen = ({ certificateFiles, route }: CertifiedHost) => (certificateFiles ?? route) !== undefined;
  const open = new Set(all.filter(isOpen).map(({ frontend, host }) => `${frontend} ${host}`));
  const isCovered = ({ frontend, host }: CertifiedHost) =>
    host.split('.').some((_, at, labels) => open.has(`${frontend} ${['*', ...labels.slice(at + 1)].join('.')}`));
  const hosts = all.filter((host) => isOpen(host) || isCovered(host));
  const covered = new Set(hosts.filter(({ host }) => host === '*').map(({ frontend }) => frontend));
  for (const [frontend, { protocol, defaultCertificate = '' }] of of('frontend')) {
    const file = files.get(defaultCertificate);
    if (protocol === 'tls' && file !== undefined && !covered.has(frontend))
      hosts.push({ kind: 'tlsHost', frontend, host: '*', certificateFiles: [file] });
  }
  return withTemporaryCertificates(hosts, of, files);
}

/** An authority that is redirected to HTTPS needs a handshake before the host has its first certificate. */
function withTemporaryCertificates(
  hosts: readonly CertifiedHost[],
  of: Entries,
  files: ReadonlyMap<string, string>,
): CertifiedHost[] {
  let all = [...hosts];
  const frontends = of('frontend');
  for (const { frontend = '', temporary } of of('challenge').values()) {
    const file = files.get(temporary?.certificate ?? '');
    if (!temporary || file === undefined || frontends.get(frontend)?.protocol !== 'tls') continue;
    const { host } = temporary;
    const patterns = [host, ...host.split('.').map((_, at, labels) => ['*', ...labels.slice(at + 1)].join('.'))];
    const [used] = patterns.flatMap((name) => all.filter((each) => each.frontend === frontend && each.host === name));
    if ((used?.certificateFiles ?? used?.route) !== undefined) continue;
    all = all.filter((each) => each.frontend !== frontend || each.host !== host);
    all.push({ kind: 'tlsHost', frontend, host, certificateFiles: [file] });
  }
  return all;
}

function writeDefaults(out: ConfigWriter, settings: ProxySettings): void {
  const { confinement, socketPath, threads } = settings;
  out.section('global', [
    'default-path config',
    'expose-experimental-directives',
    `stats socket ${word(socketPath)} mode 600 level admin expose-fd listeners`,
    `nbthread ${threads}`,
    `maxconn ${settings.connectionsMax}`,
    'no strict-limits',
    // After a reload, WebSockets and streams stay with the old worker for at most this long.
    'hard-stop-after 1h',
    'tune.bufsize 32768',
    'tune.maxrewrite 8192',
    'tune.http.maxhdr 500',
    'ssl-default-bind-options ssl-min-ver TLSv1.2',
    'ssl-default-bind-ciphers ECDHE+AESGCM:ECDHE+CHACHA20',
    'ssl-load-extra-files none',
    ...(confinement === undefined
      ? []
      : [`uid ${confinement.uid}`, `gid ${confinement.uid}`, `chroot ${word(confinement.emptyDirectory)}`]),
  ]);
  out.section('defaults', [
    'mode http',
    'balance roundrobin',
    'option allbackups',
    'retries 3',
    'option redispatch 1',
    ...(settings.keepsIdleConnections === true ? ['option idle-close-on-response'] : []),
    'timeout connect 2s',
    'timeout http-request 30s',
    'timeout http-keep-alive 75s',
    'timeout client 10m',
    'timeout client-fin 30s',
    'timeout server 60s',
    'timeout tunnel 1h',
  ]);
  const respond = (status: number, text: string) => [
    `http-request return status ${status} content-type text/plain string "${text}\\n"`,
  ];
  out.section('backend unmatched', respond(404, 'No route matches this request.'));
  out.section('backend undecided', respond(400, 'The path is too long for the regular expressions of this host.'));
  out.section('backend invalid', respond(500, 'The route for this request is invalid.'));
}

export function configText({ lines }: ProxyPlan): string {
  return lines.map(({ text }) => `${text}\n`).join('');
}

/** Plans with the same structure differ only in endpoints, which change without a reload. */
export function structureOf({ lines, files }: ProxyPlan): string {
  const fixed = lines.filter(({ isEndpoint }) => isEndpoint !== true).map(({ text }) => text);
  return [...fixed, ...[...files].flatMap(([name, { content }]) => [name, content])].join('\n');
}

const rejectedMatch = 'HAProxy rejects a match';

/** The entries that the output of a failed `haproxy -c` blames, with the reasons. */
export function rejectedEntries({ lines, files }: ProxyPlan, output: string): Map<string, string> {
  const rejected = new Map<string, string>();
  for (const alert of output.split(/^(?=\[[A-Z]+\])/m).filter((text) => text.startsWith('[ALERT]'))) {
    const line = lines[Number(/haproxy\.cfg:(\d+)/.exec(alert)?.[1]) - 1];
    const named = [...alert.matchAll(/\bfile\d+\.pem\b/g)].map(([name]) => files.get(name)?.owner);
    const owner = line?.owner ?? named.find((key) => key !== undefined);
    if (owner === undefined || rejected.get(owner)?.startsWith(rejectedMatch) === true) continue;
    const reason = alert
      .replace(/^.*?haproxy\.cfg:\d+\]?\s*:?\s*/, '')
      .trim()
      .slice(0, 300);
    const isMatch = /^\s*(?:acl match\d|http-request set-var\(txn\.route\))/.test(line?.text ?? '');
    rejected.set(owner, `${isMatch ? rejectedMatch : 'HAProxy rejects it'}: ${reason}`);
  }
  return rejected;
}
