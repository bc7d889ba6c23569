// Stands in for the official images of two major versions, because a registry may not be available.
import { writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { attempt, run } from '../../system/support/command.ts';
import { postgresDirectory } from '../../system/support/postgres-image.ts';

const repository = 'berth.test/official-postgres';
const oldPrefix = dirname(postgresDirectory());

/** The distribution has one major version, which plays both unless NEXT_POSTGRES names the prefix of a later one. */
const newPrefix = process.env['NEXT_POSTGRES'] ?? oldPrefix;

/** The official images differ in the places of their data. */
const images = [
  { tag: '17', prefix: oldPrefix, volume: '/var/lib/postgresql/data', data: '/var/lib/postgresql/data' },
  { tag: '18', prefix: newPrefix, volume: '/var/lib/postgresql', data: '/var/lib/postgresql/18/docker' },
];

/** Like the official one, it reads the variables only for a new database, and trusts only local connections. */
const entrypoint = `#!/bin/sh -e
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  echo "$POSTGRES_PASSWORD" >/tmp/password
  initdb -U "$POSTGRES_USER" --pwfile /tmp/password --no-sync -A trust -E UTF8
  echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
  echo "create database $POSTGRES_USER" | postgres --single postgres
fi
exec "$@" -h '*'
`;

const assembly = `
image=$0 prefix=$1 volume=$2 data=$3 old=$4
programs="$(command -v bash sed | xargs realpath)"
libraries=$(ldd $programs $old/bin/* $prefix/bin/postgres $prefix/bin/psql 2>/dev/null | grep -o '[[:space:]]/[^ ]*' | sort -u)
cp -a --parents $prefix .
cp -Ln --parents /etc/ld.so.cache $programs $libraries . || true
cp -rL --parents /usr/share/postgresql /usr/share/zoneinfo/UTC .
rm -rf ./$prefix/lib/bitcode ./$prefix/lib/llvmjit* ./$prefix/include
mkdir -p bin etc tmp var/run/postgresql ./$volume
cp /bin/busybox bin
for name in $(busybox --list); do [ -e bin/$name ] || ln -s busybox bin/$name; done
mv docker-entrypoint.sh bin
printf 'root:x:0:0::/:/bin/sh\\npostgres:x:999:999::/tmp:/bin/sh\\n' >etc/passwd
chmod -R a+rX .
chmod 1777 tmp var/run/postgresql
chown -R 999:999 var/lib/postgresql
tar -c . | docker import -c "ENV PATH=$prefix/bin:/usr/bin:/bin PGDATA=$data" -c "VOLUME $volume" -c 'USER 999:999' \\
  -c 'EXPOSE 5432' -c 'ENTRYPOINT ["docker-entrypoint.sh"]' -c 'CMD ["postgres"]' - "$image"
echo "FROM $image
STOPSIGNAL SIGINT" | docker build -q -t "$image" -
`;

/** Replaces the manual's images, and the directories of the old version, with those of the test. */
export function withTestImages(text: string): string {
  return text
    .replaceAll(/\bpostgres:(?=1[78]\b)/g, `${repository}:`)
    .replaceAll('/postgresql/17', `/postgresql/${basename(oldPrefix)}`);
}

export async function buildPostgresImages(): Promise<void> {
  for (const { data, prefix, tag, volume } of images) {
    await using directory = await temporaryDirectory('official-postgres');
    await writeFile(join(directory.path, 'docker-entrypoint.sh'), entrypoint, { mode: 0o755 });
    const args = [`${repository}:${tag}`, prefix, volume, data, oldPrefix];
    await run('bash', ['-ec', assembly, ...args], { cwd: directory.path, timeoutMs: 300_000 });
  }
}

export async function removePostgresImages(): Promise<void> {
  await attempt('docker', ['image', 'rm', '--force', ...images.map(({ tag }) => `${repository}:${tag}`)]);
}
