import {
  type Cidr,
  cidrContains,
  cidrSize,
  type FieldErrorList,
  formatCidr,
  formatIpv4,
  internalError,
  parseCidr,
} from '@berth/api';
import type { Clock } from '@berth/world';
import type { AdditionalOperations } from '../transaction/additional-operations.ts';
import { AllocationPool } from '../transaction/allocation-pool.ts';

/** Every node gets a /24 for its pods. */
const prefixLength = 24;
const blockSize = 2 ** (32 - prefixLength);

/** How long a block stays reserved for a write. A slower write may find its block taken, and is then retried. */
const offerMs = 2_000;

export const blocks: AllocationPool = new AllocationPool('pod-cidrs');

/** Allocates the pod CIDRs of nodes from the cluster's pod network. */
export class PodCidrAllocation {
  readonly #network: Cidr;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Blocks reserved for writes that may still be pending, with the time of reservation; oldest first. */
  readonly #offered = new Map<string, number>();

  constructor(network: string, clock: Pick<Clock, 'monotonicMs'>) {
    this.#network = parseCidr(network);
    this.#clock = clock;
  }

  /**
   * Allocates the lowest free block, which gives small clusters recognizable addresses. Nodes that register at the same
   * time get different blocks; otherwise all but one of their writes would have to be retried.
   */
  async allocateAny(additionalOps: AdditionalOperations): Promise<string> {
    const taken = await blocks.taken(additionalOps.reader);
    this.#forgetOldOffers();
    const address =
      this.#lowest((each) => !taken.has(each) && !this.#offered.has(each)) ?? this.#lowest((each) => !taken.has(each));
    if (address === undefined) throw internalError(`no pod address block is left in ${formatCidr(this.#network)}`);
    this.#offered.delete(address);
    this.#offered.set(address, this.#clock.monotonicMs());
    additionalOps.take(blocks, address);
    return `${address}/${prefixLength}`;
  }

  /** A block outside the pod network is managed externally and accepted unchecked. */
  async allocateRequested(additionalOps: AdditionalOperations, cidr: string, errors: FieldErrorList): Promise<void> {
    const address = this.#address(cidr);
    if (address === undefined) return;
    if (await blocks.isTaken(additionalOps.reader, address))
      errors.invalid('spec.podCIDR', cidr, 'is already allocated');
    else additionalOps.take(blocks, address);
  }

  free(additionalOps: AdditionalOperations, cidr: string): void {
    const address = this.#address(cidr);
    if (address === undefined) return;
    this.#offered.delete(address);
    additionalOps.free(blocks, address);
  }

  #lowest(isWanted: (address: string) => boolean): string | undefined {
    for (let offset = 0; offset < cidrSize(this.#network); offset += blockSize) {
      const address = formatIpv4(this.#network.base + offset);
      if (isWanted(address)) return address;
    }
    return undefined;
  }

  #forgetOldOffers(): void {
    const sinceMs = this.#clock.monotonicMs() - offerMs;
    for (const [address, atMs] of this.#offered) {
      if (atMs > sinceMs) return;
      this.#offered.delete(address);
    }
  }

  /** The first address of a block of this pool; undefined for any other string. */
  #address(cidr: string): string | undefined {
    let block: Cidr;
    try {
      block = parseCidr(cidr);
    } catch {
      return undefined;
    }
    const ours =
      cidrSize(block) === blockSize && cidrSize(this.#network) >= blockSize && cidrContains(this.#network, block.base);
    return ours ? formatIpv4(block.base) : undefined;
  }
}
