// Requires: root, postgres

import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runProcess } from '@berth/world';
import { expect, test } from 'vitest';
import { chunksIn, readChunk } from '../../packages/node-agent/src/archive/log-chunks.ts';
import { logRecords, parseLsn } from '../../packages/node-agent/src/archive/log-format.ts';
import { rangesOf } from '../../packages/node-agent/src/archive/part-record.ts';
import { type Lab, moment, openLab, queryAt } from './postgres-lab.ts';

const rows = "select string_agg(n::text, ' ' order by n) from numbers";
const reasons = ({ store }: Lab) => rangesOf(store.record, undefined).map(({ endedBecause }) => endedBecause);
const filler = (count: number) => `create table filler as select repeat('x', 500) from generate_series(1, ${count})`;

async function begin(...settings: readonly string[]) {
  const lab = await openLab();
  const server = await lab.start(lab.data, ...settings);
  await server.sql('create table numbers (n int); insert into numbers values (1)');
  const recording = await lab.record();
  await lab.takeBase(recording);
  return { lab, recording, server, [Symbol.asyncDispose]: () => lab[Symbol.asyncDispose]() };
}

test('each moment has exactly the commits before it, across a shutdown, a crash and a new agent', async () => {
  await using begun = await begin();
  let { lab, recording, server } = begun;
  const moments = new Map([['1', await moment()]]);
  await server.sql('create database shop; insert into numbers values (2)');
  await server.sql(
    "begin; insert into numbers values (99); rollback; select pg_logical_emit_message(false, 'a', repeat('x', 3000000))",
  );
  const withShop = await moment();
  await server.sql('drop database shop');
  await server.sql('insert into numbers values (3); select pg_switch_wal()');
  moments.set('1 2 3', await moment());
  await recording.read();
  for (const [how, number] of [
    ['SIGINT', 4],
    ['SIGQUIT', 5],
  ] as const) {
    await server.stop(how);
    await recording[Symbol.asyncDispose]();
    await lab.reload();
    server = await lab.start();
    await server.sql(`insert into numbers values (${number})`);
    moments.set([1, 2, 3, 4, 5].slice(0, number).join(' '), await moment());
    recording = await lab.record();
    await recording.read();
  }
  await server.sql('delete from numbers');
  await lab.catchUp(recording);
  await recording[Symbol.asyncDispose]();

  expect(reasons(lab)).toEqual([undefined]);
  for (const [expected, atMs] of moments) expect(await queryAt(lab, atMs, rows)).toBe(expected);
  expect(await queryAt(lab, withShop, `${rows};\n\\c shop\nselect current_database()`)).toBe('1 2\nshop');
  await expect(lab.build(Date.now() + 60_000)).rejects.toThrow('the node no longer has db as it was at');
});

test('the records and the times of commits are those that pg_waldump reads, and a base is consistent under writes', async () => {
  await using begun = await begin('wal_keep_size=1GB');
  const { lab, recording, server } = begun;
  const writes = Array.from(
    { length: 3_000 },
    (_, n) => `insert into numbers select ${n} from generate_series(0, ${n % 40});`,
  );
  await Promise.all([server.sql(writes.join('\n')), lab.takeBase(recording)]);
  await server.sql("begin; savepoint a; create table two (); prepare transaction 'a'; commit prepared 'a'");
  const end = await moment();
  await lab.catchUp(recording);
  await recording[Symbol.asyncDispose]();

  const [history] = lab.store.record.histories;
  const chunks = (await chunksIn(lab.store.ownPath(history?.batches[0]?.directory))).toSorted(
    (a, b) => a.fromLsn - b.fromLsn,
  );
  const found = [];
  for (const chunk of chunks) found.push(...logRecords(await readChunk(chunk), chunk.fromLsn, recording.identity));
  const text = (lsn = 0) => `0/${lsn.toString(16)}`;
  const range = ['-p', join(lab.data, 'pg_wal'), '-s', text(found[0]?.lsn), '-e', text(found.at(-1)?.endLsn)];
  const dumped = [
    ...(await lab.program('pg_waldump', range)).matchAll(
      /lsn: (\S+), prev \S+ desc: (?:COMMIT(?:_PREPARED \d+:)? (\S+ \S+))?/g,
    ),
  ];
  expect(found.map(({ commitMs, lsn }) => [lsn, commitMs && Math.floor(commitMs)])).toEqual(
    dumped.map(([, lsn = '', time]) => [parseLsn(lsn), time && Date.parse(`${time}Z`)]),
  );
  expect(history?.bases).toHaveLength(2);
  const summary = 'select count(*), sum(n), (select count(*) from two) from numbers';
  expect(await queryAt(lab, end, summary)).toBe(await server.sql(summary));
});

test('log that the server has removed unread is a gap, and a new base begins the next history', async () => {
  await using begun = await begin('min_wal_size=2MB', 'max_wal_size=4MB');
  const { lab, recording, server } = begun;
  const before = await moment();
  await lab.catchUp(recording);
  await recording[Symbol.asyncDispose]();
  await server.sql(`${filler(40_000)}; checkpoint; insert into numbers values (2)`);
  const inGap = await moment();

  await using stale = await lab.record();
  await expect(stale.read()).rejects.toThrow('the database removed a part of its log before it was archived');
  await using next = await lab.record();
  await lab.takeBase(next);
  const after = await moment();
  await lab.catchUp(next);
  expect(reasons(lab)).toEqual(['the database removed a part of its log before it was archived', undefined]);
  expect([await queryAt(lab, before, rows), await queryAt(lab, after, rows)]).toEqual(['1', '1 2']);
  await expect(lab.build(inGap)).rejects.toThrow('no longer has');
});

test('segments that a checkpoint has only renamed are still read', async () => {
  await using begun = await begin('min_wal_size=64MB');
  const { lab, recording, server } = begun;
  await server.sql(`${filler(8_000)}; insert into numbers values (2); select pg_switch_wal(); checkpoint`);
  const atMs = await moment();
  await lab.catchUp(recording);
  await recording[Symbol.asyncDispose]();
  expect(await queryAt(lab, atMs, `${rows}; select count(*) from filler`)).toBe('1 2\n8000');
});

test.each([
  ['another directory', 'rm -r "$0"; mv "$1" "$0"', 'a restore, a rollback or a move replaced the data'],
  ['the same files', 'rm "$0"/pg_wal/0*; cp -a "$1"/. "$0"', 'the log of the database took another course'],
])(
  'earlier data in %s begins a history, although its log passes the end of the last one',
  async (_title, replace, reason) => {
    await using begun = await begin('wal_keep_size=1GB');
    const { lab, recording, server } = begun;
    const first = await moment();
    await server.sql('insert into numbers values (2)');
    const second = await moment();
    await lab.catchUp(recording);
    await recording[Symbol.asyncDispose]();
    await server.stop('SIGINT');
    await runProcess('sh', ['-ec', replace, lab.data, await lab.build(first)], { timeoutMs: 60_000 });

    const returned = await lab.start(lab.data, 'wal_keep_size=1GB');
    await returned.sql(`insert into numbers values (3); ${filler(100)}`);
    await using next = await lab.record();
    await lab.takeBase(next);
    const third = await moment();
    await lab.catchUp(next);
    expect(reasons(lab)).toEqual([reason, undefined]);
    expect([await queryAt(lab, second, rows), await queryAt(lab, third, rows)]).toEqual(['1 2', '1 3']);
  },
);

test('writes that bypass the log, and tablespaces, end the history', async () => {
  await using begun = await begin('wal_keep_size=1GB');
  const { lab, recording, server } = begun;
  await lab.catchUp(recording);
  await server.stop('SIGINT');
  await recording[Symbol.asyncDispose]();
  await (await lab.start(lab.data, 'wal_keep_size=1GB', 'wal_level=minimal', 'max_wal_senders=0')).stop('SIGINT');
  const again = await lab.start(lab.data, 'wal_keep_size=1GB');
  await using stale = await lab.record();
  await expect(stale.read()).rejects.toThrow('the server ran with wal_level=minimal');

  await using next = await lab.record();
  await next.read();
  await again.sql("set allow_in_place_tablespaces = on;\ncreate tablespace more location ''");
  await expect(next.read()).rejects.toThrow('a tablespace was created or dropped');
  await expect(lab.record()).rejects.toThrow('it has tablespaces');
});

test('a damaged or missing file of the log gives an error, and never an earlier moment', async () => {
  await using begun = await begin();
  const { lab, recording, server } = begun;
  await server.sql('insert into numbers values (2)');
  const atMs = await moment();
  await lab.catchUp(recording);
  await recording[Symbol.asyncDispose]();
  const [last = ''] = globSync(join(lab.store.ownPath(), 'log-*/*.zst')).toSorted((a, b) =>
    b.localeCompare(a, 'en', { numeric: true }),
  );
  const bytes = readFileSync(last);
  writeFileSync(
    last,
    bytes.map((byte, at) => (at === bytes.length - 9 ? ~byte : byte)),
  );
  await expect(lab.build(atMs)).rejects.toThrow(/the archived log .* is damaged/);
  rmSync(last);
  await expect(lab.build(atMs)).rejects.toThrow('a file of the archived log is missing');
});

test('the connection delays no smart shutdown, and works without a line for replication in pg_hba.conf', async () => {
  await using lab = await openLab();
  writeFileSync(join(lab.data, 'pg_hba.conf'), 'local all all trust\n');
  const server = await lab.start();
  await using recording = await lab.record();
  await lab.takeBase(recording);
  expect(await server.sql('select count(*) from pg_replication_slots')).toBe('0');
  await server.stop('SIGTERM');
  await expect(recording.read()).rejects.toThrow(/terminating connection|server closed/);
});
