import { spawn } from 'node:child_process';
import { Agent, type IncomingMessage, request } from 'node:http';
import { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';

interface EngineRequest {
  readonly method?: string;
  readonly body?: object;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
}

export class EngineRefusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** The API of the engine that the `docker` command uses, whatever its context is. */
export class EngineApi extends Agent implements Disposable {
  constructor() {
    super({ keepAlive: true });
  }

  override createConnection(): Duplex {
    const child = spawn('docker', ['system', 'dial-stdio'], { stdio: ['pipe', 'pipe', 'ignore'] });
    // @ts-expect-error Node accepts a pair of its own streams, but its declarations list only web streams.
    const socket = Duplex.from({ readable: child.stdout, writable: child.stdin });
    child.on('error', (error) => socket.destroy(error));
    const ignored = (): Duplex => socket;
    Object.assign(socket, { setKeepAlive: ignored, setTimeout: ignored, ref: ignored, unref: ignored });
    return socket.on('error', () => undefined).once('close', () => child.kill());
  }

  /** Rejects unless the status is a success. */
  async open(path: string, { body, headers, method = 'GET', signal }: EngineRequest = {}): Promise<IncomingMessage> {
    const all = { host: 'docker', 'content-type': 'application/json', ...headers };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ agent: this, method, path, headers: all, ...(signal && { signal }) }, resolve)
        .on('error', reject)
        .end(body && JSON.stringify(body));
    });
    const { statusCode = 0 } = response;
    if (statusCode >= 300) throw new EngineRefusal(statusCode, `${method} ${path}: ${await text(response)}`);
    return response;
  }

  async json<T>(path: string, options?: EngineRequest): Promise<T> {
    return JSON.parse((await text(await this.open(path, options))) || '{}') as T;
  }

  [Symbol.dispose](): void {
    this.destroy();
  }
}
