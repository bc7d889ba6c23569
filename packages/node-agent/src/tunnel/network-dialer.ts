import type { ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import { ApiError } from '@berth/api';
import type { World } from '@berth/world';
import { messageOf } from '../engine/engine-error.ts';
import type { HostCommands } from '../host/host-commands.ts';

export interface DialRequest {
  readonly id: number;
  readonly port: number;
  /** Default: `localhost`. */
  readonly address?: string | undefined;
}

export interface DialResponse {
  readonly id: number;
  readonly fault?: string;
}

/** A container's network namespace, identified by its first process. */
export interface PodNetwork {
  readonly containerId: string;
  readonly pid: number;
  /** Empty in the node's network. */
  readonly podIp?: string | undefined;
}

/** An idle dialer exits after this long, because each one is a separate process. */
const idleMs = 30_000;
const requestTimeoutMs = 10_000;
const program = fileURLToPath(new URL('./dialer-program.ts', import.meta.url));

interface Dialer {
  readonly child: ChildProcess;
  readonly waiting: Map<number, PromiseWithResolvers<Socket>>;
  idle: Disposable | undefined;
}

export interface NetworkDialerOptions {
  readonly commands: Pick<HostCommands, 'startInNetwork'>;
  readonly world: World;
}

/**
 * Connects to `localhost` inside a pod's network namespace, which also reaches ports that are bound only to loopback.
 */
export class NetworkDialer implements Disposable {
  readonly #options: NetworkDialerOptions;
  readonly #dialers = new Map<string, Dialer>();
  #requestCount = 0;

  constructor(options: NetworkDialerOptions) {
    this.#options = options;
  }

  /** Rejects with an `ApiError` that contains the kernel's error. */
  async dial(network: PodNetwork, port: number, address?: string): Promise<Socket> {
    const dialer = this.#dialers.get(network.containerId) ?? this.#open(network);
    dialer.idle?.[Symbol.dispose]();
    dialer.idle = undefined;
    const response = Promise.withResolvers<Socket>();
    const id = ++this.#requestCount;
    dialer.waiting.set(id, response);
    const { timers } = this.#options.world;
    using _limit = timers.after(requestTimeoutMs, () =>
      response.reject(new Error(`no response within ${requestTimeoutMs / 1000} s`)),
    );
    const request: DialRequest = { id, port, address };
    dialer.child.send(request, (error) => {
      if (error !== null) response.reject(error);
    });
    try {
      return await response.promise;
    } catch (error) {
      throw new ApiError('ServiceUnavailable', `cannot connect to port ${port} in the pod: ${messageOf(error)}`);
    } finally {
      dialer.waiting.delete(id);
      if (dialer.waiting.size === 0 && this.#dialers.get(network.containerId) === dialer)
        dialer.idle = timers.after(idleMs, () => this.#dismiss(network.containerId));
    }
  }

  [Symbol.dispose](): void {
    for (const containerId of [...this.#dialers.keys()]) this.#dismiss(containerId);
  }

  #open({ containerId, pid }: PodNetwork): Dialer {
    const child = this.#options.commands.startInNetwork(pid, program);
    const dialer: Dialer = { child, waiting: new Map(), idle: undefined };
    const ended = (): void => {
      if (this.#dialers.get(containerId) === dialer) this.#dismiss(containerId);
      for (const { reject } of dialer.waiting.values()) reject(new Error('cannot enter its network namespace'));
    };
    child.once('error', ended);
    child.once('disconnect', ended);
    child.on('message', ({ id, fault }: DialResponse, socket?: Socket) => {
      const asked = dialer.waiting.get(id);
      if (asked !== undefined && socket !== undefined) asked.resolve(socket);
      else socket?.destroy();
      asked?.reject(new Error(fault ?? 'the connection was closed'));
    });
    this.#dialers.set(containerId, dialer);
    return dialer;
  }

  /** The dialer exits once it is disconnected. The connections that it opened stay open. */
  #dismiss(containerId: string): void {
    const dialer = this.#dialers.get(containerId);
    this.#dialers.delete(containerId);
    dialer?.idle?.[Symbol.dispose]();
    if (dialer?.child.connected === true) dialer.child.disconnect();
  }
}
