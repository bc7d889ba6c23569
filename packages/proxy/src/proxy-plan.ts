import type { ProxyHost, ProxySectionEntry, ServicePortReference } from '@berth/api';
import { authFault, authScript, writeAuthFrontend } from './auth-rules.ts';
import { Backends, type PlannedBackend } from './backends.ts';
import { pemOf, word } from './config-text.ts';
import { type ConfigFile, type ConfigLine, ConfigWriter } from './config-writer.ts';
import { type ProxyEntries, routeFaults, ruleFault } from './entry-faults.ts';
import { type CertifiedHost, writeFrontend } from './frontends.ts';
import { NamespaceShares } from './namespace-shares.ts';
import { isConditional } from './path-lookups.ts';
import { isAtLeast, type ProxySettings } from './proxy-settings.ts';

export const configFileName = 'haproxy.cfg';

/** Everything that HAProxy needs to serve a set of entries. */
export interface ProxyPlan {
  readonly lines: readonly ConfigLine[];
  /** The files beside the configuration, by name. */
  readonly files: ReadonlyMap<string, ConfigFile>;
  readonly backends: ReadonlyMap<string, PlannedBackend>;
  readonly ports: readonly number[];
  /** The ACME tokens that are served. */
  readonly challenges: readonly string[];
  /** See `routeFaults`. */
  readonly faults: ReadonlyMap<string, string>;
}

type EntryOf<Kind> = Extract<ProxySectionEntry, { kind: Kind }>;

/** The valid entries of one kind, in the order of their keys. */
type Entries = <Kind extends ProxySectionEntry['kind']>(kind: Kind) => ReadonlyMap<string, EntryOf<Kind>>;

/** `rejected` has the entries that HAProxy itself has refused, with its messages. */
export function proxyPlan(
  entries: ProxyEntries,
  settings: ProxySettings,
  rejected: ReadonlyMap<string, string> = new Map(),
): ProxyPlan {
  const faults = new Map([...rejected, ...routeFaults(entries)]);
  for (const [key, entry] of Object.entries(entries)) {
    const auth = !faults.has(key) && entry.kind === 'route' ? entry.auth : undefined;
    const fault = auth === undefined ? undefined : authFault(auth, settings);
    if (fault !== undefined) faults.set(key, fault);
  }
  const of = validEntries(entries, faults);
  const listenPorts = new Map([...of('binding').values()].map(({ frontend, port }) => [frontend, port]));
  const bound = [...of('frontend')].flatMap(([key, frontend]) => {
    const listenPort = listenPorts.get(key);
    return listenPort === undefined ? [] : [{ key, frontend, listenPort }];
  });
  const ports = bound.map(({ listenPort }) => listenPort).sort((a, b) => a - b);
  const out = new ConfigWriter();
  writeDefaults(out, settings);
  const authSocket = `abns@berth-auth-${ports[0]}`;
  const backends = backendsOf(out, of, settings, authSocket);
  const hosts = Map.groupBy(of('host').values(), ({ frontend }) => frontend);
  const tlsHosts = Map.groupBy(certifiedHosts(out, of), ({ frontend }) => frontend);
  const tokens = new Set<string>();
  for (const { key, frontend, listenPort } of bound) {
    const served = (hosts.get(key) ?? []).map((host) => withServedRules(host, faults));
    const isPort80 = frontend.protocol === 'http' && frontend.port === 80;
    const challenges = [...of('challenge').values()].filter((each) => isPort80 && (each.frontend ?? key) === key);
    for (const { token } of challenges) tokens.add(token);
    const input = { frontend, listenPort, hosts: served, tlsHosts: tlsHosts.get(key) ?? [], challenges };
    writeFrontend({ out, backends, settings }, input);
  }
  if (backends.usesAuth) {
    writeAuthFrontend(out, authSocket, settings);
    // An action must be registered before the line that uses it.
    out.lines.splice(2, 0, { text: `  lua-load ${out.file('lua', authScript)}` });
  }
  return { lines: out.lines, files: out.files, backends: backends.planned, ports, challenges: [...tokens], faults };
}

function validEntries(entries: ProxyEntries, faults: ReadonlyMap<string, string>): Entries {
  const valid = Object.entries(entries)
    .filter(([key]) => !faults.has(key))
    .sort(([a], [b]) => (a < b ? -1 : 1));
  const byKind = Map.groupBy(valid, ([, { kind }]) => kind);
  return <Kind extends ProxySectionEntry['kind']>(kind: Kind) =>
    new Map(byKind.get(kind) as [string, EntryOf<Kind>][] | undefined);
}

function backendsOf(out: ConfigWriter, of: Entries, settings: ProxySettings, authSocket: string): Backends {
  const keyOf = ({ namespace, name, port }: ServicePortReference) => `${namespace}/${name}:${port}`;
  const endpoints = new Map([...of('endpoints').values()].map((entry) => [keyOf(entry.service), entry.endpoints]));
  const routes = of('route');
  return new Backends(out, {
    settings,
    authSocket,
    namespaceShares: new NamespaceShares(out, [...routes.values()], settings),
    route: (key) => routes.get(key),
    endpoints: (service) => endpoints.get(keyOf(service)) ?? [],
  });
}

/** A faulty route keeps its paths, so that its requests get 500 and do not reach a less protected route. */
function withServedRules(host: ProxyHost, faults: ReadonlyMap<string, string>): ProxyHost {
  const rules = host.rules.filter((rule) => {
    const fault = faults.get(rule.route);
    if (fault === undefined) return true;
    return ruleFault(rule) === undefined && !(isConditional(rule) && fault.startsWith(rejectedMatch));
  });
  return { ...host, rules };
}

/** Leaves out the hosts whose certificate is missing or faulty. */
function certifiedHosts(out: ConfigWriter, of: Entries): CertifiedHost[] {
  const files = new Map<string, string>();
  for (const [key, { chainPem, keyPem }] of of('certificate'))
    files.set(key, out.file('pem', pemOf(chainPem, 'CERTIFICATE') + pemOf(keyPem, '(?:RSA |EC )?PRIVATE KEY'), key));
  return [...of('tlsHost').values()].flatMap((host) => {
    if (host.certificate === undefined) return [host];
    const certificateFile = files.get(host.certificate);
    return certificateFile === undefined ? [] : [{ ...host, certificateFile }];
  });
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
    'retries 3',
    'option redispatch 1',
    ...(isAtLeast(settings, 2, 5) ? ['option idle-close-on-response'] : []),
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
    const isMatch = /^\s*acl match\d/.test(line?.text ?? '');
    rejected.set(owner, `${isMatch ? rejectedMatch : 'HAProxy rejects it'}: ${reason}`);
  }
  return rejected;
}
