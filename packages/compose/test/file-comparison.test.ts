import { expect, test } from 'vitest';
import { compareFiles } from '../src/convert/file-comparison.ts';

type Versions = Readonly<Record<string, string>>;

/** The files whose names end with `.bin` are binary. */
function compared(bases: Versions[], files: Versions, remote: Versions[], more: object = {}) {
  const { history = [], isAsCopied = false, isComplete = true, others, untracked = [] } = more as never;
  return compareFiles({
    ...{ local: { files, untracked }, bases: bases.map((each) => ({ files: each, untracked: [] })), remote },
    others: others?.map((each) => ({ files: each, untracked: [] })),
    checkout: { historyOf: () => ({ versions: history, isComplete }), isBinary: (name) => name.endsWith('.bin') },
    isAsCopied: () => isAsCopied,
  });
}

// The checkout has the version 2.
test.each<[string, string[], string[], object, string[] | undefined, boolean]>([
  ['only the service has changed it', ['2'], ['9'], {}, undefined, false],
  ['the service has the base', ['1'], ['1'], { isAsCopied: true }, ['1'], false],
  ['the service has changed its mode', ['1'], ['1x'], {}, ['1', '1x'], false],
  ['the service has it already', ['1'], ['2'], {}, ['1'], false],
  ['an update to it has failed', ['2', '1'], ['1'], {}, ['1'], false],
  ['both have changed it', ['1'], ['9'], { history: ['2'] }, ['1', '9'], true],
  ['the service has removed it', ['1'], [''], {}, ['', '1'], true],
  ['one of two nodes has changed it', ['1'], ['0', '9'], { history: ['0'] }, ['0', '1', '9'], true],
  ['the service has a committed version', ['1'], ['0'], { history: ['2', '0'] }, ['0', '1'], false],
  ['there is no base, and the service lacks it', [], [''], {}, [''], false],
  ['there is no base, and the service has it', [], ['2'], {}, undefined, false],
  ['there is no base and no history', [], ['9'], {}, ['9'], true],
  ['there is no base, and it is as it was copied', [], ['9'], { isAsCopied: true }, undefined, false],
  ['there is no base, and no commit has changed it', [], ['9'], { history: ['2'] }, undefined, false],
  ['there is no base, and a commit has changed it', [], ['9'], { history: ['2', '1'] }, ['9'], true],
  ['there is no base, and the clone is shallow', [], ['9'], { history: ['2'], isComplete: false }, ['9'], true],
])('a file if %s', (_, bases, remote, more, replaces, isConflict) => {
  const [before, now] = [bases, remote].map((all) => all.map((a) => ({ a }))) as [Versions[], Versions[]];
  const outcome = compared(before, { a: '2' }, now, more);
  expect([outcome.replaces['a'], outcome.conflicts]).toEqual([replaces, isConflict ? ['a'] : []]);
});

test('a name is blocked unless a removal makes room for it', () => {
  const blocked = (base: Versions, files: Versions, name: string) =>
    compared([base], files, [{ ...base, [name]: 'blocked' }]).blocked;
  expect(blocked({ 'a/b': '1' }, { a: '2', c: '2' }, 'a')).toEqual([]);
  expect(blocked({ a: '1' }, { 'a/b': '2' }, 'a/b')).toEqual([]);
  expect(blocked({ a: '1' }, {}, 'a')).toEqual([]);
  expect(blocked({ c: '1' }, { a: '2' }, 'a')).toEqual(['a']);
  expect(blocked({}, { a: '2', 'a/b': '2' }, 'a')).toEqual(['a']);
  expect(compared([{}], { a: '2' }, [{ a: 'blocked' }]).replaces).toEqual({ a: [''] });
});

test('an untracked binary file that both have changed is data, like its neighbours and other such files', () => {
  const untracked = ['db/1.bin', 'db/log', 'db/blocked', 'other.bin', 'text'];
  const files = Object.fromEntries([...untracked, 'db/tracked'].map((name) => [name, '2']));
  const remote = { 'db/1.bin': '9', 'db/blocked': 'blocked' };
  expect(compared([{ 'db/1.bin': '1' }, { 'db/1.bin': '0' }], files, [remote], { untracked })).toEqual({
    files: { 'db/1.bin': '1', 'db/tracked': '2', text: '2' },
    untracked: ['db/1.bin', 'text'],
    replaces: { 'db/tracked': [''], text: [''] },
    conflicts: [],
    blocked: [],
    data: ['db/1.bin', 'db/blocked', 'db/log', 'other.bin'],
  });
});

test('a tracked binary file and an untracked text that both have changed are conflicts', () => {
  const [files, untracked] = [{ 'a.bin': '2', b: '2', 'c.bin': '2' }, ['b', 'c.bin']];
  expect(compared([], files, [{ 'a.bin': '9', b: '9' }], { untracked })).toMatchObject({
    conflicts: ['a.bin', 'b'],
    data: [],
  });
});

test('Git is asked only about a file that the service has changed', () => {
  const [base, local] = ['1', '2'].map((a) => ({ files: { a }, untracked: [] }));
  const checkout = { historyOf: () => expect.unreachable(), isBinary: () => false };
  expect(compareFiles({ local, bases: [base], remote: [{ a: '1' }], checkout } as never).conflicts).toEqual([]);
});

test('a version that another service of the mount has had is no change of the service', () => {
  const conflicts = (others: Versions[]) => compared([{ a: '2' }], { a: '3' }, [{ a: '1' }], { others }).conflicts;
  expect([conflicts([{ a: '1' }]), conflicts([{ a: '2' }])]).toEqual([[], ['a']]);
});
