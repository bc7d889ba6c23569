// The source's part of a copy that leaves out the layers which its target has.
import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { sharedLayers } from '@berth/api';
import type { CopiedLayers } from '@berth/api/images';
import { extract, type Pack, pack } from 'tar-stream';
import type { Engine, ImageRecord } from '../engine/engine.ts';
import { registryNames } from '../engine/image-digest.ts';

/** Its base is the pulled image that has the most of its lowest layers. */
export async function copiedLayers(
  engine: Pick<Engine, 'inspectImage' | 'listImages'>,
  { layers = [] }: ImageRecord,
): Promise<CopiedLayers> {
  let base: CopiedLayers['base'];
  for (const listed of await engine.listImages()) {
    const [name] = registryNames(listed);
    if (name === undefined) continue;
    const own = (await engine.inspectImage(listed.id))?.layers ?? [];
    if (own.length > (base?.layerCount ?? 0) && sharedLayers(own, layers) === own.length)
      base = { name, layerCount: own.length };
  }
  return { layers, base };
}

/** The output of `docker save` without this number of the lowest layers. It needs no temporary file. */
export function savedWithout(engine: Pick<Engine, 'saveImage'>, image: ImageRecord, omitted: number): Readable {
  const output = pack();
  writeWithout(engine, image, omitted, output).then(
    () => output.finalize(),
    (error: Error) => output.destroy(error),
  );
  return Readable.from(output);
}

async function writeWithout(engine: Pick<Engine, 'saveImage'>, image: ImageRecord, omitted: number, output: Pack) {
  const digests = image.layerBlobs?.map(({ digest }) => digest) ?? image.layers ?? [];
  const blobs = digests.slice(0, omitted).map((digest) => `blobs/${digest.replace(':', '/')}`);
  // Before Docker 25, only the manifest at the end tells the files of the layers, so the image is exported twice.
  let [isLayout, listed]: [boolean | undefined, readonly string[]] = [undefined, []];
  for await (const entry of entriesOf(await engine.saveImage(image.id))) {
    isLayout ??= /^blobs(?:\/?$|\/sha256\/)/.test(entry.header.name);
    if (isLayout) await copyUnless(blobs, entry, output);
    else if (entry.header.name !== 'manifest.json') entry.resume();
    else listed = ((await json(entry)) as readonly { readonly Layers: readonly string[] }[])[0]?.Layers ?? [];
  }
  if (isLayout) return;
  for await (const entry of entriesOf(await engine.saveImage(image.id)))
    await copyUnless(listed.slice(0, omitted), entry, output);
}

type Entry = ReturnType<typeof extract> extends AsyncIterable<infer Each> ? Each : never;

async function* entriesOf(archive: Readable): AsyncGenerator<Entry> {
  const entries = extract();
  archive.on('error', (error) => entries.destroy(error)).pipe(entries);
  try {
    yield* entries;
  } finally {
    archive.destroy();
  }
}

async function copyUnless(paths: readonly string[], entry: Entry, output: Pack): Promise<void> {
  const { header } = entry;
  if (header.type === 'file' && !paths.includes(header.name))
    return await pipeline(Readable.from(entry), output.entry(header));
  if (header.type === 'symlink') output.entry(header).on('error', () => undefined);
  entry.resume();
}
