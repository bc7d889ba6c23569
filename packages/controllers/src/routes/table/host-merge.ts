import type { HostPattern, ProxyRule, Resumable, RouteTableEntry } from '@berth/api';
import { isLocalHost } from '@berth/api/ingress';
import type { CertificateRequest } from '../certificates/certificate-requests.ts';
import { defaultCovers, type EntranceEffects } from '../entrances/entrance-effects.ts';
import type { EntranceSettings, IngressEntrance } from '../entrances/entrances.ts';
import type { CompiledIngress } from '../ingress/ingress-compiler.ts';
import { conditionalRedirectKey, type EntrancePart } from '../ingress/ingress-entrance.ts';
import { everyHost, isWildcard } from '../inputs/host-patterns.ts';
import { frontendKey } from '../inputs/route-inputs.ts';
import type { WildcardCertificates } from './wildcard-certificates.ts';

export interface HostUse {
  readonly source: CompiledIngress;
  readonly part: EntrancePart;
}

export interface HostInputs extends WildcardCertificates {
  readonly host: HostPattern;
  /** The owner's Ingresses come first, and then the older ones. */
  readonly uses: readonly HostUse[];
  /** At these, another namespace's wildcard could receive the host's requests if the host had no entries. */
  readonly closedAt: readonly EntranceSettings[];
  effectsOf(entrance: string): EntranceEffects;
}

/** What the merge of a host means for one of its Ingresses. */
interface HostOutcome {
  readonly warnings: Set<string>;
  readonly requests: CertificateRequest[];
  /** The key of the certificate that clients get. */
  certificate?: string;
}

export interface MergedHost {
  readonly entries: Map<string, RouteTableEntry>;
  readonly outcomes: ReadonlyMap<CompiledIngress, HostOutcome>;
}

/** A host on one pair of frontends. */
interface Site extends HostInputs, MergedHost {
  readonly frontends: Readonly<Record<Scheme, string>>;
}

type Scheme = IngressEntrance['schemes'][number];

interface SiteCertificate {
  readonly key: string;
  /** An Ingress names it for the host, it covers the host, or it is a default certificate for other names. */
  readonly fit: 'named' | 'covering' | 'other';
}

/** Merges the rules that all Ingresses have for one host. */
export function* mergeHost(inputs: HostInputs): Resumable<MergedHost> {
  const outcomes = new Map(
    inputs.uses.map(({ part, source }) => [source, { warnings: new Set(part.warnings), requests: [...part.requests] }]),
  );
  const merged: MergedHost = { entries: new Map(), outcomes };
  for (const [gateway, uses] of Map.groupBy(inputs.uses, ({ source }) => source.entrance.gateway)) {
    const { ports } = (uses[0] as HostUse).source.entrance;
    const frontends = { http: frontendKey(gateway, ports.http), https: frontendKey(gateway, ports.https) };
    yield* addSite({ ...inputs, ...merged, uses, frontends });
  }
  for (const entrance of inputs.closedAt) closeHost(merged, inputs, entrance);
  return merged;
}

/** Keeps the entries that the host already has at this Entrance. */
function closeHost({ entries }: MergedHost, { host, uses }: HostInputs, { gateway, ports }: EntranceSettings): void {
  const [plain, secure] = [frontendKey(gateway, ports.http), frontendKey(gateway, ports.https)];
  const add = (key: string, entry: RouteTableEntry) => entries.set(key, entries.get(key) ?? entry);
  // The wildcard of a listener covers several labels.
  const wildcard = isWildcard(host) && uses.length > 0 && { singleLabel: true };
  for (const frontend of [plain, secure])
    add(`host ${frontend} ${host}`, { kind: 'host', frontend, host, ...wildcard, rules: [] });
  if (!isWildcard(host)) add(`tls ${secure} ${host}`, { kind: 'tlsHost', frontend: secure, host });
}

function* addSite(site: Site): Resumable<void> {
  const { entries, frontends, host, uses } = site;
  const certificate = certificateOf(site);
  const isRouted = uses.some(({ part }) => part.isRouted);
  const stream = isRouted ? yield* addRules(site, certificate) : undefined;
  const isPassed = stream !== undefined && certificate?.fit !== 'named';
  const use = isPassed ? { route: stream } : certificate && { certificate: certificate.key };
  // An entry with neither closes the host, which another namespace's wildcard would otherwise serve.
  if (use !== undefined || isRouted)
    entries.set(`tls ${frontends.https} ${host}`, { kind: 'tlsHost', frontend: frontends.https, host, ...use });
  for (const { part, source } of isPassed ? [] : uses) {
    const outcome = outcomeOf(site, source);
    const isForced = forcesHttps(source, part);
    if (certificate !== undefined && (certificate.fit !== 'other' || isForced || asksForHttps(source)))
      outcome.certificate = certificate.key;
    const lacksTls = part.lacksSecret || (isHttpsOnly(source) && (source.ingress.spec?.tls ?? []).length === 0);
    if (certificate === undefined && lacksTls && part.automatic?.request === undefined)
      outcome.warnings.add(
        `host ${host} has no certificate; set secretName in spec.tls, or defaultCertificate or https.acme in the Entrance ${source.entrance.name}`,
      );
    else if (certificate === undefined && isForced && !isOrdered(site))
      outcome.warnings.add(
        `host ${host} redirects to HTTPS, but has no certificate; provide one, or list the load balancer that ends TLS in trustedProxies of the Entrance ${source.entrance.name}`,
      );
    else if (
      source.needsTls &&
      certificate === undefined &&
      !isOrdered(site) &&
      !isLocalHost(host) &&
      !hasProxyInFront(source)
    )
      outcome.warnings.add(
        `host ${host} responds with 403, because its password needs HTTPS; give it a certificate, or name the proxy that ends TLS with "berth network trusted-proxies"`,
      );
  }
}

function isOrdered(site: Site): boolean {
  return site.uses.some(({ source }) => outcomeOf(site, source).requests.length > 0);
}

function hasProxyInFront({ entries }: CompiledIngress): boolean {
  return Object.keys(entries).some((key) => Object.hasOwn(entries, conditionalRedirectKey(key)));
}

/** Whether the host is served over HTTPS, at the latest when its certificate is issued. */
function offersHttps(site: Site, certificate: SiteCertificate | undefined): boolean {
  const hasCertificate = (certificate !== undefined && certificate.fit !== 'other') || isOrdered(site);
  return hasCertificate && !isLocalHost(site.host) && site.uses.some(({ source }) => isMeantFor(source, 'https'));
}

function outcomeOf({ outcomes }: Site, source: CompiledIngress): HostOutcome {
  return outcomes.get(source) as HostOutcome;
}

function addEntry({ entries }: Site, source: CompiledIngress, key: string): string {
  entries.set(key, source.entries[key] as RouteTableEntry);
  return key;
}

/** The first of: one that an Ingress names, that of a wildcard, one that the Entrance orders, and a default. */
function certificateOf(site: Site): SiteCertificate | undefined {
  const { covering, effectsOf, fallback, host, uses } = site;
  const [named] = uses.flatMap(({ part, source }) => part.certificates.map((key) => addEntry(site, source, key)));
  if (named !== undefined) return { key: named, fit: 'named' };
  if (covering !== undefined) return { key: addEntry(site, covering.source, covering.key), fit: 'covering' };
  const ordering = uses.find(({ part }) => part.automatic !== undefined);
  if (ordering?.part.automatic !== undefined) {
    const { certificate, obstacle, request } = ordering.part.automatic;
    const { requests, warnings } = outcomeOf(site, ordering.source);
    if (obstacle !== undefined) warnings.add(obstacle);
    if (request !== undefined && uses.every(({ part }) => part.requests.length === 0)) requests.push(request);
    if (certificate !== undefined) return { key: addEntry(site, ordering.source, certificate), fit: 'covering' };
  }
  const defaults = uses.map(({ source }) => effectsOf(source.entrance.name));
  const valid = defaults.find((effects) => defaultCovers(effects, host));
  const { certificate } = valid ?? defaults.find((effects) => effects.certificate !== undefined) ?? {};
  if (certificate !== undefined) return { key: certificate.key, fit: valid === undefined ? 'other' : 'covering' };
  return fallback && { key: addEntry(site, fallback.source, fallback.key), fit: 'other' };
}

function isHttpsOnly({ entrance, traefikTls }: CompiledIngress): boolean {
  return traefikTls === true || !entrance.schemes.includes('http');
}

function asksForHttps(source: CompiledIngress): boolean {
  return isHttpsOnly(source) || (source.ingress.spec?.tls ?? []).length > 0;
}

/** Whether clients are sent to this proxy's HTTPS port even if the host has no certificate. */
function forcesHttps(source: CompiledIngress, { paths }: EntrancePart): boolean {
  if (source.errors.length > 0 || source.options.isPassthrough) return false;
  return paths.some(({ rule }) => {
    // A trusted proxy may end TLS.
    if (Object.hasOwn(source.entries, conditionalRedirectKey(rule.route))) return false;
    const route = source.entries[rule.route];
    const filters = (route?.kind === 'route' && route.filters) || [];
    return (
      redirects({ rule, source }, undefined) ||
      filters.some((each) => each.type === 'redirectScheme' && each.scheme === 'https' && (each.port ?? 443) === 443)
    );
  });
}

function isMeantFor(source: CompiledIngress, scheme: Scheme): boolean {
  return isHttpsOnly(source) ? scheme === 'https' : source.entrance.schemes.includes(scheme);
}

function redirects({ rule, source }: HostRule, certificate: SiteCertificate | undefined): boolean {
  const { entrance, errors, options, traefikTls } = source;
  if (errors.length > 0 || options.sslRedirect === 'never' || rule.path.value.includes('well-known/acme-challenge'))
    return false;
  if (options.sslRedirect === 'always') return true;
  if (isHttpsOnly(source)) return certificate !== undefined || source.dependsOnScheme;
  if (certificate === undefined) return false;
  if (entrance.spec.https?.redirect === true && certificate.fit !== 'other') return true;
  return traefikTls !== false && isMeantFor(source, 'https') && (certificate.fit === 'named' || asksForHttps(source));
}

interface HostRule {
  readonly source: CompiledIngress;
  readonly rule: ProxyRule;
}

/** Of two equal matches, the one that is meant for this frontend wins, and else the one of the earlier use. */
function* ordered(site: Site, scheme: Scheme): Resumable<readonly HostRule[]> {
  // Where a protected path is left out, the unprotected ones of its entry point must not receive its requests.
  const isStrict = scheme === 'https' && site.uses.some(({ source }) => source.dependsOnScheme);
  const paths = site.uses.flatMap(({ part, source }) => {
    const isMeant = isMeantFor(source, scheme);
    const keepsClosed = !source.dependsOnScheme && (source.options.isRestricted || source.errors.length > 0);
    if (isStrict && !isMeant && !keepsClosed) return [];
    return part.paths.map(({ rank, rule }) => {
      const { headers, method, path, query } = rule;
      const match = `${(method ?? headers ?? query) && JSON.stringify([method, headers, query])} ${path.type} ${path.value}`;
      return { rank, rule, source, isMeant, match };
    });
  });
  const meant = new Set(paths.filter(({ isMeant, rank }) => isMeant && rank > -1).map(({ match }) => match));
  yield;
  const winners = new Map<string, HostRule>();
  for (const { isMeant, match, rank, rule, source } of paths.sort((left, right) => right.rank - left.rank)) {
    if (!isMeant && meant.has(match)) continue;
    const winner = winners.get(`${rank} ${match}`);
    if (winner === undefined) winners.set(`${rank} ${match}`, { source, rule });
    else if (winner.source !== source && rank > -1)
      outcomeOf(site, source).warnings.add(`path ${rule.path.value} of host ${site.host} is served by another Ingress`);
  }
  yield;
  return [...winners.values()];
}

function isStream({ rule, source }: HostRule): boolean {
  const route = source.entries[rule.route];
  return source.options.isPassthrough && route?.kind === 'route' && route.action.type === 'forward';
}

function plainRoute(each: HostRule, certificate: SiteCertificate | undefined, hasHttps: boolean): string {
  const { rule, source } = each;
  if (isStream(each)) return source.redirect;
  if (!(redirects(each, certificate) || (source.needsTls && hasHttps))) return rule.route;
  const copy = conditionalRedirectKey(rule.route);
  return Object.hasOwn(source.entries, copy) ? copy : source.redirect;
}

/** Returns the key of the route that receives the host's TLS connections as they are. */
function* addRules(site: Site, certificate: SiteCertificate | undefined): Resumable<string | undefined> {
  const { entries, frontends, host } = site;
  const wildcard = isWildcard(host) && host !== everyHost && { singleLabel: true };
  const addHost = (frontend: string, rules: readonly ProxyRule[]) =>
    entries.set(`host ${frontend} ${host}`, { kind: 'host', frontend, host, ...wildcard, rules });
  const hasHttps = offersHttps(site, certificate);
  const secure = yield* ordered(site, 'https');
  for (const { rule, source } of secure) addEntry(site, source, rule.route);
  addHost(
    frontends.https,
    secure.filter((each) => !isStream(each)).map(({ rule }) => rule),
  );
  addHost(
    frontends.http,
    (yield* ordered(site, 'http')).map((each) => ({
      ...each.rule,
      route: addEntry(site, each.source, plainRoute(each, certificate, hasHttps)),
    })),
  );
  if (!isWildcard(host)) return secure.find(isStream)?.rule.route;
  // A wildcard would also receive the connections for other namespaces' hosts that have no certificate.
  for (const { source } of secure.filter(isStream))
    outcomeOf(site, source).warnings.add('ssl-passthrough requires rules with exact host names');
  return undefined;
}
