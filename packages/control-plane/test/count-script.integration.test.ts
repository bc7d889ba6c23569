// Requires: root, postgres, mariadbd

import { execFile } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { promisify } from 'node:util';
import { parseTableCounts } from '@berth/api';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { countScript } from '../src/copies/count-script.ts';

/** Each starts a server in the working directory, and creates the same tables in the database `shop`. */
const servers = {
  PostgreSQL: `
    PATH=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1):$PATH
    export PGHOST=$PWD
    as_nobody='setpriv --reuid 65534 --regid 65534 --clear-groups'
    $as_nobody initdb --auth trust --no-sync --encoding UTF8 --locale C --username postgres data
    $as_nobody pg_ctl start --wait -D data -o "-k $PWD -c listen_addresses= -c fsync=off"
    psql -U postgres -c 'create database shop'
    psql -U postgres -v ON_ERROR_STOP=1 -c "create table \\"it's \\\`ö\\" as select 1; create table empty (id int);
      create table orders as select id, repeat('x', 400) from generate_series(1, 30000) id; analyze" shop`,
  MariaDB: `
    export MYSQL_UNIX_PORT=$PWD/socket HOME=$PWD
    printf '[client]\\nsocket=%s\\n' "$MYSQL_UNIX_PORT" >.my.cnf
    mkdir data
    mariadbd --no-defaults --datadir="$PWD/data" --user=root --skip-networking --skip-grant-tables --innodb-log-file-size=8M &
    until mariadb -e 'create database shop'; do kill -0 $!; sleep 0.2; done
    mariadb --default-character-set=utf8mb4 shop -e "create table \\\`it's \\\`\\\`ö\\\` as select 1; create table empty (id int);
      create table orders engine=MyISAM as select seq, repeat('x', 400) from seq_1_to_30000"`,
};

/** The namespaces hide the machine's servers from the script, and end the test's server with it. */
async function countAfter(setup: string): Promise<string> {
  await using directory = await temporaryDirectory('counts');
  chmodSync(directory.path, 0o777);
  const namespaces = ['--pid', '--net', '--ipc', '--fork', '--kill-child', '--mount-proc'];
  const script = `mount -t tmpfs tmpfs /dev/shm; { ${setup}\n} >&2; sh -c "$0" sh 300`;
  const options = { cwd: directory.path };
  return (await promisify(execFile)('unshare', [...namespaces, 'sh', '-ec', script, countScript], options)).stdout;
}

test.each(Object.entries(servers))(
  'the rows of %s are counted, and large tables are estimated first',
  async (_, setup) => {
    const output = await countAfter(setup);
    const tablesIn = (text: string) => parseTableCounts('db', text, 'cut').find(({ name }) => name === 'shop')?.tables;
    expect(tablesIn(output)).toEqual({ "it's `ö": 1, empty: 0, orders: 30_000 });
    // This is the output if the time ends during the last pass.
    expect(tablesIn(output.replace(/^C .* 30000\n/m, ''))).toEqual({ "it's `ö": 1, empty: 0, orders: -30_000 });
  },
);

test('the script prints nothing where no server runs', async () => {
  expect(await countAfter(':')).toBe('');
});
