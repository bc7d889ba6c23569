// Requires: root, postgres, mariadbd, sqlite3, redis-server

// Records real servers as a backup does, and then reads and judges them as a proof does.

import { closeSync, mkdtempSync, openSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Pod } from '@berth/api';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { beginServerRecords } from '../../packages/node-agent/src/backup/server-records.ts';
import { inventory } from '../../packages/node-agent/src/copy-data/copy-inventory.ts';
import { type FoundServer, shellOf } from '../../packages/node-agent/src/copy-data/copy-places.ts';
import { judgeTables } from '../../packages/stack/src/copies/proof-verdicts.ts';
import { DatabaseLab, type Engine } from './database-lab.ts';

let lab: DatabaseLab;
beforeAll(async () => {
  lab = await DatabaseLab.open(['postgresql', 'mysql', 'sqlite', 'redis']);
});
afterAll(() => lab?.[Symbol.asyncDispose]());

const { signal } = new AbortController();
const run = (engine: Engine, statements: string) => lab.copy(engine).run(statements);
const serversOf = async (engine: Engine) => [lab.copy(engine).found ?? []].flat();
const cleared = {
  postgresql: 'drop schema public cascade; create schema public;',
  mysql: 'drop database shop; create database shop; use shop;',
};

/** `meanwhile` runs at the time of the capture. */
async function record(engine: Engine, meanwhile = '') {
  const ports = { serversOf: () => serversOf(engine), timers: realWorld.timers };
  const end = await beginServerRecords(ports, { pods: [{} as Pod], claims: [engine], sources: [] });
  if (meanwhile !== '') await run(engine, meanwhile);
  return await end();
}

async function prove(engine: Engine, servers: Awaited<ReturnType<typeof record>>, change: Partial<FoundServer> = {}) {
  const { directory: path } = lab.copy(engine);
  const report = await inventory(
    {
      serversIn: async () => (await serversOf(engine)).map((each) => ({ ...each, ...change })),
      rootOf: () => ({ path, whileStill: (work) => work() }),
      world: realWorld,
    },
    { step: 'inventory', namespace: 'copy', patienceSeconds: 120, volumes: [{ claim: engine, directory: engine }] },
    { directory: mkdtempSync(join(dirname(path), 'work-')), signal, progress: () => undefined },
  );
  const saved = new Map([[engine, { files: 1, bytes: 1, servers }]]);
  const { message, phase } = judgeTables({ accepted: [], names: new Map([[engine, 'data']]), report, saved }, [engine]);
  return `${phase}: ${message ?? ''}`;
}

function overwrite(path: string, position: number): void {
  const file = openSync(path, 'r+');
  writeSync(file, Buffer.alloc(512, 0xab), 0, 512, position);
  closeSync(file);
}

const shopOf = (servers: Awaited<ReturnType<typeof record>>) =>
  servers[0]?.databases.find(({ name }) => name === 'shop');

describe.each(['postgresql', 'mysql'] as const)('%s', (engine) => {
  test('a server with a database but without tables fails', async () => {
    expect(await prove(engine, await record(engine))).toMatch(`Failed: the database in ${engine} has no tables`);
  });

  test('only lasting rows are required, and their loss fails', async () => {
    const volatile =
      engine === 'mysql' ? 'create table cache (id int) engine = memory' : 'create unlogged table cache (id int)';
    await run(
      engine,
      `${cleared[engine]} create table orders (id int); create table jobs (id int); create table staging (id int); ${volatile};
      insert into orders values (1); insert into jobs values (1); insert into cache values (1);`,
    );
    const servers = await record(
      engine,
      'delete from jobs; insert into jobs values (2); insert into orders values (2); drop table staging;',
    );
    expect([shopOf(servers)?.filled, shopOf(servers)?.others.toSorted()]).toEqual([['orders'], ['cache', 'jobs']]);
    await run(engine, 'delete from jobs; delete from cache;');
    expect(await prove(engine, servers)).toBe('Passed: ');
    await run(engine, 'delete from orders; drop table jobs;');
    expect(await prove(engine, servers)).toMatch(
      /^Failed: jobs of shop in \w+ is missing; orders of shop in \w+ had rows, but has none/,
    );
  });

  test('a locked table delays no listing, and hides no other table', async () => {
    await run(
      engine,
      `${cleared[engine]} create table a as select 1 as id; create table b as select 1 as id; create table c as select 1 as id;`,
    );
    const shell = shellOf(lab.copy(engine).found as FoundServer, {
      patienceMs: 120_000,
      signal,
      timers: realWorld.timers,
    });
    const holder = await shell.start(engine === 'mysql' ? 'client --unbuffered shop' : 'client', { database: 'shop' });
    await holder.write(
      Buffer.from(`${engine === 'mysql' ? 'lock tables b write' : 'begin; lock table b'}; select 1;\n`),
    );
    await holder.output[Symbol.asyncIterator]().next();
    const servers = await record(engine).finally(() => holder.endInput());
    expect([shopOf(servers)?.filled.toSorted(), shopOf(servers)?.others]).toEqual([['a', 'c'], ['b']]);
  });
});

test('PostgreSQL: partitions and other schemas have the same names in the record and in the copy', async () => {
  await run(
    'postgresql',
    `${cleared.postgresql} create schema "a b"; create table "a b"."it's %s $$" as select 1 as id;
    create table events (id int) partition by list (id); create table part partition of events default; insert into events values (1);`,
  );
  const servers = await record('postgresql');
  expect([shopOf(servers)?.filled.toSorted(), await prove('postgresql', servers)]).toEqual([
    ["a b.it's %s $$", 'events'],
    'Passed: ',
  ]);
  await run('postgresql', 'drop schema "a b" cascade');
});

test('PostgreSQL: a refused login and a missing permission are not proven, and a damaged page fails', async () => {
  await run(
    'postgresql',
    `${cleared.postgresql} create table orders as select generate_series(1, 1000) as id; create user app;
    grant usage on schema public to app;`,
  );
  const [servers, { directory, found }] = [await record('postgresql'), lab.copy('postgresql')];
  const as = (POSTGRES_USER: string): Partial<FoundServer> => ({
    start: (script, variables) => (found as FoundServer).start(script, { ...variables, POSTGRES_USER }),
  });
  expect(await prove('postgresql', servers, as('nobody'))).toMatch(
    /^Inconclusive: .*does not exist.*--accept-loss postgresql$/,
  );
  expect(await prove('postgresql', servers, as('app'))).toMatch(
    /^Inconclusive: .*permission denied.*--accept-loss shop\/orders$/,
  );
  // The pages of a copied database are on disk, and in no buffer.
  await run('postgresql', 'create database copied template shop strategy file_copy');
  const [oid, file] = (
    await run('postgresql', "select oid, pg_relation_filenode('orders') from pg_database where datname = 'copied'")
  )
    .trim()
    .split('\t');
  overwrite(join(directory, `base/${oid}/${file}`), 8_192);
  expect(await prove('postgresql', await record('postgresql'))).toMatch(
    /^Failed: orders of copied in postgresql is damaged: .*invalid page/,
  );
});

test('Redis: only keys that are saved and never expire are required', async () => {
  await run('redis', 'set a 1\nselect 1\nset b 1 ex 1000\n');
  expect((await record('redis'))[0]?.databases).toEqual([{ name: '', filled: [], others: [] }]);
  await run('redis', 'save\n');
  expect((await record('redis', 'set c 1\nsave\nset d 1\n'))[0]?.databases[0]?.filled).toEqual([]);
  await run('redis', 'save\n');
  const servers = await record('redis');
  expect([servers[0]?.databases[0]?.filled, await prove('redis', servers)]).toEqual([['db0'], 'Passed: ']);
  await run('redis', 'flushall\n');
  expect(await prove('redis', servers)).toMatch('Failed: db0 in redis is missing');
});

test("SQLite: an application's own collation is no damage, but a damaged index is", async () => {
  const schema = `create table notes as select value as id from generate_series(1, 9); create index by_id on notes (id collate nocase);`;
  const collate = (from: string, to: string) =>
    `.dbconfig defensive off\npragma writable_schema = on; update sqlite_schema set sql = replace(sql, '${from}', '${to}');`;
  await run('sqlite', schema);
  await run('sqlite', collate('nocase', 'own_order'));
  expect(await prove('sqlite', [])).toBe('Passed: ');
  await run('sqlite', collate('own_order', 'nocase'));
  overwrite(join(lab.copy('sqlite').directory, 'shop'), 2 * 4_096);
  expect(await prove('sqlite', [])).toMatch(/^Failed: shop in data is damaged: database disk image is malformed/);
});
