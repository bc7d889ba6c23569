// Measures the agent's work on data of which little has changed, on XFS in a loop file and without a cluster.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { Repository } from '@berth/restic';
import { temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import { timestampMarginMs } from '../../../packages/node-agent/src/volume/capture/capture-scripts.ts';
import { VolumeClones } from '../../../packages/node-agent/src/volume/capture/volume-clones.ts';
import { mountLoopDisk } from '../../support/node-agent/loop-disk.ts';
import { TwoNodes } from '../../support/node-agent/two-nodes.ts';
import { sh } from '../grown-volumes/services.ts';

export interface Sizes {
  readonly gigabytes: number;
  readonly files: number;
  readonly rounds: number;
}

interface Run extends Sizes {
  readonly nodes: TwoNodes;
  readonly signal: AbortSignal;
}

const parts: Readonly<Record<string, (run: Run) => Promise<void>>> = { snapshot, backup, move };
const print = (line: string) => process.stdout.write(`${line}, load ${loadavg()[0]?.toFixed(1)}\n`);
const settle = ({ signal }: Run) => realWorld.timers.sleep(timestampMarginMs, signal);

export async function measureChanges(part: string, sizes: Sizes, signal: AbortSignal): Promise<void> {
  const measure = parts[part];
  if (measure === undefined) throw new Error(`there is no part ${part}`);
  await using directory = await temporaryDirectory('capture-bench');
  await using stack = new AsyncDisposableStack();
  for (const name of ['source', 'target'])
    stack.use(await mountLoopDisk(join(directory.path, name), 'xfs', Math.ceil(sizes.gigabytes * 2_048) + 8_192));
  const nodes = stack.use(new TwoNodes(directory.path));
  await measure({ ...sizes, nodes, signal });
}

async function seconds(work: () => Promise<unknown>): Promise<string> {
  const beginMs = performance.now();
  await work();
  return `${((performance.now() - beginMs) / 1_000).toFixed(1)} s`;
}

/** Files of 3,000 bytes, in directories of 1,000. */
function fillUploads(path: string, files: number): Promise<unknown> {
  const fill = 'mkdir $i; head -c 3000000 /dev/urandom | split -b 3000 -a 3 - $i/';
  return sh(`mkdir -p "$0"; cd "$0"; for i in $(seq ${Math.ceil(files / 1_000)}); do ${fill}; done; sync -f .`, path);
}

const changeUploads = (path: string) =>
  sh('find "$0" -type f | shuf -n 100 | while read -r file; do echo changed >>"$file"; done', path);

async function snapshot(run: Run): Promise<void> {
  const { files, nodes, rounds, signal } = run;
  const { captures, commands, data, source } = nodes;
  const removeTree = (path: string) => sh('rm -rf "$0"', path);
  const quota = { includeFiles: async () => undefined };
  const clones = new VolumeClones({ ...source, captures, commands, quota, removeTree });
  const owner = { namespace: 'bench', isCopy: true };
  const clone = (from: string, directory: string) =>
    clones.run({ kind: 'clone', directory, owner, source: { directory: from, pauseSeconds: 60 } }, signal);
  await fillUploads(data, files);
  await settle(run);
  print(`the first snapshot of ${files} files: ${await seconds(() => clone('data', '.snapshot-0'))}`);
  for (let round = 1; round <= rounds; round += 1) {
    const prepared = await seconds(() => captures.prepared.settled());
    await changeUploads(data);
    const next = await seconds(() => clone('data', `.snapshot-${round}`));
    const second = await seconds(async () => {
      await clones.run({ kind: 'clone', directory: `copy-${round}`, takes: `.snapshot-${round}` }, signal);
      await clone(`copy-${round}`, `before-${round}`);
    });
    print(`after 100 changes: snapshot ${next}, the clone of its copy ${second} (prepared in ${prepared})`);
  }
}

async function backup(run: Run): Promise<void> {
  const { gigabytes, nodes, rounds, signal } = run;
  const { captures, data, root } = nodes;
  const host = { world: realWorld, temporaryDirectory: join(root, 'temporary'), cacheDirectory: join(root, 'cache') };
  const repository = new Repository(host, { url: join(root, 'berth'), password: 'p', credentials: {} }, signal);
  const restic = (command: string) =>
    sh(`RESTIC_PASSWORD=p restic -q -r "$0/plain" --cache-dir "$0/cache" ${command}`, root, data);
  const berth = async (): Promise<void> => {
    await using capture = await captures.take({ directories: ['data'], hooks: true, pauseSeconds: 60, signal });
    await repository.backup(capture.pathOf('data'), { tags: [], isUntrusted: true });
  };
  const compare = async (step: string): Promise<void> => {
    await sh('sync -f "$0"', data);
    await settle(run);
    const own = await seconds(berth);
    await captures.prepared.settled();
    print(`${step}: Berth ${own}, restic ${await seconds(() => restic('backup "$1"'))}`);
  };
  /** Overwrites hundredths of some of the 100 files. */
  const write = (files: string, hundredths: number) => {
    const block = Math.round((gigabytes * 1e9) / 10_000);
    const dd = `dd if=/dev/urandom of=$i bs=${block} count=${hundredths} iflag=fullblock conv=notrunc status=none`;
    return sh(`cd "$0"; for i in ${files}; do ${dd}; done`, data);
  };
  await Promise.all([repository.create(), restic('init'), write('$(seq 100)', 100)]);
  await compare(`the first backup of ${gigabytes} GB in 100 files`);
  for (let round = 1; round <= rounds; round += 1) {
    await write(String(round), 100);
    await compare('after a change of one file');
  }
  await write('$(seq 100)', 1);
  await compare('after a change of 1 % of each file');
}

/** A server that listens only on a socket. Disposing of it shuts it down. */
async function startMariaDb(data: string, socket: string, signal: AbortSignal) {
  const options = [`--datadir=${data}`, `--socket=${socket}`, '--user=root', '--skip-networking'];
  const server = spawn('mariadbd', ['--no-defaults', ...options], { stdio: 'ignore' });
  const exited = once(server, 'exit');
  const query = (sql: string) => sh('mariadb --no-defaults -S "$0" -N -e "$1"', socket, sql);
  const stop = async (): Promise<void> => {
    server.kill();
    await exited;
  };
  while (!(await query('select 1').then(Boolean, () => false))) {
    if (signal.aborted || server.exitCode !== null) throw await stop().then(() => new Error('MariaDB has not started'));
    await realWorld.timers.sleep(20, new AbortController().signal);
  }
  return { query, [Symbol.asyncDispose]: stop };
}

/** The time leaves out the controllers, the containers and the network. */
async function move({ files, gigabytes, nodes, signal }: Run): Promise<void> {
  const [socket, uploads] = [join(nodes.root, 'socket'), nodes.source.directories.persistentVolume('uploads')];
  const rows = Math.round((gigabytes * 1e9) / 8_192);
  const both = (mode: 'first' | 'final') =>
    Promise.all(
      [{}, { volume: 'uploads', directory: 'uploads' }].map((volume) => nodes.run({ ...volume, mode }, { signal })),
    );
  await fillUploads(uploads, files);
  await sh('mariadb-install-db --no-defaults --user=root --datadir="$0" >/dev/null', nodes.data);
  await using source = await startMariaDb(nodes.data, socket, signal);
  await source.query(`create database shop; use shop; create table t (id int primary key, n int, body varbinary(7000));
    set unique_checks = 0, foreign_key_checks = 0;
    insert into t select seq, 0, repeat(unhex(sha2(seq, 512)), 109) from seq_1_to_${rows}`);
  let [isBusy, updates] = [true, 0];
  const writing = (async (): Promise<void> => {
    while (isBusy) {
      const ids = Array.from({ length: 20 }, (_, at) => (((updates + at) * 7_919) % rows) + 1);
      await source.query(ids.map((id) => `update shop.t set n = n + 1 where id = ${id};`).join(''));
      updates += ids.length;
      await realWorld.timers.sleep(200, signal);
    }
  })();
  const first = await seconds(() => both('first')).finally(() => {
    isBusy = false;
  });
  await writing;
  await changeUploads(uploads);
  await using stack = new AsyncDisposableStack();
  const stop = await seconds(() => source[Symbol.asyncDispose]());
  const final = await seconds(() => both('final'));
  const beginMs = performance.now();
  const target = stack.use(await startMariaDb(nodes.copy, socket, signal));
  const start = `${((performance.now() - beginMs) / 1_000).toFixed(1)} s`;
  const found = Number(await target.query('select sum(n) from shop.t'));
  if (found !== updates) throw new Error(`the moved database has ${found} of ${updates} updates`);
  for (const reason of nodes.fullComparisons) print(`all files were compared: ${reason}`);
  print(`a move of ${gigabytes} GB and ${files} files beside ${updates} updates: first copy ${first}`);
  print(`its downtime: stop ${stop}, final copy ${final}, start ${start}`);
}
