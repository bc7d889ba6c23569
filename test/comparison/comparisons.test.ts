// Requires: root, postgres, mariadbd, sqlite3, redis-server

import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { DatabaseLab, type Engine, verdictOn } from './database-lab.ts';

let lab: DatabaseLab;
beforeAll(async () => {
  lab = await DatabaseLab.open(['postgresql', 'mysql', 'sqlite', 'redis']);
});
afterAll(() => lab?.[Symbol.asyncDispose]());

const clear = (engine: Engine): string =>
  ({
    postgresql: 'drop database if exists shop2; drop schema public cascade; create schema public;',
    mysql: 'drop database if exists shop2; drop database shop; create database shop; use shop;',
    sqlite: `.open --new '${lab.copy('sqlite').directory}/shop'\n`,
    redis: 'flushall\n',
  })[engine];

async function rehearse(engine: Engine, data: string, release: string | (() => unknown), control?: string) {
  await lab.fill(engine, clear(engine) + data);
  const migrate = async () => (typeof release === 'string' ? lab.copy(engine).run(release) : release());
  const { progress, report } = await lab.compare(
    [engine],
    migrate,
    control ? () => lab.baseline(engine).run(control) : undefined,
  );
  return { ...verdictOn(engine, report), hasRead: progress.some((text) => text.startsWith('reading')) };
}

const jobs = `create table jobs (id int primary key, state varchar(9), body text);
  insert into jobs values (1, 'new', 'a'), (2, 'new', 'b'), (3, 'new', 'c'), (4, 'new', 'd');`;

describe.each(['postgresql', 'mysql', 'sqlite'] as const)('%s', (engine) => {
  test('the serving release excuses exactly the rows and values that it changes too', async () => {
    const release = "delete from jobs where id in (1, 2); update jobs set state = 'run', body = '' where id = 3;";
    const { phase, text } = await rehearse(
      engine,
      jobs,
      release,
      "delete from jobs where id = 1; update jobs set state = 'done';",
    );
    expect(phase).toBe('Failed');
    expect(text).toMatch(
      /^jobs of shop in \w+: 4 rows before, 1 deleted\njobs.body of shop in \w+: 1 value overwritten\nthe serving/m,
    );
    expect(await rehearse(engine, jobs, release, 'delete from jobs;')).toMatchObject({ phase: 'Passed' });
  });

  test('names are text, and so are values with tabs, line feeds and markers', async () => {
    const [table, column] = engine === 'mysql' ? ["`it's ``ö`", '`a; b`'] : [`"it's \`ö"`, '"a; b"'];
    const data = `create table ${table} (${column} text); insert into ${table} values ('T'), ('E'), ('a\tb'), ('c\nE\nT'), ('NULL');`;
    const { text } = await rehearse(engine, data, `update ${table} set ${column} = null where ${column} = 'NULL';`);
    expect(text).toMatch(/it's `ö of shop in \w+: 5 rows before, 1 deleted or changed/);
  });
});

describe.each(['postgresql', 'mysql'] as const)('%s', (engine) => {
  test('a table that the release has not written is not read, whatever else it has done', async () => {
    const result = await rehearse(
      engine,
      `${jobs} select * from jobs;`,
      'alter table jobs rename to tasks; create table more (id int);',
    );
    expect(result).toMatchObject({
      phase: 'Passed',
      hasRead: false,
      text: expect.stringContaining(`in ${engine} to tasks`),
    });
  });

  test('a new database with the same tables must have the rows too', async () => {
    const use = engine === 'mysql' ? 'use shop2;' : '\n\\connect shop2\n';
    const { phase, text } = await rehearse(engine, jobs, `create database shop2; ${use} ${jobs.split(';')[0]};`);
    expect([phase, text]).toEqual([
      'Failed',
      expect.stringContaining('the new database shop2 has the same tables, but lacks 4 rows'),
    ]);
  });

  test.each([
    ['reads', { postgresql: 'access exclusive', mysql: 'write' }],
    ['writes', { postgresql: 'share', mysql: 'read' }],
  ])('a lock against %s is measured', async (blocks, modes) => {
    const hold = {
      postgresql: `begin; lock jobs in ${modes.postgresql} mode; select pg_sleep(5); commit;`,
      mysql: `lock tables jobs ${modes.mysql}; do sleep(5); unlock tables;`,
    };
    const { locks } = (await rehearse(engine, `${jobs} create table other (id int);`, hold[engine])).report;
    expect(locks).toContainEqual(expect.objectContaining({ table: 'jobs', blocks }));
    expect(locks.filter((each) => each.table !== 'jobs' || (blocks === 'writes' && each.blocks === 'reads'))).toEqual(
      [],
    );
  });
});

test('PostgreSQL compares partitions, unlogged tables and large objects', async () => {
  const data = `create table events (id int primary key) partition by range (id);
    create table early partition of events for values from (0) to (10); create table late partition of events default;
    insert into events select generate_series(1, 30); create unlogged table carts as select 1 as id;
    select lo_from_bytea(77, 'contract');`;
  const { report } = await rehearse('postgresql', data, 'drop table early; delete from carts; select lo_unlink(77);');
  expect(Object.fromEntries(report.losses.map(({ count, table }) => [table, count]))).toEqual({
    ...{ events: 9, carts: 1, 'pg_catalog.pg_largeobject': 1 },
  });
});

test.each([
  ['alter sequence t_id_seq restart', 'Failed'],
  ["select setval('t_id_seq', 3, false)", 'Failed'],
  ["select setval('t_id_seq', 3)", 'Passed'],
  ["select setval('t_free_seq', 1); select setval('lagging_id_seq', 1)", 'Passed'],
])('a sequence of PostgreSQL must stay ahead of its column: %s', async (statement, phase) => {
  const data = `create table t (id serial primary key, free serial); insert into t (free) values (1), (2), (3);
    select setval('t_id_seq', 35); create table lagging (id int generated by default as identity unique);
    insert into lagging values (9);`;
  const result = await rehearse('postgresql', data, statement);
  expect([result.phase, result.text.includes('t.id of shop in postgresql: its sequence is set back')]).toEqual([
    phase,
    phase === 'Failed',
  ]);
});

test('a new type or character set with the same values is no loss', async () => {
  const postgres =
    "create table t as select 1 as id, date '2020-01-02' as day, timestamp '2020-01-02 03:04:05.6' as at, 10.0 as n;";
  const retyped =
    'alter table t alter id type bigint, alter day type timestamp, alter at type timestamptz, alter n type int;';
  expect(await rehearse('postgresql', postgres, `set timezone = 'UTC'; ${retyped}`)).toMatchObject({
    phase: 'Passed',
    hasRead: true,
  });
  const mysql =
    "create table t (name text, at datetime) charset latin1; insert into t values ('ö', '2020-01-02 03:04:00');";
  const converted = 'alter table t convert to charset utf8mb4; alter table t modify at datetime(6);';
  expect(await rehearse('mysql', mysql, converted)).toMatchObject({ phase: 'Passed', hasRead: true });
});

test.each([
  ['postgresql', 'real', 'alter a type double precision'],
  ['mysql', 'float', 'modify a double'],
] as const)('%s compares every digit of a %s, also in a wider type', async (engine, type, widen) => {
  const data = `create table t (id int primary key, a ${type}, b ${type}); insert into t values (1, 1.1, 1234567);`;
  const { report } = await rehearse(engine, data, `alter table t ${widen}; update t set b = 1234571;`);
  expect(report.losses.map(({ column }) => column)).toEqual(['b']);
});

test('a table that cannot be read is no pass, and the others are still compared', async () => {
  const data = `create table a (id int primary key); insert into a values (1); ${jobs}`;
  const damage = `checkpoint; select pg_relation_filepath('a');`;
  const { message, phase, text } = await rehearse('postgresql', data, async () => {
    const file = await lab
      .copy('postgresql')
      .run(`update jobs set body = body; alter table a set tablespace pg_default; ${damage}`);
    rmSync(join(lab.copy('postgresql').directory, file.trim()));
  });
  expect([phase, message]).toEqual([
    'Inconclusive',
    expect.stringMatching(/reading a of shop in postgresql has failed: .*could not open/),
  ]);
  expect(text).not.toContain('jobs');
});

describe('SQLite', () => {
  const file = (name: string): string => join(lab.copy('sqlite').directory, name);

  test('a file is read while it is locked, with its unfinished write undone', async () => {
    using stack = new DisposableStack();
    const { text } = await rehearse('sqlite', jobs, () =>
      stack.use(new DatabaseSync(file('shop'))).exec(`pragma locking_mode = exclusive; pragma journal_mode = wal;
        delete from jobs where id = 1; begin; delete from jobs`),
    );
    expect(text).toContain('4 rows before, 1 deleted');
  });

  test('a lock of the file is measured', async () => {
    const { report } = await rehearse('sqlite', jobs, 'begin exclusive;\n.system sleep 3\ncommit;');
    expect(report.locks).toContainEqual(expect.objectContaining({ database: 'shop', blocks: 'reads' }));
  });

  test('a deleted file loses its rows, and a moved one does not', async () => {
    expect((await rehearse('sqlite', jobs, () => rmSync(file('shop')))).text).toContain(
      '4 rows before, and the table is gone',
    );
    expect(await rehearse('sqlite', jobs, () => renameSync(file('shop'), file('new.db')))).toMatchObject({
      phase: 'Passed',
    });
  });
});

test('Redis loses the keys that are deleted, unless the serving release deletes them too', async () => {
  const keys = 'mset a 1 b 2 "c\\n" 3\nselect 2\nset d 4\n';
  expect(await rehearse('redis', keys, 'get a\n')).toMatchObject({ phase: 'Passed', hasRead: false });
  expect(await rehearse('redis', keys, 'mset a 5 e 6\n')).toMatchObject({ phase: 'Passed' });
  const { message } = await rehearse('redis', keys, 'flushall\n', 'del a\n');
  expect(message).toContain(
    'db0 in redis: 3 keys before, 2 deleted; db2 in redis: 1 key before, 1 deleted. If that is intended, pass --accept-loss redis/db0 --accept-loss redis/db2',
  );
});
