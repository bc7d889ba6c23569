import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { build } from 'vitepress';
import { manualFiles, sitePage } from './manual-pages.ts';

const outputDirectory = join(import.meta.dirname, '../../lib');

/** Builds the site from the manual of the checkout at `root`. Rejects if a page links to one that does not exist. */
export async function buildSite(root: string, outDir: string): Promise<void> {
  await mkdir(outputDirectory, { recursive: true });
  // The pages import Vue, so they have to be below the checkout.
  const pages = await mkdtemp(join(outputDirectory, 'pages-'));
  const write = async (path: string, content: string | Buffer): Promise<void> => {
    await mkdir(dirname(join(pages, path)), { recursive: true });
    await writeFile(join(pages, path), content);
  };
  try {
    const files = manualFiles(root);
    for (const [path, target] of files) {
      const content = await readFile(join(root, path));
      await write(target, path.endsWith('.md') ? sitePage(content.toString(), path, files) : content);
    }
    await cp(join(import.meta.dirname, '../page/mark.svg'), join(pages, 'public/mark.svg'));
    await write(
      '.vitepress/config.mjs',
      `import { siteConfig } from '../../../src/manual/site-config.ts';
      export default siteConfig(${JSON.stringify(pages)});`,
    );
    await write(
      '.vitepress/theme/index.mjs',
      `export { default } from 'vitepress/theme-without-fonts';
      import '../../../../src/manual/site.css';`,
    );
    await build(pages, { outDir });
  } finally {
    await rm(pages, { recursive: true, force: true });
  }
}
