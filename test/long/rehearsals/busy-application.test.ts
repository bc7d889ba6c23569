// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, rsync, postgres, pg_amcheck, mariadbd, sqlite3

// Rehearses releases of an application that keeps overwriting its own rows and files.

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { attempt, root } from '../../system/support/command.ts';
import { buildProgramsImage, programsImage as image, removeProgramsImage } from './shop-images.ts';
import { databaseService, script } from './shop-releases.ts';

const directory = await mkdtemp(join(tmpdir(), 'berth-busy-'));
const cluster = suiteWithCluster(async (each) => {
  await buildProgramsImage();
  await each.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '1', '--port', '0');
});
afterAll(() => Promise.all([rm(directory, { recursive: true, force: true }), removeProgramsImage()]));

const sql = (statements: string): string => `psql -qv ON_ERROR_STOP=1 -c "${statements}"`;

const work = `while :; do
  ${sql(`update counters set hits = hits + 1; update feeds set checked = now(), token = md5(random()::text) where id = (select id from feeds order by random() limit 1);
    delete from jobs where id = (select min(id) from jobs)`)}
  { date; seq 100; } >/files/new; mv /files/new /files/store
  sleep 0.3
done`;

interface Release {
  readonly migration?: string;
  /** The worker does this before its work. */
  readonly entryPoint?: string;
  /** The migration depends on the worker, instead of the reverse. */
  readonly needsWorker?: boolean;
}

async function stack(command: string, { entryPoint = '', migration = ':', needsWorker = false }: Release) {
  const common = { image, environment: { PGHOST: 'db', PGUSER: 'postgres' }, volumes: ['files:/files'] };
  const services = {
    db: databaseService(),
    migrate: {
      ...common,
      command: script(migration),
      depends_on: {
        db: { condition: 'service_healthy' },
        ...(needsWorker && { worker: { condition: 'service_started' } }),
      },
    },
    worker: {
      ...{ ...common, command: script(`${entryPoint}\n${work}`), restart: 'always' },
      depends_on: needsWorker
        ? { db: { condition: 'service_healthy' } }
        : { migrate: { condition: 'service_completed_successfully' } },
    },
  };
  const file = join(directory, 'compose.yaml');
  await writeFile(file, JSON.stringify({ services, volumes: { data: {}, files: {} } }));
  const { code, stderr, stdout } = await attempt(join(root, 'berth'), ['stack', command, 'busy', '-c', file], {
    env: cluster.environment,
    timeoutMs: 400_000,
  });
  process.stdout.write(stdout + stderr);
  return { code, output: stdout + stderr };
}

test('the application runs', async () => {
  const migration =
    sql(`create table counters (id serial primary key, hits int); insert into counters (hits) values (100000);
    create table feeds (id int primary key, checked timestamptz, token text default 'none'); insert into feeds select n, now() from generate_series(1, 5000) n;
    create table jobs (id int primary key); insert into jobs select generate_series(1, 20000)`);
  expect(await stack('deploy', { migration })).toMatchObject({ code: 0 });
});

test.each<readonly [string, Release, number, RegExp]>([
  ['a new column', { migration: sql('alter table feeds add title text') }, 0, /deletes the same data in jobs/],
  [
    'a migration that multiplies a counter, empties the queue and replaces a file',
    { migration: `${sql('update counters set hits = hits * 100; delete from jobs')}; seq 2 101 >/files/store` },
    1,
    /^(?=.*✗ data +counters.hits)(?=.*✗ data +jobs of)(?=.*✗ data +files: 1 file replaced)(?!.*✗ data +feeds)/s,
  ],
  [
    'an entry point that resets a counter',
    { entryPoint: sql('update counters set hits = 0') },
    1,
    /✗ data +counters.hits/,
  ],
  [
    'an entry point that multiplies a counter',
    { entryPoint: sql('update counters set hits = hits * 100') },
    1,
    /✗ data +counters.hits/,
  ],
  [
    'a migration that needs the worker',
    { migration: sql('update counters set hits = hits + 1'), needsWorker: true },
    6,
    /cannot be distinguished/,
  ],
  ['a reset sequence', { migration: sql('alter sequence counters_id_seq restart') }, 1, /sequence is set back/],
])('%s', async (_, release, code, says) => {
  expect(await stack('rehearse', release)).toEqual({ code, output: expect.stringMatching(says) });
});
