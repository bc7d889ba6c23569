// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, restic, rsync, dpkg-deb

// It also needs Debian 12, whose packages it downloads for the image. The tests run in order, on one stack.

import { copyFile, mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { afterAll, expect, test } from 'vitest';
import { makePackageImage } from '../../images/package-image.ts';
import type { Cluster } from '../../system/support/cluster.ts';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { root, run } from '../../system/support/command.ts';
import { until } from '../../system/support/waiting.ts';
import { removeImages } from './comparison.ts';

const directory = await temporaryDirectory('bind-mount-backup');
const pathIn = (name: string): string => join(directory.path, name);
const cluster: Cluster = suiteWithCluster(async () => {
  await makePackageImage('berth.test/orders-postgres:1', ['postgresql-15']);
  await mkdir(pathIn('target'));
  await writeFile(pathIn('password'), 'password of the test', { mode: 0o600 });
  await copyFile(join(import.meta.dirname, 'orders.yaml'), pathIn('compose.yaml'));
  await startCluster();
});
afterAll(async () => {
  await cluster.down();
  await removeImages('berth.test/orders-');
  await directory[Symbol.asyncDispose]();
});

const berth = (...args: readonly string[]): Promise<string> =>
  run(join(root, 'berth'), args, { cwd: directory.path, env: cluster.environment, timeoutMs: 300_000 });
const inDatabase = (...command: readonly string[]) =>
  cluster.kubectl.run('-n', 'orders', 'exec', 'deployment/db', '--', ...command);
const sql = async (text: string) => Number(await inDatabase('psql', '-Atc', text));
const rows = () => sql('select count(*) from orders');
const untilRows = (least: number) =>
  until({
    what: `the database has ${least} rows`,
    withinMs: 120_000,
    poll: () => rows().catch(() => -1),
    condition: (count) => count >= least,
  });
let saved = 0;

async function startCluster(): Promise<void> {
  await cluster.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '1', '--port', '0');
  await berth('backup', 'target', 'set', pathIn('target'), '--password-file', 'password');
}

test('with default settings, a backup has ./data of a database that is being written', async () => {
  expect(await berth('stack', 'deploy', 'orders')).not.toContain('not backed up');
  await sql('create table orders (id serial primary key)');
  const insert = 'do $$ begin loop insert into orders default values; commit; perform pg_sleep(0.01); end loop; end $$';
  await inDatabase('sh', '-c', 'psql -c "$0" >/dev/null 2>&1 &', insert);
  saved = await untilRows(100);
  expect(await berth('backup', 'create', 'first', '-n', 'orders', '--verify')).toContain(
    `stored the objects and ${pathIn('data')}, ${pathIn('public/system')}`,
  );
  expect(await rows()).toBeGreaterThan(saved);
  await cluster.kubectl.run('-n', 'orders', 'wait', 'backup/first', '--for=condition=Consistent', '--timeout=0');
  expect(
    await run('restic', [
      '--no-cache',
      '-r',
      pathIn('target/volumes/orders'),
      '-p',
      pathIn('password'),
      'find',
      'pg_control',
    ]),
  ).toContain('/files/global/pg_control');
});

test('PostgreSQL starts with its rows on a new cluster after the directory is lost', async () => {
  await cluster.down();
  for (const name of ['data', 'public']) await rm(pathIn(name), { recursive: true });
  await startCluster();
  const said = await berth('backup', 'restore', 'first', '-n', 'orders', '--yes');
  expect(said).toContain(`${pathIn('data')} is restored`);
  expect(said).not.toContain('the data of claim');
  saved = await untilRows(saved);
  expect(await sql('select max(id) from orders')).toBe(saved);
  expect(await readdir(pathIn('public'))).toEqual(['system']);
});

test('--replace stops the services and sets their directories aside, and the next deploy works', async () => {
  await sql('drop table orders');
  expect(await berth('backup', 'restore', 'first', '-n', 'orders', '--replace', '--yes')).toContain(
    `its previous contents are in ${pathIn('data')}.before-restore-`,
  );
  await berth('stack', 'deploy', 'orders');
  expect(await untilRows(saved)).toBe(saved);
  await cluster.kubectl.run('-n', 'orders', 'exec', 'deployment/worker', '--', 'touch', '/system/upload');
  expect(await readdir(pathIn('public/system'))).toEqual(['upload']);
});
