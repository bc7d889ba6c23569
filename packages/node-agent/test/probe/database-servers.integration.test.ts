import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { databaseServers } from '../../src/probe/database-servers.ts';

interface Program {
  readonly executable: string;
  /** The name of a link through which it is started. */
  readonly link?: string;
  readonly file?: string;
  /** By default, it changes to the directory of the file. */
  readonly script?: string;
}

const opening = 'exec 3<data/mongod.lock';

test.each<readonly [string, Program, string | undefined]>([
  ['PostgreSQL', { executable: 'postgres', file: 'PG_VERSION' }, 'postgresql'],
  ['a wrapped PostgreSQL', { executable: '.postgres-wrapped', file: 'PG_VERSION' }, 'postgresql'],
  ['PostgreSQL without a data directory', { executable: 'postgres' }, undefined],
  ['pg_dump in a data directory', { executable: 'pg_dump', file: 'PG_VERSION' }, undefined],
  ['MariaDB', { executable: 'mariadbd', link: 'mysqld', file: 'aria_log_control' }, 'mysql'],
  ['MongoDB', { executable: 'mongod', file: 'mongod.lock', script: opening }, 'mongodb'],
  ['MongoDB without open files', { executable: 'mongod', file: 'mongod.lock' }, undefined],
  ["Debian's Redis before its first save", { executable: 'redis-check-rdb', link: 'redis-server' }, 'redis'],
  ['a check of a Redis file', { executable: 'redis-check-rdb', file: 'dump.rdb' }, undefined],
])('the search for servers, with %s', async (_, { executable, file = 'other', link, script = 'cd data' }, expected) => {
  await using directory = await temporaryDirectory('database');
  const path = realpathSync(directory.path);
  mkdirSync(join(path, 'data'));
  writeFileSync(join(path, 'data', file), '');
  copyFileSync('/bin/bash', join(path, executable));
  if (link !== undefined) symlinkSync(executable, join(path, link));
  using server = spawn(join(path, link ?? executable), ['-c', `${script}; echo; read line`], { cwd: path });
  await once(server.stdout, 'data');
  const pid = server.pid ?? 0;
  const found = await databaseServers([2 ** 30, process.pid, pid, pid]);
  expect(found.map(({ directory: data, kind }) => [kind.name, data])).toEqual(
    expected === undefined ? [] : [[expected, join(path, 'data')]],
  );
});
