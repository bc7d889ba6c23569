import { createPrivateKey, createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { type IncomingHttpHeaders, type IncomingMessage, request } from 'node:http';
import type { AcmeSettings } from '@berth/api/ingress';
import { messageOf, onDemand, type World } from '@berth/world';
import type { JWK } from 'jose';
import type { Outbound } from '../http/outbound-port.ts';
import { responseText } from '../http/response-text.ts';

const jose = onDemand<typeof import('jose')>(import.meta.url, 'jose');

export interface AcmeClientOptions {
  readonly settings: AcmeSettings;
  /** An ECDSA P-256 key in PEM. */
  readonly accountKey: string;
  readonly outbound: Pick<Outbound, 'connectToUrl'>;
  readonly world: Pick<World, 'clock' | 'timers'>;
  /** Aborts all requests and waits. The client has no timeout of its own. */
  readonly signal: AbortSignal;
  /** Receives the errors that do not fail an order. */
  readonly warn?: (message: string) => void;
  /** The hosts that are validated by DNS-01. The others use HTTP-01. */
  readonly dnsHosts?: ReadonlySet<string>;
  /** A namespace may have answered a DNS-01 challenge of this account. */
  readonly hasUsedDns?: boolean;
}

export interface ChallengeResponse {
  readonly host: string;
  readonly token: string;
  readonly keyAuthorization: string;
}

/** Resolves when the authority can fetch the responses. */
export type PublishChallenges = (responses: readonly ChallengeResponse[]) => Promise<void>;

/** A request that the certificate authority rejected. */
export class AcmeError extends Error {
  /** How long the authority asks to wait. */
  readonly retryAfterMs: number;
  /** The type of the problem, such as `urn:ietf:params:acme:error:malformed`. */
  readonly type: string;

  constructor(message: string, retryAfterMs = 0, type = '') {
    super(message);
    this.name = 'AcmeError';
    this.retryAfterMs = retryAfterMs;
    this.type = type;
  }
}

/** The authority has validated the exact hosts of an order, but not one of its wildcards. */
export class WildcardError extends AcmeError {}

export interface RenewalWindow {
  readonly startMs: number;
  readonly endMs: number;
  /** When to ask again. It is 0 if the authority does not say. */
  readonly retryAfterMs: number;
}

interface Problem {
  readonly type?: string;
  readonly detail?: string;
}

/** The fields of directories, orders, authorizations and problems (RFC 8555) that the client reads. */
interface AcmeObject extends Problem {
  readonly newNonce?: string;
  readonly newAccount?: string;
  readonly newOrder?: string;
  readonly renewalInfo?: string;
  readonly suggestedWindow?: { readonly start?: string; readonly end?: string };
  readonly contact?: readonly string[];
  readonly status?: string;
  readonly error?: Problem;
  readonly authorizations?: readonly string[];
  readonly finalize?: string;
  readonly certificate?: string;
  readonly identifier?: { readonly value: string };
  readonly wildcard?: boolean;
  readonly challenges?: readonly {
    readonly type: string;
    readonly url: string;
    readonly token: string;
    readonly status?: string;
    readonly error?: Problem;
  }[];
}

/** By URL. */
type Authorizations = ReadonlyMap<string, AcmeObject>;

/** Whether an object contradicts an acknowledged write, because the authority has read it from a replica that lags. */
type IsStale = (object: AcmeObject) => boolean;

const precedesIssuance: IsStale = ({ certificate, status }) =>
  status === 'ready' || (status === 'valid' && certificate === undefined);

interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  /** Empty unless the body is JSON. */
  readonly body: AcmeObject;
}

const responseBytesMax = 1_048_576;
/** An authority may reject any nonce. After this many rejections in a row, the order fails. */
const nonceAttemptsMax = 20;
/** An account can have several valid authorizations for a host. After this many orders that reuse one, the order fails. */
const orderAttemptsMax = 5;
const pollMs = { first: 100, longest: 10_000 };
/** The pauses after temporary failures. If the authority asks for a longer one before it has issued, the order fails. */
const retryMs = { first: 500, longest: 30_000 };
/** Before the authority has issued the certificate, the order fails after this many temporary failures of one request. */
const requestAttemptsMax = 4;
/** Likewise for replies that contradict an acknowledged write. The pauses between them add up to half a minute. */
const staleAttemptsMax = 7;
/** After it has issued, a longer pause is shortened, so that the client tries again before the order times out. */
const issuedPauseMsMax = 120_000;
const prevalidationAdvice = 'if it validates hosts in advance, pass --prevalidated to "berth network acme"';

/** An ACME client (RFC 8555) for one order with HTTP-01 and DNS-01 challenges. */
export class AcmeClient {
  readonly #options: AcmeClientOptions;
  readonly #publicKey: JWK;
  #directory: AcmeObject = {};
  #nonce: string | undefined;
  #accountUrl: string | undefined;
  /** A certificate may exist, and counts against the rate limits. Requests are repeated until the signal aborts. */
  #isFinalized = false;

  constructor(options: AcmeClientOptions) {
    this.#options = options;
    this.#publicKey = createPublicKey(options.accountKey).export({ format: 'jwk' }) as JWK;
  }

  /** Returns the chain in PEM. `signingRequest` is PKCS #10 in DER, and `replaces` identifies the present certificate. */
  async order(
    hosts: readonly string[],
    signingRequest: Buffer,
    publish: PublishChallenges,
    replaces?: string,
  ): Promise<string> {
    await this.updateAccount();
    const { body: order, headers, authorizations } = await this.#unvalidatedOrder(hosts, replaces);
    await this.#authorize(authorizations, publish);
    await this.#awaitStatus(headers.location, 'ready');
    await this.#post(order.finalize, { csr: signingRequest.toString('base64url') }).catch(async (error: unknown) => {
      // An attempt whose response was lost may have succeeded.
      const reply = await this.#post(headers.location).catch(() => undefined);
      if (reply?.body.status !== 'processing' && reply?.body.status !== 'valid') throw error;
    });
    this.#isFinalized = true;
    const { certificate } = await this.#awaitStatus(headers.location, 'valid', precedesIssuance);
    return (await this.#post(certificate)).text;
  }

  /** Creates the account, or gives the existing one the contact of the settings. */
  async updateAccount(): Promise<void> {
    const { settings, warn } = this.#options;
    const contact = settings.email === undefined ? [] : [`mailto:${settings.email}`];
    const account = { termsOfServiceAgreed: true, ...(contact.length > 0 && { contact }) };
    this.#accountUrl = undefined;
    const { body, headers, status } = await this.#post((await this.#readDirectory()).newAccount, account);
    this.#accountUrl = headers.location;
    // If the authority knows the key, it returns the account and ignores the request (RFC 8555, section 7.3.1).
    if (status === 201 || String(body.contact ?? []) === String(contact)) return;
    await this.#post(this.#accountUrl, { contact }).catch((error: unknown) =>
      warn?.(`cannot change the contact of the ACME account: ${messageOf(error)}`),
    );
  }

  /** Undefined if the authority suggests no time for the renewal of this certificate (RFC 9773). */
  async renewalWindow(id: string): Promise<RenewalWindow | undefined> {
    const base = (await this.#readDirectory()).renewalInfo?.replace(/\/$/, '');
    if (base === undefined) return undefined;
    const reply = await this.#retried(() => this.#send('GET', `${base}/${id}`));
    const { end = '', start = '' } = reply.body.suggestedWindow ?? {};
    const [startMs, endMs] = [Date.parse(start), Date.parse(end)];
    return startMs < endMs ? { startMs, endMs, retryAfterMs: this.#retryAfterMs(reply) } : undefined;
  }

  async #readDirectory(): Promise<AcmeObject> {
    const { directory } = this.#options.settings;
    if (this.#directory.newOrder === undefined)
      this.#directory = this.#accepted(await this.#retried(() => this.#send('GET', directory))).body;
    if (this.#directory.newOrder === undefined) throw new AcmeError(`${directory} is not an ACME directory`);
    return this.#directory;
  }

  /**
   * All namespaces share the account, so an authorization that the authority reuses may be the result of another
   * namespace's challenge. It is deactivated (RFC 8555, section 7.5.2), and the order is placed again.
   */
  async #unvalidatedOrder(
    hosts: readonly string[],
    replaces: string | undefined,
  ): Promise<Reply & { readonly authorizations: Authorizations }> {
    const deactivated = new Set<string>();
    const isStale: IsStale = ({ authorizations = [] }) => authorizations.some((url) => deactivated.has(url));
    for (let attempt = 0; attempt < orderAttemptsMax; attempt += 1) {
      const order = await this.#placeOrder(hosts, replaces, isStale);
      if (isStale(order.body)) break;
      const authorizations = new Map<string, AcmeObject>();
      for (const url of order.body.authorizations ?? []) authorizations.set(url, (await this.#post(url)).body);
      const reused = [...authorizations].filter(([, authorization]) => followsChallenge(authorization, this.#options));
      if (reused.length === 0 || this.#options.settings.isPrevalidated) return { ...order, authorizations };
      for (const [url] of reused) {
        await this.#post(url, { status: 'deactivated' }).catch((error: unknown) => {
          if (!isRefusal(error)) throw error;
          throw new AcmeError(`cannot deactivate a reused authorization: ${messageOf(error)}; ${prevalidationAdvice}`);
        });
        deactivated.add(url);
      }
    }
    throw new AcmeError(
      `the authority keeps reusing authorizations, but each order needs a validation of its own; ${prevalidationAdvice}`,
    );
  }

  async #placeOrder(hosts: readonly string[], replaces: string | undefined, isStale: IsStale): Promise<Reply> {
    const { newOrder, renewalInfo } = this.#directory;
    const identifiers = hosts.map((value) => ({ type: 'dns', value }));
    const place = (more = {}) => this.#post(newOrder, { identifiers, ...more }, isStale);
    if (replaces === undefined || renewalInfo === undefined) return await place();
    return await place({ replaces }).catch((error: unknown) => {
      if (!isRefusal(error)) throw error;
      // The certificate may be replaced already, belong to another account, or have none of these hosts.
      return place();
    });
  }

  async #authorize(authorizations: Authorizations, publish: PublishChallenges): Promise<void> {
    const pending: Readonly<Record<'authorization' | 'host' | 'token' | 'url', string>>[] = [];
    for (const [authorization, { challenges = [], identifier, status, wildcard }] of authorizations) {
      if (status === 'valid') continue;
      const host = `${wildcard === true ? '*.' : ''}${identifier?.value}`;
      const wanted = this.#options.dnsHosts?.has(host) ? 'dns-01' : 'http-01';
      const challenge = challenges.find(({ token, type }) => type === wanted && /^[\w-]{1,253}$/.test(token));
      if (challenge === undefined)
        throw new AcmeError(`the authority offers no ${wanted.toUpperCase()} challenge for ${host}`);
      pending.push({ ...challenge, authorization, host });
    }
    if (pending.length === 0) return;
    const thumbprint = await jose().calculateJwkThumbprint(this.#publicKey);
    await publish(pending.map(({ host, token }) => ({ host, token, keyAuthorization: `${token}.${thumbprint}` })));
    for (const { url } of pending) await this.#post(url, {});
    // Wildcards come last, so that their failure shows that the other hosts are valid.
    pending.sort((left, right) => Number(left.host.startsWith('*')) - Number(right.host.startsWith('*')));
    for (const { authorization } of pending) await this.#awaitStatus(authorization, 'valid');
  }

  async #awaitStatus(url: string | undefined, wanted: string, isStale?: IsStale): Promise<AcmeObject> {
    const { signal, world } = this.#options;
    for (let pauseMs = pollMs.first; ; pauseMs *= 2) {
      const reply = await this.#post(url, undefined, isStale);
      const { challenges = [], error, identifier, status, wildcard } = reply.body;
      if (status === wanted) return reply.body;
      if (status !== 'pending' && status !== 'processing') {
        const { detail = `its status is ${status}` } = error ?? challenges.find((each) => each.error)?.error ?? {};
        const Failure = wildcard === true ? WildcardError : AcmeError;
        throw new Failure(`${identifier ? `the validation of ${identifier.value}` : 'the order'} failed: ${detail}`);
      }
      await world.timers.sleep(Math.min(Math.max(pauseMs, this.#retryAfterMs(reply)), pollMs.longest), signal);
    }
  }

  /** Without a payload, the request only reads the object. */
  async #post(url: string | undefined, payload?: object, isStale?: IsStale): Promise<Reply> {
    if (url === undefined) throw new AcmeError("a URL is missing in the authority's response");
    // Every other URL is that of an object which the authority has said to exist.
    const creates = url === this.#directory.newAccount || url === this.#directory.newOrder;
    const lags = ({ body, status }: Reply): boolean =>
      (status === 404 && !creates) ||
      /:(accountDoesNotExist|orderNotReady)$/.test(body.type ?? '') ||
      isStale?.(body) === true;
    return this.#accepted(await this.#retried(() => this.#sendSigned(url, payload), lags));
  }

  /** Repeats a request after a failed connection, an error of the server, a request to wait, or a reply that `lags`. */
  async #retried(send: () => Promise<Reply>, lags?: (reply: Reply) => boolean): Promise<Reply> {
    const { signal, world } = this.#options;
    for (let attempt = 1, staleCount = 0; ; attempt += 1) {
      const isLast = !this.#isFinalized && attempt - staleCount === requestAttemptsMax;
      const reply = await send().catch((error: unknown) => {
        if (isLast || signal.aborted || error instanceof AcmeError) throw error;
        return undefined;
      });
      const askedMs = reply === undefined ? 0 : this.#retryAfterMs(reply);
      if (reply !== undefined && reply.status < 500 && reply.status !== 429) {
        staleCount += 1;
        if (!lags?.(reply) || (!this.#isFinalized && staleCount === staleAttemptsMax)) return reply;
      } else if (reply !== undefined && (isLast || (!this.#isFinalized && askedMs > retryMs.longest)))
        return this.#accepted(reply);
      const pauseMs = Math.min(retryMs.first * 2 ** (attempt - 1), retryMs.longest);
      await world.timers.sleep(Math.min(Math.max(pauseMs, askedMs), issuedPauseMsMax), signal);
    }
  }

  async #sendSigned(url: string, payload: object | undefined): Promise<Reply> {
    const identity = this.#accountUrl === undefined ? { jwk: this.#publicKey } : { kid: this.#accountUrl };
    for (let attempt = 1; ; attempt += 1) {
      if (this.#nonce === undefined) {
        const reply = await this.#send('HEAD', this.#directory.newNonce ?? url);
        if (reply.status >= 300) return reply;
      }
      const signed = await new (jose().FlattenedSign)(Buffer.from(payload === undefined ? '' : JSON.stringify(payload)))
        .setProtectedHeader({ alg: 'ES256', nonce: this.#nonce, url, ...identity })
        .sign(createPrivateKey(this.#options.accountKey));
      const reply = await this.#send('POST', url, JSON.stringify(signed));
      if (reply.body.type !== 'urn:ietf:params:acme:error:badNonce' || attempt === nonceAttemptsMax) return reply;
    }
  }

  #accepted(reply: Reply): Reply {
    if (reply.status < 300) return reply;
    const { detail = reply.text.slice(0, 200) } = reply.body;
    throw new AcmeError(
      `the authority responded with status ${reply.status}: ${detail}`,
      this.#retryAfterMs(reply),
      reply.body.type,
    );
  }

  #retryAfterMs({ headers: { 'retry-after': text = '0' } }: Reply): number {
    return /^\d+$/.test(text) ? Number(text) * 1_000 : Date.parse(text) - this.#options.world.clock.wallMs() || 0;
  }

  async #send(method: string, address: string, body?: string): Promise<Reply> {
    const { outbound, settings, signal } = this.#options;
    const url = URL.parse(address);
    if (url?.protocol !== 'https:') throw new AcmeError(`${JSON.stringify(address)} is not an https URL`);
    // Each request has its own signal, so that the long-lived one collects no listeners.
    const requestSignal = AbortSignal.any([signal]);
    try {
      const socket = await outbound.connectToUrl(url, settings.ca, requestSignal);
      const content = body !== undefined && { 'content-type': 'application/jose+json' };
      const headers = { host: url.host, 'user-agent': 'berth', ...content };
      const call = request({ method, path: url.pathname + url.search, headers, createConnection: () => socket });
      // An error after the response has begun also fails the reading of its body.
      call.on('error', () => undefined);
      socket.on('error', (error) => call.destroy(error));
      const [message] = (await once(call.end(body), 'response')) as [IncomingMessage];
      const text = await responseText(message, responseBytesMax).finally(() => socket.destroy());
      this.#nonce = message.headers['replay-nonce']?.toString();
      const isJson = text !== '' && message.headers['content-type']?.includes('json') === true;
      return {
        status: message.statusCode ?? 0,
        headers: message.headers,
        text,
        body: isJson ? { ...JSON.parse(text) } : {},
      };
    } catch (error) {
      signal.throwIfAborted();
      throw new Error(`the request to ${url.host} failed: ${messageOf(error)}`, { cause: error });
    }
  }
}

/**
 * Whether a namespace may have answered a challenge of this authorization. A valid one lists the challenge that was
 * validated (RFC 8555, section 7.1.4), and this client answers only HTTP-01. The others were validated in advance.
 */
function followsChallenge({ challenges = [], status }: AcmeObject, { hasUsedDns }: AcmeClientOptions): boolean {
  const types = hasUsedDns === true ? ['http-01', 'dns-01'] : ['http-01'];
  return challenges.some(
    (each) =>
      each.status === 'processing' || (status === 'valid' && types.includes(each.type) && each.status !== 'pending'),
  );
}

/** The authority rejected the content of a request, and did not ask to wait. */
function isRefusal(error: unknown): boolean {
  return error instanceof AcmeError && error.retryAfterMs <= 0 && !error.type.endsWith(':rateLimited');
}
