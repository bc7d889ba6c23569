import type { Duplex } from 'node:stream';
import { type agentV1, type ChannelEnd, ChannelSocket, channel } from '@berth/wire';
import type { World } from '@berth/world';
import type { StreamRequest } from '../http/stream-port.ts';
import { statusError, unreachable } from './node-errors.ts';

/** The time that an agent has to connect, counted from the request or from its last connection for another client. */
const connectMs = 10_000;

interface PendingRequest {
  readonly nodeName: string;
  /** When the request was sent, or when the agent last connected for another client. */
  lastProgressMs: number;
  connected(client: ChannelSocket): void;
}

/** Pairs clients that wait on this server with the connections that their agents open. */
export class StreamExchange {
  readonly #world: World;
  readonly #awaited = new Map<string, PendingRequest>();

  constructor(world: World) {
    this.#world = world;
  }

  /** `ask` delivers the request to the agent through any server; see `OpenStream` for the rest. */
  async open(
    nodeName: string,
    request: StreamRequest,
    signal: AbortSignal,
    ask: (message: Pick<agentV1.OpenTunnel, 'tunnelId' | 'request'>) => Promise<void>,
  ): Promise<ChannelEnd> {
    const tunnelId = Buffer.from(this.#world.random.bytes(16)).toString('hex');
    const node = await this.#connection(nodeName, tunnelId, signal, () => ask({ tunnelId, request: message(request) }));
    const leave = (): void => node.destroy();
    signal.addEventListener('abort', leave, { once: true });
    if (signal.aborted) leave();
    try {
      let first = await node.messages.next();
      // Skip the empty keep-alive messages that the agent sends while a program is starting.
      while (first.value?.bytes.length === 0) first = await node.messages.next();
      const rejection =
        first.value?.channel === channel.status ? failureOf(first.value.bytes) : unreachable(nodeName, why);
      if (rejection !== undefined) throw rejection;
      return node;
    } catch (error) {
      node.destroy();
      signal.throwIfAborted();
      throw error;
    }
  }

  /** Accepts an agent's connection. Returns false if no client is waiting for this ID from this node. */
  accept(tunnelId: string, nodeName: string, take: () => Duplex): boolean {
    const awaited = this.#awaited.get(tunnelId);
    if (awaited?.nodeName !== nodeName) return false;
    this.#awaited.delete(tunnelId);
    const nowMs = this.#world.clock.monotonicMs();
    for (const other of this.#awaited.values()) if (other.nodeName === nodeName) other.lastProgressMs = nowMs;
    awaited.connected(new ChannelSocket(take()));
    return true;
  }

  async #connection(
    nodeName: string,
    tunnelId: string,
    signal: AbortSignal,
    ask: () => Promise<void>,
  ): Promise<ChannelSocket> {
    const { promise, resolve, reject } = Promise.withResolvers<ChannelSocket>();
    const onAbort = (): void => reject(signal.reason);
    const awaited: PendingRequest = { nodeName, connected: resolve, lastProgressMs: this.#world.clock.monotonicMs() };
    using _limit = this.#onStall(awaited, () =>
      reject(unreachable(nodeName, `its agent did not connect to this server within ${connectMs / 1000} s`)),
    );
    signal.addEventListener('abort', onAbort, { once: true });
    this.#awaited.set(tunnelId, awaited);
    try {
      signal.throwIfAborted();
      ask().catch(reject);
      return await promise;
    } finally {
      this.#awaited.delete(tunnelId);
      signal.removeEventListener('abort', onAbort);
    }
  }

  /** Times out only if the agent makes no progress, because an agent with many requests may be slow. */
  #onStall(awaited: PendingRequest, giveUp: () => void): Disposable {
    const { clock, timers } = this.#world;
    const look = (): void => {
      const leftMs = awaited.lastProgressMs + connectMs - clock.monotonicMs();
      if (leftMs > 0) limit = timers.after(leftMs, look);
      else giveUp();
    };
    let limit = timers.after(connectMs, look);
    return { [Symbol.dispose]: () => limit[Symbol.dispose]() };
  }
}

const why = 'its agent closed the stream unexpectedly';

function failureOf(bytes: Buffer): ReturnType<typeof statusError> {
  return (JSON.parse(bytes.toString()) as { readonly status?: string }).status === 'Success'
    ? undefined
    : statusError(bytes);
}

function message(request: StreamRequest): agentV1.OpenTunnel['request'] {
  switch (request.kind) {
    case 'exec':
      return { $case: 'exec', value: { ...request, command: [...request.command], settings: request.settings } };
    case 'attach':
      return { $case: 'attach', value: request };
    case 'connect':
      return { $case: 'connect', value: { atPodAddress: false, ...request } };
    case 'volume':
      return { $case: 'volume', value: request };
    case 'logs':
      return { $case: 'logs', value: request };
    default:
      return request satisfies never;
  }
}
