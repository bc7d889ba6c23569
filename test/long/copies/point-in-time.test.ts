// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, rsync, restic, rclone, postgres, pg_amcheck, mariadbd, sqlite3, mkfs.xfs

// A shop writes numbered rows through restarts, faults and rollbacks. The tests run in order. MOMENTS and SEED choose the samples.

import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { StackPart } from '@berth/api/archive';
import { SeededRandom } from '@berth/world';
import { afterAll, expect, test } from 'vitest';
import { startS3Server } from '../../support/backup/s3-server.ts';
import { attempt, root } from '../../system/support/command.ts';
import { until } from '../../system/support/waiting.ts';
import { programsImage as image } from '../rehearsals/shop-images.ts';
import { database, script, shopSuite } from './shop.ts';

const { berth, cluster, deploy, directory, sql, succeed } = await shopSuite(1, '--loop-file');
const s3 = await startS3Server(join(directory, 's3'));
afterAll(() => s3[Symbol.asyncDispose]());
const target = [s3.url, ...s3.flags.split(' '), '--password-file', join(directory, 'password')];

const writing = `trap 'exit 0' TERM
while :; do psql -qc 'insert into numbers default values' && date +%s >/files/last || :; sleep 0.1; done`;
const shop = {
  volumes: ['files'],
  migration: `create table if not exists numbers (n serial, id uuid default gen_random_uuid());
    create table if not exists customers as select 'a' as email;
    create table if not exists orders as select n as id, n % 20 as customer from generate_series(1, 5000) n`,
  services: {
    // Only the test needs this setting. It tells when each row was committed.
    db: { command: script(`${database} -c track_commit_timestamp=on`) },
    writer: {
      ...{ image, command: script(writing), restart: 'always', volumes: ['files:/files'] },
      environment: { PGHOST: 'db', PGUSER: 'postgres' },
      depends_on: { migrate: { condition: 'service_completed_successfully' } },
    },
  },
};

interface Row {
  readonly id: string;
  readonly commitMs: number;
}

async function rowsIn(...copy: readonly string[]): Promise<readonly Row[]> {
  const text = await sql(
    'select id, extract(epoch from pg_xact_commit_timestamp(xmin)) * 1000 from numbers order by n',
    ...copy,
  );
  return text
    .split('\n')
    .filter(Boolean)
    .map((line) => ({ id: line.slice(0, 36), commitMs: Number(line.slice(37)) }));
}

async function partNamed(name: string): Promise<StackPart['archive']> {
  const { earlierData } = JSON.parse(
    (await berth('stack', 'ps', 'shop', '-o', 'json')).replace(/exit \d$|^Warning.*/gm, ''),
  );
  return (earlierData as readonly StackPart[]).find((part) => part.name === name)?.archive;
}

const untilLog = (what: string, condition: (archive: NonNullable<StackPart['archive']>) => boolean) =>
  until({
    what,
    withinMs: 180_000,
    poll: () => partNamed('data'),
    condition: (each) => each !== undefined && condition(each),
  });

/** Lets the writer add rows, and waits until they can be opened. */
async function write(count = 40): Promise<void> {
  const poll = async () => Number(await sql('select count(*) from numbers').catch(() => 0));
  const before = await until({
    what: 'the database answers',
    withinMs: 120_000,
    poll,
    condition: (found) => found > 0,
  });
  await until({ what: 'rows are written', withinMs: 120_000, poll, condition: (found) => found >= before + count });
  const nowMs = Date.now();
  await untilLog(
    'the archive has them',
    ({ isLive, ranges }) => isLive === true && (ranges.at(-1)?.untilMs ?? 0) > nowMs,
  );
}

async function untilUploaded(): Promise<void> {
  const nowMs = Date.now();
  await untilLog('the target has the log', ({ uploads }) => (uploads[0]?.untilMs ?? 0) > nowMs);
}

async function opened<T>(
  flags: readonly string[],
  read: (copy: readonly string[], output: string) => Promise<T>,
): Promise<T> {
  const output = await succeed('stack', 'open', 'shop', ...flags);
  const copy = ['--copy', /--copy (\S+)/.exec(output)?.[1] ?? ''];
  const result = await read(copy, output);
  await succeed('stack', 'rm', 'shop', ...copy);
  return result;
}

const at = (timeMs: number): readonly string[] => ['--at', new Date(timeMs).toISOString()];
const idsBefore = (rows: readonly Row[], timeMs: number) =>
  rows.filter(({ commitMs }) => commitMs < timeMs).map(({ id }) => id);
const times = { first: 0, rollback: 0 };
let setAside: readonly Row[] = [];

test('the log is archived without any setting, and a time before it is refused with the range', async () => {
  await deploy(shop);
  await write();
  times.first = (await partNamed('data'))?.ranges[0]?.sinceMs ?? 0;
  expect(await berth('stack', 'ps', 'shop')).toMatch(/claim data: any moment from \S+ \S+ until now/);
  expect(await berth('stack', 'open', 'shop', '--at', '2h')).toMatch(
    /has no data of .*claim data: any moment from .* until now.*exit 1$/s,
  );
});

test('a restart, a backup and a killed agent continue the history', async () => {
  await succeed('stack', 'restart', 'shop', 'db');
  await write();
  await writeFile(join(directory, 'password'), 'secret\n');
  await succeed('backup', 'target', 'set', ...target);
  await succeed('backup', 'create', 'first', '-n', 'shop');
  await untilUploaded();
  await cluster.killProcess('node-1');
  await cluster.start('node-1');
  await write();
  expect((await partNamed('data'))?.ranges).toHaveLength(1);
});

test("the guide gets one customer's rows back", async () => {
  const page = await readFile(join(root, 'docs/operations/restoring.md'), 'utf8');
  const [open = '', ...others] = /## Get deleted rows back.*?```sh\n(.*?)\n```/s.exec(page)?.[1]?.split('\n') ?? [];
  const second = await sql(
    "with gone as (delete from orders where customer = 17) select to_char(clock_timestamp() at time zone 'UTC', 'HH24:MI:SS')",
  );
  await sql('insert into orders values (5001, 3)');
  const run = async (line: string) => {
    const env = { ...cluster.environment, TZ: 'UTC', PATH: `${root}:${process.env['PATH']}` };
    const { code, stderr, stdout } = await attempt('sh', ['-c', line], { env, cwd: directory, timeoutMs: 400_000 });
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  };
  const [, copy = ''] = /--copy (\S+)/.exec(await run(open.replace('14:03:20', second))) ?? [];
  for (const line of others) await run(line.replace('shop-5e0a1c', copy));
  expect([others.length, await sql('select count(*), count(*) filter (where customer = 17) from orders')]).toEqual([
    2,
    '5001|250',
  ]);
  await succeed('stack', 'rm', 'shop', '--copy', copy);
});

test('a rollback returns the rows of a moment and files that are not older, and sets the later ones aside', async () => {
  await until({
    what: 'the files have a snapshot',
    withinMs: 120_000,
    poll: () => partNamed('files'),
    condition: (each) => !!each?.snapshots.length,
  });
  const { takenMs = 0 } = (await partNamed('files'))?.snapshots[0] ?? {};
  const atMs = takenMs - 3_000;
  await opened(at(atMs), async (copy, output) => {
    expect(output).toMatch(
      /data gets every commit from before.*files gets its files of .*not older than the database.*no earlier data of \S+uploads/s,
    );
    const lastSecond = Number(await succeed('stack', 'exec', ...copy, 'shop', 'writer', 'cat', '/files/last'));
    expect(lastSecond * 1_000).toBeGreaterThan(atMs - 1_000);
  });
  const output = await succeed('stack', 'rollback', 'shop', '--data', ...at(atMs), '--yes');
  expect(output).toMatch(/claim data gets every commit from before.*the data is restored/s);
  await write();
  setAside = await opened(['--set-aside'], (copy) => rowsIn(...copy));
  const { ranges = [] } = (await partNamed('data')) ?? {};
  expect(ranges.map(({ endedBecause }) => endedBecause)).toEqual([
    'a restore, a rollback or a move replaced the data',
    undefined,
  ]);
  times.rollback = (ranges[0]?.untilMs ?? 0) + 1;
  expect((await rowsIn()).filter(({ commitMs }) => commitMs < times.rollback).map(({ id }) => id)).toEqual(
    idsBefore(setAside, atMs),
  );
  expect(await cluster.kubectl.run('get', 'volumesnapshots', '-n', 'shop')).not.toContain('-at-');
});

test('the new history gets a base in the target, and an outage of the target is reported and made up for', async () => {
  await untilUploaded();
  s3.relay.uploadBytesMax = 0;
  await untilLog('the outage is reported', ({ uploads }) => uploads[0]?.problem !== undefined);
  await write();
  s3.relay.uploadBytesMax = Number.POSITIVE_INFINITY;
  await untilUploaded();
});

test('random moments have exactly the rows that were committed before them, or lie in a reported gap', async () => {
  const random = new SeededRandom(Number(process.env['SEED'] ?? 1), 'moments');
  const { ranges = [] } = (await partNamed('data')) ?? {};
  const [endMs, present] = [ranges.at(-1)?.untilMs ?? 0, await rowsIn()];
  const inGap = Math.floor(((ranges[0]?.untilMs ?? 0) + (ranges[1]?.sinceMs ?? 0)) / 2);
  const moments = Array.from({ length: Number(process.env['MOMENTS'] ?? 20) }, () =>
    Math.floor(times.first + random.fraction() * (endMs - times.first)),
  );
  for (const atMs of [inGap, ...moments]) {
    if (!ranges.some(({ sinceMs, untilMs }) => sinceMs <= atMs && atMs <= untilMs)) {
      expect(await berth('stack', 'open', 'shop', ...at(atMs))).toMatch(/has no data of .*\(then a restore.*exit 1$/s);
      continue;
    }
    // The writer of the copy adds rows of its own.
    const startMs = Date.now();
    const found = idsBefore(await opened(at(atMs), (copy) => rowsIn(...copy)), startMs);
    expect(found, new Date(atMs).toISOString()).toEqual(idsBefore(atMs < times.rollback ? setAside : present, atMs));
  }
});

test('a proof also recovers to a moment between two backups', async () => {
  await succeed('backup', 'create', 'second', '-n', 'shop');
  await write(100);
  await succeed('backup', 'create', 'third', '-n', 'shop');
  await untilUploaded();
  expect(await berth('backup', 'verify', 'third', '-n', 'shop', '--start')).toMatch(
    /third is proven.*from the backup second@namespace.*✓ log +PostgreSQL gets every commit.*The archived log is proven.*exit 0$/s,
  );
});

test('a restore that replaces data returns to the backup, and a lost server loses less than a minute of the history after that', async () => {
  const startMs = Date.now();
  expect(await succeed('backup', 'restore', 'third', '-n', 'shop', '--replace', '--yes')).toContain(
    'returns to the time of the backup',
  );
  await write();
  await untilUploaded();
  await write(150);
  const rows = await rowsIn();
  const lostMs = Date.now();
  await cluster.dev('kill', 'node-1');
  await cluster.down();

  await cluster.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '1', '--port', '0');
  await succeed('backup', 'target', 'set', ...target);
  const output = await succeed('backup', 'restore', 'third', '-n', 'shop', '--yes');
  const reachedMs = Date.parse(/PostgreSQL in claim data has its commits until (\S+)/.exec(output)?.[1] ?? '');
  await write(1);
  const found = idsBefore(await rowsIn(), lostMs);
  process.stdout.write(
    `the restore lacks ${((lostMs - (rows[found.length - 1]?.commitMs ?? 0)) / 1_000).toFixed(1)} s of commits\n`,
  );
  expect(found).toEqual(rows.slice(0, found.length).map(({ id }) => id));
  expect(found.length).toBeGreaterThanOrEqual(idsBefore(rows, Math.max(reachedMs, lostMs - 60_000)).length);
  expect(reachedMs).toBeGreaterThan(startMs);
});
