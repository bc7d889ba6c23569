import { existsSync } from 'node:fs';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { ipNumberText } from '@berth/api';
import { writeFileAtomically } from '@berth/world';
import { readKernelFile } from '../host/kernel-files.ts';

const settings = '/proc/sys/net/ipv6/conf';

export interface Ipv6Problem {
  readonly kind: 'disabled' | 'missing';
  readonly detail: string;
  readonly remedy: string;
}

/** Why clients cannot reach this machine at the canonical address; undefined if an interface has it. */
export async function ipv6Problem(address: string): Promise<Ipv6Problem | undefined> {
  const listed = (await readKernelFile('/proc/self/net/if_inet6').catch(() => '')).match(/^[0-9a-f]{32}/gm) ?? [];
  if (listed.some((hex) => ipNumberText({ bits: 128, value: BigInt(`0x${hex}`) }) === address)) return undefined;
  const start = `--node-ip has the address ${address}, but`;
  if (listed.length > 0)
    return {
      kind: 'missing',
      detail: `${start} no interface of this machine has it`,
      remedy: 'use an address that "ip -6 address" lists',
    };
  return {
    kind: 'disabled',
    detail: `${start} IPv6 is disabled on this machine`,
    remedy: 'enable IPv6 (net.ipv6.conf.all.disable_ipv6, kernel option ipv6.disable), or give only the IPv4 address',
  };
}

/** Rejects if IPv6 is disabled. A missing address is tolerated, because autoconfiguration may finish after the boot. */
export async function requireIpv6(address: string): Promise<void> {
  const problem = await ipv6Problem(address);
  if (problem?.kind === 'disabled') throw new Error(`${problem.detail}: ${problem.remedy}`);
}

/** The kernel's switch for IPv6 forwarding, which applies to all interfaces. */
export class Ipv6Forwarding {
  /** Exists if the agent has enabled forwarding. Like the setting, it must not survive a reboot. */
  readonly #marker: string;

  constructor(runtimeDir: string) {
    this.#marker = `${runtimeDir}/ipv6-forwarding`;
  }

  /** Who needs forwarding. A program that enables it after the agent also changes the default for new interfaces. */
  async owner(): Promise<'none' | 'agent' | 'host'> {
    if ((await read('all', 'forwarding')) === '0') return 'none';
    const state = await readFile(this.#marker, 'utf8').catch(() => undefined);
    const isOwn = state === 'enabling' || (state === 'enabled' && (await read('default', 'forwarding')) === '0');
    return isOwn ? 'agent' : 'host';
  }

  /**
   * The switch deletes the routes from router advertisements, except on interfaces with `accept_ra=2`. It also makes
   * each interface act as a router in neighbor discovery. Forwarding does not depend on that, so it is undone.
   */
  async enable(): Promise<void> {
    const hosts: string[] = [];
    for (const device of await readdir(settings))
      if (device === 'default' || (device !== 'all' && (await read(device, 'forwarding')) === '0')) hosts.push(device);
    const autoconfigured: string[] = [];
    for (const device of hosts) if ((await read(device, 'accept_ra')) === '1') autoconfigured.push(device);
    await writeFileAtomically(this.#marker, 'enabling', { durable: false });
    await write(autoconfigured, 'accept_ra', '2');
    await write(['all'], 'forwarding', '1');
    await write(hosts, 'forwarding', '0');
    await write(autoconfigured, 'accept_ra', '1');
    await writeFileAtomically(this.#marker, 'enabled', { durable: false });
  }

  /** Disables forwarding, unless the host needs it. */
  async release(): Promise<void> {
    if (!existsSync(this.#marker)) return;
    if ((await this.owner()) === 'agent') await write(['all'], 'forwarding', '0');
    await rm(this.#marker, { force: true });
  }
}

async function read(device: string, name: string): Promise<string | undefined> {
  return (await readFile(`${settings}/${device}/${name}`, 'utf8').catch(ignoreMissing))?.trim();
}

async function write(devices: readonly string[], name: string, value: string): Promise<void> {
  for (const device of devices) await writeFile(`${settings}/${device}/${name}`, value).catch(ignoreMissing);
}

/** The interfaces of pods come and go. */
function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}
