import { randomUUID } from 'node:crypto';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { extract, type Pack, pack } from 'tar-stream';

const chunkBytes = 1024 * 1024;

interface StoredEntry {
  readonly header: Parameters<Pack['entry']>[0];
  /** Its position in the temporary file. */
  readonly start: number;
  readonly end: number;
}

interface PartialArchive {
  readonly sizeBytes: number;
  open(): Readable;
}

/** Its archives can be opened until it is disposed. */
export interface StoredExport extends AsyncDisposable {
  /** Leaves out this number of the lowest layers. */
  without(omittedLayers: number): PartialArchive;
}

/**
 * Stores the output of `docker save` in a temporary file. Only `manifest.json` tells which file is which layer in all
 * formats, and it follows the layers.
 */
export async function storedExport(openWhole: () => Readable): Promise<StoredExport> {
  await using opening = new AsyncDisposableStack();
  const path = join(tmpdir(), `berth-image-${randomUUID()}`);
  const file = opening.use(await open(path, 'wx+', 0o600));
  // An interrupted command leaves nothing behind.
  await unlink(path);
  const entries = await storeEntries(openWhole(), file);
  const manifest = entries.find(({ header }) => header.name === 'manifest.json');
  if (manifest === undefined) throw new Error('the archive has no manifest.json');
  const [image] = (await json(contentOf(manifest, file))) as readonly { readonly Layers: readonly string[] }[];
  opening.move();
  return {
    without(omittedLayers) {
      const omitted = new Set(image?.Layers.slice(0, omittedLayers));
      const kept = entries.filter(({ header }) => !omitted.has(header.name));
      return {
        sizeBytes: kept.reduce((sum, { end, start }) => sum + end - start, 0),
        open() {
          const output = pack();
          writeEntries(kept, file, output).catch((error: Error) => output.destroy(error));
          return Readable.from(output);
        },
      };
    },
    [Symbol.asyncDispose]: () => file.close(),
  };
}

async function storeEntries(archive: Readable, file: FileHandle): Promise<readonly StoredEntry[]> {
  const entries = extract();
  archive.on('error', (error) => entries.destroy(error)).pipe(entries);
  const stored: StoredEntry[] = [];
  const unwritten: Buffer[] = [];
  let [end, written] = [0, 0];
  const flush = (): Promise<void> => {
    written = end;
    return file.appendFile(Buffer.concat(unwritten.splice(0)));
  };
  try {
    for await (const entry of entries) {
      const start = end;
      for await (const chunk of entry as AsyncIterable<Buffer>) {
        unwritten.push(chunk);
        end += chunk.length;
        if (end - written >= chunkBytes) await flush();
      }
      stored.push({ header: entry.header, start, end });
    }
    await flush();
  } finally {
    archive.destroy();
  }
  return stored;
}

async function writeEntries(entries: readonly StoredEntry[], file: FileHandle, output: Pack): Promise<void> {
  for (const entry of entries)
    if (entry.header.type === 'file') await pipeline(Readable.from(contentOf(entry, file)), output.entry(entry.header));
    else output.entry(entry.header).on('error', () => undefined);
  output.finalize();
}

async function* contentOf({ end, start }: StoredEntry, file: FileHandle): AsyncGenerator<Buffer> {
  for (let position = start; position < end; position += chunkBytes) {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(Math.min(chunkBytes, end - position)), { position });
    yield buffer.subarray(0, bytesRead);
  }
}
