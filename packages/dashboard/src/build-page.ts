import { appendFile, chmod, mkdir, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { build } from 'vite';
import { builtDirectory, sourceDirectory, sourcesHash, stampName } from './built-page.ts';
import { loaderPlugin } from './loader-plugin.ts';

// Builds the browser bundle. It runs as a separate program: on the first dashboard request in a checkout, and when a
// package or image is built. Always use React's smaller production build, whatever the caller's NODE_ENV is.
process.env['NODE_ENV'] = 'production';
/** The licences of the third-party code and fonts in the bundle. */
const licencesName = 'licences.md';

const stamp = await sourcesHash();
await mkdir(dirname(builtDirectory), { recursive: true });
// Several servers may build at once, so each builds in a temporary directory and renames it into place.
const fresh = await mkdtemp(join(dirname(builtDirectory), 'page-'));
await build({
  root: sourceDirectory,
  base: '/dashboard/',
  configFile: false,
  logLevel: 'warn',
  plugins: [loaderPlugin()],
  build: {
    outDir: fresh,
    emptyOutDir: true,
    target: 'es2023',
    assetsInlineLimit: 0,
    modulePreload: false,
    reportCompressedSize: false,
    license: { fileName: licencesName },
    // The page needs only a few functions of Berth's other packages, so tree-shake the rest.
    rolldownOptions: {
      // Vite's preload helper has `import.meta` in a branch that the page never runs.
      checks: { emptyImportMeta: false },
      treeshake: { moduleSideEffects: (id) => !/\/packages\/(?:api|client|compose|scenario)\//.test(id) },
    },
  },
});
for (const font of [
  '@fontsource-variable/atkinson-hyperlegible-next',
  '@fontsource-variable/atkinson-hyperlegible-mono',
]) {
  const licence = await readFile(new URL('LICENSE', import.meta.resolve(font)), 'utf8');
  const { license, version } = JSON.parse(await readFile(new URL('package.json', import.meta.resolve(font)), 'utf8'));
  await appendFile(join(fresh, licencesName), `\n## ${font} - ${version} (${license})\n\n${licence}`);
}
await chmod(fresh, 0o755);
await writeFile(join(fresh, stampName), stamp);
// If another process has finished the same build, a server may be reading it right now.
const builtStamp = await readFile(join(builtDirectory, stampName), 'utf8').catch(() => '');
if (builtStamp !== stamp) await rm(builtDirectory, { recursive: true, force: true });
await rename(fresh, builtDirectory).catch(async (error: NodeJS.ErrnoException) => {
  await rm(fresh, { recursive: true, force: true });
  // Another process finished first.
  if (error.code !== 'ENOTEMPTY' && error.code !== 'EEXIST') throw error;
});
