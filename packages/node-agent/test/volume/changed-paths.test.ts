import { expect, test } from 'vitest';
import { ChangedPaths } from '../../src/volume/capture/changed-paths.ts';

function after(...events: readonly string[]): ChangedPaths {
  const paths = new ChangedPaths();
  for (const event of events) paths.addEvent(event);
  return paths;
}

test('a directory that has moved is replaced as a whole, and one with new attributes is not', () => {
  const paths = after(
    ...['MOVED_FROM,ISDIR ./a/old', 'MOVE_SELF ./a/old/', 'MODIFY ./a/old/deep/f', 'DELETE_SELF ./gone/'],
    ...['ATTRIB,ISDIR ./b/', 'MODIFY,ISDIR ./c', 'ATTRIB,ISDIR ./a/old/deep', 'CLOSE_WRITE,CLOSE ./d/new\nline'],
  );
  expect(paths.changes()?.entries).toEqual(['a/old', 'gone', 'd/new\nline']);
  expect(paths.changes()?.directories.toSorted()).toEqual(['', 'a', 'b', 'c', 'd']);
});

test('only the files whose next change causes an event are copied before the pause', () => {
  const paths = after('CREATE,ISDIR ./new', 'MODIFY ./new/f', 'MODIFY ./open', 'MODIFY ./a/f');
  paths.addEntry('open');
  expect(paths.takeFiles()).toEqual(['a/f']);
  expect(paths.changes()?.entries).toEqual(['new', 'open']);
  expect(paths.changes()?.directories).toContain('a');
});

test.each([
  ['an overflow', ['Q_OVERFLOW ']],
  ['an unmount', ['UNMOUNT ./a/']],
  ['a move of the volume', ['MOVE_SELF ./']],
  ['an event that may be truncated', [`MODIFY ./${'x'.repeat(4_000)}`]],
  ['too many changes', Array.from({ length: 100_001 }, (_, at) => `CREATE ./${at}`)],
])('after %s, the changes are not known', (_title, events) => {
  const paths = after('MODIFY ./before');
  for (const event of [...events, 'MODIFY ./later']) paths.addEvent(event);
  expect([paths.changes(), paths.takeFiles()]).toEqual([undefined, []]);
});
