import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { minify, type Plugin, transformWithOxc } from 'vite';
import { sourceDirectory } from './built-page.ts';

/** What the bundler writes for `import()` in the CommonJS format. */
const dynamicImport = /Promise\.resolve\(\)(?=\.then\(\(\) => [^;"]*?\brequire\("\.\/([^"]+)"\))/g;

/**
 * Sends every download of a script or style sheet through `page/loader.ts`, which becomes part of `index.html`.
 * A browser remembers a failed import until the page is reloaded, and a static import cannot get another URL. So a
 * chunk imports nothing: it exports one function with CommonJS code, to which the loader passes the other chunks.
 */
export function loaderPlugin(): Plugin {
  return {
    name: 'berth-loader',
    outputOptions: (options) => ({
      ...options,
      format: 'cjs',
      exports: 'named',
      postBanner: 'export default function(require,exports){',
      postFooter: '}',
    }),
    renderChunk(code, { dynamicImports, fileName, imports }) {
      const rewritten = code.replaceAll(dynamicImport, 'require.download("$1")');
      for (const name of dynamicImports)
        if (![fileName, ...imports].includes(name) && !rewritten.includes(`require.download("${basename(name)}")`))
          this.error(`${fileName} imports ${name} in an unknown form; expected ${dynamicImport}`);
      return rewritten;
    },
    generateBundle: {
      order: 'post',
      async handler(_options, bundle) {
        const chunks = Object.values(bundle).filter((file) => file.type === 'chunk');
        const entry = chunks.find(({ isEntry }) => isEntry);
        const html = bundle['index.html'];
        if (entry === undefined || html?.type !== 'asset')
          return this.error('the bundle has no index.html with a script');
        const needs = chunks.map(({ fileName, imports, viteMetadata }) => [
          basename(fileName),
          [...imports, ...(viteMetadata?.importedCss ?? [])].map((name) => basename(name)),
        ]);
        const start = `startPage("${basename(entry.fileName)}", ${JSON.stringify(Object.fromEntries(needs))});`;
        const path = join(sourceDirectory, 'loader.ts');
        const { code } = await transformWithOxc(`${await readFile(path, 'utf8')}${start}`, path);
        const script = `<script type="module">${(await minify('loader.mjs', code)).code}</script>`;
        html.source = String(html.source)
          .replaceAll(/\s*(?:<script .*?<\/script>|<link rel="stylesheet".*?>)/g, '')
          .replace('</head>', () => `${script}</head>`);
      },
    },
  };
}
