import type { Clock } from '@berth/world';
import { type Client, connectivityState } from '@grpc/grpc-js';
import { connectingMsMax } from './rpc-network.ts';

/** Finds the long-lived clients that must be replaced. Such clients need `grpc.use_local_subchannel_pool`. */
export class ConnectionAttempts {
  readonly #clock: Clock;
  /** For each client that had no connection at its last use, when that was first seen. */
  readonly #connectingSinceMs = new WeakMap<Client, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the client has had no connection for `connectingMsMax`. Call it at each use of the client. */
  hasStalled(client: Client): boolean {
    const state = client.getChannel().getConnectivityState(false);
    if (state === connectivityState.READY || state === connectivityState.IDLE) {
      this.#connectingSinceMs.delete(client);
      return false;
    }
    const nowMs = this.#clock.monotonicMs();
    const sinceMs = this.#connectingSinceMs.get(client) ?? nowMs;
    this.#connectingSinceMs.set(client, sinceMs);
    return nowMs - sinceMs >= connectingMsMax;
  }
}
