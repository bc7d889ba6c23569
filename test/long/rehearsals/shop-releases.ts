// A shop with PostgreSQL, MariaDB and SQLite, and the releases that a team might try on it.
import { programsImage as image } from './shop-images.ts';

export const host = 'shop.test';

export interface Change {
  /** Statements of the migration, by database. */
  readonly postgres?: string;
  readonly mariadb?: string;
  readonly sqlite?: string;
  /** The query of the page /cgi-bin/orders. */
  readonly orders?: string;
  /** Replaces keys of services. Null removes a service. */
  readonly services?: Readonly<Record<string, object | null>>;
}

export interface Case extends Change {
  readonly title: string;
  readonly flags?: readonly string[];
  readonly says: RegExp;
}

/** The script stops at once on SIGTERM. `$` is doubled, so that Compose leaves it alone. */
export const script = (text: string): readonly string[] => [
  'sh',
  '-ec',
  `trap 'exit 0' TERM\n${text}`.replaceAll('$', '$$$$'),
];
const serving = (text: string): readonly string[] => script(`${text} &\nwait $!`);
const check = (test: string) => ({ test: ['CMD-SHELL', test], interval: '1s', start_period: '60s' });

const postgres = (before = '', options = ''): readonly string[] => [
  'sh',
  '-ec',
  `[ -e $$PGDATA ] || { initdb -A trust --no-sync >/dev/null; echo 'host all all all trust' >>$$PGDATA/pg_hba.conf; }
  ${before}
  exec postgres -c listen_addresses='*' -c jit=off -k /tmp ${options}`,
];

export const databaseService = (options = ''): object => ({
  ...{ image, command: postgres('', options), user: '999', restart: 'always', environment: { PGHOST: '/tmp' } },
  ...{ volumes: ['data:/var/lib/postgresql'], healthcheck: check('pg_isready'), stop_signal: 'SIGINT' },
});

const mariadb = [
  'sh',
  '-ec',
  `[ -e /var/lib/mysql/mysql ] || mariadb-install-db --basedir=/usr --datadir=/var/lib/mysql --user=root --auth-root-authentication-method=normal --skip-test-db --force >/dev/null
  printf '%s;\\n' 'create database if not exists blog' "create user if not exists blog identified by 'secret'" 'grant all on blog.* to blog' >/tmp/init.sql
  exec mariadbd --user=root --datadir=/var/lib/mysql --init-file=/tmp/init.sql --skip-name-resolve --innodb-log-file-size=8M`,
];

const site = `: "\${SITE_NAME:?is not set}"
mkdir -p /tmp/www/cgi-bin; cd /tmp/www; echo "$SITE_NAME" >index.html
printf '#!/bin/sh\\nrows=$(psql -Atc "$ORDERS") || echo Status: 500 Error\\necho; echo "$rows"' >cgi-bin/orders
chmod +x cgi-bin/orders; httpd -f -p 8080`;

/** It sends the mail in the queue, and keeps what it cannot send. */
const worker = `while :; do
  psql -Atqc 'select count(*) from customers' >/dev/null
  if [ "$(psql -Atc 'select count(*) from outgoing_mail')" != 0 ]; then echo mail | nc -w 1 $MAIL_HOST $MAIL_PORT || :; fi
  sleep 1
done`;

const migration = `psql -v ON_ERROR_STOP=1 -qc "$POSTGRES_SQL"
mariadb -h blog -ublog -psecret --skip-ssl blog -e "$MARIADB_SQL"
sqlite3 -bail /files/stats.db "pragma foreign_keys = on; $SQLITE_SQL"`;

export const firstRelease: Change = {
  postgres: `create table customers (id int primary key, email text);
    create table orders (id int primary key, customer int references customers on delete cascade, total int);
    create table order_items (id serial, "order" int references orders on delete cascade);
    create index on orders (customer); create index on order_items ("order");
    create table coupons as select 'SPRING' as code; create table outgoing_mail (body text);
    insert into customers select n, 'user' || n % 900 || '@example.com' from generate_series(1, 1000) n;
    insert into orders select n, n % 1000 + 1, 10 from generate_series(1, 5000) n;
    insert into order_items ("order") select n % 5000 + 1 from generate_series(1, 20000) n`,
  mariadb: "create table posts (title text); insert into posts values ('one'), ('two'), ('three')",
  sqlite: `pragma journal_mode = wal; create table pages (id integer primary key);
    create table visits (page references pages on delete cascade); insert into pages values (1); insert into visits values (1), (1)`,
};

export function shopFile(change: Change, mail: { readonly host: string; readonly port: number }): object {
  const database = { PGHOST: 'db', PGUSER: 'postgres' };
  const migrated = { migrate: { condition: 'service_completed_successfully' } };
  const services: Readonly<Record<string, object>> = {
    db: databaseService(),
    blog: {
      ...{ image, command: mariadb, restart: 'always', volumes: ['posts:/var/lib/mysql'] },
      healthcheck: check('mariadb -ublog -psecret -h127.0.0.1 --skip-ssl -e "do 1"'),
    },
    migrate: {
      ...{ image, command: script(migration), volumes: ['./files:/files'] },
      environment: {
        ...database,
        POSTGRES_SQL: change.postgres ?? 'select',
        MARIADB_SQL: change.mariadb ?? 'do 1',
        SQLITE_SQL: change.sqlite ?? 'select 1',
      },
      depends_on: { db: { condition: 'service_healthy' }, blog: { condition: 'service_healthy' } },
    },
    web: {
      ...{ image, command: serving(site), restart: 'always', depends_on: migrated, volumes: ['./files:/files:ro'] },
      environment: { ...database, SITE_NAME: 'shop', ORDERS: change.orders ?? 'select sum(total) from orders' },
      'x-berth-host': { host, port: 8080, https: false },
    },
    worker: {
      ...{ image, command: serving(worker), restart: 'always', depends_on: migrated },
      environment: { ...database, MAIL_HOST: mail.host, MAIL_PORT: mail.port },
    },
  };
  const names = new Set([...Object.keys(services), ...Object.keys(change.services ?? {})]);
  const changed = [...names].flatMap((name) =>
    change.services?.[name] === null ? [] : [[name, { ...services[name], ...change.services?.[name] }]],
  );
  return { services: Object.fromEntries(changed), volumes: { data: {}, posts: {} } };
}

const smokeTest = (expected: string) => ({
  smoke: {
    ...{ image, profiles: ['test'], 'x-berth-copy': { run: 'check' } },
    command: script(`wget -qO- http://web:8080/cgi-bin/orders | grep -x ${expected}`),
  },
});

export const badReleases: readonly Case[] = [
  {
    title: 'a constraint that only real rows violate',
    postgres: 'alter table customers add unique (email)',
    says: /✗ migrate +exit code 1.*migrate \| .*could not create unique index/s,
  },
  {
    title: 'a cascading delete',
    postgres: "delete from customers where email like '%@example.com'; insert into customers values (1, 'a')",
    says: /order_items of postgres in db: 20,000 rows before, 20,000 deleted/,
  },
  {
    title: 'a renamed table that a page still reads',
    postgres: 'alter table orders rename to purchases',
    says: /shop.test\/cgi-bin\/orders answers with the status 500/,
  },
  {
    title: 'a page other than / that breaks',
    orders: 'select sum(amount) from orders',
    says: /✓ pages +shop.test\/ 200\n✗ pages +shop.test\/cgi-bin\/orders answers with the status 500/,
  },
  {
    title: 'a crashing worker',
    services: { worker: { command: script('sleep 1; echo cannot load the job class; exit 1') } },
    says: /✗ worker .*worker \| cannot load the job class/s,
  },
  {
    title: 'a missing variable',
    services: { web: { environment: { PGHOST: 'db' } } },
    says: /✗ web .*web \| .*SITE_NAME: is not set/s,
  },
  {
    // The distribution has one major version, so the data is marked as that of the one before.
    title: "PostgreSQL's next major version on the old data",
    services: {
      db: { command: postgres('echo $$(($$(cat $$PGDATA/PG_VERSION | head -c 2) - 1)) >$$PGDATA/PG_VERSION') },
    },
    says: /✗ db .*db \| .*database files are incompatible with server/s,
  },
  { title: 'a dropped table', postgres: 'drop table coupons', says: /coupons .*1 row before, and the table is gone/ },
  {
    title: 'an emptied table of MariaDB',
    mariadb: 'truncate posts',
    says: /posts of blog in blog: 3 rows before, 3 deleted/,
  },
  {
    title: 'a rebuilt table of SQLite that empties its children',
    sqlite:
      'create table new_pages (id integer primary key); insert into new_pages select * from pages; drop table pages; alter table new_pages rename to pages',
    says: /visits of stats.db in .*files: 2 rows before, 2 deleted/,
  },
  {
    title: 'a database whose volume is mounted elsewhere',
    services: { db: { environment: { PGHOST: '/tmp', PGDATA: '/tmp/data' } }, worker: null },
    says: /customers .*1,000 rows before, and the table is gone/,
  },
  {
    title: 'a blanked column',
    postgres: "update customers set email = '' where id > 3",
    says: /✗ data +customers.email of postgres in db: 997 values overwritten/,
  },
  {
    title: 'a long lock',
    postgres: 'lock coupons in share mode; select pg_sleep(14)',
    says: /✗ locks +coupons of postgres in db could not be written for 1\d\.\d s/,
  },
  {
    title: "a wrong result that the user's check finds",
    postgres: 'update orders set total = total * 100',
    services: smokeTest('50000'),
    says: /✗ smoke +exit code 1/,
  },
];

export const goodReleases: readonly Case[] = [
  { title: 'a new column', postgres: 'alter table orders add note text', says: /✓ rollback +release 2 also runs/ },
  {
    title: 'a renamed table with the code for it',
    postgres: 'alter table orders rename to purchases',
    orders: 'select sum(total) from purchases',
    says: /! rollback +release 2 fails on the migrated data.*renamed without a loss: orders .* to purchases/s,
  },
  {
    title: 'removed duplicates and a constraint',
    postgres: 'delete from customers where id > 900; alter table customers add unique (email)',
    flags: ['customers', 'orders', 'order_items'].flatMap((table) => ['--accept-loss', table]),
    says: /! data +customers .*1,000 rows before, 100 deleted/,
  },
  {
    title: 'an accepted loss',
    postgres: 'drop table coupons',
    flags: ['--accept-loss', 'coupons'],
    says: /accepted as coupons/,
  },
  {
    title: 'new code without a migration',
    orders: 'select count(*) from orders',
    says: /orders 200.*data has lost nothing: 5 tables of db/s,
  },
  { title: 'a check that passes', services: smokeTest('50000'), says: /✓ smoke +exit code 0/ },
  {
    title: 'changes in MariaDB and SQLite',
    mariadb: 'alter table posts add body text',
    sqlite: 'create index by_page on visits (page)',
    says: /✓ migrate +exit code 0/,
  },
  {
    title: 'a new service that a copy cannot run',
    services: {
      monitor: {
        image,
        command: serving('sleep 9999'),
        privileged: true,
        restart: 'always',
        'x-berth-copy': { run: 'never' },
      },
    },
    says: /not checked: monitor did not run/,
  },
];
