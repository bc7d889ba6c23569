import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer, json } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';

/** A socket in front of the real engine that lets it report other facts, and pretends that it supports CDI. */
export class EngineRelay implements AsyncDisposable {
  readonly #directory = mkdtempSync(join(tmpdir(), 'berth-relay-'));
  readonly #server = createServer((asked, answer) => void this.#relay(asked, answer).catch(() => answer.destroy()));
  readonly socketPath: string = join(this.#directory, 'socket');
  /** The device requests of the newest container of each pod, which the real engine does not get. */
  readonly deviceRequests: Map<string, unknown> = new Map();
  onRequest: ((path: string) => void) | undefined;
  #info: object = {};

  /** `info` replaces fields of the engine's `/info`. */
  static async open(info: object = {}): Promise<EngineRelay> {
    const relay = new EngineRelay();
    relay.#info = info;
    await once(relay.#server.listen(relay.socketPath), 'listening');
    return relay;
  }

  /** Closes all connections, as an engine does that restarts with live restore. */
  restartWith(info: object): void {
    this.#info = info;
    this.#server.closeAllConnections();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await this.#server[Symbol.asyncDispose]();
    rmSync(this.#directory, { recursive: true });
  }

  async #relay(asked: IncomingMessage, answer: ServerResponse): Promise<void> {
    const { method, url: path = '' } = asked;
    this.onRequest?.(path);
    const given = await buffer(asked);
    const body = path.includes('/containers/create') ? this.#withoutDevices(given) : given;
    const headers = { 'content-type': asked.headers['content-type'] ?? 'application/json' };
    const forwarded = request({ socketPath: '/var/run/docker.sock', method, path, headers, agent: false }).end(body);
    const [response] = (await once(forwarded, 'response')) as [IncomingMessage];
    answer.writeHead(response.statusCode ?? 500, { 'content-type': 'application/json' }).flushHeaders();
    if (path.endsWith('/info')) answer.end(JSON.stringify({ ...((await json(response)) as object), ...this.#info }));
    else await pipeline(response, answer);
  }

  #withoutDevices(body: Buffer): string {
    const { HostConfig, ...container } = JSON.parse(body.toString());
    const { DeviceRequests, ...rest } = HostConfig;
    if (DeviceRequests !== undefined) this.deviceRequests.set(container.Labels['berth.dev/pod'], DeviceRequests);
    return JSON.stringify({ ...container, HostConfig: rest });
  }
}
