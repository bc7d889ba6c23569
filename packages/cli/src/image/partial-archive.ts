import type { FileHandle } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { extract } from 'tar-stream';
import {
  type ArchiveEntry,
  archiveOf,
  chunkBytes,
  contentOf,
  type PartialArchive,
  temporaryFile,
} from './layer-files.ts';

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
  const file = opening.use(await temporaryFile());
  const entries = await storeEntries(openWhole(), file);
  const manifest = entries.find(({ header }) => header.name === 'manifest.json');
  if (manifest === undefined) throw new Error('the archive has no manifest.json');
  const [image] = (await json(Readable.from(manifest.content()))) as readonly { readonly Layers: readonly string[] }[];
  opening.move();
  return {
    without(omittedLayers) {
      const omitted = new Set(image?.Layers.slice(0, omittedLayers));
      return archiveOf(entries.filter(({ header }) => !omitted.has(header.name)));
    },
    [Symbol.asyncDispose]: () => file.close(),
  };
}

export async function storeEntries(archive: Readable, file: FileHandle): Promise<readonly ArchiveEntry[]> {
  const entries = extract();
  archive.on('error', (error) => entries.destroy(error)).pipe(entries);
  const stored: ArchiveEntry[] = [];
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
      const last = end;
      stored.push({ header: entry.header, content: () => contentOf(file, start, last) });
    }
    await flush();
  } finally {
    archive.destroy();
  }
  return stored;
}
