import { crc32 } from 'node:zlib';
import type { World } from '@berth/world';
import type { FromCore, LoadedChunk, ToCore } from '../link/core-messages.ts';
import { SnapshotSource } from '../snapshot/snapshot-source.ts';
import type { AppliedState } from './applied-state.ts';

type SharedBytes = Uint8Array<SharedArrayBuffer>;

/** The content of a buffer of an `OutgoingSnapshot`. */
interface FilledChunk {
  readonly offset: number;
  readonly data: SharedBytes;
  readonly checksum: number;
  readonly last: boolean;
}

/**
 * A snapshot being sent. It is read sequentially into two alternating buffers that both threads share: while one chunk
 * is in flight, the next is read ahead. A chunk stays available for retransmission until its buffer is reused. If the
 * consensus thread ever sends an overwritten chunk, the checksum reveals it.
 */
class OutgoingSnapshot {
  readonly #source: SnapshotSource;
  #pieces: AsyncGenerator<Uint8Array, void, undefined>;
  /** The unread part of the current piece. Valid until the next piece is requested. */
  #rest: Uint8Array = new Uint8Array(0);
  #position = 0;
  #buffers: readonly [SharedBytes, SharedBytes] = [sharedBuffer(0), sharedBuffer(0)];
  #filled: FilledChunk | undefined;
  #ahead: Promise<FilledChunk> | undefined;

  constructor(source: SnapshotSource) {
    this.#source = source;
    this.#pieces = source.stream();
  }

  async chunk(offset: number, maxBytes: number): Promise<FilledChunk> {
    const fits = (chunk: FilledChunk | undefined): chunk is FilledChunk =>
      chunk?.offset === offset && chunk.data.length <= maxBytes;
    if (fits(this.#filled)) return this.#filled;
    const ahead = await this.#ahead;
    if (this.#buffers[0].length !== maxBytes) this.#buffers = [sharedBuffer(maxBytes), sharedBuffer(maxBytes)];
    this.#filled = fits(ahead) ? ahead : await this.#readAt(offset);
    this.#ahead = this.#filled.last ? undefined : this.#read();
    // Avoid an unhandled rejection: the caller that requests this chunk gets the error.
    this.#ahead?.catch(() => undefined);
    return this.#filled;
  }

  async close(): Promise<void> {
    await this.#pieces.return();
    await this.#source.close();
  }

  /** The stream is deterministic, so seeking is done by rereading up to the offset. */
  async #readAt(offset: number): Promise<FilledChunk> {
    if (offset !== this.#position) {
      await this.#pieces.return();
      this.#pieces = this.#source.stream();
      this.#rest = new Uint8Array(0);
      this.#position = 0;
    }
    const [buffer] = this.#buffers;
    while (this.#position < offset) {
      const skipped = await this.#fill(buffer.subarray(0, offset - this.#position));
      if (skipped === 0) throw new Error(`the snapshot ends at ${this.#position}, but offset ${offset} was requested`);
    }
    return await this.#read();
  }

  /** Reads the next chunk into the second buffer, which is the least recently filled one. */
  async #read(): Promise<FilledChunk> {
    const [other, buffer] = this.#buffers;
    this.#buffers = [buffer, other];
    const offset = this.#position;
    const data = buffer.subarray(0, await this.#fill(buffer));
    const last = this.#rest.length === 0 && !(await this.#more());
    return { offset, data, checksum: crc32(data), last };
  }

  /** Fills the buffer from its start and returns the byte count, which is short only at the end of the stream. */
  async #fill(buffer: SharedBytes): Promise<number> {
    let bytes = 0;
    while (bytes < buffer.length && (this.#rest.length > 0 || (await this.#more()))) {
      const part = this.#rest.subarray(0, buffer.length - bytes);
      buffer.set(part, bytes);
      bytes += part.length;
      this.#rest = this.#rest.subarray(part.length);
    }
    this.#position += bytes;
    return bytes;
  }

  async #more(): Promise<boolean> {
    const { done, value } = await this.#pieces.next();
    if (done === true) return false;
    this.#rest = value;
    return true;
  }
}

function sharedBuffer(bytes: number): SharedBytes {
  return new Uint8Array(new SharedArrayBuffer(bytes));
}

/** Reads snapshots of this server's state for members that lag. */
export class SnapshotSending {
  readonly #world: World;
  readonly #open = new Map<number, OutgoingSnapshot>();
  /** Serializes the reads of each snapshot. */
  readonly #busy = new Map<number, Promise<unknown>>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Executes a request of the core and passes the result to `answer`. */
  async execute(
    message: Extract<FromCore, { kind: 'open-snapshot' | 'load-chunk' | 'close-snapshot' }>,
    state: AppliedState,
    answer: (message: ToCore) => void,
  ): Promise<void> {
    if (message.kind === 'close-snapshot') {
      await this.#close(message.snapshotId);
      return;
    }
    const { to } = message;
    if (message.kind === 'open-snapshot') {
      const opened = await this.#openAt(state, message.atLeast);
      answer(opened === undefined ? { kind: 'snapshot-unavailable', to } : { kind: 'snapshot-opened', to, ...opened });
      return;
    }
    const chunk = await this.#load(to, message.snapshotId, message.offset, message.maxBytes);
    if (chunk === undefined) answer({ kind: 'snapshot-unavailable', to });
    else answer({ kind: 'chunk-loaded', ...chunk });
  }

  /** A snapshot at `atLeast` or later; undefined when there is none right now. */
  async #openAt(
    state: AppliedState,
    atLeast: number,
  ): Promise<{ readonly snapshotId: number; readonly index: number } | undefined> {
    const source = await sourceOf(state);
    if (source === undefined) return undefined;
    const { index } = source.meta.base;
    if (index < atLeast) {
      await source.close();
      return undefined;
    }
    const snapshotId = this.#newId();
    this.#open.set(snapshotId, new OutgoingSnapshot(source));
    return { snapshotId, index };
  }

  /** Undefined when the snapshot is closed, or its state was replaced. */
  #load(to: number, snapshotId: number, offset: number, maxBytes: number): Promise<LoadedChunk | undefined> {
    const loaded = (this.#busy.get(snapshotId) ?? Promise.resolve()).then(async () => {
      const snapshot = this.#open.get(snapshotId);
      if (snapshot === undefined) return undefined;
      try {
        return { to, snapshotId, ...(await snapshot.chunk(offset, maxBytes)) };
      } catch {
        await this.#close(snapshotId);
        return undefined;
      }
    });
    this.#busy.set(snapshotId, loaded);
    return loaded;
  }

  async #close(snapshotId: number): Promise<void> {
    const snapshot = this.#open.get(snapshotId);
    this.#open.delete(snapshotId);
    this.#busy.delete(snapshotId);
    // The underlying state may already be closed, and the snapshot with it.
    await snapshot?.close().catch(() => undefined);
  }

  async closeAll(): Promise<void> {
    for (const snapshotId of [...this.#open.keys()]) await this.#close(snapshotId);
  }

  #newId(): number {
    return this.#world.random.integer(2 ** 21) * 2 ** 32 + this.#world.random.integer(2 ** 32);
  }
}

/** Prefers sending the raw database files, if they can be held open. */
async function sourceOf({ writer, database }: AppliedState): Promise<SnapshotSource | undefined> {
  try {
    return await writer.betweenWrites(() => SnapshotSource.ofFiles(database));
  } catch {
    // Too many open files, or an unexpected directory layout: fall back to the slower record format.
    await writer.sync();
    return await SnapshotSource.ofRecords(database);
  }
}
