import { existsSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename } from 'node:path';
import type { ImageFile } from '@berth/node-agent';

/** Only this file tells the loader about libraries outside its default directories, such as those of a newer GCC. */
const loaderCache = '/etc/ld.so.cache';

/**
 * The root file system of an image that runs Node programs: the pinned Node binary, its shared libraries and the
 * application under /app. Uses only local files, because no registry may be available.
 */
export async function nodeImageFiles(application: Readonly<Record<string, string>>): Promise<readonly ImageFile[]> {
  const program = async (path: string, name: string) => ({ name, mode: 0o755, content: await readFile(path) });
  const users = 'root:x:0:0:root:/:/bin/node\nnobody:x:65534:65534:nobody:/:/bin/node\n';
  return [
    ...['app/', 'bin/', 'etc/'].map((name) => ({ name, mode: 0o755 })),
    { name: 'tmp/', mode: 0o1777 },
    { name: 'etc/passwd', mode: 0o644, content: users },
    ...(existsSync(loaderCache)
      ? [{ name: loaderCache.slice(1), mode: 0o644, content: await readFile(loaderCache) }]
      : []),
    ...Object.entries(application).map(([name, content]) => ({ name: `app/${name}`, mode: 0o644, content })),
    ...(await Promise.all(linkedLibraries().map((path) => program(path, path.slice(1))))),
    await program(process.execPath, 'bin/node'),
  ];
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
