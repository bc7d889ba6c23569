import { globSync } from 'node:fs';
import { temporaryDirectory } from '@berth/testing';
import { attempt, run } from '../../system/support/command.ts';
import { postgresFiles } from '../../system/support/postgres-image.ts';
import { copyLibraries } from '../../system/support/test-image.ts';

/** It has the distribution's PostgreSQL, MariaDB, SQLite and busybox, because a registry may not be available. */
export const programsImage = 'berth.test/databases:1';

const others = ['mariadbd', 'mariadb', 'mariadb-install-db', 'my_print_defaults', 'sqlite3'];

const assembly = `
files="$* $(for name in ${others.join(' ')}; do PATH=$PATH:/usr/sbin:/usr/libexec command -v $name; done)"
cp -L --parents $files .
${copyLibraries('$files')}
for shared in /usr/share/postgresql* /usr/share/pgsql /usr/share/mysql /usr/share/mariadb; do [ ! -d $shared ] || cp -r --parents $shared .; done
mkdir -p bin etc tmp run/mysqld usr/share/zoneinfo var/lib/postgresql
cp /bin/busybox bin
for name in $(busybox --list); do [ -e bin/$name ] || ln -s busybox bin/$name; done
printf 'root:x:0:0::/:/bin/sh\\npostgres:x:999:999::/tmp:/bin/sh\\n' >etc/passwd
chmod -R a+rX .
chmod 1777 tmp
chown 999 var/lib/postgresql
tar -c . | docker import -c "ENV PATH=$(dirname "$1"):/usr/bin:/usr/sbin:/bin PGDATA=/var/lib/postgresql/data" -c 'CMD ["sh"]' - "$0"
`;

export async function buildProgramsImage(): Promise<void> {
  await using directory = await temporaryDirectory('databases-image');
  const files = [...postgresFiles(), ...globSync('/usr/bin/resolveip')];
  await removeProgramsImage();
  await run('sh', ['-ec', assembly, programsImage, ...files], { cwd: directory.path });
}

export async function removeProgramsImage(): Promise<void> {
  await attempt('docker', ['image', 'rm', '--force', programsImage]);
}
