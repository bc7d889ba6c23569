import { type Container, type Pod, podAmounts, wholeAmount } from '@berth/api';
import { type DeviceReservation, type PodDevices, PodStepError } from '../pod-model/pod-ports.ts';
import { type Device, type DeviceInventory, deviceId } from './device-inventory.ts';

/** The annotation in which the scheduler records the devices that it chose. */
const annotation = 'berth.dev/devices';
/** The suffix of a resource name that requests a fraction of one device. */
const shareSuffix = '-milli';

/** The indexes of a pod's devices, by resource name. */
type Numbers = Readonly<Record<string, readonly number[]>>;

export interface DeviceHolder {
  /** As `DeviceReservation.devices`. */
  readonly devices: string;
  /** Undefined when the pod is not known (any more). */
  readonly pod: Pod | undefined;
}

export interface DeviceAllocatorOptions {
  readonly inventory: () => DeviceInventory;
  /** The sandboxes of other pods. */
  readonly given: (exceptUid: string) => readonly DeviceHolder[];
}

/**
 * Allocates the node's devices to pods. A sandbox label stores the allocation; a reservation covers the time before.
 */
export class DeviceAllocator implements PodDevices {
  readonly #options: DeviceAllocatorOptions;
  readonly #reserved = new Map<string, DeviceHolder>();

  constructor(options: DeviceAllocatorOptions) {
    this.#options = options;
  }

  reserve(pod: Pod): DeviceReservation {
    const { uid = '' } = pod.metadata;
    const inventory = this.#options.inventory();
    const chosen = this.#choose(pod, uid, inventory);
    const devices = Object.keys(chosen).length === 0 ? '' : allocationText(chosen, inventory);
    if (devices !== '') this.#reserved.set(uid, { devices, pod });
    return { devices, [Symbol.dispose]: () => this.#reserved.delete(uid) };
  }

  #choose(pod: Pod, uid: string, inventory: DeviceInventory): Numbers {
    const { given } = this.#options;
    const wanted = podAmounts(pod.spec, 'requests');
    const annotated = parsedNumbers(pod.metadata.annotations?.[annotation]);
    const chosen: Record<string, readonly number[]> = {};
    for (const [resource, devices] of inventory) {
      const nanos = wanted.get(resource)?.nanos ?? 0n;
      const count = Number(nanos / 1_000_000_000n) + (wanted.has(resource + shareSuffix) ? 1 : 0);
      if (count === 0) continue;
      const others = [...given(uid), ...[...this.#reserved].flatMap(([other, each]) => (other === uid ? [] : [each]))];
      const heldBy = (holders: readonly DeviceHolder[]) =>
        new Set(holders.flatMap((holder) => currentNumbers(holder.devices, inventory)[resource] ?? []));
      const taken = heldBy(others);
      const free = devices.flatMap((_, number) => (taken.has(number) ? [] : [number]));
      // The annotation is followed only where that takes nothing from another pod.
      const blocked = shares(pod, resource) ? heldBy(others.filter((other) => !shares(other.pod, resource))) : taken;
      const named = annotated[resource];
      const numbers = named === undefined || named.some((number) => blocked.has(number)) ? free.slice(0, count) : named;
      if (numbers.length < count || numbers.some((number) => devices[number] === undefined)) {
        const figures = `requested: ${count}, available: ${free.length}`;
        throw new PodStepError('FailedCreatePodSandBox', `the node has too few free ${resource} devices: ${figures}`);
      }
      chosen[resource] = numbers;
    }
    return chosen;
  }
}

/** Whether the pod requests a fraction of one device and no whole device. */
function shares(pod: Pod | undefined, resource: string): boolean {
  const wanted = pod === undefined ? undefined : podAmounts(pod.spec, 'requests');
  return wanted?.has(resource + shareSuffix) === true && (wanted.get(resource)?.nanos ?? 0n) === 0n;
}

/**
 * Selects a container's devices from those of its pod. Containers that run concurrently divide them in spec order. A
 * regular init container gets the first ones.
 */
export function containerDevices(
  pod: Pod,
  container: Container,
  devices: string,
  inventory: DeviceInventory,
): readonly Device[] {
  const { containers, initContainers = [] } = pod.spec;
  const together = [...initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always'), ...containers];
  const at = together.findIndex(({ name }) => name === container.name);
  return Object.entries(currentNumbers(devices, inventory)).flatMap(([resource, numbers]) => {
    const before = together.slice(0, Math.max(0, at)).reduce((sum, each) => sum + countOf(each, resource), 0);
    return Array.from({ length: countOf(container, resource) }, (_, index) => {
      const number = numbers[(before + index) % numbers.length] ?? 0;
      const device = inventory.get(resource)?.[number];
      if (device !== undefined) return device;
      throw new PodStepError(
        'CreateContainerError',
        `the node no longer has the ${resource} device that the pod was given`,
      );
    });
  });
}

function countOf({ resources }: Container, resource: string): number {
  const amounts = { ...resources?.limits, ...resources?.requests };
  return wholeAmount(amounts[resource] ?? '0') + (amounts[resource + shareSuffix] === undefined ? 0 : 1);
}

/** Agents of the first release read only the numbers, and skip `ids`. */
function allocationText(chosen: Numbers, inventory: DeviceInventory): string {
  const ids = Object.entries(chosen).map(([resource, numbers]) => {
    const all = (inventory.get(resource) ?? []).map(deviceId);
    return [resource, numbers.map((number) => all[number])];
  });
  return JSON.stringify({ ...chosen, ids: Object.fromEntries(ids) });
}

/** The indexes that the devices of an allocation have now; -1 for a device that is gone. */
function currentNumbers(allocation: string, inventory: DeviceInventory): Numbers {
  const recorded = Object.entries(parsedNumbers(allocation));
  if (recorded.length === 0) return {};
  const { ids } = JSON.parse(allocation) as { readonly ids?: Readonly<Record<string, readonly string[]>> };
  const current = recorded.map(([resource, numbers]) => {
    const all = (inventory.get(resource) ?? []).map(deviceId);
    // A device that is configured several times has several indexes, so the recorded one is preferred.
    return [
      resource,
      numbers.map((number, at) => {
        const id = ids?.[resource]?.[at];
        return id === undefined || all[number] === id ? number : all.indexOf(id);
      }),
    ];
  });
  return Object.fromEntries(current) as Numbers;
}

/** Ignores invalid input. */
function parsedNumbers(text: string | undefined): Numbers {
  try {
    const value: unknown = JSON.parse(text ?? '{}');
    const entries = Object.entries(value ?? {}).filter(
      ([, numbers]) => Array.isArray(numbers) && numbers.length > 0 && numbers.every((each) => Number.isInteger(each)),
    );
    return Object.fromEntries(entries) as Numbers;
  } catch {
    return {};
  }
}
