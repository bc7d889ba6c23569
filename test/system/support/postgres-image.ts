import { existsSync, globSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { attempt, run } from './command.ts';
import { copyLibraries } from './test-image.ts';

export const postgresImage = 'berth.test/postgres:1';

const programs = ['postgres', 'initdb', 'psql', 'pgbench', 'pg_amcheck', 'pg_isready'];

/**
 * Runs the server with two clients: pgbench, and one that inserts the time into `marks` and records each acknowledged
 * row outside of the volumes. It creates a database only once, so lost files are not replaced unnoticed. Frequent
 * checkpoints and few buffers keep the data files changing, so that they need the WAL of the same instant.
 */
const entrypoint = String.raw`#!/bin/sh
[ -e /client/marks ] || initdb --data-checksums --no-sync --wal-segsize=1 --waldir /wal/pg >/dev/null || exit
rm -f "$PGDATA/postmaster.pid"
postgres -c jit=off -c listen_addresses= -c unix_socket_directories=/tmp -c shared_buffers=1MB \
  -c min_wal_size=2MB -c max_wal_size=4MB -c checkpoint_warning=0 -c log_checkpoints=off &
server=$!
trap 'kill -INT $server; wait $server; exit' TERM
(
  until pg_isready -q; do sleep 0.2; done
  [ -e /client/marks ] || { pgbench -iq && psql -c 'create extension amcheck; create table marks (ms bigint primary key)'; } || exit
  pgbench --no-vacuum --client 2 --rate 40 --time 86400 &
  echo 'insert into marks values (extract(epoch from now()) * 1000) returning ms \watch 0.1' | psql -Atq >>/client/marks
) &
wait $server
`;

const assembly = `
cp -L --parents "$@" .
${copyLibraries('"$@"')}
for shared in /usr/share/postgresql* /usr/share/pgsql; do [ ! -d $shared ] || cp -r --parents $shared .; done
mkdir -p bin etc tmp usr/share/zoneinfo
cp /bin/busybox bin
for name in sh rm sleep; do ln -s busybox bin/$name; done
echo postgres:x:999:999::/tmp:/bin/sh >etc/passwd
chmod -R a+rX .
chmod 1777 tmp
tar -c . | docker import -c "ENV PATH=/bin:$(dirname "$1") PGDATA=/data/pg PGHOST=/tmp" -c 'CMD ["/start"]' - "$0"
`;

/** The directory of the programs of the distribution's PostgreSQL. */
export function postgresDirectory(): string {
  const onPath = (process.env['PATH'] ?? '').split(':').map((directory) => join(directory, 'postgres'));
  const server = [...onPath, ...globSync('/usr/lib/postgresql/*/bin/postgres').sort().reverse()].find(existsSync);
  if (server === undefined) throw new Error('PostgreSQL is not installed: npm run test:system installs it');
  return dirname(realpathSync(server));
}

/** Its programs, the server first, and the extensions that the tests use. */
export function postgresFiles(): readonly string[] {
  return [
    ...programs.map((name) => join(postgresDirectory(), name)),
    ...globSync('/usr/{lib,lib64}/{postgresql*,pgsql}/**/{amcheck,plpgsql,dict_snowball}.so'),
  ];
}

/** Builds an image from the distribution's PostgreSQL in this machine's engine, because a registry may not be available. */
export async function buildPostgresImage(): Promise<void> {
  const files = postgresFiles();
  await using directory = await temporaryDirectory('postgres-image');
  writeFileSync(join(directory.path, 'start'), entrypoint, { mode: 0o755 });
  await removePostgresImage();
  await run('sh', ['-ec', assembly, postgresImage, ...files], { cwd: directory.path });
}

export async function removePostgresImage(): Promise<void> {
  await attempt('docker', ['image', 'rm', '--force', postgresImage]);
}
