import { execFileSync } from 'node:child_process';
import { createServer } from 'node:net';

const blocksMax = 64;

/**
 * Addresses and ports that no other test process of this machine uses at the same time: clusters that share a machine's network must not
 * overlap, and tests run side by side.
 */
export interface NetworkBlock {
  /** Large enough for four nodes. */
  readonly podCidr: string;
  readonly serviceCidr: string;
  /** The subnets repeat after three nodes. A worker counts the nodes of all files that it has run. */
  nodeCidr(index: number): string;
  /** For a node on another machine. It is never the subnet of a local node. */
  readonly remoteCidr: string;
  /** `number` from 1. */
  serviceIp(number: number): string;
  /** Outside of the cluster; `number` from 0 to 3. */
  externalIp(number: number): string;
  /** For node ports and host ports; `number` from 0 to 9. */
  port(number: number): number;
}

/** Claims the first free block. It is released when the process exits. */
export async function claimNetworkBlock(): Promise<NetworkBlock> {
  for (let index = 0; index < blocksMax; index += 1)
    if ((await holdName(`\0berth-test-network-${index}`)) && !hasRoutes(block(index))) return block(index);
  throw new Error(`all ${blocksMax} blocks of addresses for tests are taken by other processes`);
}

/** A test that was killed leaves its bridge behind, whose route would receive the packets for new pods. */
function hasRoutes({ podCidr }: NetworkBlock): boolean {
  return execFileSync('ip', ['-4', 'route', 'show', 'root', podCidr], { encoding: 'utf8' }) !== '';
}

function block(index: number): NetworkBlock {
  return {
    podCidr: `10.251.${index * 4}.0/22`,
    serviceCidr: `10.252.${index}.0/24`,
    nodeCidr: (number) => `10.251.${index * 4 + (number % 3)}.0/24`,
    remoteCidr: `10.251.${index * 4 + 3}.0/24`,
    serviceIp: (number) => `10.252.${index}.${number}`,
    externalIp: (number) => `198.51.100.${index * 4 + number}`,
    port: (number) => 31_000 + index * 10 + number,
  };
}

/** Listens on an abstract socket. Returns false if another process already does. */
function holdName(name: string): Promise<boolean> {
  const holder = createServer();
  return new Promise((resolve) => {
    holder.once('error', () => resolve(false));
    holder.listen(name, () => resolve(true));
    holder.unref();
  });
}
