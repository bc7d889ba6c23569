import { expect, test } from 'vitest';
import { isServerCommand, mayRunSameServer, serverKindOf } from '../src/databases/server-commands.ts';

const shell = (text: string) => ['sh', '-c', text];

test.each([
  [[]],
  [['-c', 'work_mem=64MB']],
  [['postgres', '-c', 'work_mem=64MB']],
  [['/usr/sbin/mariadbd']],
  [['mysqld_safe']],
  [shell('pg_ctl start && sleep 60')],
  [['docker-entrypoint.sh', '-c', 'fsync=on']],
  [['tini', '--', 'gosu', 'postgres', 'postgres']],
  [['su', 'postgres', '--command', 'postgres -D /data']],
  [['runuser', '-u', 'postgres', '--', 'postgres']],
  [['runuser', '-l', 'postgres', '-c', 'postgres -D /data']],
  [['bash', '-euo', 'pipefail', '-c', 'sleep 5 && exec docker-entrypoint.sh postgres']],
  [shell("# it's late\nTZ=Etc/UTC nice -n 5 redis-server")],
  [shell('if true; then su - postgres -c "postgres -D /data"; fi')],
  [shell('(mongod --quiet &) ; wait')],
  [['ash', '-c', 'postgres']],
  [['dash', '-o', 'errexit', '-c', 'postgres']],
  [['bash', '--norc', '-eo', 'pipefail', '-c', 'postgres']],
  [['runuser', '-u', 'db', '--', 'postgres']],
  [['su-exec', 'db', 'postgres']],
  [['dumb-init', '/entrypoint.sh', 'mysqld']],
  [['env', 'TZ=UTC', 'nohup', 'timeout', '1h', 'postgres']],
  [['numactl', '-c', '0', 'mongod']],
  [['setpriv', '--reuid', 'db', '--regid', 'db', 'postgres']],
  [['sudo', '--user', 'db', '-E', 'postgres']],
  [shell('if ! postgres; then exit 1; fi')],
  [shell('if test -e stop; then exit; else { postgres; } fi')],
  [shell('while postgres; do sleep 1; done')],
  [shell('until postgres; do sleep 1; done')],
  [shell('while true; do ( postgres ); done')],
  [shell('echo starting # now\npostgres')],
  [shell('echo step#1; postgres')],
  [shell("echo '\\'; postgres")],
])('%j can start a server', (args) => {
  expect(isServerCommand({ args })).toBe(true);
});

test.each([
  [['psql', '-U', 'postgres']],
  [['psql', '-c', 'select 1; postgres']],
  [['gosu', 'postgres', 'pg_dump']],
  [['runuser', '-l', 'postgres', '-c', 'pg_dump shop']],
  [['sudo', '-u', 'postgres', 'psql']],
  [['su', 'postgres', '-c', 'pg_dump postgres']],
  [['bash', '/backup.sh', 'postgres']],
  [shell('while true; do PGUSER=postgres pg_dump -h postgres \\\n postgres >/dumps/postgres; sleep 60; done')],
  [shell('echo "done; postgres is saved" # or; postgres')],
  [shell('DIR=/var/lib/postgres; chown postgres $DIR')],
  [shell('echo done\\; postgres')],
  [shell('gosu  postgres  pg_dump')],
])('%j starts no server', (args) => {
  expect(isServerCommand({ args })).toBe(false);
});

test.each([
  [{ image: 'postgres:17' }, { image: 'postgis/postgis' }, true],
  [{ image: 'postgres:17' }, { image: 'own', command: ['postgres'] }, true],
  [{ image: 'own:1' }, { image: 'own:2', args: ['--verbose'] }, true],
  [{ image: 'postgres:17' }, { image: 'postgres:17', args: ['pg_dump'] }, false],
  [{ image: 'postgres:17' }, { image: 'redis' }, false],
  [{ image: 'postgres:17' }, { image: 'web' }, false],
  [{ image: 'own' }, { image: 'web' }, false],
])('%j and %j may run the same server: %s', (one, other, expected) => {
  expect([mayRunSameServer(one, other), mayRunSameServer(other, one)]).toEqual([expected, expected]);
});

test('a script that starts two servers counts as the first', () => {
  expect(serverKindOf({ args: shell('postgres & redis-server') })?.name).toBe('postgresql');
});
