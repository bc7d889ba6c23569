import { lookup } from 'node:dns/promises';
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { isIP } from 'node:net';
import { TLSSocket } from 'node:tls';

export type WebResponse =
  | { readonly kind: 'unreachable' | 'failed'; readonly cause: string }
  | {
      readonly kind: 'answered';
      readonly status: number;
      readonly location: string | undefined;
      /** Why this machine does not trust the certificate. */
      readonly distrust: string | undefined;
    };

/** Requests a stack's host names as a visitor would. */
export interface WebClient {
  /** Connects to `address`, whatever the URL's host resolves to. */
  get(url: URL, address: string): Promise<WebResponse>;
  /** Empty if the name does not exist, and undefined if that is not known. */
  resolve(host: string): Promise<readonly string[] | undefined>;
}

const connectSeconds = 2;
const responseSeconds = 10;
/** RFC 2606 keeps these names out of real use. */
const reservedName = /(?:^|\.)(?:test|example|invalid|localhost|example\.(?:com|net|org))$/;

export const webClient: WebClient = {
  get: (url, address) =>
    new Promise((resolve) => {
      let isConnected = false;
      const request = (url.protocol === 'https:' ? httpsRequest : httpRequest)(url, {
        hostname: address,
        servername: isIP(url.hostname) === 0 ? url.hostname : '',
        headers: { host: url.host, 'user-agent': 'berth' },
        agent: false,
        timeout: connectSeconds * 1_000,
        // The request has no credentials, and the caller reports an untrusted certificate.
        rejectUnauthorized: false,
      });
      request.on('socket', (socket) =>
        socket.once('connect', () => {
          isConnected = true;
          socket.setTimeout(responseSeconds * 1_000);
        }),
      );
      request.on('timeout', () =>
        request.destroy(new Error(`no response within ${isConnected ? responseSeconds : connectSeconds} s`)),
      );
      request.on('error', ({ code, message }: NodeJS.ErrnoException) =>
        resolve({ kind: isConnected ? 'failed' : 'unreachable', cause: code ?? message }),
      );
      request.on('response', ({ headers: { location }, socket, statusCode: status = 0 }) => {
        const distrust =
          socket instanceof TLSSocket && !socket.authorized ? String(socket.authorizationError) : undefined;
        resolve({ kind: 'answered', status, location, distrust });
        request.destroy();
      });
      request.end();
    }),

  async resolve(host) {
    if (reservedName.test(host)) return undefined;
    try {
      return (await lookup(host, { all: true })).map(({ address }) => address);
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'ENOTFOUND' ? [] : undefined;
    }
  },
};
