import {
  type Cidr,
  cidrSize,
  type FieldErrorList,
  formatCidr,
  formatIpv4,
  internalError,
  isIpv4,
  parseCidr,
  parseIpv4,
} from '@berth/api';
import type { AdditionalOperations } from '../transaction/additional-operations.ts';
import { AllocationPool, type Candidates } from '../transaction/allocation-pool.ts';

export const addresses: AllocationPool = new AllocationPool('cluster-ips');

/** Allocates the cluster IPs of Services. */
export class ClusterIpAllocation {
  readonly #range: Cidr;
  readonly #candidates: Candidates;

  constructor(range: string) {
    this.#range = parseCidr(range);
    this.#candidates = candidatesOf(this.#range);
  }

  async allocateAny(additionalOps: AdditionalOperations): Promise<string> {
    const address = await addresses.draw(additionalOps.reader, this.#candidates, additionalOps.integer, new Set());
    if (address === undefined)
      throw internalError(`failed to allocate a cluster IP: range ${formatCidr(this.#range)} is full`);
    additionalOps.take(addresses, address);
    return address;
  }

  async allocateRequested(additionalOps: AdditionalOperations, address: string, errors: FieldErrorList): Promise<void> {
    const reject = (why: string): void =>
      errors.invalid('spec.clusterIPs', [address], `failed to allocate IP ${address}: ${why}`);
    if (!isUsable(this.#range, address))
      reject(
        `the provided IP (${address}) is not in the valid range. The range of valid IPs is ${formatCidr(this.#range)}`,
      );
    else if (await addresses.isTaken(additionalOps.reader, address)) reject('provided IP is already allocated');
    else additionalOps.take(addresses, address);
  }

  free(additionalOps: AdditionalOperations, address: string): void {
    additionalOps.free(addresses, address);
  }
}

/** Whether the address is in the range, and is neither its first nor its last. */
function isUsable(range: Cidr, address: string): boolean {
  if (!isIpv4(address)) return false;
  const offset = parseIpv4(address) - range.base;
  return offset > 0 && offset < cidrSize(range) - 1;
}

/**
 * As in Kubernetes, dynamic allocation prefers the upper part of the range, which keeps the lower addresses free for
 * static requests until nothing else is left. The first and last address of the range are never used.
 */
function candidatesOf(range: Cidr): Candidates {
  const usable = cidrSize(range) - 2;
  const reserved = Math.min(Math.max(16, Math.floor(cidrSize(range) / 16)), 256, Math.floor(usable / 2));
  return {
    count: usable,
    preferred: usable - reserved,
    at: (index) => formatIpv4(range.base + 1 + ((index + reserved) % usable)),
  };
}
