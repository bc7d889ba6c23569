// The data and the writes that Berth and pgBackRest both get.
import { globSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { runProcess } from '@berth/world';

export interface DaySize {
  readonly gigabytes: number;
  readonly writes: number;
}

export interface Moment {
  readonly title: string;
  readonly time: string;
  /** The rows of `events` at that time. */
  readonly events: number;
}

export const env = { PATH: `${globSync('/usr/lib/postgresql/*/bin')[0]}:${process.env['PATH']}`, PGUSER: 'postgres' };
const rowsPerGigabyte = 490_000;
/** PostgreSQL makes a checkpoint every five minutes, after which the first change of each page logs all of it. */
export const writesPerCheckpoint = 1_500;

export function client(program: string, host: string, args: readonly string[], input = ''): Promise<string> {
  return runProcess(program, ['-h', host, ...args], { env, input, timeoutMs: 3_600_000 });
}

export async function sql(host: string, statements: string): Promise<string> {
  return (await client('psql', host, ['-XAtq', '-vON_ERROR_STOP=1'], statements)).trim();
}

export async function fill(host: string, { gigabytes }: Pick<DaySize, 'gigabytes'>): Promise<void> {
  const table = '(id int, total int, note text) with (autovacuum_enabled = off, fillfactor = 95)';
  await sql(host, `create table events (id serial primary key, "order" int); create table orders ${table}`);
  for (let part = 0; part < gigabytes; part++) {
    const rows = `generate_series(${part * rowsPerGigabyte + 1}, ${(part + 1) * rowsPerGigabyte}) id`;
    // A write may have to wait until the loop file has grown.
    const insert = () => sql(host, `insert into orders select id, 0, repeat(md5(id::text), 59) from ${rows}`);
    await insert().catch(() => setTimeout(5_000).then(insert));
  }
  await sql(host, 'alter table orders add primary key (id); checkpoint');
}

/** Each write changes a random order, and adds an event. */
export async function write(host: string, count: number, { gigabytes }: Pick<DaySize, 'gigabytes'>): Promise<void> {
  const script = `\\set id random(1, ${gigabytes * rowsPerGigabyte})
    with changed as (update orders set total = total + 1 where id = :id returning id) insert into events ("order") select id from changed`;
  await client('pgbench', host, ['-n', '-c', '2', '-t', String(count / 2), '-f', '-', 'postgres'], script);
}

/** Berth takes a base after 256 MiB of log, unless the last is younger than 15 minutes, as all are in this short day. */
export async function liveDay(host: string, size: DaySize): Promise<readonly Moment[]> {
  const position = async () => Number(await sql(host, "select pg_current_wal_lsn() - '0/0'"));
  const [start, moments] = [await position(), [] as Moment[]];
  const mark = async (title: string, events: number) => {
    const megabytes = Math.round(((await position()) - start) / 2 ** 20);
    moments.push({ title: `${title}, after ${megabytes} MiB of log`, time: new Date().toISOString(), events });
  };
  for (let done = writesPerCheckpoint; done <= size.writes; done += writesPerCheckpoint) {
    await write(host, writesPerCheckpoint, size);
    await sql(host, 'checkpoint');
    if (moments.length === 0 && (await position()) - start >= 256 * 2 ** 20) await mark('early in the day', done);
    else if (done + writesPerCheckpoint > size.writes) await mark('at the end of the day', done);
  }
  await sql(host, 'insert into events default values; select pg_switch_wal()');
  return moments;
}

export async function report({ events, title }: Moment, open: () => Promise<string>): Promise<void> {
  const beginMs = performance.now();
  const found = Number(await open());
  if (found !== events) throw new Error(`${title}: expected ${events} events, found ${found}`);
  process.stdout.write(`${title}: ${((performance.now() - beginMs) / 1_000).toFixed(1)} s\n`);
}
