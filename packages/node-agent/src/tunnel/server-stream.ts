import { request } from 'node:https';
import type { Duplex } from 'node:stream';
import { json } from 'node:stream/consumers';
import { ChannelSocket } from '@berth/wire';
import { StartLimiter } from '../concurrency/start-limiter.ts';
import type { NodeIdentity } from '../identity/node-identity.ts';
import { checkServerCertificate } from '../identity/server-certificate.ts';

const connectMs = 30_000;
/** The limit of concurrent connection attempts per server. Without a queue, a burst would make all of them time out. */
export const connectingMax = 8;

/** Where this node reaches the addresses that servers advertise. */
export interface StreamAddresses {
  addressOf(advertised: string): string;
  failed(address: string): void;
}

/** Opens stream connections to servers. Each server has its own queue, so an unresponsive one does not block others. */
export class ServerStreams {
  readonly #limiters = new Map<string, StartLimiter>();
  readonly #addresses: StreamAddresses | undefined;

  constructor(addresses?: StreamAddresses) {
    this.#addresses = addresses;
  }

  /** See `upgradeConnection`. */
  open(identity: () => NodeIdentity, serverAddress: string, tunnelId: string): Promise<ChannelSocket | undefined> {
    const limiters = this.#limiters.get(serverAddress) ?? new StartLimiter(connectingMax);
    this.#limiters.set(serverAddress, limiters);
    return limiters.run(async () => {
      const address = this.#addresses?.addressOf(serverAddress) ?? serverAddress;
      try {
        return await upgradeConnection(identity(), address, `/berth/v1/streams/${encodeURIComponent(tunnelId)}`);
      } catch (error) {
        this.#addresses?.failed(address);
        throw error;
      }
    });
  }
}

/**
 * Opens a dedicated connection to the server where a client is waiting (see `OpenTunnel.server_address`), so that its
 * traffic blocks neither other streams nor the session. Returns undefined if the client is no longer waiting.
 * The connection is closed after `silenceMaxMs` without traffic, unless that is 0.
 */
export function upgradeConnection(
  { caCertificate, certificate, privateKey }: NodeIdentity,
  serverAddress: string,
  path: string,
  silenceMaxMs = 0,
): Promise<ChannelSocket | undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<ChannelSocket | undefined>();
  const call = request(`https://${serverAddress}${path}`, {
    agent: false,
    headers: { connection: 'Upgrade', upgrade: 'berth-stream' },
    timeout: connectMs,
    ca: caCertificate,
    cert: certificate,
    key: privateKey,
    checkServerIdentity: (_host, peer) => checkServerCertificate(peer),
  });
  call.once('upgrade', (_answer, socket, head) => {
    socket.setTimeout(silenceMaxMs, () => socket.destroy(new Error(`${serverAddress} stopped responding`)));
    socket.setNoDelay(true);
    const stream: Duplex = socket;
    stream.allowHalfOpen = true;
    if (head.length > 0) stream.unshift(head);
    resolve(new ChannelSocket(stream));
  });
  call.once('response', (response) => {
    const failure = `${serverAddress} responded with status ${response.statusCode}`;
    void json(response)
      .then(
        (status) => `${failure}: ${(status as { readonly message?: string }).message}`,
        () => failure,
      )
      .then((message) => (response.statusCode === 404 ? resolve(undefined) : reject(new Error(message))));
  });
  call.once('timeout', () => call.destroy(new Error(`${serverAddress} did not respond within ${connectMs / 1000} s`)));
  call.on('error', reject);
  call.end();
  return promise;
}
