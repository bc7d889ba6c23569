import { hash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { extname, join } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { builtPage, dashboard, manual, type StaticBuild } from './built-page.ts';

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
  '.png': 'image/png',
  '.svg': 'image/svg+xml',
  '.woff2': 'font/woff2',
};

/** The static files of the dashboard, and below `manual/` those of the manual. */
export class PageFiles {
  /** The dashboard's files are few and small, so they are all cached on the first request. */
  readonly #dashboard = untilResolved(async () => {
    const files = [...(await listBuild(dashboard))].map(async ([name, read]) => [name, await read()] as const);
    return new Map(await Promise.all(files));
  });
  readonly #manual = untilResolved(() => listBuild(manual));

  /** `name` is the URL path without a leading slash. Throws if a checkout cannot build the page. */
  async find(name: string): Promise<PageFile | undefined> {
    if (name.split('/')[0] !== 'manual') return (await this.#dashboard()).get(name);
    return (await this.#manual()).get(name.slice('manual/'.length) || 'index.html')?.();
  }
}

/** Caches the first result of `load`, but no failure. */
function untilResolved<T>(load: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | undefined;
  return () => {
    result ??= load().catch((error: unknown) => {
      result = undefined;
      throw error;
    });
    return result;
  };
}

async function listBuild(build: StaticBuild): Promise<ReadonlyMap<string, () => Promise<PageFile>>> {
  const directory = await builtPage(build);
  const names = await readdir(directory, { recursive: true });
  return new Map(
    names.flatMap((name) => {
      const contentType = contentTypes[extname(name)];
      return contentType ? [[name, untilResolved(() => readPageFile(directory, name, contentType))] as const] : [];
    }),
  );
}

async function readPageFile(directory: string, name: string, contentType: string): Promise<PageFile> {
  const bytes = await readFile(join(directory, name));
  const scripts = name.endsWith('.html') ? [...bytes.toString().matchAll(/<script\b[^>]*>(.*?)<\/script>/gs)] : [];
  const scriptHashes = scripts.flatMap(([, code]) => (code ? `'sha256-${hash('sha256', code, 'base64')}'` : []));
  const zipped = await promisify(gzip)(bytes, { level: 9 });
  return { contentType, bytes, zipped, isNamedByContent: name.startsWith('assets/'), scriptHashes };
}
