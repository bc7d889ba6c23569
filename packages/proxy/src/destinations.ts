import type { ExternalAuth, ProxyClusterAddresses, ProxyRoute } from '@berth/api';
import { checkedAuthUrl } from './auth-url.ts';
import { word } from './config-text.ts';
import type { ConfigWriter } from './config-writer.ts';
import { isSet } from './filter-context.ts';
import { ListedAddresses } from './listed-addresses.ts';
import type { ProxySettings } from './proxy-settings.ts';

const address = 'var(txn.address)';
const refusal = 'http-request deny deny_status 502';

/** The rules that resolve a host name, and subject the connection to the nodes' packet rules. */
export class Destinations {
  /** By route, for the refused destinations that are addresses. A name is resolved only for a request. */
  readonly refusals: Map<string, string> = new Map();
  readonly #settings: ProxySettings;
  readonly #listed: ListedAddresses | undefined;

  constructor(out: ConfigWriter, settings: ProxySettings, cluster: ProxyClusterAddresses | undefined) {
    this.#settings = settings;
    this.#listed = cluster && new ListedAddresses(out, cluster);
  }

  ofExternal(key: string, host: string): string[] {
    return this.#rules(host, this.#restriction(key, host));
  }

  ofAuth(key: string, { url, destination }: ExternalAuth): string[] {
    if (destination?.type === 'service') return [];
    const { host, port } = checkedAuthUrl(url);
    const name = host.endsWith('.svc') ? `${host}.${this.#settings.clusterDomain}` : host;
    const isGranted = destination === undefined || destination.allowed?.includes('0.0.0.0/0') === true;
    return this.#rules(name, isGranted ? [] : this.#restriction(key, host, port));
  }

  #restriction(key: string, host: string, authPort?: number): string[] {
    const source = this.#settings.restrictedSources?.[authPort === undefined ? 'backend' : 'auth'];
    if (this.#listed?.refuses(host, authPort))
      this.refusals.set(key, `its destination ${host} is a pod, Service or node; use the name of a Service`);
    const rules = [
      ...(source === undefined ? [] : [`source ${source}`]),
      ...(this.#listed === undefined ? [] : [`${refusal} if ${this.#listed.condition(authPort)}`]),
    ];
    return rules.length > 0 ? rules : [`${refusal} if TRUE`];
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
