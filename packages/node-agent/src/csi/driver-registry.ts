import { type FSWatcher, watch } from 'node:fs';
import { mkdir, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { type agentV1, csiV1, registrationV1 } from '@berth/wire';
import type { World } from '@berth/world';
import { messageOf } from '../engine/engine-error.ts';
import { unlessMissing } from '../host/whole-file.ts';
import type { Log } from '../logging/log.ts';
import { answerOf, clientAt } from './driver-call.ts';

/** Pause before a driver that does not answer yet is asked again, or a folder that could not be read. */
const retryMs = 1_000;
const socketsFolder = 'plugins_registry';
/** The pods of drivers mount these with the type `Directory`, and do not start without. */
const expectedFolders = ['plugins', socketsFolder, 'pods'];

/** A storage driver that has made itself known on this node. */
export interface StorageDriver {
  readonly name: string;
  readonly node: csiV1.NodeClient;
  readonly capabilities: ReadonlySet<csiV1.RPC_Type>;
  readonly report: agentV1.StorageDriver;
}

export interface DriverRegistryOptions {
  /** Drivers put their sockets below it: a path of the machine. */
  readonly kubeletDir: string;
  /** The agent's own path of a path of the machine. */
  readonly own: (path: string) => string;
  readonly world: Pick<World, 'timers'>;
  readonly log: Log;
  /** Drivers have come or gone. */
  readonly onChange: (drivers: readonly StorageDriver[]) => void;
}

/** The storage drivers of this node. They come and go as pods of their own; who has a socket in the folder is there. */
export class DriverRegistry implements Disposable {
  readonly #options: DriverRegistryOptions;
  /** By the identity of the socket; undefined while it is being asked, or is no storage driver. */
  readonly #known = new Map<string, StorageDriver | undefined>();
  readonly #closing = new AbortController();
  #looking: Promise<void> = Promise.resolve();
  #watcher: FSWatcher | undefined;

  constructor(options: DriverRegistryOptions) {
    this.#options = options;
  }

  /** A node that cannot have drivers is of use for all else. */
  async open(): Promise<void> {
    const { kubeletDir, log, own } = this.#options;
    const folder = join(kubeletDir, socketsFolder);
    try {
      for (const name of expectedFolders) await mkdir(own(join(kubeletDir, name)), { recursive: true });
      this.#watcher = watch(own(folder), () => this.#lookInTurn());
    } catch (error) {
      log.warn({ folder, error: messageOf(error) }, 'storage drivers cannot make themselves known on this node');
      return;
    }
    this.#lookInTurn();
  }

  [Symbol.dispose](): void {
    this.#closing.abort();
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

  #lookInTurn(): void {
    this.#looking = this.#looking.then(() => this.#lookUntilKnown());
  }

  /** A look that fails says nothing of who is there, and no event may come that asks for another. */
  async #lookUntilKnown(): Promise<void> {
    const { log, world } = this.#options;
    const { signal } = this.#closing;
    while (!signal.aborted) {
      try {
        return await this.#look();
      } catch (error) {
        log.warn({ error: messageOf(error) }, 'the sockets of storage drivers could not be looked for');
        await world.timers.sleep(retryMs, signal).catch(() => undefined);
      }
    }
  }

  async #look(): Promise<void> {
    const { kubeletDir, onChange, own } = this.#options;
    const sockets = await socketsIn(own(join(kubeletDir, socketsFolder)));
    if (this.#closing.signal.aborted) return;
    const gone = [...this.#known].filter(([socket]) => !sockets.has(socket));
    for (const [socket, driver] of gone) {
      this.#known.delete(socket);
      driver?.node.close();
    }
    if (gone.some(([, driver]) => driver !== undefined)) onChange(this.#drivers());
    for (const [socket, path] of sockets) if (!this.#known.has(socket)) void this.#meet(socket, path);
  }

  /** Asks until there is an answer, or the socket is gone. */
  async #meet(socket: string, path: string): Promise<void> {
    const { log, onChange, own, world } = this.#options;
    const { signal } = this.#closing;
    this.#known.set(socket, undefined);
    while (!signal.aborted && this.#known.has(socket)) {
      try {
        const driver = await introduce(path, own);
        if (driver === undefined) return;
        if (signal.aborted || !this.#known.has(socket)) return driver.node.close();
        this.#known.set(socket, driver);
        log.info({ driver: driver.name }, 'a storage driver is registered');
        onChange(this.#drivers());
        return;
      } catch (error) {
        log.debug({ path, error: messageOf(error) }, 'a storage driver does not answer yet');
        await world.timers.sleep(retryMs, signal).catch(() => undefined);
      }
    }
  }
}

/** Paths by identity: a registrar that starts again makes a new socket of the same name, and waits to be asked. */
async function socketsIn(folder: string): Promise<ReadonlyMap<string, string>> {
  const sockets = new Map<string, string>();
  for (const name of (await readdir(folder).catch(unlessMissing)) ?? []) {
    const path = join(folder, name);
    const found = await stat(path).catch(() => undefined);
    if (found?.isSocket() === true) sockets.set(`${name} ${found.ino} ${found.mtimeMs}`, path);
  }
  return sockets;
}

/** Undefined for programs that are no storage drivers. */
async function introduce(socket: string, own: (path: string) => string): Promise<StorageDriver | undefined> {
  const registration = clientAt(registrationV1.RegistrationClient, socket);
  try {
    const { endpoint, name, type } = await answerOf(registration.getInfo.bind(registration), {});
    if (type !== 'CSIPlugin') return undefined;
    const driver = await storageDriver(name, endpoint === '' ? socket : own(endpoint));
    const status = { pluginRegistered: true, error: '' };
    await answerOf(registration.notifyRegistrationStatus.bind(registration), status);
    return driver;
  } finally {
    registration.close();
  }
}

async function storageDriver(name: string, socket: string): Promise<StorageDriver> {
  const node = clientAt(csiV1.NodeClient, socket);
  try {
    const { accessibleTopology, maxVolumesPerNode, nodeId } = await answerOf(node.nodeGetInfo.bind(node), {});
    const { capabilities } = await answerOf(node.nodeGetCapabilities.bind(node), {});
    const report = { name, nodeId, volumesMax: maxVolumesPerNode, topology: accessibleTopology?.segments ?? {} };
    return { name, node, capabilities: new Set(capabilities.flatMap(({ type }) => type?.value.type ?? [])), report };
  } catch (error) {
    node.close();
    throw error;
  }
}
