import { mkdirSync, statfsSync, statSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { formatBytes } from '@berth/api';
import { shell, VolumeMachine } from '../../support/node-agent/volume-machine.ts';
import { RunningCommand, run } from '../../system/support/command.ts';
import { postgresDirectory } from '../../system/support/postgres-image.ts';
import { until } from '../../system/support/waiting.ts';

// Measures the loop file of the volumes. Needs root, PostgreSQL, xfsprogs, rsync, and 30 GiB on ext4 in TMPDIR.
//
//   throughput   pgbench on ext4 and in the loop file, in alternating rounds
//   snapshot     the space and throughput that a kept snapshot costs, for several values of cowextsize
//   growth       the least free space that a writer at full speed sees
//   conversion   the last pass of a conversion, beside a full copy, with a large busy file and many small ones

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string', default: '7' }, seconds: { type: 'string', default: '10' } },
});
const interruption = new AbortController();
for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => interruption.abort(new Error(`stopped by ${name}`)));

const print = (line: string) => process.stdout.write(`${line}\n`);
const median = (numbers: readonly number[]): number => numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? 0;
const freeBytes = (path: string): number => statfsSync(path).bavail * statfsSync(path).bsize;
const sh = (script: string, ...args: readonly string[]) => run('sh', ['-ec', script, ...args], { timeoutMs: 900_000 });
/** PostgreSQL refuses to run as root. It inherits the working directory, whose parents it may not enter. */
const asUser = ['--reuid=65534', '--regid=65534', '--clear-groups'];

/** A server with default settings, and the 750 MB of `pgbench -s 50`. */
async function openDatabase(machine: VolumeMachine, data: string) {
  const program = (name: string): string => join(postgresDirectory(), name);
  mkdirSync(data);
  shell('chown 65534 "$0"; chmod a+x "$1" "$2"', data, machine.directory, machine.paths.volumes);
  const client = (name: string, ...args: readonly string[]) =>
    run('setpriv', [...asUser, program(name), ...args], {
      cwd: data,
      env: { PGHOST: data, PGDATABASE: 'postgres' },
      timeoutMs: 600_000,
    });
  await client('initdb', '-D', 'pg');
  const server = new RunningCommand('setpriv', [...asUser, program('postgres'), '-D', 'pg', '-k', data, '-h', ''], {
    cwd: data,
  });
  await until({
    what: 'PostgreSQL is ready',
    withinMs: 60_000,
    poll: () => client('pg_isready'),
    condition: () => true,
  });
  await client('pgbench', '-iq', '-s', '50');
  return {
    checkpoint: () => client('psql', '-c', 'checkpoint'),
    async transactionsPerSecond(clients: number, limit = ['-T', values.seconds]): Promise<number> {
      interruption.signal.throwIfAborted();
      const output = await client('pgbench', '-n', '-c', String(clients), '-j', '2', ...limit);
      await client('psql', '-c', 'checkpoint');
      return Number(/^tps = ([\d.]+)/m.exec(output)?.[1]);
    },
    async [Symbol.asyncDispose]() {
      await client('pg_ctl', '-D', 'pg', '-m', 'immediate', 'stop');
      await server[Symbol.asyncDispose]();
    },
  };
}

async function newNode(): Promise<VolumeMachine> {
  const machine = new VolumeMachine();
  const { outcome, text } = await machine.setUp();
  if (outcome === 'created') return machine;
  machine[Symbol.dispose]();
  throw new Error(`the benchmark needs a new loop file: ${text}`);
}

async function throughput(): Promise<void> {
  using machine = await newNode();
  await using plain = await openDatabase(machine, join(machine.root, 'plain'));
  await using looped = await openDatabase(machine, join(machine.paths.volumes, 'data'));
  for (const clients of [1, 8]) {
    const rates = new Map([plain, looped].map((each) => [each, [] as number[]]));
    for (let round = 0; round < Number(values.rounds); round += 1)
      for (const each of round % 2 === 0 ? [plain, looped] : [looped, plain])
        rates.get(each)?.push(await each.transactionsPerSecond(clients));
    const [ext4 = [], loop = []] = rates.values();
    const shares = loop.map((rate, round) => Math.round((100 * rate) / (ext4[round] ?? 0)));
    print(
      `${clients} clients: ext4 ${Math.round(median(ext4))}/s, loop file ${Math.round(median(loop))}/s, median share ${median(shares)} % (rounds: ${shares.join(' ')}), load ${loadavg()[0]?.toFixed(1)}`,
    );
  }
}

async function snapshot(): Promise<void> {
  for (const kibibytes of [4, 16, 128]) {
    using machine = await newNode();
    const { volumes } = machine.paths;
    shell(`xfs_io -c 'cowextsize ${kibibytes}k' "$0"`, volumes);
    await using database = await openDatabase(machine, join(volumes, 'data'));
    const clone = async (name: string): Promise<number> => {
      await sh('sync -f "$0"', volumes);
      const beginMs = performance.now();
      await sh('cp -a --reflink=always "$0/data/pg/base" "$0/$1"', volumes, name);
      return Math.round(performance.now() - beginMs);
    };
    await database.checkpoint();
    const firstMs = await clone('first');
    const before = freeBytes(volumes);
    const rate = await database.transactionsPerSecond(4, ['-t', '2500']);
    const taken = formatBytes(before - freeBytes(volumes));
    print(
      `cowextsize ${kibibytes} KiB: 10,000 transactions at ${Math.round(rate)}/s took ${taken}; clone before ${firstMs} ms, after ${await clone('second')} ms`,
    );
  }
}

async function growth(): Promise<void> {
  using machine = await newNode();
  using _agent = await machine.startAgent();
  const { loopFile, volumes } = machine.paths;
  const first = statSync(loopFile).size;
  let least = Number.POSITIVE_INFINITY;
  using _timer = setInterval(() => {
    least = Math.min(least, freeBytes(volumes));
  }, 20);
  const beginMs = performance.now();
  await sh('dd if=/dev/zero of="$0/import" bs=4M count=4096 status=none', volumes);
  const rate = formatBytes(2 ** 34 / ((performance.now() - beginMs) / 1_000));
  print(
    `16 GiB at ${rate}/s: the file grew from ${formatBytes(first)} to ${formatBytes(statSync(loopFile).size)}, and always had ${formatBytes(least)} free`,
  );
}

async function conversion(): Promise<void> {
  const cases = {
    'a file of 4 GiB with 2,000 changed blocks': {
      fill: 'head -c 4G /dev/urandom >db',
      change:
        'for i in $(seq 2000); do dd if=/dev/urandom of=db bs=8k count=1 seek=$((i * 257)) conv=notrunc status=none; done',
    },
    '200,000 small files, of which 100 change': {
      fill: 'for i in $(seq 200); do mkdir $i; seq 1000 | split -l 1 -a 3 - $i/; done',
      change: 'for i in $(seq 100); do echo $i >>$i/aaa; done',
    },
  };
  for (const [title, { change, fill }] of Object.entries(cases)) {
    using machine = new VolumeMachine();
    const data = join(machine.paths.volumes, 'data');
    await sh(`mkdir "$0"; cd "$0"; ${fill}; sync -f .; sleep 2`, data);
    let stoppedMs = 0;
    using agent = await machine.startAgent({
      hold() {
        shell(`cd "$0"; ${change}`, data);
        const beginMs = performance.now();
        return {
          [Symbol.dispose]() {
            stoppedMs = performance.now() - beginMs;
          },
        };
      },
    });
    const { downtimeSeconds } = (await agent.run({ step: 'plan', action: 'UseLoopFile' })) as {
      downtimeSeconds: number;
    };
    const beginMs = performance.now();
    await agent.run({ step: 'copy', action: 'UseLoopFile' });
    const copyMs = performance.now() - beginMs;
    await agent.run({ step: 'switch', action: 'UseLoopFile' });
    print(
      `${title}: copied and verified in ${(copyMs / 1_000).toFixed(1)} s, pods stopped for ${(stoppedMs / 1_000).toFixed(1)} s, announced ${downtimeSeconds} s`,
    );
  }
}

const parts: Readonly<Record<string, () => Promise<void>>> = { throughput, snapshot, growth, conversion };
for (const name of positionals.length > 0 ? positionals : Object.keys(parts)) {
  const part = parts[name];
  if (part === undefined) throw new Error(`expected one of ${Object.keys(parts).join(', ')}, got ${name}`);
  await part();
}
