// The parts that run on a local cluster with a loop file.
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { StackPart } from '@berth/api/archive';
import { temporaryDirectory } from '@berth/testing';
import { buildProgramsImage, removeProgramsImage } from '../../long/rehearsals/shop-images.ts';
import { databaseService } from '../../long/rehearsals/shop-releases.ts';
import { Cluster } from '../../system/support/cluster.ts';
import { root, run } from '../../system/support/command.ts';
import { until } from '../../system/support/waiting.ts';
import { client, type DaySize, env, fill, liveDay, report, sql } from './shop-day.ts';

async function openCluster(parts: AsyncDisposableStack) {
  const directory = parts.use(await temporaryDirectory('archive-bench')).path;
  const cluster = new Cluster();
  parts.defer(removeProgramsImage);
  parts.defer(async () => void (await cluster.dev('down')));
  await buildProgramsImage();
  await cluster.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '1', '--port', '0', '--loop-file');
  const stack = (...args: readonly string[]) =>
    run(join(root, 'berth'), ['stack', ...args], { env: cluster.environment, timeoutMs: 3_600_000 });
  /** Resolves with the address of the database. Data without backups is not archived. */
  const deploy = async (name: string, isArchived: boolean): Promise<string> => {
    const data = { 'x-berth-size': '100g', ...(!isArchived && { 'x-berth-backup': false }) };
    writeFileSync(
      join(directory, 'compose.yaml'),
      JSON.stringify({ services: { db: databaseService() }, volumes: { data } }),
    );
    await stack('deploy', name, '-c', join(directory, 'compose.yaml'), '--yes');
    return await cluster.kubectl.run('get', 'pods', '-n', name, '-o', 'jsonpath={.items[0].status.podIP}');
  };
  const untilArchived = async (name: string): Promise<StackPart['archive']> => {
    const nowMs = Date.now();
    return await until({
      ...{ what: 'the log is archived', withinMs: 600_000 },
      poll: async () =>
        (JSON.parse(await stack('ps', name, '-o', 'json')).earlierData[0] as StackPart | undefined)?.archive,
      condition: (archive) => archive?.isLive === true && (archive.ranges.at(-1)?.untilMs ?? 0) > nowMs,
    });
  };
  return { deploy, directory, stack, untilArchived };
}

export async function measureThroughput(rounds: number, seconds: string): Promise<void> {
  await using parts = new AsyncDisposableStack();
  const { deploy, directory, stack, untilArchived } = await openCluster(parts);
  const [archived, plain] = [await deploy('archived', true), await deploy('plain', false)];
  await stack('exec', 'plain', 'db', 'sh', '-c', 'echo host replication all all trust >>$PGDATA/pg_hba.conf');
  await sql(plain, 'select pg_reload_conf()');
  for (const host of [archived, plain]) await client('pgbench', host, ['-iq', '-s', '20', 'postgres']);
  await untilArchived('archived');
  const rate = async (host: string, isReceived = false): Promise<number> => {
    await sql(host, 'vacuum; checkpoint');
    await using files = await temporaryDirectory('received');
    using _receiver = isReceived
      ? spawn('pg_receivewal', ['-h', host, '-D', files.path], { env, cwd: directory })
      : undefined;
    const output = await client('pgbench', host, ['-n', '-M', 'prepared', '-c', '8', '-T', seconds, 'postgres']);
    return Number(/tps = ([\d.]+)/.exec(output)?.[1]);
  };
  const rates = { 'without the archive': [], 'with the archive': [], 'with pg_receivewal': [] } as Record<
    string,
    number[]
  >;
  for (let round = 0; round < rounds; round++) {
    rates['without the archive']?.push(await rate(plain));
    rates['with the archive']?.push(await rate(archived));
    rates['with pg_receivewal']?.push(await rate(plain, true));
  }
  const sum = (list: readonly number[] = []) => list.reduce((total, each) => total + each, 0);
  for (const [title, own] of Object.entries(rates)) {
    const share = Math.round((100 * sum(own)) / sum(rates['without the archive']));
    process.stdout.write(`${title}: ${share} % (${own.map(Math.round).join(', ')} transactions a second)\n`);
  }
  process.stdout.write(`The log has ${(await untilArchived('archived'))?.ranges.length} range.\n`);
}

export async function measureOpening(size: DaySize): Promise<void> {
  await using parts = new AsyncDisposableStack();
  const { deploy, stack, untilArchived } = await openCluster(parts);
  await fill(await deploy('shop', false), size);
  const host = await deploy('shop', true);
  await untilArchived('shop');
  const moments = await liveDay(host, size);
  process.stdout.write(`The log has ${(await untilArchived('shop'))?.ranges.length} range.\n`);
  for (const moment of moments) {
    let copy = '';
    await report(moment, async () => {
      const output = await stack('open', 'shop', '--at', moment.time);
      process.stdout.write(`${output.split('\n').slice(0, -5).join('\n')}\n`);
      copy = /--copy (\S+)/.exec(output)?.[1] ?? '';
      return await stack('exec', '--copy', copy, 'shop', 'db', 'psql', '-Atc', 'select count(*) from events');
    });
    await stack('rm', 'shop', '--copy', copy);
  }
}
