// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, rsync, postgres, pg_amcheck, mariadbd, sqlite3

// Follows docs/applications/databases.md with its own files and commands, while a client writes. The tests run in order.

import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { blocksOf } from '../../repository/markdown.ts';
import { readSource } from '../../repository/source-tree.ts';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { attempt, root } from '../../system/support/command.ts';
import { until } from '../../system/support/waiting.ts';
import { buildProgramsImage, programsImage, removeProgramsImage } from '../rehearsals/shop-images.ts';
import { buildPostgresImages, removePostgresImages, withTestImages } from './postgres-images.ts';

const sections = readSource('docs/applications/databases.md').split(/^##+ /m);
const directory = await mkdtemp(join(tmpdir(), 'berth-databases-'));
const cluster = suiteWithCluster(async (each) => {
  await Promise.all([buildPostgresImages(), buildProgramsImage()]);
  await each.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '1', '--port', '0');
});
afterAll(async () => {
  await Promise.all([rm(directory, { recursive: true, force: true }), removePostgresImages(), removeProgramsImage()]);
});

/** A command that asks a question gets `--yes`. */
function block(heading: string, language: string, index = 0): string {
  const section = sections.find((each) => each.startsWith(heading)) ?? '';
  const found = blocksOf(section).filter((each) => each.language === language)[index];
  if (found === undefined) throw new Error(`the section "${heading}" has no ${language} block ${index}`);
  return withTestImages(found.text) + (found.words.includes('terminal') ? ' --yes' : '');
}

const save = (name: string, text: string): Promise<void> => writeFile(join(directory, name), `${text}\n`);

async function shell(script: string, expectedCode = 0): Promise<string> {
  const args = ['-ec', `exec 2>&1; PATH=$0:$PATH\n${script}`, root];
  const { code, stdout } = await attempt('bash', args, {
    cwd: directory,
    env: cluster.environment,
    timeoutMs: 300_000,
  });
  expect(code, stdout).toBe(expectedCode);
  return stdout;
}

const sql = async (statement: string): Promise<string> =>
  (await cluster.berth('stack', 'exec', 'shop', 'db', 'psql', '-U', 'shop', '-Atqc', statement)).trim();

/** It logs in for each order, and records the acknowledged ones outside the database. */
const client = {
  image: withTestImages('postgres:17'),
  restart: 'always',
  user: '0',
  init: true,
  entrypoint: [
    'sh',
    '-c',
    `while :; do psql -Atqc 'insert into orders default values returning id' >>/client/orders; sleep 0.1; done`,
  ],
  environment: { PGHOST: 'db', PGUSER: 'shop', PGPASSWORD: `\${DB_PASSWORD}`, PGCONNECT_TIMEOUT: '2' },
  volumes: ['./client:/client'],
};

async function acknowledged(): Promise<readonly string[]> {
  return (await readFile(join(directory, 'client/orders'), 'utf8')).split('\n').slice(0, -1);
}

async function untilClientWrites(): Promise<void> {
  const before = (await acknowledged()).length;
  await until({
    what: 'the client writes',
    withinMs: 60_000,
    poll: async () => (await acknowledged()).length,
    condition: (count) => count > before + 2,
  });
}

async function expectOrders(ids: readonly string[]): Promise<void> {
  const stored = new Set((await sql('select id from orders')).split('\n'));
  expect(ids.filter((id) => !stored.has(id))).toEqual([]);
}

const [oldData, newData] = ['/var/lib/postgresql/data', '/var/lib/postgresql/18/docker'];
let beforeUpgrade: readonly string[];

test('the old version serves a client', async () => {
  await Promise.all(['client', 'upgrade'].map((name) => mkdir(join(directory, name))));
  await save('compose.yaml', block('# Upgrade a database', 'yaml'));
  await save('client.yaml', JSON.stringify({ services: { client } }));
  await save('.env', 'DB_PASSWORD=first-password');
  await shell(`berth stack env import shop .env; berth stack env use shop -c compose.yaml -c client.yaml
    berth stack deploy shop`);
  await sql(`create table orders (id uuid primary key default gen_random_uuid());
    create table customers as select generate_series(1, 50000) as id; create role reports login`);
  await untilClientWrites();
});

test('the rehearsal fails for an upgrade that loses the rows', async () => {
  await save('compose.yaml', block('Prepare', 'yaml'));
  await save('upgrade/Dockerfile', block('Prepare', 'dockerfile'));
  await save('upgrade/upgrade.sh', block('Prepare', 'sh').replace('pg_dumpall', 'pg_dumpall --schema-only'));
  expect(await shell(block('Rehearse', 'sh'), 1)).toMatch(/customers.*: 50,000 rows before, 50,000 deleted/);
});

test('the rehearsal of the recipe passes, and leaves production at the old version', async () => {
  await save('upgrade/upgrade.sh', block('Prepare', 'sh'));
  expect(await shell(block('Rehearse', 'sh'))).toMatch(/✓ data +data has lost nothing: 2 tables of db/);
  expect(await sql('show data_directory')).toBe(oldData);
});

test('the upgrade keeps every acknowledged write, and the other roles', async () => {
  expect(await shell('berth stack deploy shop', 1)).toContain('--accept other-data');
  beforeUpgrade = await acknowledged();
  await shell(block('Rehearse', 'sh', 1));
  await untilClientWrites();
  expect(await sql('show data_directory')).toBe(newData);
  expect(await sql("select count(*) from pg_roles where rolname = 'reports'")).toBe('1');
  await expectOrders(await acknowledged());
});

test('a restart does not copy the old data again', async () => {
  await shell('berth stack restart shop db');
  await untilClientWrites();
  await expectOrders(await acknowledged());
});

test('a rollback returns to the old data, and a second upgrade has what was written since', async () => {
  await shell(block('Return', 'sh'));
  expect(await sql('show data_directory')).toBe(oldData);
  await expectOrders(beforeUpgrade);
  const setAside = (await acknowledged()).length;
  await untilClientWrites();
  await shell(block('Rehearse', 'sh', 1));
  expect(await shell('berth stack exec shop db ls /var/lib/postgresql/18')).toMatch(/^docker\.\d+$/m);

  await save('compose.yaml', block('Finish', 'yaml'));
  await shell(block('Finish', 'sh'));
  expect(await shell('berth volume list -n shop')).toMatch(/^(?:shop\/)?data /m);
  await untilClientWrites();
  expect(await sql('show data_directory')).toBe(newData);
  await expectOrders([...beforeUpgrade, ...(await acknowledged()).slice(setAside)]);
});

test("PostgreSQL's password changes, and the client logs in with the new one", async () => {
  await shell(block('PostgreSQL', 'sh'));
  await untilClientWrites();
  const login = 'berth stack exec shop -e PGPASSWORD=first-password client psql -c select';
  expect(await shell(login, 2)).toContain('password authentication failed');
});

test("MariaDB's password changes", async () => {
  const server = `if [ ! -e /data/mysql ]; then
      mariadb-install-db --basedir=/usr --datadir=/data --user=root --auth-root-authentication-method=normal --skip-test-db --force
      printf '%s;\\n' "create user shop identified by '$$MARIADB_PASSWORD'" "alter user root@localhost identified by '$$MARIADB_ROOT_PASSWORD'"  >/tmp/init.sql
    fi
    touch /tmp/init.sql
    exec mariadbd --user=root --datadir=/data --init-file=/tmp/init.sql --skip-name-resolve --innodb-log-file-size=8M`;
  const login = 'mariadb -ushop -h127.0.0.1 --skip-ssl -e "do 1" -p';
  const db = {
    ...{ image: programsImage, command: ['sh', '-ec', server], restart: 'always', volumes: ['mariadb:/data'] },
    environment: { MARIADB_PASSWORD: `\${DB_PASSWORD}`, MARIADB_ROOT_PASSWORD: 'root-password' },
    healthcheck: { test: ['CMD-SHELL', `${login}$$MARIADB_PASSWORD`], interval: '1s', start_period: '60s' },
  };
  await save('compose.yaml', JSON.stringify({ services: { db }, volumes: { mariadb: {} } }));
  await shell(`berth stack rm shop; berth stack env rm shop --yes; berth stack env import shop .env
    berth stack deploy shop --yes`);
  await shell(block('MySQL', 'sh'));
  expect(await shell(`berth stack exec shop db ${login}first-password`, 1)).toContain('Access denied');
});
