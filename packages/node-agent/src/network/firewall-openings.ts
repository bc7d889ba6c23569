import { publicDnsPort } from '@berth/api/ingress';
import { RetryLoop, type WorkOptions } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';
import { setFirewalldOpenings } from './firewalld.ts';
import { allowOpenings, type NodeOpenings, withdrawOpenings } from './forward-rules.ts';
import { nodeTag } from './interface-names.ts';

/** An attempt calls firewalld many times, and each call can take seconds. */
export const firewallTimes = { overdueMs: 60_000, retryMsMax: 30_000 } as const;

export function publicDnsOpenings(scope: NodeScope): NodeOpenings {
  return { comment: `berth-dns-${nodeTag(scope)}`, udpPorts: [], publicPort: publicDnsPort };
}

export async function closeOpenings(commands: HostCommands, openings: NodeOpenings): Promise<void> {
  await withdrawOpenings(commands, openings);
  await setFirewalldOpenings(commands, openings, 'remove');
}

/** Keeps ports open in iptables and firewalld. Callers do not wait, because firewalld takes seconds. */
export class FirewallOpenings implements AsyncDisposable {
  readonly #loop: RetryLoop;
  #wanted: 'open' | 'closed' = 'closed';

  constructor(commands: HostCommands, openings: NodeOpenings, options: WorkOptions) {
    const apply = async (): Promise<void> => {
      if (this.#wanted === 'closed') return await closeOpenings(commands, openings);
      await allowOpenings(commands, openings);
      await setFirewalldOpenings(commands, openings, 'add');
    };
    this.#loop = new RetryLoop('firewall', apply, { ...options, ...firewallTimes });
  }

  /** Finishes the requested change, and leaves the firewall in that state. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#loop.running;
    await this.#loop[Symbol.asyncDispose]();
  }

  set(wanted: 'open' | 'closed'): void {
    if (this.#wanted === wanted) return;
    this.#wanted = wanted;
    this.#loop.request();
  }

  /** Call when a firewall may have been reloaded. */
  restore(): void {
    if (this.#wanted === 'open') this.#loop.request();
  }
}
