import { readlinkSync } from 'node:fs';
import { chmod, lstat, mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { clusterTag } from './interface-names.ts';

/** Runtime state that is cleared on reboot and writable only by root. */
const root = '/run/berth';

/**
 * The directory where one cluster's agents in one network namespace find each other. Only root has access, because any
 * process that can connect to the socket controls the host's packet routing.
 */
export class SharedDirectory {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  /** `filePrefix` is the prefix through which this process reaches host paths. */
  static of(clusterId: string, filePrefix: string): SharedDirectory {
    // Hosts that share a file system may have different network namespaces, so include its number: `net:[4026531840]`.
    const namespace = readlinkSync('/proc/self/ns/net').replace(/\D/g, '');
    return new SharedDirectory(join(filePrefix, root, `network-${clusterTag(clusterId)}-${namespace}`));
  }

  get lock(): string {
    return join(this.#path, 'lock');
  }

  get socket(): string {
    return join(this.#path, 'socket');
  }

  /** Creates the directory with mode 0700. Rejects if another user owns it. */
  async open(): Promise<void> {
    await mkdir(dirname(this.#path), { recursive: true });
    await mkdir(this.#path, { recursive: true, mode: 0o700 });
    const found = await lstat(this.#path);
    if (!found.isDirectory() || found.uid !== process.getuid?.()) {
      throw new Error(`${this.#path} must be a directory owned by the agent's user, but belongs to user ${found.uid}`);
    }
    await chmod(this.#path, 0o700);
  }

  /** Call after the last agent has stopped. */
  async remove(): Promise<void> {
    await rm(this.#path, { recursive: true, force: true });
  }
}
