import { type FSWatcher, watch } from 'node:fs';
import { mkdir, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { type agentV1, registrationV1 } from '@berth/wire';
import type * as csiV1 from '@berth/wire/csi';
import { onDemand, RetryLoop, type World } from '@berth/world';
import { messageOf } from '../../engine/engine-error.ts';
import { undefinedIfMissing } from '../../host/missing-file.ts';
import type { Log } from '../../logging/log.ts';
import { callDriver, clientAt } from './driver-call.ts';

const csi = onDemand<typeof import('@berth/wire/csi')>(import.meta.url, '@berth/wire/csi');

/** The retry delay for an unresponsive driver or an unreadable directory. */
const retryMs = 1_000;
const socketsDirectory = 'plugins_registry';
/** Driver pods mount these as hostPath volumes of type `Directory`, and do not start without them. */
const expectedDirectories = ['plugins', socketsDirectory, 'pods'];

/** A CSI driver that is registered on this node. */
export interface StorageDriver {
  readonly name: string;
  readonly node: csiV1.NodeClient;
  readonly capabilities: ReadonlySet<csiV1.RPC_Type>;
  readonly report: agentV1.StorageDriver;
}

export interface DriverRegistryOptions {
  /** The host path under which drivers put their sockets. */
  readonly kubeletDir: string;
  /** Maps a host path to the path at which the agent reaches it. */
  readonly own: (path: string) => string;
  readonly world: Pick<World, 'failures' | 'timers'>;
  readonly log: Log;
  /** Called when a driver is registered or deregistered. */
  readonly onChange: (drivers: readonly StorageDriver[]) => void;
}

/** The CSI drivers of this node. Drivers run as pods, and are discovered by their sockets in `plugins_registry`. */
export class DriverRegistry implements Disposable {
  readonly #options: DriverRegistryOptions;
  /** By socket identity. Undefined while registration is in progress, or if the plugin is not a CSI driver. */
  readonly #known = new Map<string, StorageDriver | undefined>();
  readonly #closing = new AbortController();
  readonly #scans: RetryLoop;
  #watcher: FSWatcher | undefined;

  constructor(options: DriverRegistryOptions) {
    this.#options = options;
    this.#scans = new RetryLoop('storageDrivers', () => this.#scan(), options);
  }

  /** Never rejects: a node without CSI support can still run other pods. */
  async open(): Promise<void> {
    const { kubeletDir, log, own } = this.#options;
    const directory = join(kubeletDir, socketsDirectory);
    try {
      for (const name of expectedDirectories) await mkdir(own(join(kubeletDir, name)), { recursive: true });
      this.#watcher = watch(own(directory), () => this.#scans.request());
    } catch (error) {
      log.warn(
        { folder: directory, error: messageOf(error) },
        'cannot watch the plugin registration directory; CSI drivers cannot register on this node',
      );
      return;
    }
    this.#scans.request();
  }

  [Symbol.dispose](): void {
    this.#closing.abort();
    this.#scans[Symbol.dispose]();
    this.#watcher?.close();
    for (const driver of this.#known.values()) driver?.node.close();
    this.#known.clear();
  }

  find(name: string): StorageDriver | undefined {
    return this.#drivers().find((driver) => driver.name === name);
  }

  #drivers(): readonly StorageDriver[] {
    return [...this.#known.values()].filter((driver) => driver !== undefined);
  }

  async #scan(): Promise<void> {
    const { kubeletDir, onChange, own } = this.#options;
    const sockets = await socketsIn(own(join(kubeletDir, socketsDirectory)));
    if (this.#closing.signal.aborted) return;
    const gone = [...this.#known].filter(([socket]) => !sockets.has(socket));
    for (const [socket, driver] of gone) {
      this.#known.delete(socket);
      driver?.node.close();
    }
    if (gone.some(([, driver]) => driver !== undefined)) onChange(this.#drivers());
    for (const [socket, path] of sockets) if (!this.#known.has(socket)) void this.#register(socket, path);
  }

  /** Retries registration until it succeeds or the socket is gone. */
  async #register(socket: string, path: string): Promise<void> {
    const { log, onChange, own, world } = this.#options;
    const { signal } = this.#closing;
    this.#known.set(socket, undefined);
    while (!signal.aborted && this.#known.has(socket)) {
      try {
        const driver = await handshake(path, own);
        if (driver === undefined) return;
        if (signal.aborted || !this.#known.has(socket)) return driver.node.close();
        this.#known.set(socket, driver);
        log.info({ driver: driver.name }, 'registered a CSI driver');
        onChange(this.#drivers());
        return;
      } catch (error) {
        log.debug({ path, error: messageOf(error) }, 'CSI driver is not responding yet');
        await world.timers.sleep(retryMs, signal).catch(() => undefined);
      }
    }
  }
}

/**
 * Socket paths by identity. A restarted registrar creates a new socket with the same name and must be registered again.
 */
async function socketsIn(directory: string): Promise<ReadonlyMap<string, string>> {
  const sockets = new Map<string, string>();
  for (const name of (await readdir(directory).catch(undefinedIfMissing)) ?? []) {
    const path = join(directory, name);
    const found = await stat(path).catch(() => undefined);
    if (found?.isSocket() === true) sockets.set(`${name} ${found.ino} ${found.mtimeMs}`, path);
  }
  return sockets;
}

/** Returns undefined for plugins that are not CSI drivers. */
async function handshake(socket: string, own: (path: string) => string): Promise<StorageDriver | undefined> {
  const registration = clientAt(registrationV1.RegistrationClient, socket);
  try {
    const { endpoint, name, type } = await callDriver(registration.getInfo.bind(registration), {});
    if (type !== 'CSIPlugin') return undefined;
    const driver = await storageDriver(name, endpoint === '' ? socket : own(endpoint));
    const status = { pluginRegistered: true, error: '' };
    await callDriver(registration.notifyRegistrationStatus.bind(registration), status);
    return driver;
  } finally {
    registration.close();
  }
}

async function storageDriver(name: string, socket: string): Promise<StorageDriver> {
  const node = clientAt(csi().NodeClient, socket);
  try {
    const { accessibleTopology, maxVolumesPerNode, nodeId } = await callDriver(node.nodeGetInfo.bind(node), {});
    const { capabilities } = await callDriver(node.nodeGetCapabilities.bind(node), {});
    const report = { name, nodeId, volumesMax: maxVolumesPerNode, topology: accessibleTopology?.segments ?? {} };
    return { name, node, capabilities: new Set(capabilities.flatMap(({ type }) => type?.value.type ?? [])), report };
  } catch (error) {
    node.close();
    throw error;
  }
}
