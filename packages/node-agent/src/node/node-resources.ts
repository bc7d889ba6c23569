import { cpuMillis, formatQuantity, wholeAmount } from '@berth/api';

export type ResourceList = Readonly<Record<string, string>>;

export interface HostSize {
  readonly cpus: number;
  readonly memoryBytes: number;
  readonly diskBytes: number;
}

/** The node's capacity, in the units that Kubernetes uses. */
export function nodeCapacity(host: HostSize, podsMax: number): ResourceList {
  return {
    cpu: String(host.cpus),
    memory: `${Math.floor(host.memoryBytes / 1024)}Ki`,
    'ephemeral-storage': `${Math.floor(host.diskBytes / 1024)}Ki`,
    pods: String(podsMax),
  };
}

const podPidsMin = 4096;

/** A quarter of the machine's process ids: enough for programs with many threads, while one pod cannot use them all up. */
export function defaultPodPidsMax(hostPidsMax: number): number {
  return Math.max(podPidsMin, Math.floor(hostPidsMax / 4));
}

/** Capacity minus reserved resources. Throws a RangeError if a reservation exceeds the capacity. */
export function nodeAllocatable(capacity: ResourceList, reserved: ResourceList): ResourceList {
  const entries = Object.entries(capacity).map(([resource, amount]): [string, string] => {
    const kept = reserved[resource];
    if (kept === undefined) return [resource, amount];
    const left = resource === 'cpu' ? cpuMillis(amount) - cpuMillis(kept) : wholeAmount(amount) - wholeAmount(kept);
    if (left < 0) throw new RangeError(`--reserve ${resource}=${kept} is more than the machine has (${amount})`);
    if (resource === 'cpu') return [resource, formatQuantity({ nanos: BigInt(left) * 1_000_000n, style: 'decimal' })];
    return [resource, amount.endsWith('Ki') ? `${Math.floor(left / 1024)}Ki` : String(left)];
  });
  return Object.fromEntries(entries);
}
