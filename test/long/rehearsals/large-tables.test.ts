// Requires: root, docker, busybox, postgres, mariadbd, sqlite3

// The script that counts rows, on real servers whose large tables cannot be counted completely in time.

import { parseTableCounts } from '@berth/api';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { countScript } from '../../../packages/control-plane/src/copies/count-script.ts';
import { countSeconds } from '../../../packages/stack/src/copies/copy-session.ts';
import { tableLines } from '../../../packages/stack/src/copies/table-losses.ts';
import { attempt, run } from '../../system/support/command.ts';
import { buildProgramsImage, programsImage, removeProgramsImage } from './shop-images.ts';

beforeAll(buildProgramsImage);
afterAll(removeProgramsImage);

const servers = {
  PostgreSQL: {
    user: '999',
    start: 'initdb --auth trust && exec postgres -k /tmp',
    client: ['psql', '-v', 'ON_ERROR_STOP=1', '-c'],
    fill: "create table orders as select id, repeat('x', 100) as note from generate_series(1, 200000) id; analyze",
  },
  MariaDB: {
    user: '0',
    start:
      'mariadb-install-db --basedir=/usr --datadir=/tmp/db --user=root --force && exec mariadbd --datadir=/tmp/db --user=root',
    client: ['mariadb', 'test', '-e'],
    fill: "create table orders (primary key (id)) as select seq as id, repeat('x', 100) as note from seq_1_to_200000; analyze table orders",
  },
};

test.each(Object.entries(servers))('a large table of %s that keeps few rows is a loss', async (_, server) => {
  const options = ['--detach', '--network', 'none', '--user', server.user, '--env', 'PGHOST=/tmp'];
  const id = (await run('docker', ['run', ...options, programsImage, 'sh', '-c', server.start])).trim();
  onTestFinished(async () => void (await attempt('docker', ['rm', '--force', '--volumes', id])));
  const sql = (text: string) => run('docker', ['exec', id, ...server.client, text]);
  const count = () => run('docker', ['exec', id, 'sh', '-c', countScript, 'sh', `${countSeconds}`]);
  const parse = (output: string) => parseTableCounts('db', output, 'the time was over');
  await expect.poll(() => sql('select 1'), { interval: 500 }).toContain('1');
  await sql(`create table plans as select 1 as id; ${server.fill}`);

  const whole = await count();
  expect(Object.assign({}, ...parse(whole).map(({ tables }) => tables))).toEqual({ orders: 200_000, plans: 1 });
  // This is the output if the time ends during the last pass.
  const before = parse(whole.replace(/^C .* 200000\n/m, ''));
  const verdict = async () => tableLines({ before, after: parse(await count()), draining: [], accepted: [] })[0];
  expect(await verdict()).toMatchObject({
    result: 'passed',
    text: expect.stringMatching(/2 with about [12]\d\d,\d{3} rows/),
  });
  await sql('delete from orders where id > 2000');
  expect(await verdict()).toMatchObject({ result: 'failed', text: expect.stringMatching(/rows before, 2,000 after/) });
});
