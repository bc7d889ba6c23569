import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { decodeBase, encodeBase, type SnapshotMeta, type StoredState } from '@berth/raft';
import { type Disk, type DiskFile, realDisk } from '../host/disk.ts';

/** Metadata of a partially received snapshot. */
interface PartialSnapshotMeta {
  readonly snapshotId: number;
  /** Base64. */
  readonly base: string;
}

/**
 * The snapshot that is being received: a file that grows by chunks, and a metadata file that lets the transfer resume
 * after a restart. Chunks are checked individually; the whole snapshot is verified when it is staged.
 */
export class IncomingSnapshot {
  readonly #directory: string;
  readonly #disk: Disk;
  #file: { readonly snapshotId: number; readonly handle: DiskFile; bytes: number } | undefined;

  constructor(directory: string, disk: Disk = realDisk) {
    this.#disk = disk;
    this.#directory = directory;
  }

  path(snapshotId: number): string {
    return join(this.#directory, `${snapshotId}.part`);
  }

  /** Returns the partial snapshot that an earlier process received, or undefined if there is no usable one. */
  async resume(): Promise<StoredState['partialSnapshot']> {
    // The file is not synced, so a power loss can leave it empty or cut off.
    const meta = await this.#disk
      .readFile(this.#metaPath)
      .then((bytes) => JSON.parse(bytes.toString()) as PartialSnapshotMeta)
      .catch(() => undefined);
    const base = meta === undefined ? undefined : decodeBase(Buffer.from(meta.base, 'base64'));
    if (meta === undefined || base === undefined) {
      await this.#clear();
      return undefined;
    }
    const handle = await this.#disk.open(this.path(meta.snapshotId), 'r+').catch(() => undefined);
    if (handle === undefined) return undefined;
    const { size } = await handle.stat();
    this.#file = { snapshotId: meta.snapshotId, handle, bytes: size };
    return { snapshot: { snapshotId: meta.snapshotId, base }, nextOffset: size };
  }

  /** Stores a chunk and returns the next expected offset, which is unchanged if the chunk was unusable. */
  async store(snapshot: SnapshotMeta, offset: number, data: Uint8Array, checksum: number): Promise<number> {
    if (offset === 0) await this.#begin(snapshot);
    const file = this.#file;
    if (file === undefined || file.snapshotId !== snapshot.snapshotId) return 0;
    if (offset !== file.bytes || crc32(data) !== checksum) return file.bytes;
    await file.handle.write(data, 0, data.length, offset);
    file.bytes += data.length;
    return file.bytes;
  }

  /** Closes the finished file and returns its path. */
  async complete(snapshotId: number): Promise<string> {
    await this.close();
    return this.path(snapshotId);
  }

  async discard(snapshotId: number): Promise<void> {
    if (this.#file !== undefined && this.#file.snapshotId !== snapshotId) return;
    await this.close();
    await this.#clear();
  }

  async close(): Promise<void> {
    await this.#file?.handle.close();
    this.#file = undefined;
  }

  async #begin({ snapshotId, base }: SnapshotMeta): Promise<void> {
    await this.close();
    await this.#clear();
    const meta: PartialSnapshotMeta = { snapshotId, base: Buffer.from(encodeBase(base)).toString('base64') };
    const handle = await this.#disk.open(this.path(snapshotId), 'w+');
    this.#file = { snapshotId, handle, bytes: 0 };
    await this.#disk.writeFile(this.#metaPath, JSON.stringify(meta));
  }

  async #clear(): Promise<void> {
    await this.#disk.rm(this.#directory, { recursive: true, force: true });
    await this.#disk.mkdir(this.#directory, { recursive: true });
  }

  get #metaPath(): string {
    return join(this.#directory, 'note.json');
  }
}
