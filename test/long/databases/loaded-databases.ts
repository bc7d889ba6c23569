// PostgreSQL and MariaDB as process 1, each in a stack with a client that records its acknowledged rows.
import { programsImage as image } from '../rehearsals/shop-images.ts';

export interface LoadedDatabase {
  readonly stack: string;
  readonly service: object;
  /** Prints the result of the statement that follows it. */
  readonly query: readonly string[];
  readonly setup: string;
  /** Uses one connection, and prints the number of each row that it has inserted. */
  readonly writer: string;
  /** What the server logs during or after a crash. */
  readonly crash: RegExp;
}

/** In five of every twelve seconds, the check takes much longer than its timeout. `$` is doubled for Compose. */
const slowCheck = (test: string) => ({
  test: ['CMD-SHELL', `if [ $$(($$(date +%s) % 12)) -lt 5 ]; then /bin/sleep 30; fi; ${test}`],
  ...{ interval: '1s', timeout: '1s', retries: 2, start_period: '5m' },
});

const postgres = `[ -e /var/lib/postgresql/data/PG_VERSION ] || { initdb -A trust --no-sync --wal-segsize=1 >/dev/null
  echo 'host all all all trust' >>/var/lib/postgresql/data/pg_hba.conf; }
  exec postgres -c listen_addresses='*' -c jit=off -k /tmp`;

const mariadb = `[ -e /var/lib/mysql/mysql ] || mariadb-install-db --basedir=/usr --datadir=/var/lib/mysql --user=root --auth-root-authentication-method=normal --skip-test-db --force >/dev/null
  printf '%s;\\n' 'create database if not exists shop' 'create user if not exists shop' 'grant all on shop.* to shop' >/tmp/init.sql
  exec mariadbd --user=root --datadir=/var/lib/mysql --init-file=/tmp/init.sql --skip-name-resolve --innodb-log-file-size=8M`;

export const loadedDatabases: readonly LoadedDatabase[] = [
  {
    stack: 'postgres',
    service: {
      ...{ command: ['sh', '-ec', postgres], user: '999', stop_signal: 'SIGINT', environment: { PGHOST: '/tmp' } },
      ...{ volumes: ['data:/var/lib/postgresql'], healthcheck: slowCheck('pg_isready -h 127.0.0.1') },
    },
    query: ['psql', '-Atqc'],
    setup: 'create table marks (id serial primary key)',
    writer: `echo 'insert into marks default values returning id \\watch 0.1' | psql -h db -U postgres -Atq`,
    crash: /terminated by signal|terminating any other|was not properly shut down|was interrupted/,
  },
  {
    stack: 'mariadb',
    service: {
      ...{ command: ['sh', '-ec', mariadb], volumes: ['data:/var/lib/mysql'] },
      healthcheck: slowCheck('mariadb -ushop -h127.0.0.1 --skip-ssl -e "do 1"'),
    },
    query: ['mariadb', '-N', 'shop', '-e'],
    setup: 'create table marks (id int auto_increment primary key)',
    writer: `while sleep 0.1; do echo 'insert into marks values (null) returning id;' || exit; done | mariadb -h db -ushop --skip-ssl -nN shop`,
    crash: /crash recovery|got signal/i,
  },
];

/** The client waits for the file `go`, and notes each lost connection in the file `lost`. */
export function fileOf(
  { service, writer }: LoadedDatabase,
  more: object = {},
): { services: Record<'client' | 'db', object>; volumes: object } {
  const client = `until [ -e /client/go ]; do sleep 1; done
    while :; do ${writer} >>/client/rows; date >>/client/lost; sleep 1; done`;
  return {
    services: {
      db: { image, restart: 'always', stop_grace_period: '60s', ...service },
      client: { image, restart: 'always', init: true, command: ['sh', '-c', client], volumes: ['./client:/client'] },
      ...more,
    },
    volumes: { data: {} },
  };
}
