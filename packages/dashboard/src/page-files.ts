import { hash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { extname, join, relative } from 'node:path';
import { gzipSync } from 'node:zlib';
import { builtPage } from './built-page.ts';

/** One file that the browser loads. */
export interface PageFile {
  readonly contentType: string;
  readonly bytes: Buffer;
  /** The gzip-compressed bytes. */
  readonly zipped: Buffer;
  /** Whether the file name contains a content hash. */
  readonly isNamedByContent: boolean;
  /** The sources with which a Content Security Policy allows the file's inline scripts. */
  readonly scriptHashes: readonly string[];
}

const contentTypes: Readonly<Record<string, string>> = {
  '.css': 'text/css; charset=utf-8',
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.md': 'text/plain; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.woff2': 'font/woff2',
};

/** The dashboard's static files. They are few and small, so they are cached in memory on the first request. */
export class PageFiles {
  #files: Promise<ReadonlyMap<string, PageFile>> | undefined;

  /** `name` is the URL path without a leading slash. Throws if a checkout cannot build the page. */
  async find(name: string): Promise<PageFile | undefined> {
    this.#files ??= readPage().catch((error: unknown) => {
      this.#files = undefined;
      throw error;
    });
    return (await this.#files).get(name);
  }
}

async function readPage(): Promise<ReadonlyMap<string, PageFile>> {
  const directory = await builtPage();
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const paths = entries.filter((entry) => entry.isFile()).map(({ name, parentPath }) => join(parentPath, name));
  const files = await Promise.all(
    paths.map(async (path) => {
      const name = relative(directory, path);
      const contentType = contentTypes[extname(name)];
      if (contentType === undefined) return [];
      const bytes = await readFile(path);
      const isNamedByContent = name.startsWith('assets/');
      const scripts = name.endsWith('.html')
        ? [...bytes.toString().matchAll(/<script type="module">(.*?)<\/script>/gs)]
        : [];
      const scriptHashes = scripts.map(([, code = '']) => `'sha256-${hash('sha256', code, 'base64')}'`);
      return [
        [name, { contentType, bytes, zipped: gzipSync(bytes, { level: 9 }), isNamedByContent, scriptHashes }] as const,
      ];
    }),
  );
  return new Map(files.flat());
}
