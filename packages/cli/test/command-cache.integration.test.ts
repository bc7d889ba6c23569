import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { temporaryDirectory, until } from '@berth/testing';
import { runProcess } from '@berth/world';
import { expect, test } from 'vitest';
import { currentBundle, lockName } from '../src/command-cache.ts';

const checkout = resolve(import.meta.dirname, '../../..');
const node = (...args: string[]) => runProcess(process.execPath, args, { timeoutMs: 120_000 });

/** Its bundle is a copy of the only source. */
const builder = `import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { fileStamp } from ${JSON.stringify(join(checkout, 'packages/cli/src/command-cache.ts'))};
const [root, directory] = [process.cwd(), process.argv[2]];
const inputs = { [root + '/source']: fileStamp('source') };
copyFileSync('source', directory + '/entry');
writeFileSync(directory + '/record.json', JSON.stringify({ root, entry: 'entry', inputs }));
rmSync(directory + '/${lockName}');`;

test('a bundle is not used after an edit, a replacement or a deletion of a source', async () => {
  await using temporary = await temporaryDirectory('command-cache');
  const { path: root } = temporary;
  const source = join(root, 'source');
  for (const name of ['node_modules', 'scripts']) mkdirSync(join(root, name));
  writeFileSync(join(root, 'scripts/command-bundle.mjs'), builder);
  const rebuilt = async (): Promise<string> => {
    expect(await currentBundle(root)).toBeUndefined();
    await until(() => !existsSync(join(root, 'node_modules/.cache/berth/command', lockName)));
    return readFileSync((await currentBundle(root)) ?? expect.unreachable(), 'utf8');
  };
  writeFileSync(source, 'one');
  expect(await rebuilt()).toBe('one');
  const { atime, mtime } = statSync(source);
  writeFileSync(source, 'two');
  utimesSync(source, atime, mtime);
  expect(await rebuilt()).toBe('two');
  writeFileSync(`${source}.new`, 'six');
  renameSync(`${source}.new`, source);
  expect(await rebuilt()).toBe('six');
  rmSync(source);
  writeFileSync(join(root, 'node_modules/.cache/berth/command', lockName), '');
  expect(await currentBundle(root)).toBeUndefined();
});

test('the bundle behaves like the sources, and its record names the files of every package and library', async () => {
  await using temporary = await temporaryDirectory('command-bundle');
  await node(join(checkout, 'scripts/command-bundle.mjs'), temporary.path);
  const { entry, inputs } = JSON.parse(readFileSync(join(temporary.path, 'record.json'), 'utf8'));
  const used = ['packages/cli/src/stack/deploy.ts', 'packages/compose/src/index.ts', 'packages/api/package.json'];
  for (const path of [...used, 'node_modules/commander/index.js'])
    expect(inputs).toHaveProperty([join(checkout, path)]);
  const args = ['stack', 'convert', 'shop', '-c', join(checkout, 'test/bench/compose/shop/compose.yaml')];
  const outputOf = (path: string) =>
    node('--eval', `import(${JSON.stringify(path)}).then((main) => main.runCommandLine(${JSON.stringify(args)}))`);
  const bundled = await outputOf(join(temporary.path, entry));
  expect(bundled).toContain('kind: Deployment');
  expect(bundled).toBe(await outputOf(join(checkout, 'packages/cli/src/command-line.ts')));
});
