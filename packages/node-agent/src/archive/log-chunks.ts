// A chunk is a file with whole records of the log. It never changes, and its name has its range and its times.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { constants, zstdCompress, zstdDecompress } from 'node:zlib';
import type { LogPiece } from '@berth/api/databases';
import { messageOf } from '@berth/world';
import { listNames } from '../volume/files/agent-files.ts';

export interface LogChunk extends LogPiece {
  /** The time of its latest commit, rounded up. 0 without one. */
  readonly commitMs: number;
}

export interface ChunkFile extends LogChunk {
  readonly path: string;
}

export function chunkName({ commitMs, fromLsn, toLsn, untilMs }: LogChunk): string {
  return `${fromLsn}-${toLsn}-${untilMs}-${commitMs}.zst`;
}

export function compressChunk(bytes: Buffer): Promise<Buffer> {
  const params = { [constants.ZSTD_c_compressionLevel]: 1, [constants.ZSTD_c_checksumFlag]: 1 };
  return promisify(zstdCompress)(bytes, { params, chunkSize: 2 ** 20 });
}

export async function chunksIn(directory: string): Promise<readonly ChunkFile[]> {
  return (await listNames(directory)).flatMap((name) => {
    const [fromLsn, toLsn = 0, untilMs = 0, commitMs = 0] =
      /^(\d+)-(\d+)-(\d+)-(\d+)\.zst$/.exec(name)?.slice(1).map(Number) ?? [];
    return fromLsn === undefined ? [] : { fromLsn, toLsn, untilMs, commitMs, path: join(directory, name) };
  });
}

/** Rejects if the file is damaged. */
export async function readChunk({ fromLsn, path, toLsn }: ChunkFile): Promise<Buffer> {
  try {
    const options = { chunkSize: 2 ** 20, maxOutputLength: toLsn - fromLsn + 1 };
    const bytes = await promisify(zstdDecompress)(await readFile(path), options);
    if (bytes.length !== toLsn - fromLsn) throw new Error(`expected ${toLsn - fromLsn} bytes, found ${bytes.length}`);
    return bytes;
  } catch (cause) {
    throw new Error(`the archived log ${path} is damaged: ${messageOf(cause)}`, { cause });
  }
}
