import { access, readdir, readFile } from 'node:fs/promises';
import type { EngineInfo } from '../engine/engine.ts';

/** A device that a container can use: device files on the host, or a GPU that an engine runtime exposes by ID. */
export type Device =
  | { readonly kind: 'files'; readonly paths: readonly string[] }
  | { readonly kind: 'gpu'; readonly driver: string; readonly id: string };

/** A device that the operator configured: a resource name, e.g. `example.com/dongle`, and its device files. */
export interface NamedDevice {
  readonly resource: string;
  readonly paths: readonly string[];
}

/** The devices of a node by resource name. A device is identified by its index. */
export type DeviceInventory = ReadonlyMap<string, readonly Device[]>;

const nvidiaResource = 'nvidia.com/gpu';
const nvidiaGpus = '/proc/driver/nvidia/gpus';

export interface InventoryRequest {
  readonly named: readonly NamedDevice[];
  readonly engine: Pick<EngineInfo, 'runtimes'>;
  /** The prefix through which this process reaches host paths. */
  readonly filePrefix: string;
  /** Called when a file of a configured device does not exist. */
  readonly onMissing: (device: NamedDevice, path: string) => void;
}

/** The configured devices that exist, and the GPUs that the engine's `nvidia` runtime can expose. */
export async function deviceInventory(request: InventoryRequest): Promise<DeviceInventory> {
  const { engine, filePrefix, named, onMissing } = request;
  const inventory = new Map<string, Device[]>();
  for (const device of named) {
    const found = await Promise.all(device.paths.map((path) => exists(filePrefix + path)));
    const missing = device.paths[found.indexOf(false)];
    if (missing !== undefined) onMissing(device, missing);
    else
      inventory.set(device.resource, [
        ...(inventory.get(device.resource) ?? []),
        { kind: 'files', paths: device.paths },
      ]);
  }
  if (inventory.has(nvidiaResource) || !engine.runtimes.includes('nvidia')) return inventory;
  const gpus = await nvidiaIds(filePrefix);
  if (gpus.length > 0)
    inventory.set(
      nvidiaResource,
      gpus.map((id) => ({ kind: 'gpu', driver: 'nvidia', id })),
    );
  return inventory;
}

/** How much of each resource the node has. */
export function deviceCapacity(inventory: DeviceInventory): Readonly<Record<string, string>> {
  return Object.fromEntries([...inventory].map(([resource, devices]) => [resource, String(devices.length)]));
}

/** In PCI bus order, which is how the driver numbers them. */
async function nvidiaIds(filePrefix: string): Promise<readonly string[]> {
  const directory = filePrefix + nvidiaGpus;
  const places = (await readdir(directory).catch(() => [])).sort();
  const texts = await Promise.all(places.map((place) => readFile(`${directory}/${place}/information`, 'utf8')));
  return texts.flatMap((text) => /^GPU UUID:\s*(\S+)$/m.exec(text)?.[1] ?? []);
}

function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  );
}
