import {
  cidrContains,
  cidrOf,
  type ExternalAuth,
  isIpv4,
  type ProxyClusterAddresses,
  type ProxyRoute,
  parseIpv4,
} from '@berth/api';
import { checkedAuthUrl } from './auth-url.ts';
import { word } from './config-text.ts';
import type { ConfigWriter } from './config-writer.ts';
import { inRanges, isSet } from './filter-context.ts';
import type { ProxySettings } from './proxy-settings.ts';

const address = 'var(txn.address)';
const refusal = 'http-request deny deny_status 502';

/** The rules that resolve a host name, and refuse the addresses that a route must not reach. */
export class Destinations {
  /** By route, for the refused destinations that are addresses. A name is resolved only for a request. */
  readonly refusals: Map<string, string> = new Map();
  readonly #out: ConfigWriter;
  readonly #settings: ProxySettings;
  readonly #cluster: ProxyClusterAddresses | undefined;
  readonly #entrances = new Map<number, string>();
  #isInside: string | undefined;

  constructor(out: ConfigWriter, settings: ProxySettings, cluster: ProxyClusterAddresses | undefined) {
    this.#out = out;
    this.#settings = settings;
    this.#cluster = cluster;
  }

  ofExternal(key: string, host: string): string[] {
    this.#noteRefusal(key, host, []);
    return this.#rules(host, [`${refusal} if ${this.#inside()}`]);
  }

  ofAuth(key: string, { url, destination }: ExternalAuth): string[] {
    if (destination?.type === 'service') return [];
    const { host, port } = checkedAuthUrl(url);
    const name = host.endsWith('.svc') ? `${host}.${this.#settings.clusterDomain}` : host;
    if (destination === undefined) return this.#rules(name, []);
    if (isIpv4(host)) this.#noteRefusal(key, host, [...(destination.allowed ?? []), ...this.#entranceAddresses(port)]);
    const isAllowed = inRanges(this.#out, address, destination.allowed ?? []);
    return this.#rules(name, [`${refusal} if ${this.#inside()} !${isAllowed} !${this.#entrance(port)}`]);
  }

  #noteRefusal(key: string, host: string, allowed: readonly string[]): void {
    if (isIpv4(host) && contains(this.#cluster?.ranges ?? [], host) && !contains(allowed, host))
      this.refusals.set(key, `its destination ${host} is a pod, Service or node; use the name of a Service`);
  }

  #entranceAddresses(port: number): readonly string[] {
    return (this.#cluster?.entrances ?? []).flatMap(({ addresses, ports }) => (ports.includes(port) ? addresses : []));
  }

  #inside(): string {
    this.#isInside ??= this.#cluster === undefined ? 'TRUE' : inRanges(this.#out, address, this.#cluster.ranges);
    return this.#isInside;
  }

  #entrance(port: number): string {
    const known = this.#entrances.get(port);
    if (known !== undefined) return known;
    const condition = inRanges(this.#out, address, this.#entranceAddresses(port));
    this.#entrances.set(port, condition);
    return condition;
  }

  #rules(host: string, checks: readonly string[]): string[] {
    // A proxy that listens on all addresses would reach its own ports through loopback.
    const own = this.#settings.listenAddress === '0.0.0.0' ? ' 127.0.0.0/8' : '';
    return [
      /^[\d.]+$/.test(host)
        ? `http-request set-var(txn.address) ipv4(${host})`
        : `http-request do-resolve(txn.address,cluster,ipv4) str(${host})`,
      `${refusal} unless ${isSet('address')}`,
      // Cloud providers serve a machine's credentials at link-local addresses.
      `${refusal} if { ${address} -m ip 0.0.0.0/8 169.254.0.0/16${own} }`,
      ...checks,
      `http-request set-dst ${address}`,
    ];
  }
}

function contains(ranges: readonly string[], ip: string): boolean {
  const wanted = parseIpv4(ip);
  return ranges.some((range) => {
    const [base = '', prefix = '32'] = range.split('/');
    return isIpv4(base) && cidrContains(cidrOf(parseIpv4(base), Number(prefix)), wanted);
  });
}

/** Services rarely have a certificate from a public CA. */
function isVerified({ url, destination, skipVerify }: ExternalAuth, { clusterDomain }: ProxySettings): boolean {
  const { host, isTls } = checkedAuthUrl(url);
  const isService = destination?.type === 'service' || host.endsWith('.svc') || host.endsWith(`.svc.${clusterDomain}`);
  return isTls && !isService && skipVerify !== true;
}

/** What follows the address of an authentication server in its `server` line. */
export function authTlsOptions(auth: ExternalAuth, settings: ProxySettings): string {
  const { host, isTls } = checkedAuthUrl(auth.url);
  const verification = isVerified(auth, settings) ? `required ca-file ${word(settings.systemCaFile ?? '')}` : 'none';
  return isTls ? ` ssl sni str(${host}) verify ${verification}` : '';
}

/** Why this machine cannot serve a valid route. */
export function machineFault(route: ProxyRoute, settings: ProxySettings): string | undefined {
  for (const filter of route.filters ?? []) {
    if (!settings.hasLua && ['forwardAuth', 'basicAuth', 'rateLimit'].includes(filter.type))
      return 'authentication and rate limits need an haproxy that was built with Lua';
    if (filter.type === 'forwardAuth' && isVerified(filter, settings) && settings.systemCaFile === undefined)
      return 'an https authentication URL needs the package ca-certificates on the node';
  }
  return undefined;
}
