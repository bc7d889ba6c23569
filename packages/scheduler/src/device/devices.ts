import type { DeviceDemand } from '../pod/device-demand.ts';
import type { PodId } from '../pod/pod-table.ts';
import { DeviceTable } from './device-table.ts';

/** Resources that consist of numbered devices and can be requested in fractions. */
export const standardDeviceResources: readonly string[] = ['berth.dev/gpu', 'nvidia.com/gpu', 'amd.com/gpu'];

const nothing: ReadonlyMap<string, number> = new Map();

/** All kinds of devices. */
export class Devices {
  readonly resources: readonly string[];
  readonly #tables: ReadonlyMap<string, DeviceTable>;

  constructor(resources: readonly string[]) {
    this.resources = resources;
    this.#tables = new Map(resources.map((resource) => [resource, new DeviceTable(resource)]));
  }

  table(resource: string): DeviceTable {
    const table = this.#tables.get(resource);
    if (table === undefined)
      throw new RangeError(`${resource} is not one of the device resources ${this.resources.join()}`);
    return table;
  }

  /** `allocatable` returns the node's allocatable amount of a resource. */
  setNode(slot: number, allocatable: (resource: string) => number, capacity: number): void {
    for (const table of this.#tables.values()) {
      const count = allocatable(table.resource);
      if (count > 0 || slot < table.counts.length) table.setCount(slot, count, capacity);
    }
  }

  /** Assigns a pod its devices on a node: those in `given`, or else those that the table chooses. */
  assign(pod: PodId, slot: number, demands: readonly DeviceDemand[], given: ReadonlyMap<string, number>): void {
    for (const demand of demands) {
      const table = this.table(demand.resource);
      table.assign(pod, given.get(demand.resource) ?? table.choose(slot, demand));
    }
  }

  take(pod: PodId, slot: number, demands: readonly DeviceDemand[], sign: 1 | -1): void {
    for (const { resource, units } of demands) this.table(resource).take(pod, slot, units, sign);
  }

  /** The value of the annotation for a placed pod. */
  describe(pod: PodId, demands: readonly DeviceDemand[]): string {
    const entries = demands.map(({ resource }) => [resource, numbersIn(this.table(resource).assignedTo(pod))]);
    return JSON.stringify(Object.fromEntries(entries));
  }

  /** Parses the annotation. Missing or invalid entries are ignored. */
  parse(annotation: string | undefined): ReadonlyMap<string, number> {
    if (annotation === undefined) return nothing;
    const given = new Map<string, number>();
    const value = parsed(annotation);
    if (typeof value !== 'object' || value === null) return given;
    for (const [resource, numbers] of Object.entries(value))
      if (this.#tables.has(resource) && Array.isArray(numbers) && numbers.every(isDeviceNumber))
        given.set(
          resource,
          numbers.reduce((set: number, device: number) => set | (1 << device), 0),
        );
    return given;
  }
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function isDeviceNumber(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value < 31;
}

/** The device numbers in a bit mask. */
export function numbersIn(set: number): readonly number[] {
  const numbers: number[] = [];
  for (let device = 0; set >>> device > 0; device += 1) if ((set & (1 << device)) !== 0) numbers.push(device);
  return numbers;
}
