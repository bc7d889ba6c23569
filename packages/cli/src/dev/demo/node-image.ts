import { createReadStream, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { pack } from 'tar-stream';

/**
 * The root file system of an image that runs Node programs, as a tar stream: the pinned Node binary, its shared
 * libraries and the application under /app. Uses only local files, because no registry may be available.
 */
export function nodeImageTar(application: Readonly<Record<string, string>>): Readable {
  const archive = pack();
  void fill(archive, application).catch((error: unknown) => archive.destroy(error as Error));
  return Readable.from(archive as AsyncIterable<Buffer>);
}

async function fill(archive: ReturnType<typeof pack>, application: Readonly<Record<string, string>>): Promise<void> {
  for (const directory of ['app', 'bin', 'etc', 'tmp']) {
    archive.entry({ name: `${directory}/`, type: 'directory', mode: directory === 'tmp' ? 0o1777 : 0o755 });
  }
  archive.entry({ name: 'etc/passwd' }, 'root:x:0:0:root:/:/bin/node\nnobody:x:65534:65534:nobody:/:/bin/node\n');
  for (const [name, content] of Object.entries(application)) archive.entry({ name: `app/${name}` }, content);
  for (const library of linkedLibraries()) {
    await addFile(archive, library, library.slice(1));
  }
  await addFile(archive, process.execPath, 'bin/node');
  archive.finalize();
}

async function addFile(archive: ReturnType<typeof pack>, path: string, name: string): Promise<void> {
  const real = realpathSync(path);
  const entry = archive.entry({ name, size: statSync(real).size, mode: 0o755 });
  await pipeline(createReadStream(real, { highWaterMark: 1 << 20 }), entry);
}

/** The absolute paths of this process's shared libraries, including the loader and excluding native add-ons. */
function linkedLibraries(): readonly string[] {
  const { sharedObjects } = process.report.getReport() as { readonly sharedObjects: readonly string[] };
  const libraries = sharedObjects.filter((path) => /^\/.*\.so(?:\.[\d.]+)?$/.test(path));
  if (!libraries.some((path) => basename(path).startsWith('libc.')))
    throw new Error(`no C library found among the loaded libraries: ${sharedObjects.join(', ')}`);
  return [...new Set(libraries)];
}

/** Reads a demo file from this directory. */
export function demoFile(name: string): string {
  return readFileSync(new URL(name, import.meta.url), 'utf8');
}
