import { connect } from 'node:net';
import type { PublicZone } from '@berth/api/ingress';
import type { World } from '@berth/world';

export const checkIntervalMs = 2_000;
/** Long enough for one repeated SYN. */
const checkTimeoutMs = 1_800;
/**
 * The kernel also accepts connections for a frozen proxy, so a check needs a reaction. This is neither HTTP, TLS nor
 * the PROXY protocol, so every frontend responds or closes the connection at once, and no pod receives it.
 */
const checkText = 'berth-public-dns-check\r\n\r\n';

interface Success {
  readonly port: number;
  /** The check after it has failed. */
  readonly isDoubtful: boolean;
}

/** Connects to the proxies as clients do. A proxy is alive from its first success until two checks in a row fail. */
export class ProxyChecks {
  /** By node: the address at which a proxy that is not alive was checked. */
  failing: ReadonlyMap<string, string> = new Map();
  readonly #world: Pick<World, 'timers'>;
  #live: ReadonlyMap<string, Success> = new Map();

  constructor(world: Pick<World, 'timers'>) {
    this.#world = world;
  }

  /** Node names. */
  get live(): ReadonlySet<string> {
    return new Set(this.#live.keys());
  }

  /** A node behind NAT may not reach `ownAddresses`, so the proxies behind them are checked at their private ones. */
  async run({ ports, proxies }: PublicZone, ownAddresses: readonly string[]): Promise<void> {
    const live = new Map<string, Success>();
    const failing = new Map<string, string>();
    await Promise.all(
      proxies.map(async ({ internal, ipv4, node }) => {
        const [host, last] = [ownAddresses.includes(ipv4) ? internal : ipv4, this.#live.get(node)];
        const tried = last?.isDoubtful === false && ports.includes(last.port) ? [last.port] : ports;
        const port = await Promise.any(tried.map((each) => this.#connect(host, each))).catch(() => undefined);
        if (port !== undefined) live.set(node, { port, isDoubtful: false });
        else if (last?.isDoubtful === false) live.set(node, { ...last, isDoubtful: true });
        else failing.set(node, host);
      }),
    );
    this.#live = live;
    this.failing = failing;
  }

  async #connect(host: string, port: number): Promise<number> {
    const { promise, reject, resolve } = Promise.withResolvers<number>();
    const socket = connect({ host, port }, () => {
      for (const reaction of ['data', 'end', 'error']) socket.prependListener(reaction, () => resolve(port));
      socket.resume().write(checkText);
    }).on('error', reject);
    using _deadline = this.#world.timers.after(checkTimeoutMs, () => reject(new Error('timeout')));
    return await promise.finally(() => socket.destroy());
  }
}
