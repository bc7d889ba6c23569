// Temporary files with the layers of images, and archives that are made from them.
import { createHash, randomUUID } from 'node:crypto';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable, type Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip, createZstdDecompress } from 'node:zlib';
import { type Pack, pack } from 'tar-stream';

export const chunkBytes: number = 1024 * 1024;

export interface ArchiveEntry {
  readonly header: Parameters<Pack['entry']>[0];
  content(): AsyncIterable<Buffer> | Iterable<Buffer>;
}

export interface PartialArchive {
  readonly sizeBytes: number;
  open(): Readable;
}

export interface LayerFile extends AsyncDisposable {
  /** Of its content after decompression, as in `LocalImage.layers`. */
  readonly digest: string;
  readonly sizeBytes: number;
  content(): AsyncIterable<Buffer>;
}

/** It has no name, so an interrupted command leaves nothing behind. */
export async function temporaryFile(): Promise<FileHandle> {
  const path = join(tmpdir(), `berth-image-${randomUUID()}`);
  const file = await open(path, 'wx+', 0o600);
  await unlink(path);
  return file;
}

export async function* contentOf(file: FileHandle, start: number, end: number): AsyncGenerator<Buffer> {
  for (let position = start; position < end; position += chunkBytes) {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(Math.min(chunkBytes, end - position)), { position });
    yield buffer.subarray(0, bytesRead);
  }
}

/** Stores a blob as it is, which may be compressed. */
export async function storeLayer(blob: AsyncIterable<Buffer>): Promise<LayerFile> {
  await using opening = new AsyncDisposableStack();
  const file = opening.use(await temporaryFile());
  let sizeBytes = 0;
  for await (const chunk of blob) {
    await file.appendFile(chunk);
    sizeBytes += chunk.length;
  }
  const content = () => contentOf(file, 0, sizeBytes);
  const hash = createHash('sha256');
  const { buffer: head } = await file.read(Buffer.alloc(4), { position: 0 });
  await pipeline(content, decompressorFor(head.toString('hex')), async (chunks: AsyncIterable<Buffer>) => {
    for await (const chunk of chunks) hash.update(chunk);
  });
  opening.move();
  return { digest: `sha256:${hash.digest('hex')}`, sizeBytes, content, [Symbol.asyncDispose]: () => file.close() };
}

function decompressorFor(magic: string): Transform {
  const options = { chunkSize: chunkBytes };
  if (magic.startsWith('1f8b')) return createGunzip(options);
  return magic === '28b52ffd' ? createZstdDecompress(options) : new PassThrough();
}

export function archiveOf(entries: readonly ArchiveEntry[]): PartialArchive {
  const write = async (output: Pack): Promise<void> => {
    for (const { content, header } of entries)
      if (header.type === 'file') await pipeline(Readable.from(content()), output.entry(header));
      else output.entry(header).on('error', () => undefined);
    output.finalize();
  };
  return {
    sizeBytes: entries.reduce((sum, { header }) => sum + (header.size ?? 0), 0),
    open() {
      const output = pack();
      write(output).catch((error: Error) => output.destroy(error));
      return Readable.from(output);
    },
  };
}
