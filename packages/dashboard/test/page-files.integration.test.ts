import { readdir } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { builtPage } from '../src/built-page.ts';
import { PageFiles } from '../src/page-files.ts';

/** The size budget for compressed scripts and styles, in bytes. */
const budget = 90_000;

test('a checkout builds the page on the first request, within the size budget', async () => {
  const files = new PageFiles();
  const index = await files.find('index.html');
  expect(index?.bytes.toString()).toMatch(/^<!doctype html>/);
  const names = await readdir(`${await builtPage()}/assets`);
  const servedFiles = await Promise.all(
    names.filter((name) => /^index-.*\.(?:js|css)$/.test(name)).map((name) => files.find(`assets/${name}`)),
  );
  expect(servedFiles).toHaveLength(2);
  expect(servedFiles.reduce((sum, file) => sum + (file?.zipped.length ?? 0), 0)).toBeLessThan(budget);
});

test('the page includes third-party licences', async () => {
  const text = (await new PageFiles().find('licences.md'))?.bytes.toString() ?? '';
  for (const name of ['react-dom', '@xterm/xterm', '@fontsource-variable/atkinson-hyperlegible-next'])
    expect(text).toContain(name);
});

test('a path outside the page directory is not found', async () => {
  const files = new PageFiles();
  expect(await files.find('../package.json')).toBeUndefined();
  expect(await files.find('sources.sha256')).toBeUndefined();
});
