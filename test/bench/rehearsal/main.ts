// Times rehearsals of a small migration on a local cluster with a loop file, beside a large table and many uploads. It
// prints when each line of a report has appeared. Needs root, Docker, PostgreSQL, MariaDB, SQLite and busybox.
//
//   --gigabytes N   of PostgreSQL's rows      --files N   uploads of 4 KiB      --rounds N

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { temporaryDirectory } from '@berth/testing';
import { buildProgramsImage, programsImage as image, removeProgramsImage } from '../../long/rehearsals/shop-images.ts';
import { databaseService, script } from '../../long/rehearsals/shop-releases.ts';
import { Cluster } from '../../system/support/cluster.ts';
import { root } from '../../system/support/command.ts';

const { values } = parseArgs({
  options: {
    gigabytes: { type: 'string', default: '20' },
    files: { type: 'string', default: '100000' },
    rounds: { type: 'string', default: '3' },
  },
});
/** Between two releases, the node prepares its next captures. */
const restMs = 45_000;
const stopped = new AbortController();
for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => stopped.abort());

await using parts = new AsyncDisposableStack();
const file = join(parts.use(await temporaryDirectory('rehearsal-bench')).path, 'compose.yaml');
const cluster = new Cluster();
parts.defer(removeProgramsImage);
parts.defer(async () => void (await cluster.dev('down')));
await buildProgramsImage();
await cluster.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '1', '--port', '0', '--loop-file');

async function timed(...args: readonly string[]): Promise<void> {
  const beginMs = performance.now();
  const child = spawn('sh', ['-c', 'exec "$0" stack "$@" 2>&1', join(root, 'berth'), ...args], {
    ...{
      env: { ...process.env, ...cluster.environment },
      stdio: ['ignore', 'pipe', 'inherit'],
      signal: stopped.signal,
    },
  });
  const closed = once(child, 'close').catch(() => []);
  for await (const line of createInterface({ input: child.stdout }))
    process.stdout.write(`${((performance.now() - beginMs) / 1_000).toFixed(1).padStart(6)} s  ${line}\n`);
  if ((await closed)[0] !== 0) throw new Error(`berth stack ${args[0]} has failed`);
}

function release(command: string, migration: string): Promise<void> {
  const common = { image, volumes: ['uploads:/uploads'], environment: { PGHOST: 'db', PGUSER: 'postgres' } };
  const services = {
    db: databaseService('-c wal_level=minimal -c max_wal_senders=0'),
    migrate: {
      ...{ ...common, command: script(`psql -qc "${migration}"`) },
      depends_on: { db: { condition: 'service_healthy' } },
    },
    web: {
      ...{ ...common, restart: 'always', 'x-berth-host': { host: 'shop.test', port: 8080, https: false } },
      command: script(`echo "${migration}" >/tmp/index.html; httpd -f -h /tmp -p 8080 & wait $!`),
      depends_on: { migrate: { condition: 'service_completed_successfully' } },
    },
  };
  const volumes = { data: { 'x-berth-size': `${Number(values.gigabytes) * 2 + 1}g` }, uploads: {} };
  writeFileSync(file, JSON.stringify({ services, volumes }));
  return timed(command, 'shop', '-c', file);
}

await release('deploy', 'create table plans (id serial primary key); insert into plans default values');
// A write may have to wait until the loop file has grown. A vacuum of the new rows would keep the machine busy.
await timed(
  ...['exec', 'shop', 'web', 'sh', '-ec'],
  `for part in $(seq ${values.gigabytes}); do
    until psql -qc "create table large$part with (autovacuum_enabled = off) as select id, repeat('x', 1900) from generate_series(1, 490000) id"; do sleep 2; done
  done
  for first in $(seq 1 1000 ${values.files}); do
    mkdir /uploads/$first
    for number in $(seq 1000); do printf '%s %4000s' $first $number >/uploads/$first/$number; done
  done
  psql -qc checkpoint; sync`,
);
for (let round = 1; round <= Number(values.rounds); round++) {
  await setTimeout(restMs, undefined, { signal: stopped.signal });
  await release('rehearse', 'alter table plans add name text; insert into plans default values');
  const status = readFileSync(`/proc/${(await cluster.host('node-1')).pid}/status`, 'utf8');
  const peak = /VmHWM:\s*(.*)/.exec(status)?.[1];
  process.stdout.write(`Round ${round}: the agent's peak is ${peak}, and the load ${loadavg()[0]?.toFixed(1)}.\n\n`);
}
