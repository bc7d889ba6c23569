// Requires: root

import { chmodSync, chownSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { parseTableCounts } from '@berth/api';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { sqliteTables } from '../../src/sqlite/sqlite-endpoint.ts';

async function counts(path: string) {
  const { errors, text } = await sqliteTables(path, 60);
  return parseTableCounts('volume', text, errors.trim()).toSorted((one, other) => one.name.localeCompare(other.name));
}

function database(path: string, sql: string): DatabaseSync {
  const opened = new DatabaseSync(path);
  opened.exec(sql);
  return opened;
}

test('the rows of open and closed databases are counted under any name, and no file is written', async () => {
  await using directory = await temporaryDirectory('sqlite-tables');
  chmodSync(directory.path, 0o755);
  mkdirSync(join(directory.path, 'a b'));
  writeFileSync(join(directory.path, 'photo.db'), Buffer.alloc(1024));
  const two =
    'pragma journal_mode = wal; create table "x ""y" (n); insert into "x ""y" values (1), (2); create table empty (n)';
  using _open = database(join(directory.path, 'open'), two);
  database(join(directory.path, 'a b/closed?.sqlite3'), two).close();
  const files = readdirSync(directory.path, { recursive: true });
  const tables = { 'x "y': 2, empty: 0 };
  expect(await counts(directory.path)).toEqual(
    ['a b/closed?.sqlite3', 'open'].map((name) => ({ place: 'volume', name, tables })),
  );
  expect(readdirSync(directory.path, { recursive: true })).toEqual(files);
});

test('a file is read as its owner and never as root, and a link leads to no other volume', async () => {
  await using directory = await temporaryDirectory('sqlite-tables');
  const volume = join(directory.path, 'volume');
  mkdirSync(volume);
  for (const path of [join(directory.path, 'other.db'), join(volume, 'root.db'), join(volume, 'user.db')]) {
    database(path, 'create table t as select 1').close();
    chmodSync(path, 0o600);
  }
  chownSync(join(volume, 'user.db'), 1234, 1234);
  symlinkSync(join(directory.path, 'other.db'), join(volume, 'link.db'));
  expect(await counts(volume)).toEqual([
    { place: 'volume', name: 'root.db', tables: {}, problem: 'root.db: unable to open database file' },
    { place: 'volume', name: 'user.db', tables: { t: 1 } },
  ]);
});
