import { appendFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { build } from 'vite';
import { dashboard, replaceBuild, sourceDirectory } from './built-page.ts';
import { loaderPlugin } from './loader-plugin.ts';

// Builds the browser bundle. It runs as a separate program: on the first dashboard request in a checkout, and when a
// package or image is built. Always use React's smaller production build, whatever the caller's NODE_ENV is.
process.env['NODE_ENV'] = 'production';
/** The licences of the third-party code and fonts in the bundle. */
const licencesName = 'licences.md';

await replaceBuild(dashboard, async (fresh) => {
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
        treeshake: { moduleSideEffects: (id) => !/\/packages\/(?:api|client|compose|scenario|stack)\//.test(id) },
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
});
