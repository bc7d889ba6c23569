import { createPrivateKey, createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { type IncomingHttpHeaders, type IncomingMessage, request } from 'node:http';
import type { AcmeSettings } from '@berth/api';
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
}

/** Resolves when all proxies serve the responses, which are given by token. */
export type PublishChallenges = (keyAuthorizations: ReadonlyMap<string, string>) => Promise<void>;

/** A request that the certificate authority rejected. */
export class AcmeError extends Error {
  /** How long the authority asks to wait. */
  readonly retryAfterMs: number;

  constructor(message: string, retryAfterMs = 0) {
    super(message);
    this.name = 'AcmeError';
    this.retryAfterMs = retryAfterMs;
  }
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
  readonly status?: string;
  readonly error?: Problem;
  readonly authorizations?: readonly string[];
  readonly finalize?: string;
  readonly certificate?: string;
  readonly identifier?: { readonly value: string };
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

/** An ACME client (RFC 8555) for one order with HTTP-01 challenges. */
export class AcmeClient {
  readonly #options: AcmeClientOptions;
  readonly #publicKey: JWK;
  #directory: AcmeObject = {};
  #nonce: string | undefined;
  #accountUrl: string | undefined;

  constructor(options: AcmeClientOptions) {
    this.#options = options;
    this.#publicKey = createPublicKey(options.accountKey).export({ format: 'jwk' }) as JWK;
  }

  /** Returns the certificate chain in PEM. `signingRequest` is PKCS #10 in DER. */
  async order(hosts: readonly string[], signingRequest: Buffer, publish: PublishChallenges): Promise<string> {
    const { directory, email } = this.#options.settings;
    this.#directory = this.#accepted(await this.#send('GET', directory)).body;
    if (this.#directory.newOrder === undefined) throw new AcmeError(`${directory} is not an ACME directory`);
    // The authority returns the existing account if it knows the key.
    const account = { termsOfServiceAgreed: true, ...(email !== undefined && { contact: [`mailto:${email}`] }) };
    this.#accountUrl = (await this.#post(this.#directory.newAccount, account)).headers.location;
    const { body: order, headers, authorizations } = await this.#unvalidatedOrder(hosts);
    await this.#authorize(authorizations, publish);
    await this.#awaitStatus(headers.location, 'ready');
    await this.#post(order.finalize, { csr: signingRequest.toString('base64url') });
    const { certificate } = await this.#awaitStatus(headers.location, 'valid');
    return (await this.#post(certificate)).text;
  }

  /**
   * All namespaces share the account, so an authorization that the authority reuses may be the result of another
   * namespace's challenge. It is deactivated (RFC 8555, section 7.5.2), and the order is placed again.
   */
  async #unvalidatedOrder(hosts: readonly string[]): Promise<Reply & { readonly authorizations: Authorizations }> {
    const identifiers = hosts.map((value) => ({ type: 'dns', value }));
    for (let attempt = 0; attempt < orderAttemptsMax; attempt += 1) {
      const order = await this.#post(this.#directory.newOrder, { identifiers });
      const authorizations = new Map<string, AcmeObject>();
      for (const url of order.body.authorizations ?? []) authorizations.set(url, (await this.#post(url)).body);
      const reused = [...authorizations].filter(
        ([, { challenges = [], status }]) =>
          status === 'valid' || challenges.some((each) => each.status === 'processing'),
      );
      if (reused.length === 0) return { ...order, authorizations };
      for (const [url] of reused) await this.#post(url, { status: 'deactivated' });
    }
    throw new AcmeError('the authority keeps reusing authorizations, but each order needs a validation of its own');
  }

  async #authorize(authorizations: Authorizations, publish: PublishChallenges): Promise<void> {
    const pending: { readonly authorization: string; readonly url: string; readonly token: string }[] = [];
    for (const [authorization, { challenges = [], identifier }] of authorizations) {
      const challenge = challenges.find(({ token, type }) => type === 'http-01' && /^[\w-]{1,253}$/.test(token));
      if (challenge === undefined)
        throw new AcmeError(`the authority offers no HTTP-01 challenge for ${identifier?.value}`);
      pending.push({ ...challenge, authorization });
    }
    if (pending.length === 0) return;
    const thumbprint = await jose().calculateJwkThumbprint(this.#publicKey);
    await publish(new Map(pending.map(({ token }) => [token, `${token}.${thumbprint}`])));
    for (const { url } of pending) await this.#post(url, {});
    for (const { authorization } of pending) await this.#awaitStatus(authorization, 'valid');
  }

  async #awaitStatus(url: string | undefined, wanted: string): Promise<AcmeObject> {
    const { signal, world } = this.#options;
    for (let pauseMs = pollMs.first; ; pauseMs *= 2) {
      const reply = await this.#post(url);
      const { challenges = [], error, identifier, status } = reply.body;
      if (status === wanted) return reply.body;
      if (status !== 'pending' && status !== 'processing') {
        const { detail = `its status is ${status}` } = error ?? challenges.find((each) => each.error)?.error ?? {};
        throw new AcmeError(`${identifier ? `the validation of ${identifier.value}` : 'the order'} failed: ${detail}`);
      }
      await world.timers.sleep(Math.min(Math.max(pauseMs, this.#retryAfterMs(reply)), pollMs.longest), signal);
    }
  }

  /** Without a payload, the request only reads the object. */
  async #post(url: string | undefined, payload?: object): Promise<Reply> {
    if (url === undefined) throw new AcmeError("a URL is missing in the authority's response");
    const identity = this.#accountUrl === undefined ? { jwk: this.#publicKey } : { kid: this.#accountUrl };
    for (let attempt = 1; ; attempt += 1) {
      if (this.#nonce === undefined) this.#accepted(await this.#send('HEAD', this.#directory.newNonce ?? url));
      const signed = await new (jose().FlattenedSign)(Buffer.from(payload === undefined ? '' : JSON.stringify(payload)))
        .setProtectedHeader({ alg: 'ES256', nonce: this.#nonce, url, ...identity })
        .sign(createPrivateKey(this.#options.accountKey));
      const reply = await this.#send('POST', url, JSON.stringify(signed));
      if (reply.body.type !== 'urn:ietf:params:acme:error:badNonce' || attempt === nonceAttemptsMax)
        return this.#accepted(reply);
    }
  }

  #accepted(reply: Reply): Reply {
    if (reply.status < 300) return reply;
    const { detail = reply.text.slice(0, 200) } = reply.body;
    throw new AcmeError(`the authority responded with status ${reply.status}: ${detail}`, this.#retryAfterMs(reply));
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
