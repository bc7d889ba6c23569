import { publicDnsPort } from '@berth/api';
import { messageOf } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import type { Log } from '../logging/log.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';
import { setFirewalldOpenings } from './firewalld.ts';
import { allowOpenings, type NodeOpenings, withdrawOpenings } from './forward-rules.ts';
import { nodeTag } from './interface-names.ts';

export function publicDnsOpenings(scope: NodeScope): NodeOpenings {
  return { comment: `berth-dns-${nodeTag(scope)}`, udpPorts: [], publicPort: publicDnsPort };
}

export async function closeOpenings(commands: HostCommands, openings: NodeOpenings): Promise<void> {
  await withdrawOpenings(commands, openings);
  await setFirewalldOpenings(commands, openings, 'remove');
}

/** Keeps ports open in iptables and firewalld. Callers do not wait, because firewalld takes seconds. */
export class FirewallOpenings {
  readonly #commands: HostCommands;
  readonly #openings: NodeOpenings;
  readonly #log: Log;
  #isOpen = false;
  #hasFailed = false;
  #working: Promise<void> = Promise.resolve();

  constructor(commands: HostCommands, openings: NodeOpenings, log: Log) {
    this.#commands = commands;
    this.#openings = openings;
    this.#log = log;
  }

  /** Also repeats a change that has failed. */
  set(wanted: 'open' | 'closed'): void {
    if (this.#isOpen === (wanted === 'open') && !this.#hasFailed) return;
    this.#hasFailed = false;
    this.#isOpen = wanted === 'open';
    this.#queue(() => (wanted === 'open' ? this.#open() : closeOpenings(this.#commands, this.#openings)));
  }

  /** Call when a firewall may have been reloaded. */
  restore(): void {
    if (this.#isOpen) this.#queue(() => this.#open());
  }

  idle(): Promise<void> {
    return this.#working;
  }

  async #open(): Promise<void> {
    await allowOpenings(this.#commands, this.#openings);
    await setFirewalldOpenings(this.#commands, this.#openings, 'add');
  }

  #queue(change: () => Promise<void>): void {
    this.#working = this.#working.then(change).catch((error: unknown) => {
      this.#hasFailed = true;
      this.#log.warn(
        { udpPorts: this.#openings.udpPorts, publicPort: this.#openings.publicPort, error: messageOf(error) },
        "cannot change the host's firewall",
      );
    });
  }
}
