import { messageOf } from '@berth/world';
import { CommandError, type HostCommands } from '../host/host-commands.ts';
import { isOtherArping } from './address-announcer.ts';
import type { DeviceAddress } from './pool-kernel.ts';

interface Check {
  isRunning: boolean;
  /** Absent until the first probe has ended. `problem` is undefined if no other machine has the address. */
  result?: { readonly problem: string | undefined };
}

/**
 * Asks the link whether another machine has an address, with the ARP probes of RFC 5227. A node that runs from its saved
 * state needs this, because the servers may have given the address to nodes that send it no heartbeats.
 */
export class LinkCheck {
  readonly #commands: HostCommands;
  #checks = new Map<string, Check>();

  constructor(commands: HostCommands) {
    this.#commands = commands;
  }

  problems(): readonly string[] {
    return [...this.#checks.values()].flatMap(({ result }) => result?.problem ?? []);
  }

  /** Returns the addresses whose last probe had no reply, and probes all of them again. Call it every second. */
  unused<T extends DeviceAddress>(addresses: readonly T[]): readonly T[] {
    const before = this.#checks;
    this.#checks = new Map();
    return addresses.filter((place) => {
      const check = before.get(place.address) ?? { isRunning: false };
      this.#checks.set(place.address, check);
      if (!check.isRunning) void this.#probe(place, check);
      return check.result !== undefined && check.result.problem === undefined;
    });
  }

  async #probe({ address, device }: DeviceAddress, check: Check): Promise<void> {
    check.isRunning = true;
    const cause = await isAnswered(this.#commands, address, device).then(
      (isUsed) => (isUsed ? 'another machine on the link has it' : undefined),
      messageOf,
    );
    check.result = { problem: cause && `cannot hold ${address} without a server: ${cause}` };
    check.isRunning = false;
  }
}

async function isAnswered(commands: HostCommands, address: string, device: string): Promise<boolean> {
  // The two programs of this name give opposite meanings to the exit codes 0 and 1.
  const isOther = await isOtherArping(commands);
  try {
    await commands.run('arping', ['-q', '-c', '2', ...(isOther ? ['-0', '-i'] : ['-D', '-I']), device, address]);
    return isOther;
  } catch (error) {
    if (!(error instanceof CommandError) || error.exitCode !== 1 || /: arping: /.test(error.message)) throw error;
    return !isOther;
  }
}
