import { rm } from 'node:fs/promises';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { RetryLoop, type World } from '@berth/world';
import { jsonLines } from '../engine/json-lines.ts';
import { lockFile } from '../host/file-lock.ts';
import type { Log } from '../logging/log.ts';
import type { SharedDirectory } from './shared-directory.ts';

const retryMs = 20;
/** A line is one network table at most. */
const pendingBytesMax = 64 * 2 ** 20;

export interface OwnershipOptions {
  readonly directory: SharedDirectory;
  readonly nodeName: string;
  readonly world: World;
  readonly log: Log;
  /** Called when this process becomes the owner of the shared tables, which it stays until it exits. */
  readonly onOwner: () => void;
  /** Called on the owner with the nodes that share this network namespace, including its own. */
  readonly onNodes: (nodeNames: readonly string[]) => void;
  /** Called on a follower when the owner has applied this version. */
  readonly onApplied: (version: number) => void;
  /** Called on a follower after each failed attempt of the owner. */
  readonly onFailed?: (error: string) => void;
  /** Called on the owner when a follower forwards a newer table (a berth.agent.v1.NetworkTable in base64). */
  readonly onTable: (encoded: string) => void;
}

interface Line {
  readonly node?: unknown;
  readonly applied?: unknown;
  readonly failed?: unknown;
  readonly table?: unknown;
}

/**
 * Elects the agent that manages the nftables tables shared within one network namespace. The owner holds a file lock,
 * which the kernel releases when the process exits. It listens on a socket in the same root-only directory. Followers
 * stay connected to it, and the first to get the lock after a disconnect takes over.
 */
export class NetworkOwnership implements Disposable {
  readonly #options: OwnershipOptions;
  readonly #followers = new Map<Socket, string>();
  #lock: Disposable | undefined;
  #server: Server | undefined;
  #owner: Socket | undefined;
  #closed = false;
  #applied = 0;
  readonly #election: RetryLoop;

  constructor(options: OwnershipOptions) {
    this.#options = options;
    this.#election = new RetryLoop('networkElection', () => this.#elect(), options);
    this.#election.request();
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#election[Symbol.dispose]();
    this.#owner?.destroy();
    for (const follower of this.#followers.keys()) follower.destroy();
    // Close the server first: that removes the socket file, which must happen before the next owner creates it.
    this.#server?.close();
    this.#lock?.[Symbol.dispose]();
    this.#lock = undefined;
  }

  get isOwner(): boolean {
    return this.#server?.listening === true;
  }

  /** Notifies the followers of the version that the owner has applied. */
  notifyApplied(version: number): void {
    this.#applied = version;
    for (const follower of this.#followers.keys()) send(follower, { applied: version });
  }

  notifyFailed(error: string): void {
    const failed = `in the agent of ${this.#options.nodeName}: ${error}`;
    for (const follower of this.#followers.keys()) send(follower, { failed });
  }

  /** Forwards a table from a follower to an owner that seems not to have it. */
  offerTable(encoded: string): void {
    if (this.#owner !== undefined) send(this.#owner, { table: encoded });
  }

  async #elect(): Promise<void> {
    const { directory } = this.#options;
    await directory.open();
    const lock = await lockFile(directory.lock);
    if (lock === undefined) return this.#follow();
    if (this.#closed) return lock[Symbol.dispose]();
    try {
      await this.#lead();
      this.#lock = lock;
    } catch (error) {
      lock[Symbol.dispose]();
      throw error;
    }
    if (this.#closed) return this[Symbol.dispose]();
    this.#options.onOwner();
    this.#notifyNodes();
  }

  async #lead(): Promise<void> {
    const { socket } = this.#options.directory;
    // Left by an owner that was killed.
    await rm(socket, { force: true });
    const server = createServer((follower) => this.#acceptFollower(follower));
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(socket, resolve);
    });
    this.#server = server;
  }

  #follow(): void {
    if (this.#closed) return;
    const socket = connect(this.#options.directory.socket);
    socket.once('connect', () => {
      this.#owner = socket;
      send(socket, { node: this.#options.nodeName });
    });
    socket.on('error', () => undefined);
    socket.once('close', () => {
      this.#owner = undefined;
      this.#election.requestAfter(retryMs);
    });
    this.#read(socket, ({ applied, failed }) => {
      if (typeof failed === 'string') this.#options.onFailed?.(failed);
      if (typeof applied === 'number') this.#options.onApplied(applied);
    });
  }

  #acceptFollower(socket: Socket): void {
    this.#followers.set(socket, '');
    send(socket, { applied: this.#applied });
    socket.on('error', () => undefined);
    socket.once('close', () => {
      this.#followers.delete(socket);
      this.#notifyNodes();
    });
    this.#read(socket, ({ node, table }) => {
      if (typeof node === 'string') {
        this.#followers.set(socket, node);
        this.#notifyNodes();
      }
      if (typeof table === 'string') this.#options.onTable(table);
    });
  }

  #notifyNodes(): void {
    if (!this.#closed)
      this.#options.onNodes([this.#options.nodeName, ...this.#followers.values()].filter((name) => name !== ''));
  }

  #read(socket: Socket, take: (line: Line) => void): void {
    const read = async () => {
      for await (const line of jsonLines(socket)) if (typeof line === 'object' && line !== null) take(line);
    };
    read().catch((error: unknown) => {
      if (!this.#closed) this.#options.log.debug({ error }, 'lost the connection to another agent on this host');
      socket.destroy();
    });
  }
}

/** Whether an agent currently owns the tables of this directory. */
export function hasNetworkOwner(directory: SharedDirectory): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(directory.socket);
    socket.once('connect', () => {
      resolve(true);
      socket.destroy();
    });
    socket.once('error', () => resolve(false));
  });
}

function send(socket: Socket, line: Line): void {
  if (socket.writableLength < pendingBytesMax) socket.write(`${JSON.stringify(line)}\n`);
}
