import { createReadStream } from 'node:fs';
import { readdir, realpath, stat } from 'node:fs/promises';
import { addAbortSignal, pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { archiveLayout, type Layout, layoutOfNames, supportedFormats } from './archive-layout.ts';
import type { Bytes } from './archive-programs.ts';
import { packDirectory, packedBytes } from './directory-packing.ts';
import {
  dockerVolumeBytes,
  hasDockerVolume,
  readDockerVolume,
  requireUnusedDirectory,
  requireUnusedVolume,
} from './docker-volumes.ts';

export interface ImportSource {
  /** For messages: "the Docker volume shop_data". */
  readonly title: string;
  /** About how much `read` gives; 0 if it is not known. */
  readonly bytes: number;
  /** A tar archive, which may be compressed. It fails at its end if a container has begun to use the source. */
  read(signal: AbortSignal): Bytes;
  /** Absent if the source can be read only once. `follow` shows the progress of a long read. */
  layout?(follow: (bytes: Bytes) => AsyncGenerator<Uint8Array>): Promise<Layout | undefined>;
  /** Gets the layout during the transfer. */
  readonly onLayout?: (layout: Layout) => void;
}

/** Rejects if the volume is missing or in use. */
export async function dockerSource(name: string): Promise<ImportSource> {
  if (!(await hasDockerVolume(name)))
    throw new Error(`there is no Docker volume ${name}: "docker volume ls" lists the names`);
  await requireUnusedVolume(name);
  return {
    title: `the Docker volume ${name}`,
    bytes: await dockerVolumeBytes(name),
    async *read() {
      yield* readDockerVolume(name);
      await requireUnusedVolume(name);
    },
  };
}

/** A directory, an archive, or `-` for standard input. Rejects if the path is missing or in use. */
export async function pathSource(given: string): Promise<ImportSource> {
  if (given === '-')
    return { title: 'standard input', bytes: 0, read: (signal) => addAbortSignal(signal, process.stdin) };
  const facts = await stat(given).catch((cause: Error) => {
    throw new Error(
      `--from: expected a directory or an archive (${cause.message}). For a Docker volume, use --from-volume`,
      { cause },
    );
  });
  if (!facts.isDirectory()) {
    const read = (signal: AbortSignal) => createReadStream(given, { signal });
    const layout: ImportSource['layout'] = async (follow) => {
      for await (const head of createReadStream(given, { end: headBytes - 1 })) refuseOtherFormats(head);
      return await archiveLayout(decompressed(follow(createReadStream(given))));
    };
    return { title: `the archive ${given}`, bytes: facts.size, read, ...(facts.isFile() && { layout }) };
  }
  const path = await realpath(given);
  await requireUnusedDirectory(path);
  return {
    title: `the directory ${path}`,
    bytes: await packedBytes(path).catch(() => 0),
    async *read() {
      yield* packDirectory(path);
      await requireUnusedDirectory(path);
    },
    async layout() {
      const entries = await readdir(path, { withFileTypes: true });
      return layoutOfNames(entries.map((entry) => entry.name + (entry.isDirectory() ? '/' : '')).sort());
    },
  };
}

/** By name: how their files begin, in hexadecimal. */
const otherFormats = {
  xz: /^fd377a585a00/,
  bzip2: /^425a683\d314159265359/,
  zstd: /^28b52ffd/,
  zip: /^504b0304/,
  '7z': /^377abcaf271c/,
} as const;
const headBytes = 10;

function refuseOtherFormats(bytes: Uint8Array): void {
  const head = Buffer.from(bytes.subarray(0, headBytes)).toString('hex');
  const [format] = Object.entries(otherFormats).find(([, start]) => start.test(head)) ?? [];
  if (format === undefined) return;
  const remedy = /^(?:zip|7z)$/.test(format)
    ? 'Unpack it, and import the directory'
    : `Pipe the output of "${format} -dc FILE" into this command with --from - --yes`;
  throw new Error(`--from: expected ${supportedFormats}, got the format ${format}. ${remedy}`);
}

/** Decides by the first byte, because standard input has no name. No name in a tar archive begins with that of gzip. */
export async function* decompressed(bytes: AsyncGenerator<Uint8Array>): AsyncGenerator<Uint8Array> {
  await using rest = bytes;
  const first = await rest.next();
  if (first.done) return;
  refuseOtherFormats(first.value);
  async function* all(): AsyncGenerator<Uint8Array> {
    yield first.value;
    yield* rest;
  }
  // An error of the source also ends the decompression.
  yield* first.value[0] === 0x1f ? pipeline(Readable.from(all()), createGunzip(), () => undefined) : all();
}
