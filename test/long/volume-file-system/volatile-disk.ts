import { once } from 'node:events';
import { closeSync, ftruncateSync, openSync, readSync, writeSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import type { SeededRandom } from '@berth/world';

const blockBytes = 4_096;
const requestBytes = 28;
const commands = { read: 0, write: 1, disconnect: 2, flush: 3 } as const;

/**
 * A disk with a write cache, served to QEMU with the NBD protocol. A power cut takes a random part of the blocks that
 * were written since the last flush. QEMU's own cache modes would keep all of them in the memory of this machine.
 */
export class VolatileDisk implements AsyncDisposable {
  /** For a test of the test: the disk confirms flushes, but keeps their blocks in its cache. */
  ignoresFlushes = false;
  readonly #file: number;
  readonly #sizeBytes: number;
  readonly #server = createServer((socket) => this.#serve(socket));
  readonly #sockets = new Set<Socket>();
  /** The flushed content of each block that has been written since. */
  readonly #flushed = new Map<number, Buffer>();

  private constructor(path: string, sizeBytes: number) {
    this.#file = openSync(path, 'r+');
    this.#sizeBytes = sizeBytes;
    ftruncateSync(this.#file, sizeBytes);
  }

  static async open(path: string, sizeBytes: number, socketPath: string): Promise<VolatileDisk> {
    const disk = new VolatileDisk(path, sizeBytes);
    await once(disk.#server.listen(socketPath), 'listening');
    return disk;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await this.#server[Symbol.asyncDispose]();
    closeSync(this.#file);
  }

  /** Call when the machine has stopped. Returns the number of lost blocks. */
  losePower(random: SeededRandom): number {
    for (const socket of this.#sockets) socket.destroy();
    const share = this.ignoresFlushes ? 1 : random.pick([1, 0.5]);
    const lost = [...this.#flushed].filter(() => random.chance(share));
    for (const [block, content] of lost) writeSync(this.#file, content, 0, blockBytes, block * blockBytes);
    this.#flushed.clear();
    return lost.length;
  }

  #serve(socket: Socket): void {
    this.#sockets.add(socket.on('error', () => undefined).on('close', () => this.#sockets.delete(socket)));
    // The old style of negotiation: two magic numbers, the size, and the flags for "has flags" and "send flush".
    const hello = Buffer.alloc(152);
    hello.write('NBDMAGIC');
    hello.writeBigUInt64BE(0x420281861253n, 8);
    hello.writeBigUInt64BE(BigInt(this.#sizeBytes), 16);
    hello.writeUInt32BE(0b101, 24);
    socket.write(hello);
    let pending = Buffer.alloc(0);
    socket.on('data', (bytes: Buffer) => {
      pending = Buffer.concat([pending, bytes]);
      while (pending.length >= requestBytes && !socket.destroyed) {
        const end = requestBytes + (pending.readUInt16BE(6) === commands.write ? pending.readUInt32BE(24) : 0);
        if (pending.length < end) return;
        this.#respond(socket, pending.subarray(0, end));
        pending = pending.subarray(end);
      }
    });
  }

  #respond(socket: Socket, request: Buffer): void {
    const [command, offset, length] = [
      request.readUInt16BE(6),
      Number(request.readBigUInt64BE(16)),
      request.readUInt32BE(24),
    ];
    if (command === commands.disconnect) return void socket.end();
    if (command === commands.flush && !this.ignoresFlushes) this.#flushed.clear();
    if (command === commands.write) {
      for (let block = Math.floor(offset / blockBytes); block * blockBytes < offset + length; block += 1)
        if (!this.#flushed.has(block)) this.#flushed.set(block, this.#read(block * blockBytes, blockBytes));
      writeSync(this.#file, request, requestBytes, length, offset);
    }
    const reply = Buffer.alloc(16);
    reply.writeUInt32BE(0x67446698);
    request.copy(reply, 8, 8, 16);
    socket.write(command === commands.read ? Buffer.concat([reply, this.#read(offset, length)]) : reply);
  }

  #read(offset: number, length: number): Buffer {
    const content = Buffer.alloc(length);
    readSync(this.#file, content, 0, length, offset);
    return content;
  }
}
