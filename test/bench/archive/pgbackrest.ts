// pgBackRest with a local repository, zstd and two processes, and one full backup before the day.
import { chownSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryDirectory, until } from '@berth/testing';
import { runProcess } from '@berth/world';
import { type DaySize, env, fill, liveDay, report, sql } from './shop-day.ts';

export async function measurePgBackRest(size: DaySize): Promise<void> {
  await using parts = new AsyncDisposableStack();
  const root = parts.use(await temporaryDirectory('pgbackrest')).path;
  chownSync(root, 65_534, 65_534);
  const [data, config] = [join(root, 'data'), join(root, 'pgbackrest.conf')];
  const program = (...command: readonly string[]) =>
    runProcess('setpriv', ['--reuid', '65534', '--regid', '65534', '--clear-groups', ...command], {
      env,
      timeoutMs: 3_600_000,
    });
  const backRest = ['pgbackrest', `--config=${config}`, '--stanza=shop'];
  const settings = [
    `repo1-path=${root}/repository`,
    `lock-path=${root}`,
    'log-level-file=off',
    'compress-type=zst',
    'process-max=2',
    'start-fast=y',
  ];
  writeFileSync(
    config,
    ['[global]', ...settings, '[shop]', `pg1-path=${data}`, `pg1-socket-path=${root}`, 'pg1-user=postgres'].join('\n'),
  );
  const start = (options: string) =>
    program(
      'pg_ctl',
      'start',
      '-D',
      data,
      '-l',
      join(root, 'log'),
      '-t',
      '3600',
      '-o',
      `-k ${root} -c listen_addresses= ${options}`,
    );
  const stop = () => program('pg_ctl', 'stop', '-D', data, '-t', '3600');
  parts.defer(() =>
    stop().then(
      () => undefined,
      () => undefined,
    ),
  );
  await program('initdb', '-Atrust', '-Upostgres', data);
  await start('-c wal_level=minimal -c max_wal_senders=0');
  await fill(root, size);
  await stop();
  await start(`-c archive_mode=on -c archive_command='${backRest.join(' ')} archive-push %p'`);
  await program(...backRest, 'stanza-create');
  await program(...backRest, 'backup');
  const moments = await liveDay(root, size);
  await stop();
  for (const moment of moments) {
    await rm(data, { recursive: true });
    await report(moment, async () => {
      const time = moment.time.replace('T', ' ').replace('Z', '+00');
      await program(
        ...backRest,
        '--type=time',
        `--target=${time}`,
        '--target-action=promote',
        '--archive-mode=off',
        'restore',
      );
      await start('');
      await until(async () => (await sql(root, 'select pg_is_in_recovery()')) === 'f', 200);
      return await sql(root, 'select count(*) from events');
    });
    await stop();
  }
}
