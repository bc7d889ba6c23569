import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pack } from 'tar-stream';
import { expect, test } from 'vitest';
import { archiveLayout, layoutLine, nestingWarning } from '../src/volume/archive-layout.ts';
import { decompressed } from '../src/volume/import-sources.ts';

async function layoutOf(names: readonly string[]) {
  const archive = pack();
  for (const name of names) archive.entry({ name, type: name.endsWith('/') ? 'directory' : 'file' }, '');
  archive.finalize();
  return (await archiveLayout(Readable.from(archive))) ?? expect.unreachable();
}

test.each([
  [['data/', 'data/rows'], 'data'],
  [['./', './data/', './data/sub/', './data/sub/a', './data/rows'], 'data'],
  [['._data', 'data/', 'data/._rows', 'data/rows'], 'data'],
  [['var/lib/mysql/', 'var/lib/mysql/a/', 'var/lib/mysql/b/', 'var/lib/mysql/b/rows'], 'var/lib/mysql'],
  [['/data/rows', 'data/'], 'data'],
  [['data/', 'data/rows', 'other'], undefined],
  [['./', './rows'], undefined],
])('the only directory of %j is %s', async (names, directory) => {
  const warning = nestingWarning(await layoutOf(names), ['/mnt']);
  expect(warning?.match(/will be in (\S+)\./)?.[1]).toBe(directory && `/mnt/${directory}/`);
});

test('the first names at the root are shown, without their control characters', async () => {
  expect(layoutLine(await layoutOf(['a/x', '\x1b[2J', ...'bcdefghi']), 'data', ['/mnt'])).toBe(
    'The root of claim data, which its pods see at /mnt, will contain a/, ^[[2J, b, c, d, e, f, g and more',
  );
});

test.each([
  ['xz', 'fd377a585a000004'],
  ['bzip2', '425a6839314159265359'],
  ['zstd', '28b52ffd0458'],
  ['zip', '504b03041400'],
])('the format %s is named, with the supported ones', async (format, head) => {
  async function* bytes() {
    yield Buffer.from(head, 'hex');
  }
  await expect(buffer(decompressed(bytes()))).rejects.toThrow(`compressed with gzip, got the format ${format}`);
});
