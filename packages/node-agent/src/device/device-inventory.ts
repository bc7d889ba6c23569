import { access, readdir, readFile } from 'node:fs/promises';
import type { EngineInfo } from '../engine/engine.ts';

/** A device that a container can use: device files on the host, a CDI device, or a GPU that the engine exposes by ID. */
export type Device =
  | { readonly kind: 'files'; readonly paths: readonly string[] }
  | { readonly kind: 'cdi'; readonly name: string }
  | { readonly kind: 'gpu'; readonly driver: string; readonly id: string };

/** A device that the operator configured: a resource name, e.g. `example.com/dongle`, and its files or its CDI name. */
export type NamedDevice =
  | { readonly resource: string; readonly paths: readonly string[] }
  | { readonly resource: string; readonly cdiName: string };

/** The devices of a node by resource name. Their indexes change when one appears or disappears. */
export type DeviceInventory = ReadonlyMap<string, readonly Device[]>;

type DeviceEngine = Pick<EngineInfo, 'runtimes' | 'cdiDevices'>;

const nvidiaResource = 'nvidia.com/gpu';
const nvidiaGpus = '/proc/driver/nvidia/gpus';
/** Docker exposes NVIDIA GPUs if this program is on its PATH. */
const nvidiaHooks = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin'].map(
  (directory) => `${directory}/nvidia-container-runtime-hook`,
);

export interface NodeDevicesOptions {
  readonly named: readonly NamedDevice[];
  /** The prefix through which this process reaches host paths. */
  readonly filePrefix: string;
  /** Called with the path or the CDI name when a configured device is first found missing. */
  readonly onMissing: (resource: string, missing: string) => void;
}

/** The configured devices that exist, and the NVIDIA GPUs that the engine can expose. */
export class NodeDevices {
  readonly #options: NodeDevicesOptions;
  readonly #missing = new Set<NamedDevice>();
  #current: DeviceInventory = new Map();

  constructor(options: NodeDevicesOptions) {
    this.#options = options;
  }

  get current(): DeviceInventory {
    return this.#current;
  }

  async refresh(engine: DeviceEngine): Promise<void> {
    const { filePrefix, named, onMissing } = this.#options;
    // A resource without devices stays in the inventory, because servers keep the last count of one that is left out.
    const resources = [...this.#current.keys(), ...named.map(({ resource }) => resource)];
    const inventory = new Map<string, Device[]>(resources.map((resource) => [resource, []]));
    for (const device of named) {
      const missing = await missingPart(device, engine, filePrefix);
      if (missing === undefined) {
        this.#missing.delete(device);
        inventory
          .get(device.resource)
          ?.push('paths' in device ? { kind: 'files', paths: device.paths } : { kind: 'cdi', name: device.cdiName });
      } else if (!this.#missing.has(device)) {
        this.#missing.add(device);
        onMissing(device.resource, missing);
      }
    }
    const isConfigured = named.some(({ resource }) => resource === nvidiaResource);
    const gpus = isConfigured ? [] : await nvidiaDevices(engine, filePrefix);
    if (gpus.length > 0) inventory.set(nvidiaResource, gpus);
    this.#current = inventory;
  }
}

/** How much of each resource the node has. */
export function deviceCapacity(inventory: DeviceInventory): Readonly<Record<string, string>> {
  return Object.fromEntries([...inventory].map(([resource, devices]) => [resource, String(devices.length)]));
}

/** Identifies a device whatever its index is. */
export function deviceId(device: Device): string {
  return device.kind === 'files' ? device.paths.join(',') : device.kind === 'cdi' ? `cdi:${device.name}` : device.id;
}

/** Why the engine cannot serve the configured devices; undefined if it can. */
export function cdiRefusal(
  named: readonly NamedDevice[],
  { hasCdi, version }: Pick<EngineInfo, 'hasCdi' | 'version'>,
): { readonly detail: string; readonly remedy: string } | undefined {
  const device = named.find((each) => 'cdiName' in each);
  if (device === undefined || hasCdi) return undefined;
  return {
    detail: `--device ${device.resource}=cdi:${device.cdiName} needs CDI, which Docker Engine ${version} lacks or has disabled`,
    remedy: 'use Docker 28.2 or newer, or Docker 26 or newer with "features": {"cdi": true} in its daemon.json',
  };
}

/** An engine that does not list its CDI devices is assumed to have them all. */
async function missingPart(device: NamedDevice, engine: DeviceEngine, filePrefix: string): Promise<string | undefined> {
  if ('cdiName' in device) return engine.cdiDevices?.includes(device.cdiName) === false ? device.cdiName : undefined;
  const found = await Promise.all(device.paths.map((path) => exists(filePrefix + path)));
  return device.paths[found.indexOf(false)];
}

async function nvidiaDevices({ cdiDevices = [], runtimes }: DeviceEngine, filePrefix: string): Promise<Device[]> {
  const hooks = await Promise.all(nvidiaHooks.map((path) => exists(filePrefix + path)));
  if (runtimes.includes('nvidia') || hooks.includes(true))
    return (await nvidiaIds(filePrefix)).map((id) => ({ kind: 'gpu', driver: 'nvidia', id }));
  // The specification names each GPU by its number and by its UUID, and all of them as `all`.
  return cdiDevices.filter((name) => /^nvidia\.com\/gpu=\d+$/.test(name)).map((name) => ({ kind: 'cdi', name }));
}

/** In PCI bus order, which is how the driver numbers them. The UUID of a GPU that is not initialized is question marks. */
async function nvidiaIds(filePrefix: string): Promise<readonly string[]> {
  const directory = filePrefix + nvidiaGpus;
  const places = (await readdir(directory).catch(() => [])).sort();
  const texts = await Promise.all(
    places.map((place) => readFile(`${directory}/${place}/information`, 'utf8').catch(() => '')),
  );
  return texts.flatMap(
    (text) => /^GPU UUID:\s*(GPU-[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})\s*$/im.exec(text)?.[1] ?? [],
  );
}

function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  );
}
