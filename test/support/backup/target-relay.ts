import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { type Duplex, pipeline } from 'node:stream';

/** A real server that stores backups in a directory, and the faults that a test can give it. */
export interface RemoteTarget extends AsyncDisposable {
  readonly url: string;
  /** The directory that `url` stands for. */
  readonly directory: string;
  /** The flags with the present credentials, without the password. */
  readonly flags: string;
  readonly relay: TargetRelay;
  /** From now on, the server accepts only a new key, which `flags` then names. */
  replaceKey(): Promise<void>;
  /** From now on, the server has another host key or certificate, which `flags` then names. */
  replaceIdentity(): Promise<void>;
}

export interface TargetRelay extends AsyncDisposable {
  readonly port: number;
  /** A connection is cut when its client has sent more than this. */
  uploadBytesMax: number;
}

/** Listens on a free port, and connects each client to the stream that `connect` returns. */
export async function startRelay(host: string, connect: () => Duplex): Promise<TargetRelay> {
  const clients = new Set<Socket>();
  const server = createServer({ noDelay: true }, (client) => {
    let bytes = 0;
    clients.add(client.once('close', () => clients.delete(client)));
    pipeline(client, connect(), client, () => undefined);
    client.on('data', ({ length }) => {
      bytes += length;
      if (bytes > relay.uploadBytesMax) client.resetAndDestroy();
    });
  });
  await once(server.listen(0, host), 'listening');
  const relay: TargetRelay = {
    port: (server.address() as AddressInfo).port,
    uploadBytesMax: Number.POSITIVE_INFINITY,
    async [Symbol.asyncDispose]() {
      for (const client of clients) client.destroy();
      await server[Symbol.asyncDispose]();
    },
  };
  return relay;
}
