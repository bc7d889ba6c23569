import { type FieldErrorList, internalError } from '@berth/api';
import type { AdditionalOperations } from '../transaction/additional-operations.ts';
import { AllocationPool, type Candidates } from '../transaction/allocation-pool.ts';

/** Both bounds are inclusive. */
export interface PortRange {
  readonly first: number;
  readonly last: number;
}

export const defaultNodePorts: PortRange = { first: 30_000, last: 32_767 };

export const ports: AllocationPool = new AllocationPool('node-ports');

/** Allocates the node ports of Services. A port is allocated for all protocols at once. */
export class NodePortAllocation {
  readonly #range: PortRange;
  readonly #candidates: Candidates;
  readonly #portsInUse: (() => ReadonlySet<number>) | undefined;

  constructor(range: PortRange, portsInUse?: () => ReadonlySet<number>) {
    this.#portsInUse = portsInUse;
    this.#range = range;
    this.#candidates = candidatesOf(range);
  }

  /** The ports that `allocateAny` must not choose for a Service that already uses these. */
  excluded(used: ReadonlySet<number>): Set<string> {
    return new Set([...used, ...(this.#portsInUse?.() ?? [])].map(String));
  }

  /** Adds the port to `excluded`. */
  async allocateAny(additionalOps: AdditionalOperations, excluded: Set<string>): Promise<number> {
    const port = await ports.draw(additionalOps.reader, this.#candidates, additionalOps.integer, excluded);
    if (port === undefined) throw internalError('failed to allocate a nodePort: range is full');
    additionalOps.take(ports, port);
    excluded.add(port);
    return Number(port);
  }

  /** `field` is the port's path in the Service, e.g. `spec.ports[0].nodePort`. */
  async allocateRequested(
    additionalOps: AdditionalOperations,
    port: number,
    field: string,
    errors: FieldErrorList,
  ): Promise<void> {
    const { first, last } = this.#range;
    if (port < first || port > last)
      errors.invalid(
        field,
        port,
        `provided port is not in the valid range. The range of valid ports is ${first}-${last}`,
      );
    else if (await ports.isTaken(additionalOps.reader, String(port)))
      errors.invalid(field, port, 'provided port is already allocated');
    else additionalOps.take(ports, String(port));
  }

  free(additionalOps: AdditionalOperations, port: number): void {
    additionalOps.free(ports, String(port));
  }
}

/** Dynamic allocation keeps the first ports for static requests, as long as other ports are free. */
function candidatesOf({ first, last }: PortRange): Candidates {
  const count = last - first + 1;
  const reserved = Math.min(Math.max(16, Math.floor(count / 32)), 128, Math.floor(count / 2));
  return { count, preferred: count - reserved, at: (index) => String(first + ((index + reserved) % count)) };
}
