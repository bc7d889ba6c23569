import {
  appendFileSync,
  chmodSync,
  mkdirSync,
  mkdtempDisposableSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { FileStore } from '../../src/copy-data/files/file-store.ts';
import { VolumeTree } from '../../src/copy-data/files/volume-tree.ts';

type Files = Readonly<Record<string, string>>;
type Change = (at: (path: string) => string) => unknown;

interface Steps {
  readonly control?: Change;
  readonly scripts?: Change;
  readonly excusesScripts?: boolean;
  readonly skipped?: readonly string[];
}

const database = 'SQLite format 3\0'.padEnd(512);

function write(root: string, files: Files): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
    utimesSync(join(root, path), 1, 1);
  }
}

/** The release begins in a later tick of the kernel's clock than the one in which the files were written. */
function compare(
  files: Files,
  release: Change,
  { control, excusesScripts = false, scripts, skipped = [] }: Steps = {},
) {
  const directory = mkdtempDisposableSync(join(tmpdir(), 'berth-files-'));
  onTestFinished(directory.remove);
  const [copy, baseline, clock] = ['copy', 'baseline', 'clock'].map((name) => join(directory.path, name)) as [
    string,
    string,
    string,
  ];
  const now = (): number => writeFileSync(clock, 'tick') ?? statSync(clock).ctimeMs;
  const alone = join(directory.path, 'scripts');
  for (const root of [baseline, copy, alone]) write(root, files);
  for (const begin = now(); now() === begin;);
  const markedMs = now();
  release((path) => join(copy, path));
  using before = new VolumeTree(baseline);
  using after = new VolumeTree(copy);
  const read: string[] = [];
  const digest = after.digest.bind(after);
  after.digest = (path, bytes) => {
    read.push(path);
    return digest(path, bytes);
  };
  using store = new FileStore(':memory:');
  const changes = store.compare({ before, after }, { markedMs, skipped });
  scripts?.((path) => join(alone, path));
  using scripted = new VolumeTree(alone);
  if (scripts) store.attribute({ before, after: scripted });
  control?.((path) => join(baseline, path));
  if (control) store.excuse(before, excusesScripts);
  const losses = store
    .losses()
    .map(({ change, count, examples, excused, table }) => `${table ?? '.'} ${change} ${count}+${excused} ${examples}`);
  return { ...changes, losses, read };
}

test('deleted and replaced files are counted by directory, and no other file is read', () => {
  const files = { 'a/1': 'one', 'a/2': 'two', 'a/3': 'three', 'ö/x/4': 'four', top: 'five', kept: 'six' };
  const result = compare(files, (at) => {
    for (const path of ['a/1', 'a/2', 'ö']) rmSync(at(path), { recursive: true });
    writeFileSync(at('top'), '');
    writeFileSync(at('new'), 'a new file');
  });
  expect(result).toMatchObject({ files: 6, read: ['top'] });
  expect(result.losses).toEqual(['. overwritten 1+0 top', 'a deleted 2+0 a/1,a/2', 'ö deleted 1+0 ö/x/4']);
});

test('losses in more than eight directories are counted for the whole volume', () => {
  const lossesIn = (count: number) => {
    const files = Object.fromEntries(Array.from({ length: count }, (_, at) => [`${at}/file`, 'x']));
    return compare(files, (at) => Object.keys(files).map((path) => rmSync(at(path)))).losses;
  };
  expect([lossesIn(8).length, lossesIn(9)]).toEqual([8, ['. deleted 9+0 0/file,1/file,2/file']]);
});

test.each<[string, Change]>([
  ['appended to', (at) => appendFileSync(at('a'), ' and more')],
  ['written with the same content', (at) => writeFileSync(at('a'), 'one')],
  ['given another mode', (at) => chmodSync(at('a'), 0o600)],
  ['moved', (at) => renameSync(at('a'), at('d/c'))],
  ['rotated', (at) => [renameSync(at('a'), at('a.1')), writeFileSync(at('a'), '')]],
])('a file that is %s is no loss', (_, release) => {
  expect(compare({ a: 'one', 'd/b': 'two' }, release).losses).toEqual([]);
});

test.each<[string, Change, string]>([
  ['keeps its size and time', (at) => write(at('.'), { a: 'new' }), 'overwritten'],
  ['becomes a link to its twin', (at) => [rmSync(at('a')), symlinkSync('b', at('a'))], 'overwritten'],
  ['becomes a directory', (at) => [rmSync(at('a')), mkdirSync(at('a'))], 'deleted'],
  ['has a twin that stays', (at) => rmSync(at('a')), 'deleted'],
  ['has a twin that is written again', (at) => [rmSync(at('a')), writeFileSync(at('b'), 'one')], 'deleted'],
  ['gives way to another of its size', (at) => [rmSync(at('a')), writeFileSync(at('c'), 'new')], 'deleted'],
])('a file that %s is lost', (_, release, change) => {
  expect(compare({ a: 'one', b: 'one' }, release).losses).toEqual([`. ${change} 1+0 a`]);
});

test('a directory that takes the place of another replaces its files', () => {
  const { losses } = compare({ 'old/a': 'one', 'new/a': 'other' }, (at) => {
    rmSync(at('old'), { recursive: true });
    renameSync(at('new'), at('old'));
  });
  expect(losses).toEqual(['old overwritten 1+0 old/a']);
});

test('a link is not followed out of the volume', () => {
  const { losses } = compare({ 'd/a': 'one' }, (at) => [
    renameSync(at('d'), at('../outside')),
    symlinkSync('../outside', at('d')),
  ]);
  expect(losses).toEqual(['d deleted 1+0 d/a']);
});

test('the serving release excuses a deletion by deleting, and a replacement also by rewriting the file', () => {
  const files = Object.fromEntries(['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'].map((name) => [name, `text ${name}`]));
  const release: Change = (at) => {
    for (const name of ['a', 'b']) rmSync(at(name));
    for (const name of ['c', 'd', 'e', 'f', 'g', 'h']) writeFileSync(at(name), 'new');
  };
  const control: Change = (at) => {
    for (const name of ['a', 'c']) rmSync(at(name));
    for (const name of ['b', 'd']) writeFileSync(at(name), `text ${name}`);
    writeFileSync(at('e'), 'another, longer text');
    appendFileSync(at('f'), ' and more');
    chmodSync(at('g'), 0o600);
  };
  expect(compare(files, release, { control }).losses).toEqual(['. deleted 1+1 b', '. overwritten 3+3 f,g,h']);
});

test('a file of which only the release has left little is not excused', () => {
  const files = { store: 'x'.repeat(40), status: 'x'.repeat(40), quarter: 'x'.repeat(40), small: 'x' };
  const release: Change = (at) => write(at('.'), { store: '{}', status: '{}', quarter: 'y'.repeat(10), small: 'y' });
  const control: Change = (at) => {
    for (const name of ['store', 'quarter', 'small']) writeFileSync(at(name), 'z'.repeat(50));
    writeFileSync(at('status'), '[]');
  };
  expect(compare(files, release, { control }).losses).toEqual(['. overwritten 1+3 store']);
});

test('an empty file that is deleted is not excused by a rewrite', () => {
  const steps: Steps = { control: (at) => writeFileSync(at('a'), '') };
  expect(compare({ a: '' }, (at) => rmSync(at('a')), steps).losses).toEqual(['. deleted 1+0 a']);
});

test('the application does not excuse what the one-off services lose alone', () => {
  const files = { a: 'one', b: 'two', c: 'six', d: 'ten' };
  const release: Change = (at) => [rmSync(at('a')), ...['b', 'c', 'd'].map((name) => writeFileSync(at(name), 'new'))];
  const scripts: Change = (at) => [rmSync(at('a')), writeFileSync(at('b'), 'bad'), appendFileSync(at('c'), ' more')];
  const steps = { scripts, control: release };
  expect(compare(files, release, steps).losses).toEqual(['. deleted 1+0 a', '. overwritten 1+2 b']);
  expect(compare(files, release, { ...steps, excusesScripts: true }).losses).toEqual([
    '. deleted 0+1 ',
    '. overwritten 0+3 ',
  ]);
});

test('a file of whole pages is no database, and the journal of a deleted one is no loss of its own', () => {
  const files = { image: 'x'.repeat(512), app: database, 'app-wal': 'log', plain: database, cut: `${database}x` };
  const { losses, sqlite } = compare(files, (at) => {
    for (const path of ['image', 'app', 'cut']) rmSync(at(path));
    writeFileSync(at('plain'), database);
    renameSync(at('app-wal'), at('image-wal'));
    writeFileSync(at('app-journal'), 'x'.repeat(512));
  });
  expect([losses, sqlite.changed.toSorted()]).toEqual([['. deleted 2+0 cut,image'], ['app', 'plain']]);
});

test('the files of servers and of SQLite are left to the comparison of rows', () => {
  const files = {
    'pg/base/1': 'page',
    app: database,
    'app-wal': 'log',
    idle: database,
    gone: database,
    'text-wal': 'x',
  };
  const release: Change = (at) => {
    for (const path of ['pg/base/1', 'app-wal', 'gone', 'text-wal']) rmSync(at(path));
    writeFileSync(at('new'), database);
  };
  const { losses, sqlite } = compare(files, release, { skipped: ['pg'] });
  expect(losses).toEqual(['. deleted 1+0 text-wal']);
  expect(Object.values(sqlite).map((paths) => paths.toSorted().join())).toEqual([
    'app,gone,idle',
    'app,idle,new',
    'app,gone,new',
  ]);
  expect(compare(files, release, { skipped: [''] })).toMatchObject({ files: 0, losses: [] });
});
