import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { realWorld } from '@berth/world';
import type { AcmeClientOptions } from '../../src/acme/acme-client.ts';
import { createCaCertificate, generateKeyPair, issueCertificate, readPodRequest } from '../../src/pki/x509.ts';

/** `drop` closes the connection after the request has had its effect. */
export type Disturbance = 'drop' | { readonly status: number; readonly retryAfter?: number; readonly body?: object };
type Payload = Readonly<Record<string, unknown>>;

const at = (path: string): string => `https://acme.test/${path}`;

/** An ACME authority for `web.test`, with the behaviour that Pebble lacks. It validates the host in advance. */
export class MockAuthority implements AsyncDisposable {
  readonly directory: string = at('directory');
  /** By path, for the next requests. */
  readonly disturbances: Record<string, (Disturbance | undefined)[]> = {};
  readonly orders: Payload[] = [];
  readonly issued: string[] = [];
  /** The identifiers of the certificates that are to be renewed at once. */
  readonly revoked: Set<string> = new Set();
  challenges: readonly object[] = [];
  contact: unknown = ['mailto:old@example.test'];
  readonly outbound: AcmeClientOptions['outbound'] = {
    connectToUrl: async () => connect((this.#server.address() as AddressInfo).port, '127.0.0.1') as never,
  };
  #status = 'ready';
  readonly #server = createServer(async (request, response) => {
    const [, path = '', id = ''] = request.url?.split('/') ?? [];
    const { payload = '' } = JSON.parse((await text(request)) || '{}');
    const disturbance = this.disturbances[path]?.shift();
    if (typeof disturbance === 'object')
      return void response
        .writeHead(disturbance.status, {
          'retry-after': String(disturbance.retryAfter ?? 0),
          ...(disturbance.body && { 'content-type': 'application/json', location: at('order') }),
        })
        .end(JSON.stringify(disturbance.body) ?? 'busy');
    const body = await this.#answer(path, id, JSON.parse(Buffer.from(payload, 'base64url').toString() || '{}'));
    if (disturbance === 'drop') return void response.destroy();
    const type = typeof body === 'object' ? 'application/json' : 'text/plain';
    const location = at(path.replace('new-', ''));
    response.writeHead(body === undefined ? 403 : 200, { 'replay-nonce': 'n', 'content-type': type, location });
    response.end(typeof body === 'object' ? JSON.stringify(body) : body);
  });

  static async open(): Promise<MockAuthority> {
    const authority = new MockAuthority();
    await once(authority.#server.listen(0, '127.0.0.1'), 'listening');
    return authority;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server[Symbol.asyncDispose]();
  }

  async #answer(path: string, id: string, payload: Payload): Promise<object | string | undefined> {
    if (path === 'directory')
      return {
        newNonce: at('nonce'),
        newAccount: at('new-account'),
        newOrder: at('new-order'),
        renewalInfo: at('renewal'),
      };
    if (path === 'account') this.contact = payload['contact'];
    if (path.endsWith('account')) return { contact: this.contact };
    if (path === 'authorization')
      return payload['status'] ? undefined : { status: 'valid', challenges: this.challenges };
    if (path === 'certificate') return this.issued.at(-1);
    const year = this.revoked.has(id) ? 2000 : 2200;
    if (path === 'renewal')
      return { suggestedWindow: { start: `${year}-01-01T00:00:00Z`, end: `${year}-01-02T00:00:00Z` } };
    if (path === 'new-order') {
      this.orders.push(payload);
      this.#status = 'ready';
    }
    if (path === 'finalize' && this.#status !== 'ready') return undefined;
    if (path === 'finalize') await this.#issue(Buffer.from(String(payload['csr']), 'base64url'));
    return {
      status: this.#status,
      authorizations: [at('authorization')],
      finalize: at('finalize'),
      certificate: at('certificate'),
    };
  }

  async #issue(request: Buffer): Promise<void> {
    const keys = await generateKeyPair();
    const profile = { commonName: 'ca', lifetimeMs: 90 * 86_400_000 };
    const issuer = { ...keys, certificate: await createCaCertificate(realWorld, keys, profile) };
    const key = (await readPodRequest(request)).export({ type: 'spki', format: 'pem' }).toString();
    const own = {
      ...profile,
      commonName: 'web',
      organizations: [],
      usages: ['serverAuth' as const],
      alternativeNames: ['web.test'],
    };
    this.issued.push(await issueCertificate(realWorld, issuer, key, own));
    this.#status = 'valid';
  }
}
