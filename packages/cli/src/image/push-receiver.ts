// The part of the registry protocol that `docker push` needs. Nothing can be read from it.
import { createHash, randomBytes, randomUUID, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { type LayerFile, storeLayer } from './layer-files.ts';

/** What the receiver does with one push. */
export interface PushHandler {
  /** Whether the engine has to upload the blob with this digest. */
  wants(digest: string): boolean;
  onManifest(manifest: Buffer): void;
  /** The handler owns the file. */
  onBlob(file: LayerFile): void;
  /** A blob could not be stored. */
  onError(error: Error): void;
}

type Reply = readonly [code: number, headers?: Readonly<Record<string, string | number>>];

const user = 'berth';
const digestOf = (bytes: Buffer | string): Buffer => createHash('sha256').update(bytes).digest();

/** Listens on loopback. Its password never appears in an argument, a variable or a file, so other users cannot learn it. */
export class PushReceiver implements Disposable {
  /** Whether a request has had the password. */
  isReached = false;
  readonly #server: Server = createServer({ requestTimeout: 0 }, (request, response) => this.#serve(request, response));
  readonly #password = randomBytes(24).toString('hex');
  /** The sizes of this push's uploads, by their digests and by their paths. */
  readonly #sizes = new Map<string, number>();
  #handler: PushHandler | undefined;

  static async open(): Promise<PushReceiver> {
    const receiver = new PushReceiver();
    await once(receiver.#server.listen(0, '127.0.0.1').unref(), 'listening');
    return receiver;
  }

  /** In the form of the engine's API. */
  get login(): Readonly<Record<'username' | 'password' | 'serveraddress', string>> {
    const { port } = this.#server.address() as AddressInfo;
    return { username: user, password: this.#password, serveraddress: `127.0.0.1:${port}` };
  }

  /** Accepts a push until the result is disposed, which cuts its remaining uploads. */
  accept(handler: PushHandler): Disposable {
    this.#handler = handler;
    return {
      [Symbol.dispose]: () => {
        this.#handler = undefined;
        this.#sizes.clear();
        this.#server.closeAllConnections();
      },
    };
  }

  [Symbol.dispose](): void {
    this.#server.close().closeAllConnections();
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    const handler = this.#handler;
    this.#answer(request, handler).then(
      ([code, headers]) => {
        response.writeHead(code, { 'docker-distribution-api-version': 'registry/2.0', ...headers }).end();
      },
      (error: Error) => {
        response.destroy();
        if (handler === this.#handler) handler?.onError(error);
      },
    );
  }

  async #answer(request: IncomingMessage, handler: PushHandler | undefined): Promise<Reply> {
    const expected = `Basic ${Buffer.from(`${user}:${this.#password}`).toString('base64')}`;
    if (!timingSafeEqual(digestOf(request.headers.authorization ?? ''), digestOf(expected)))
      return [401, { 'www-authenticate': 'Basic realm="berth"', connection: 'close' }];
    this.isReached = true;
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://receiver');
    if (pathname === '/v2/') return [200];
    const [, kind, name = ''] = /^\/v2\/[^/]+\/(blobs\/uploads|blobs|manifests)\/(.*)$/.exec(pathname) ?? [];
    if (handler === undefined) return [403];
    switch (`${request.method} ${kind}`) {
      case 'HEAD blobs':
        return this.#sizes.has(name) || !handler.wants(name)
          ? [200, { 'docker-content-digest': name, 'content-length': this.#sizes.get(name) ?? 0 }]
          : [404];
      case 'POST blobs/uploads':
        return [202, { location: pathname + randomUUID(), range: '0-0' }];
      case 'PATCH blobs/uploads':
        return [202, { location: pathname, range: `0-${(await this.#store(request, pathname, handler)) - 1}` }];
      case 'PUT blobs/uploads': {
        const digest = searchParams.get('digest') ?? '';
        this.#sizes.set(digest, this.#sizes.get(pathname) ?? (await this.#store(request, pathname, handler)));
        return [201, { 'docker-content-digest': digest }];
      }
      case 'PUT manifests': {
        const manifest = await buffer(request);
        handler.onManifest(manifest);
        // After a complete push, the engine would record this address as a registry that has the image.
        if (!name.startsWith('sha256:')) return [403];
        return [201, { 'docker-content-digest': `sha256:${digestOf(manifest).toString('hex')}` }];
      }
      default:
        return [404];
    }
  }

  /** The engine sends a blob in one request. */
  async #store(request: IncomingMessage, path: string, handler: PushHandler): Promise<number> {
    const file = await storeLayer(request);
    this.#sizes.set(path, file.sizeBytes);
    handler.onBlob(file);
    return file.sizeBytes;
  }
}
