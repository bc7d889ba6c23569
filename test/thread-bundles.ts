// The global setup of the tests that start servers in their own process. Each server starts threads, and a thread loads
// one bundle in less than half the CPU time of its several hundred source files. `thread-hook.ts` selects the bundles.
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { findPackageJSON } from 'node:module';
import { basename, isAbsolute, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'rolldown';

const root = join(import.meta.dirname, '..');
const directory = join(root, 'out/test-threads');

const threads = [
  'packages/store/src/consensus-worker.ts',
  'packages/control-plane/src/scheduling/scheduler-worker.ts',
  'packages/control-plane/src/rest/bodies/body-worker.ts',
];

/** Libraries are not bundled, so the bundle must find the version that the source file finds. */
function isLibrary(specifier: string, importer: string | undefined): boolean {
  if (specifier.startsWith('node:')) return true;
  if (importer === undefined || isAbsolute(specifier) || /^(?:\.|\0|@berth\/)/.test(specifier)) return false;
  if (findPackageJSON(specifier, importer) !== findPackageJSON(specifier, join(root, 'package.json')))
    throw new Error(`${importer} imports another version of ${specifier} than the root package`);
  return true;
}

/** Returns the URLs of the source and of its bundle. */
async function bundle(source: string): Promise<readonly [string, string]> {
  const name = `${basename(source, '.ts')}.mjs`;
  const { output } = await build({
    input: source,
    platform: 'node',
    external: isLibrary,
    transform: { target: 'node26' },
    write: false,
    plugins: [
      {
        name: 'source-urls',
        // Each module keeps the URL of its source file. No line moves, so the source map stays valid.
        transform: {
          filter: { code: 'import.meta.url' },
          handler: (code, id) => ({
            code: code.replaceAll('import.meta.url', JSON.stringify(pathToFileURL(id))),
            map: null,
          }),
        },
      },
    ],
    output: {
      file: join(directory, name),
      codeSplitting: false,
      keepNames: true,
      sourcemap: true,
      sourcemapExcludeSources: true,
    },
  });
  mkdirSync(directory, { recursive: true });
  for (const file of output) {
    // Another run in this checkout may be reading the file.
    const fresh = join(directory, `${process.pid}.new`);
    writeFileSync(fresh, file.type === 'chunk' ? file.code : file.source);
    renameSync(fresh, join(directory, file.fileName));
  }
  return [pathToFileURL(source).href, pathToFileURL(join(directory, name)).href];
}

/** Vitest calls this once for each project, and its workers inherit the variable. */
export async function setup(): Promise<void> {
  try {
    process.env['BERTH_THREAD_BUNDLES'] ??= JSON.stringify(
      Object.fromEntries(await Promise.all(threads.map((source) => bundle(join(root, source))))),
    );
  } catch (error) {
    // A mistake in one source file must fail only the tests that load it.
    console.warn(`The threads of servers load their source files, because bundling failed: ${String(error)}`);
  }
}
