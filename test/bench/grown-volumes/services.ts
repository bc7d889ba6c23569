import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { attempt, run } from '../../system/support/command.ts';
import { until } from '../../system/support/waiting.ts';

const timeoutMs = 3_600_000;

/** A container that keeps writing to its volume. */
export interface Service extends AsyncDisposable {
  readonly containerId: string;
  /** The number of its last acknowledged write. */
  acknowledged(): number;
  /** Rejects unless a copy of the volume has all writes up to this one. It may change the copy. */
  check(copy: string, acknowledged: number): Promise<void>;
}

export const sh = (script: string, ...args: readonly string[]): Promise<string> =>
  run('sh', ['-ec', script, ...args], { timeoutMs });

export const exec = (containerId: string, script: string): Promise<string> =>
  run('docker', ['exec', containerId, 'sh', '-ec', script], { timeoutMs });

async function startContainer(image: string, volume: string) {
  const settings = '--user 999 --network none -e PGDATA=/data/pg -e PGHOST=/tmp -e PGUSER=postgres --entrypoint sleep';
  const args = ['run', '--detach', '--init', ...settings.split(' '), '-v', `${volume}:/data`, image, '86400'];
  const id = (await run('docker', args, { timeoutMs })).trim();
  return { id, [Symbol.asyncDispose]: async () => void (await attempt('docker', ['rm', '--force', id])) };
}

const startServer = (options = ''): string => `rm -f /data/pg/postmaster.pid
postgres -k /tmp ${options} >/tmp/log 2>&1 &
until pg_isready -q; do kill -0 $! || { tail /tmp/log >&2; exit 1; }; sleep 0.2; done`;

/** Runs a script that prints the number of each acknowledged write. */
async function acknowledgements(containerId: string, script: string): Promise<() => number> {
  let last = 0;
  const { stdout } = spawn('docker', ['exec', containerId, 'sh', '-ec', script], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  createInterface(stdout).on('line', (line) => {
    last = Number(line) || last;
  });
  await until({ what: 'the service writes', withinMs: 120_000, poll: () => last, condition: (number) => number > 0 });
  return () => last;
}

/** Each transaction of pgbench adds the same amount to four tables. */
const sums = `select (select sum(abalance) from pgbench_accounts where aid in (select aid from pgbench_history)),
  (select sum(bbalance) from pgbench_branches), (select sum(tbalance) from pgbench_tellers), (select sum(delta) from pgbench_history)`;

/** PostgreSQL with its default settings, under pgbench. The data is created unless the volume exists. */
export async function startDatabase(image: string, volume: string, gigabytes: number, rate: number): Promise<Service> {
  if (!existsSync(volume)) {
    await sh('install -d -o 999 "$0"', volume);
    await using filling = await startContainer(image, volume);
    await exec(
      filling.id,
      `initdb -A trust --no-locale; ${startServer('-c wal_level=minimal -c max_wal_senders=0 -c fsync=off')}
      pgbench -iq -I dtgp -s ${Math.ceil(gigabytes * 68.5)} 2>/dev/null
      psql -c 'create table marks (number bigserial primary key)' -c analyze; kill -INT $!; wait`,
    );
  }
  await using stack = new AsyncDisposableStack();
  const { id } = stack.use(await startContainer(image, volume));
  await exec(id, `${startServer()}; psql -c 'truncate marks restart identity'`);
  stack.defer(async () => void (await exec(id, 'psql -c checkpoint')));
  const acknowledged = await acknowledgements(
    id,
    `pgbench -n -c 4 -R ${rate} -T 86400 >/dev/null &
    printf '%s\\n' 'insert into marks default values returning number \\watch 0.02' | psql -Atq`,
  );
  return Object.assign(stack.move(), {
    containerId: id,
    acknowledged,
    async check(copy: string, last: number) {
      await using second = await startContainer(image, copy);
      const queries = `psql -At -c 'select count(*) from marks where number <= ${last}' -c '${sums}'`;
      const [count, totals = ''] = (await exec(second.id, `${startServer()}; ${queries}`)).trim().split('\n');
      if (Number(count) !== last || new Set(totals.split('|')).size !== 1)
        throw new Error(`the copy has ${count} of ${last} acknowledged rows, and the sums ${totals}`);
    },
  });
}

/** A million small files in a thousand directories, to which a container adds up to ten in a second. */
export async function startUploads(image: string, volume: string): Promise<Service> {
  if (!existsSync(volume))
    await sh('mkdir "$0"; cd "$0"; for i in $(seq 1000); do mkdir $i; seq 1000 | split -l 1 -a 3 - $i/; done', volume);
  await sh('rm -rf "$0/new"; install -d -o 999 "$0/new"', volume);
  await using stack = new AsyncDisposableStack();
  const { id } = stack.use(await startContainer(image, volume));
  const script = 'i=0; while :; do i=$((i + 1)); echo $i >/data/new/$i; echo $i; sleep 0.1; done';
  const acknowledged = await acknowledgements(id, script);
  return Object.assign(stack.move(), {
    containerId: id,
    acknowledged,
    async check(copy: string, last: number) {
      await sh('cd "$0"; [ "$(seq "$1" | xargs cat)" = "$(seq "$1")" ]', join(copy, 'new'), String(last));
      await sh('[ "$(find "$0" -name new -prune -o -type f -print | wc -l)" = 1000000 ]', copy);
    },
  });
}
