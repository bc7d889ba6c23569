import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import type { JwtIssuer } from '@berth/api';
import { messageOf, onDemand } from '@berth/world';
import type { createLocalJWKSet, JSONWebKeySet } from 'jose';
import { responseText } from '../http/response-text.ts';
import { connectToUrl } from '../webhooks/outgoing-tls.ts';
import type { OidcOptions } from './oidc.ts';

const jose = onDemand<typeof import('jose')>(import.meta.url, 'jose');

type KeySet = ReturnType<typeof createLocalJWKSet>;

const timeoutMs = 5_000;
const responseBytesMax = 1024 * 1024;
const redirectsMax = 10;
/** A key that the provider has withdrawn is accepted for at most this long, provided that the provider is reachable. */
const refreshMs = 600_000;
/** The interval between refreshes, and between warnings, while the provider is unreachable. */
const retryMs = 60_000;

/** The signing keys of an identity provider. They are kept while it is unreachable, so that its users can still log in and repair it. */
export class ProviderKeys {
  readonly #issuer: JwtIssuer;
  readonly #options: OidcOptions;
  #keys: KeySet | undefined;
  #fetching: Promise<KeySet | undefined> | undefined;
  #refreshAtMs = 0;
  #warnAtMs = 0;

  constructor(issuer: JwtIssuer, options: OidcOptions) {
    this.#issuer = issuer;
    this.#options = options;
  }

  hasSource({ certificateAuthority, discoveryURL }: JwtIssuer): boolean {
    return discoveryURL === this.#issuer.discoveryURL && certificateAuthority === this.#issuer.certificateAuthority;
  }

  /** The keys that were fetched last, refreshed first when that is due. Undefined before the first successful fetch. */
  async known(): Promise<KeySet | undefined> {
    if (this.#keys !== undefined && this.#options.world.clock.monotonicMs() >= this.#refreshAtMs) await this.fetch();
    return this.#keys;
  }

  /** Fetches the current keys. Resolves to undefined if that fails. Concurrent callers share one request. */
  fetch(): Promise<KeySet | undefined> {
    this.#fetching ??= this.#fetchNow().finally(() => {
      this.#fetching = undefined;
    });
    return this.#fetching;
  }

  async #fetchNow(): Promise<KeySet | undefined> {
    const { log, world } = this.#options;
    const { certificateAuthority: ca, discoveryURL, url } = this.#issuer;
    const nowMs = world.clock.monotonicMs();
    this.#refreshAtMs = nowMs + retryMs;
    try {
      const page = await getJson(discoveryURL ?? `${url.replace(/\/$/, '')}/.well-known/openid-configuration`, ca);
      const { issuer, jwks_uri: address } = page as { readonly issuer?: string; readonly jwks_uri?: string };
      if (issuer !== url) throw new Error(`its discovery document has the issuer ${JSON.stringify(issuer)}`);
      this.#keys = jose().createLocalJWKSet((await getJson(String(address), ca)) as JSONWebKeySet);
      this.#refreshAtMs = nowMs + refreshMs;
      return this.#keys;
    } catch (error) {
      if (nowMs < this.#warnAtMs) return undefined;
      this.#warnAtMs = nowMs + retryMs;
      log.warn({ issuer: url }, `failed to fetch the keys of the identity provider: ${messageOf(error)}`);
      return undefined;
    }
  }
}

async function getJson(address: string, ca: string | undefined): Promise<unknown> {
  const signal = AbortSignal.timeout(timeoutMs);
  let url = URL.parse(address);
  for (let redirects = 0; redirects <= redirectsMax; redirects++) {
    if (url?.protocol !== 'https:') throw new Error(`${JSON.stringify(url?.href ?? address)} is not an https URL`);
    const socket = await connectToUrl(url, ca, signal);
    try {
      const headers = { host: url.host, accept: 'application/json', 'user-agent': 'berth' };
      const call = request({ path: url.pathname + url.search, headers, createConnection: () => socket });
      const [response] = (await once(call.on('error', () => undefined).end(), 'response')) as [IncomingMessage];
      const {
        statusCode = 0,
        headers: { location },
      } = response;
      if (statusCode === 200) return JSON.parse(await responseText(response, responseBytesMax));
      if (statusCode < 300 || statusCode > 399 || location === undefined)
        throw new Error(`${url.href} responded with status ${statusCode}`);
      url = URL.parse(location, url.href);
    } finally {
      socket.destroy();
    }
  }
  throw new Error(`${address} redirects more than ${redirectsMax} times`);
}
