// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, rsync, restic, postgres, pg_amcheck, mariadbd, sqlite3

// Proves backups, opens earlier data and refills staging, with PostgreSQL on two nodes. The tests run in order.

import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { problemsBesideBackups } from '../../system/support/status-problems.ts';
import { until } from '../../system/support/waiting.ts';
import { programsImage } from '../rehearsals/shop-images.ts';
import { shopSuite } from './shop.ts';

const { berth, deploy, directory, get, project, sql, succeed, untilNoCopy, volumes, cluster } = await shopSuite(2);
const upload = join(directory, 'shop/uploads/invoice');
const prove = (name: string, ...flags: readonly string[]) =>
  berth('backup', 'verify', name, '-n', 'shop', '--start', ...flags);
const nodeOf = (stack: string, service: string) =>
  cluster.kubectl.run(
    'get',
    'pods',
    '-n',
    stack,
    '-l',
    `berth.dev/service=${service}`,
    '-o',
    'jsonpath={.items[0].spec.nodeName}',
  );

/** Runs a check on the copy that `stack open` has printed, and deletes the copy. */
async function opened(flags: readonly string[], check: (copy: readonly string[]) => Promise<void>): Promise<void> {
  const own = await volumes();
  const copy = ['--copy', /--copy (\S+)/.exec(await succeed('stack', 'open', 'shop', ...flags))?.[1] ?? ''];
  await check(copy);
  await succeed('stack', 'rm', 'shop', ...copy);
  await untilNoCopy(own);
}

const invoiceIn = (copy: readonly string[]) =>
  succeed('stack', 'exec', ...copy, 'shop', 'web', 'cat', '/uploads/invoice');

test('the backup of a database without tables fails', async () => {
  await mkdir(join(directory, 'backups'));
  await writeFile(join(directory, 'password'), 'secret\n');
  await deploy({ migration: 'select' });
  await succeed('backup', 'target', 'set', join(directory, 'backups'), '--password-file', join(directory, 'password'));
  await succeed('backup', 'create', 'empty', '-n', 'shop');
  expect(await prove('empty')).toMatch(/has failed its proof: the database in db has no tables.*exit 1$/s);
  expect(await berth('status')).toMatch(/shop: never.*the backup empty has failed its proof.*exit 1$/s);
});

test('a backup is proven on another node, and leaves production and the nodes as they were', async () => {
  await deploy();
  await writeFile(upload, 'first');
  await succeed('backup', 'create', 'first', '-n', 'shop');
  const own = await volumes();
  const output = await prove('first');
  expect(output).toMatch(
    /restore .* in [\d.]+ s.*2 tables and 6,000 rows: orders 5,000, customers 1,000.*shop.test\/ 200.*is proven.*exit 0$/s,
  );
  expect(output).toContain(`on ${(await nodeOf('shop', 'db')) === 'node-1' ? 'node-2' : 'node-1'} in`);
  expect(await berth('status')).toMatch(/shop: \w+ ago, from first/);
  expect(await problemsBesideBackups(cluster)).toEqual([]);
  await until({
    what: 'the volumes are erased',
    withinMs: 120_000,
    poll: volumes,
    condition: (now) => now.every((each) => own.includes(each)),
  });
});

test('a schedule notices a damaged table but no emptied one, and the remedy ends the problem', async () => {
  await sql('delete from orders; create table notes as select generate_series(1, 1000) as id');
  await sql('checkpoint');
  const file = await sql("select current_setting('data_directory') || '/' || pg_relation_filepath('notes')");
  await succeed(
    'stack',
    'exec',
    'shop',
    'db',
    'dd',
    'if=/dev/urandom',
    `of=${file}`,
    'bs=8192',
    'count=1',
    'conv=notrunc',
  );
  await writeFile(upload, 'second');
  await succeed('backup', 'schedule', 'often', '-n', 'shop', '--cron', '@every 20s', '--start');
  const status = await until({
    what: 'the proof has failed',
    withinMs: 180_000,
    poll: () => berth('status'),
    condition: (text) => text.includes('failed its proof'),
  });
  await succeed('delete', 'backupschedule/often', '-n', 'shop');
  await sql('drop table notes');
  expect(status).toMatch(/proof: notes of postgres in db is damaged.*--accept-loss postgres\/notes/);
  expect(status).not.toContain('orders');
  const [, ...remedy] = /"(berth backup verify often[^"]+)"/.exec(status)?.[1]?.split(' ') ?? [];
  await until({
    what: 'no proof runs',
    withinMs: 180_000,
    poll: () => cluster.kubectl.run('get', 'namespaces'),
    condition: (text) => !text.includes('copy-'),
  });
  expect(await berth(...remedy, '--accept-loss', 'postgres/notes')).toMatch(/is proven.*exit 0$/s);
  expect(await berth('status')).not.toContain('failed its proof');
  await until({ what: 'the copy is gone', withinMs: 120_000, poll: volumes, condition: (now) => now.length <= 2 });
});

test('a backup is opened, and gives the lost table back', () =>
  opened(['--backup', 'first'], async (copy) => {
    expect([await sql('select count(*) from orders', ...copy), await invoiceIn(copy)]).toEqual(['5000', 'first']);
    expect([await sql('select count(*) from orders'), await readFile(upload, 'utf8')]).toEqual(['0', 'second']);
  }));

test("a release's snapshots are opened, and stay for a rollback", async () => {
  await deploy({ version: '2', migration: 'delete from customers where id > 10' }, '--snapshot');
  await writeFile(upload, 'third');
  await sql('insert into orders values (7), (8)');
  const { items } = JSON.parse(await succeed('stack', 'history', 'shop', '-o', 'json'));
  await opened(['--before', String(items.at(-1).number)], async (copy) => {
    expect([await sql('select count(*) from customers', ...copy), await invoiceIn(copy)]).toEqual(['1000', 'second']);
  });
});

test('the orders that a rollback has set aside are opened with the release that wrote them', async () => {
  await succeed('stack', 'rollback', 'shop', '--data', '--yes');
  expect(await sql('select count(*) from orders')).toBe('0');
  await opened(['--set-aside'], async (copy) => {
    expect([await sql('select sum(id) from orders', ...copy), await invoiceIn(copy)]).toEqual(['15', 'third']);
    expect(await succeed('stack', 'exec', ...copy, 'shop', 'web', 'sh', '-c', 'echo $VERSION')).toBe('2');
  });
});

test('a backup whose volumes are all empty is not proven, although no database shows that', async () => {
  const web = { image: programsImage, command: ['sleep', '3600'], init: true, volumes: ['./uploads:/uploads'] };
  const [, file = ''] = await project({}, 'notes');
  await writeFile(file, JSON.stringify({ services: { web } }));
  await succeed('stack', 'deploy', 'notes', '-c', file);
  await succeed('backup', 'create', 'blank', '-n', 'notes');
  expect(await berth('backup', 'verify', 'blank', '-n', 'notes', '--start')).toMatch(
    /is empty, and no other volume has data.*exit 6$/s,
  );
});

test('staging on the other node gets the prepared data and its own migration, and the names cannot be exchanged', async () => {
  const [db, web] = await Promise.all([nodeOf('shop', 'db'), nodeOf('shop', 'web')]);
  const awayFrom = (node: string) => ({ deploy: { placement: { constraints: [`node.hostname != ${node}`] } } });
  const migration =
    'create table if not exists customers (id int, email text); alter table customers add if not exists vip bool';
  const worker = { image: programsImage, command: ['sleep', '3600'], init: true, volumes: ['./uploads:/uploads'] };
  const services = { db: awayFrom(db), web: awayFrom(web), worker: { ...worker, ...awayFrom(web) } };
  const change = { host: 'staging.test', migration, services };
  await succeed('stack', 'deploy', 'staging', ...(await project(change, 'staging')));
  await succeed('stack', 'refill', 'staging', '--from', 'shop', '--yes');
  const inStaging = await succeed(
    'stack',
    'exec',
    'staging',
    'db',
    'psql',
    '-Atc',
    'select count(*), min(email), count(vip) from customers',
  );
  expect([inStaging, await readFile(join(directory, 'staging/uploads/invoice'), 'utf8')]).toEqual([
    '1000|hidden1|0',
    'second',
  ]);
  expect(await get('shop.test', '/cgi-bin/customer')).toMatch(/^200 user1\d*@example.com/);
  expect(await succeed('stack', 'history', 'staging')).toContain('refill from shop');
  expect(await berth('stack', 'refill', 'shop', '--from', 'staging', '--yes')).toMatch(
    /shop is unchanged.*exchanged.*exit 6$/s,
  );
  expect(await berth('stack', 'rollback', 'staging', '--yes')).toMatch(
    /only the data.*rollback staging --data.*exit 1$/s,
  );
  await succeed('stack', 'rollback', 'staging', '--data', '--yes');
  expect(await succeed('stack', 'exec', 'staging', 'db', 'psql', '-Atc', 'select min(email) from customers')).not.toBe(
    'hidden1',
  );
});
