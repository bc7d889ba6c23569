import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const directory = fileURLToPath(new URL('..', import.meta.url));
/** The browser bundle. Installed packages and images include it; a checkout builds it on the first request. */
export const builtDirectory: string = join(directory, 'lib/page');
export const sourceDirectory: string = join(directory, 'src/page');
/** The file in the bundle that holds the hash of its sources. */
export const stampName = 'sources.sha256';

const buildMsMax = 120_000;

/** Returns the directory of the bundle, rebuilding it if the sources have changed. */
export async function builtPage(): Promise<string> {
  const program = fileURLToPath(new URL('build-page.ts', import.meta.url));
  if (!existsSync(sourceDirectory) || !existsSync(program)) return builtDirectory;
  const stamp = await readFile(join(builtDirectory, stampName), 'utf8').catch(() => '');
  if (stamp === (await sourcesHash())) return builtDirectory;
  // Build in a separate process, so that the server keeps serving requests.
  await promisify(execFile)(process.execPath, [program], { timeout: buildMsMax });
  return builtDirectory;
}

export async function sourcesHash(): Promise<string> {
  const entries = await readdir(sourceDirectory, { recursive: true, withFileTypes: true });
  const paths = entries.filter((entry) => entry.isFile()).map(({ name, parentPath }) => join(parentPath, name));
  const hash = createHash('sha256');
  for (const path of [...paths.sort(), join(directory, 'package.json'), join(directory, 'src/loader-plugin.ts')])
    hash
      .update(path.slice(directory.length))
      .update('\0')
      .update(await readFile(path))
      .update('\0');
  return hash.digest('hex');
}
