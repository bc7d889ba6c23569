import { agentV1, type serverV1 } from '@berth/wire';
import { onSharedTick, type World } from '@berth/world';
import { Metadata } from '@grpc/grpc-js';
import type { ServerClients } from './server-clients.ts';

export interface UsageSharingOptions {
  readonly clients: Pick<ServerClients, 'to'>;
  readonly world: World;
  /** `host:port` of the other servers' gateways. */
  otherGateways(): readonly string[];
}

const shareEveryMs = 1_000;
const timeoutMs = 2_000;
/** These limits bound the message size. A single node's report is always below them. */
const nodesPerMessage = 32;
const bytesPerMessage = 1024 * 1024;

/** Forwards the usage reports of this server's agents to all other servers. The next report replaces a lost one. */
export class UsageSharing implements Disposable {
  readonly #options: UsageSharingOptions;
  readonly #sharing: Disposable;
  /** The latest report of each node. */
  #waiting = new Map<string, agentV1.NodeUsage>();

  constructor(options: UsageSharingOptions) {
    this.#options = options;
    this.#sharing = onSharedTick(options.world.timers, shareEveryMs, () => this.#share());
  }

  [Symbol.dispose](): void {
    this.#sharing[Symbol.dispose]();
  }

  offer(nodeName: string, usage: agentV1.NodeUsage): void {
    this.#waiting.set(nodeName, usage);
  }

  #share(): void {
    const waiting = [...this.#waiting];
    this.#waiting = new Map();
    const others = this.#options.otherGateways();
    if (others.length === 0) return;
    let nodes: serverV1.SharedUsage[] = [];
    let bytes = 0;
    const send = (): void => {
      for (const address of others) this.#send(address, { nodes });
      nodes = [];
      bytes = 0;
    };
    for (const [nodeName, report] of waiting) {
      const usage = Buffer.from(agentV1.NodeUsage.encode(report).finish());
      if (nodes.length === nodesPerMessage || (nodes.length > 0 && bytes + usage.length > bytesPerMessage)) send();
      nodes.push({ nodeName, usage });
      bytes += usage.length;
    }
    if (nodes.length > 0) send();
  }

  #send(address: string, share: serverV1.UsageShare): void {
    const { clients, world } = this.#options;
    const deadline = world.clock.wallMs() + timeoutMs;
    clients.to(address).shareUsage(share, new Metadata(), { deadline }, () => undefined);
  }
}
