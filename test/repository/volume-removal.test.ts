import { relative } from 'node:path';
import { expect, test } from 'vitest';
import { readSource, sourceFiles } from './source-tree.ts';

const agent = 'packages/node-agent/src';
/** The code that can know a path on the disk of the volumes, without the lines that only declare or pass on the port. */
const sources = sourceFiles()
  .filter((file) => file.startsWith(`${agent}/`))
  .map((file) => ({ file: relative(agent, file), text: readSource(file) }))
  .filter(
    ({ file, text }) =>
      /^(?:backup|volume\/(?:capture|copy|file-system|records|space))\//.test(file) ||
      /\.persistent(?:Volume)?\b|restoreStaging|checkedPath|capturablePath/.test(text),
  )
  .map(({ file, text }) => ({ file, text: text.replaceAll(/removeTree(?::|\(path: string\)).*/g, '') }));

const filesWith = (pattern: RegExp) => sources.flatMap(({ file, text }) => (pattern.test(text) ? file : [])).sort();

test('only removeVolumeData removes a directory from the disk of the volumes', () => {
  expect(filesWith(/\b(?:removeTree|removeEntry|rm|rmSync)\(|run\('remove'|\brm -\w*r|'rm'/)).toEqual([
    // It replaces entries inside a capture that is being written.
    'volume/capture/capture-scripts.ts',
    // The journal guards these: the old data of a conversion, and the lists of its copy.
    'volume/file-system/host-places.ts',
    'volume/file-system/tree-copy.ts',
    'volume/records/data-removal.ts',
  ]);
});

test('rsync deletes files only in a new capture, in a copy whose record allows it, or in the target of a conversion', () => {
  expect(filesWith(/--delete/)).toEqual([
    'volume/capture/capture-scripts.ts',
    'volume/copy/rsync.ts',
    'volume/file-system/tree-copy.ts',
  ]);
  expect(filesWith(/await receiveVolume\(/)).toEqual(filesWith(/await beginOverwrite\(/));
});

test('only one module has the options with which a tree is copied', () => {
  expect(filesWith(/--reflink|--archive|--xattrs|\bcp -a|nosymfollow|FICLONE/)).toEqual([
    'volume/file-system/tree-commands.ts',
  ]);
});

test('only the journal erases a file system of the volumes', () => {
  expect(filesWith(/(?:places|journal)\.erase\(/)).toEqual(['volume/file-system/file-system-journal.ts']);
});

test('every epoch begins in the file that stops unfinished work', () => {
  const callers = sourceFiles().filter(
    (file) =>
      /^packages\/(?!store\/)[^/]+\/src\//.test(file) && /\b(?:recoverMember|restoreSnapshot)\(/.test(readSource(file)),
  );
  expect(callers).toEqual(['packages/control-plane/src/recovery/new-epoch.ts']);
});
