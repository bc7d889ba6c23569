import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, globSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { manualFiles } from './manual/manual-pages.ts';

const directory = fileURLToPath(new URL('..', import.meta.url));
export const checkoutDirectory: string = join(directory, '../..');
export const sourceDirectory: string = join(directory, 'src/page');
/** The file in a build that holds the hash of its sources. */
const stampName = 'sources.sha256';

/** Files for the browser. Installed packages and images include them; a checkout builds them on the first request. */
export interface StaticBuild {
  readonly directory: string;
  readonly program: string;
  /** Relative to the checkout. */
  sources(): readonly string[];
}

const ownFiles = (pattern: string): readonly string[] =>
  globSync(`packages/dashboard/{package.json,${pattern}}`, { cwd: checkoutDirectory }).sort();

export const dashboard: StaticBuild = {
  directory: join(directory, 'lib/page'),
  program: join(directory, 'src/build-page.ts'),
  sources: () => [
    ...ownFiles('src/page/**/*.*,src/loader-plugin.ts'),
    ...globSync('packages/{api,client,compose,scenario,stack}/src/**/*.ts', { cwd: checkoutDirectory }).sort(),
  ],
};

export const manual: StaticBuild = {
  directory: join(directory, 'lib/manual'),
  program: join(directory, 'src/build-manual.ts'),
  sources: () => [...ownFiles('src/manual/*'), ...manualFiles(checkoutDirectory).keys()],
};

const buildMsMax = 300_000;

/** Returns the directory of a build, rebuilding it if the sources have changed. */
export async function builtPage(build: StaticBuild = dashboard): Promise<string> {
  // Build in a separate process, so that the server keeps serving requests.
  if (existsSync(build.program) && (await stampOf(build)) !== (await sourcesHash(build)))
    await promisify(execFile)(process.execPath, [build.program], { timeout: buildMsMax });
  return build.directory;
}

/** Several servers may build at once, so each writes to a temporary directory and renames it into place. */
export async function replaceBuild(build: StaticBuild, write: (fresh: string) => Promise<void>): Promise<void> {
  const stamp = await sourcesHash(build);
  await mkdir(dirname(build.directory), { recursive: true });
  const fresh = await mkdtemp(`${build.directory}-`);
  try {
    await write(fresh);
    await chmod(fresh, 0o755);
    await writeFile(join(fresh, stampName), stamp);
    // If another process has finished the same build, a server may be reading it right now.
    if ((await stampOf(build)) !== stamp) await rm(build.directory, { recursive: true, force: true });
    await rename(fresh, build.directory).catch((error: NodeJS.ErrnoException) => {
      // Another process finished first.
      if (error.code !== 'ENOTEMPTY' && error.code !== 'EEXIST') throw error;
    });
  } finally {
    await rm(fresh, { recursive: true, force: true });
  }
}

function stampOf(build: StaticBuild): Promise<string> {
  return readFile(join(build.directory, stampName), 'utf8').catch(() => '');
}

async function sourcesHash(build: StaticBuild): Promise<string> {
  const hash = createHash('sha256');
  for (const path of build.sources())
    hash
      .update(`${path}\0`)
      .update(await readFile(join(checkoutDirectory, path)))
      .update('\0');
  return hash.digest('hex');
}
