// Requires: root, busybox, mkfs.ext4, mmdebstrap, postgres, pg_amcheck, qemu-system-x86_64

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { SeededRandom } from '@berth/world';
import { build } from 'rolldown';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { run } from '../../system/support/command.ts';
import { postgresFiles } from '../../system/support/postgres-image.ts';
import { copyLibraries } from '../../system/support/test-image.ts';
import { until } from '../../system/support/waiting.ts';
import { debianRoot } from '../debian/debian-root.ts';
import { emulate, serialShell, type VirtualMachine } from '../overlay/virtual-machine.ts';
import { VolatileDisk } from './volatile-disk.ts';

// PostgreSQL commits in the loop file of a machine with Debian's kernel, while the file grows. The machine loses its
// memory and its disk's write cache at a random time. POWER_CUTS sets the number of cuts.
const cuts = Number(process.env['POWER_CUTS'] ?? 50);
const random = new SeededRandom(1, 'power cuts');
const resources = new AsyncDisposableStack();
const diskBytes = 60 * 2 ** 30;
const volumes = '/mnt/agent/volumes';
let directory: string;
let disk: VolatileDisk;
/** The highest acknowledged number of each boot. */
const acknowledged: number[] = [];

const init = `#!/bin/sh
export PATH=/usr/sbin:/usr/bin
mount -t proc proc /proc; mount -t sysfs sysfs /sys; mount -t devtmpfs dev /dev 2>/dev/null
mount -t tmpfs tmpfs /tmp; mount -t tmpfs tmpfs /run; mkdir -p /dev/shm; mount -t tmpfs tmpfs /dev/shm
modprobe loop
${serialShell}`;

/** The system disk is never written. PostgreSQL has a root of its own, with this machine's libraries. */
const buildDisks = `mkdir -p upper/opt/pg/tmp upper/opt/pg/data upper/opt/pg/dev upper/opt/pg/bin upper/opt/pg/etc work merged
cp "$NODE" upper/opt/node; cp agent.mjs upper/opt/; install init upper/init
(cd upper/opt/pg
cp -L --parents "$@" .
${copyLibraries('"$@"')}
for shared in /usr/share/postgresql* /usr/share/pgsql; do [ ! -d $shared ] || cp -r --parents $shared .; done
mkdir -p usr/share/zoneinfo; cp /bin/busybox bin/sh; echo postgres:x:999:999::/tmp:/bin/sh >etc/passwd; chmod -R a+rX .)
mount -t overlay -o "lowerdir=$ROOT,upperdir=upper,workdir=work" overlay merged
cp merged/boot/vmlinuz-* vmlinuz; cp merged/boot/initrd initrd
mkfs.ext4 -q -d merged system 3G
truncate -s ${diskBytes} data; mkfs.ext4 -q -E assume_storage_prezeroed=1 data`;

const files = postgresFiles();
const pg = `env PATH=${join(files[0] ?? '', '..')} PGDATA=/data/pg PGHOST=/tmp /usr/sbin/chroot --userspec=999:999 /opt/pg`;
/** Few buffers and frequent checkpoints keep the data files changing. */
const settings = '-c jit=off -h "" -k /tmp -c shared_buffers=2MB -c min_wal_size=2MB -c max_wal_size=4MB';

beforeAll(async () => {
  directory = resources.use(await temporaryDirectory('power-cuts')).path;
  writeFileSync(join(directory, 'init'), init);
  const output = { file: join(directory, 'agent.mjs'), codeSplitting: false };
  await build({ input: join(import.meta.dirname, 'guest-agent.ts'), platform: 'node', output, logLevel: 'silent' });
  const env = { ROOT: await debianRoot(), NODE: process.execPath };
  await run('unshare', ['--mount', 'sh', '-ec', buildDisks, 'sh', ...files], {
    cwd: directory,
    env,
    timeoutMs: 600_000,
  });
  disk = resources.use(await VolatileDisk.open(join(directory, 'data'), diskBytes, join(directory, 'nbd')));
});
afterAll(() => resources.disposeAsync());

/** Boots, lets the agent mount the volumes, and starts the database. */
async function boot({ isFirst } = { isFirst: false }): Promise<VirtualMachine> {
  const devices = `-nodefaults -cpu Nehalem -m 1024 -kernel vmlinuz -initrd initrd -device virtio-rng-pci -serial file:acknowledged
    -drive file=system,format=raw,if=virtio,readonly=on -drive file=nbd:unix:nbd,format=raw,if=virtio,cache=writeback`;
  const kernel =
    'root=/dev/vda ro init=/init console=ttyS0 quiet loglevel=1 panic=-1 mitigations=off cryptomgr.notests';
  await using stack = new AsyncDisposableStack();
  const machine = stack.use(
    await emulate(new AsyncDisposableStack(), { directory, args: [...devices.split(/\s+/), '-append', kernel] }),
  );
  await machine.shell(`mount /dev/vdb /mnt; mkfifo /tmp/started
    /opt/node /opt/agent.mjs /mnt/agent ${isFirst ? 'first' : 'again'} >/tmp/started 2>/tmp/agent.log &
    read -r _ </tmp/started || { cat /tmp/agent.log >&2; exit 1; }
    test -e ${volumes}/.berth-volumes; install -d -o 999 ${volumes}/db
    mount --bind ${volumes}/db /opt/pg/data; mount --bind /tmp /opt/pg/tmp; mount --rbind /dev /opt/pg/dev
    ${isFirst ? `${pg} initdb --data-checksums --wal-segsize=1` : `rm -f ${volumes}/db/pg/postmaster.pid`}
    ${pg} postgres ${settings} >/tmp/postgres.log 2>&1 &
    until ${pg} pg_isready -q; do kill -0 $! || { tail /tmp/postgres.log >&2; exit 1; }; sleep 0.5; done`);
  stack.move();
  return machine;
}

const query = async (machine: VirtualMachine, sql: string) => (await machine.shell(`${pg} psql -Atqc "${sql}"`)).trim();

/** The acknowledged rows that the database lacks. Each boot has numbered its rows from 1. */
async function missingRows(machine: VirtualMachine): Promise<number> {
  const limits = `(array[${[0, ...acknowledged]}])[boot + 2]`;
  const found = await query(machine, `select count(*) from marks where number <= ${limits}`);
  return acknowledged.reduce((sum, count) => sum + count, 0) - Number(found);
}

/** The acknowledgements leave through a serial port, so they outlast the machine. */
async function writeUntilCut(machine: VirtualMachine): Promise<number> {
  const boot = acknowledged.length;
  const last = () =>
    Number(/(\d+)\r?\n[^\n]*$/.exec(readFileSync(join(directory, 'acknowledged'), 'utf8').slice(-40))?.[1] ?? 0);
  const insert = `insert into marks select ${boot}, count(*) + 1 from marks where boot = ${boot} returning number \\watch 0.001`;
  // Every other boot has a snapshot, so that writes are copied. The reserved file makes the loop file grow meanwhile.
  await machine.shell(`rm -rf ${volumes}/snapshot
    ${boot % 2 === 0 ? '' : `cp -a --reflink=always ${volumes}/db/pg/base ${volumes}/snapshot`}
    ${pg} pgbench -n -c 2 -T 3600 >/dev/null 2>&1 &
    printf '%s\\n' '${insert}' | ${pg} psql -Atq >/dev/ttyS1 2>/tmp/psql.log &
    fallocate -l 700M ${volumes}/reserved-${boot} >/dev/null 2>&1 &`);
  const wanted = random.between(5, 300);
  await until({
    what: `${wanted} transactions are acknowledged`,
    withinMs: 300_000,
    poll: last,
    condition: (count) => count >= wanted,
  });
  await machine[Symbol.asyncDispose]();
  acknowledged.push(last());
  return disk.losePower(random);
}

/** Each transaction of pgbench adds the same amount to four tables. */
const sums = `select (select sum(abalance) from pgbench_accounts), (select sum(bbalance) from pgbench_branches),
  (select sum(tbalance) from pgbench_tellers), (select coalesce(sum(delta), 0) from pgbench_history)`;

/** Checks what the last cut has left, and returns the size of the loop file. */
async function expectIntact(machine: VirtualMachine): Promise<number> {
  expect(await missingRows(machine)).toBe(0);
  expect(new Set((await query(machine, sums)).split('|')).size, 'the sums are equal').toBe(1);
  const [size = 0, blocks = 0] = (await machine.shell('flock /mnt/agent stat -c "%s %b" /mnt/agent/volumes.img'))
    .split(' ')
    .map(Number);
  expect(blocks * 512, 'the loop file has no holes').toBeGreaterThanOrEqual(size);
  return size;
}

let [lostBlocks, firstSize] = [0, 0];

test('a new machine gets a loop file and a database', async () => {
  await using machine = await boot({ isFirst: true });
  await machine.shell(`${pg} pgbench -iq`);
  await query(
    machine,
    'create extension amcheck; create table marks (boot int, number int, primary key (boot, number))',
  );
  firstSize = await expectIntact(machine);
});

test.each(Array.from({ length: cuts }, (_, at) => at + 1))(
  'every acknowledged transaction is there before cut %i',
  async () => {
    await using machine = await boot();
    await expectIntact(machine);
    lostBlocks += await writeUntilCut(machine);
  },
);

test('in the end, the database and the grown file system are intact', async () => {
  await using machine = await boot();
  const size = await expectIntact(machine);
  expect([size > firstSize, lostBlocks > 0, await machine.shell('cat /tmp/agent.log')]).toEqual([true, true, '']);
  await machine.shell(`${pg} pg_amcheck --heapallindexed; kill -INT $(head -n 1 ${volumes}/db/pg/postmaster.pid)
    while [ -e ${volumes}/db/pg/postmaster.pid ]; do sleep 0.5; done
    until umount /opt/pg/data; do sleep 0.5; done; until umount ${volumes}; do sleep 0.5; done
    xfs_repair -n -f /mnt/agent/volumes.img; sync`);
  const total = acknowledged.reduce((sum, count) => sum + count, 0);
  process.stdout.write(
    `${total} acknowledged rows, ${lostBlocks} blocks lost from the cache, loop file from ${firstSize} to ${size} bytes\n`,
  );
});

test('a disk that ignores flushes does lose transactions', async () => {
  {
    await using machine = await boot();
    await machine.shell('sync');
    disk.ignoresFlushes = true;
    await writeUntilCut(machine);
  }
  await using machine = await boot();
  expect(await missingRows(machine)).toBeGreaterThan(0);
});
