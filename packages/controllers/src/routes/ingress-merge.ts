import type { HostPattern, Ingress, ProxyRule, RouteTableEntry, Stored } from '@berth/api';
import type { CertificateRequest } from './certificate-requests.ts';
import { type HostClaims, hostClaims } from './host-claims.ts';
import { everyHost, ingressWildcardOf, isWildcard } from './host-patterns.ts';
import { type CompiledIngress, type HostPart, shareHostsAnnotation } from './ingress-compiler.ts';
import { comparePrecedence, frontendKey, type RouteView, type TableDraft } from './route-inputs.ts';
import { isIdentical } from './step-cache.ts';

const [http, https] = [frontendKey(undefined, 80), frontendKey(undefined, 443)];

/** An Ingress of the built-in controller, with what is wrong with it. */
export interface IngressReport {
  readonly ingress: Stored<Ingress>;
  /** Any error keeps the whole Ingress from being served. */
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

export interface MergedIngresses {
  readonly reports: readonly IngressReport[];
  readonly claims: HostClaims;
  readonly requests: readonly CertificateRequest[];
}

interface HostUse {
  readonly source: CompiledIngress;
  readonly part: Readonly<HostPart>;
}

interface MergedHost {
  readonly inputs: readonly unknown[];
  readonly entries: Map<string, RouteTableEntry>;
  readonly warnings: (readonly [CompiledIngress, string])[];
}

/** By the first part of a host. An unchanged host keeps its entries, so that they are not serialized again. */
const mergedHosts = new WeakMap<HostPart, MergedHost>();

/** Decides which namespace gets each host, and adds the hosts to the table. */
export function mergeIngresses(view: RouteView, table: TableDraft, all: readonly CompiledIngress[]): MergedIngresses {
  const sources = all.toSorted((left, right) => comparePrecedence(left.ingress, right.ingress));
  const claims = hostClaims(view, sources);
  if (sources.length === 0) return { reports: [], claims, requests: [] };
  table[http] = { kind: 'frontend', port: 80, protocol: 'http' };
  table[https] = { kind: 'frontend', port: 443, protocol: 'tls' };
  const [owners, guests]: [HostUse[], HostUse[]] = [[], []];
  const reports = new Map<CompiledIngress, ReturnType<typeof ingressReport>>();
  for (const source of sources) {
    const report = ingressReport(claims, source);
    reports.set(source, report);
    for (const part of report.usable)
      (claims.owns(source.namespace, part.host) ? owners : guests).push({ source, part });
  }
  const uses = [...owners, ...guests];
  const certified = new Set(uses.filter(({ part }) => part.certificates.length > 0).map(({ part }) => part.host));
  for (const [host, own] of Map.groupBy(uses, ({ part }) => part.host)) {
    const hasTls = certified.has(host) || certified.has(everyHost) || certified.has(ingressWildcardOf(host) ?? host);
    const { entries, warnings } = mergedHost(own, { hasTls });
    for (const [key, entry] of entries) table[key] = entry;
    for (const [source, warning] of warnings) reports.get(source)?.warnings.push(warning);
  }
  return { reports: [...reports.values()], claims, requests: uses.flatMap(({ part }) => part.requests) };
}

/** A warning does not name a host's owner: readers of one namespace must not learn the names of another. */
export function ingressReport(
  claims: HostClaims,
  { errors, faults, ingress, namespace, parts, warnings: own }: CompiledIngress,
): IngressReport & { readonly warnings: string[]; readonly usable: CompiledIngress['parts'] } {
  const warnings = [...faults, ...own];
  const usable = parts.filter(({ host }) => {
    if (claims.mayUse(namespace, host)) return true;
    const subject = host === everyHost ? 'the rule for all hosts' : `host ${host}`;
    warnings.push(`${subject} belongs to another namespace, which can share it with ${shareHostsAnnotation}`);
    return false;
  });
  if (parts.length === 0 || usable.some(({ isRouted }) => isRouted)) return { ingress, errors, warnings, usable };
  return { ingress, errors: [...errors, 'none of its hosts is available'], warnings, usable: [] };
}

/** `uses` has the owner's Ingresses first, and then the older ones. The first valid certificate wins. */
function mergedHost(uses: readonly HostUse[], tls: { readonly hasTls: boolean }): MergedHost {
  const { part: first } = uses[0] as HostUse;
  const inputs = [tls.hasTls, ...uses.map(({ source }) => source)];
  const known = mergedHosts.get(first);
  if (known !== undefined && isIdentical(known.inputs, inputs)) return known;
  const { host } = first;
  const merged: MergedHost = { inputs, entries: new Map(), warnings: [] };
  for (const { part, source } of uses) {
    for (const warning of part.warnings) merged.warnings.push([source, warning]);
    if (part.lacksSecret && !tls.hasTls)
      merged.warnings.push([source, `host ${host} has no certificate; set secretName in spec.tls`]);
    for (const key of part.certificates) addTlsHost(merged, host, { certificate: addEntry(merged, source, key) });
  }
  if (uses.some(({ part }) => part.isRouted)) addRules(merged, host, uses, tls);
  mergedHosts.set(first, merged);
  return merged;
}

function addEntry({ entries }: MergedHost, source: CompiledIngress, key: string): string {
  entries.set(key, source.entries[key] as RouteTableEntry);
  return key;
}

function tlsKey(host: HostPattern): string {
  return `tls ${https} ${host}`;
}

function addTlsHost(
  { entries }: MergedHost,
  host: HostPattern,
  use: { certificate: string } | { route: string },
): void {
  if (!entries.has(tlsKey(host))) entries.set(tlsKey(host), { kind: 'tlsHost', frontend: https, host, ...use });
}

interface HostRule {
  readonly source: CompiledIngress;
  readonly rule: ProxyRule;
}

/** Of two equal paths, the one of the earlier use wins. */
function ordered({ warnings }: MergedHost, host: HostPattern, uses: readonly HostUse[]): Iterable<HostRule> {
  const paths = uses.flatMap(({ part, source }) => part.paths.map((path) => ({ ...path, source })));
  const winners = new Map<string, HostRule>();
  for (const { rank, rule, source } of paths.sort((left, right) => right.rank - left.rank)) {
    const key = `${rank} ${rule.path.type} ${rule.path.value}`;
    const winner = winners.get(key);
    if (winner === undefined) winners.set(key, { source, rule });
    else if (winner.source !== source && rank >= 0)
      warnings.push([source, `path ${rule.path.value} of host ${host} is served by another Ingress`]);
  }
  return winners.values();
}

function addRules(
  merged: MergedHost,
  host: HostPattern,
  uses: readonly HostUse[],
  { hasTls }: { readonly hasTls: boolean },
): void {
  const { entries, warnings } = merged;
  const plain: ProxyRule[] = [];
  const secure: ProxyRule[] = [];
  for (const { rule, source } of ordered(merged, host, uses)) {
    const { errors, ingress, options } = source;
    const redirect = (): ProxyRule => ({ route: addEntry(merged, source, source.redirect), path: rule.path });
    const route = entries.get(addEntry(merged, source, rule.route));
    if (options.isPassthrough && route?.kind === 'route' && route.action.type === 'forward') {
      // A wildcard would also receive the connections for other namespaces' hosts that have no certificate.
      if (isWildcard(host)) warnings.push([source, 'ssl-passthrough requires rules with exact host names']);
      else addTlsHost(merged, host, { route: rule.route });
      plain.push(redirect());
      continue;
    }
    const isSecure = entries.has(tlsKey(host)) || (hasTls && (ingress.spec?.tls ?? []).length > 0);
    const redirects = options.sslRedirect === 'always' || (options.sslRedirect === 'withCertificate' && isSecure);
    secure.push(rule);
    plain.push(errors.length === 0 && redirects ? redirect() : rule);
  }
  const wildcard = isWildcard(host) && host !== everyHost && { singleLabel: true };
  entries.set(`host ${http} ${host}`, { kind: 'host', frontend: http, host, ...wildcard, rules: plain });
  entries.set(`host ${https} ${host}`, { kind: 'host', frontend: https, host, ...wildcard, rules: secure });
}
