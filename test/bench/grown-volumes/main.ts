import { readFileSync, statfsSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { formatBytes, type Pod } from '@berth/api';
import { type CopiedVolume, Repository } from '@berth/restic';
import { temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import { VolumeTasks } from '../../../packages/node-agent/src/backup/volume-tasks.ts';
import { DockerEngine } from '../../../packages/node-agent/src/engine/docker-engine.ts';
import { HostCommands } from '../../../packages/node-agent/src/host/host-commands.ts';
import type { CaptureRequest } from '../../../packages/node-agent/src/volume/capture/capture-run.ts';
import { VolumeClones } from '../../../packages/node-agent/src/volume/capture/volume-clones.ts';
import { RefreshCaptures } from '../../../packages/node-agent/src/volume/copy/refresh-captures.ts';
import { PodDirectories } from '../../../packages/node-agent/src/volume/pod-directories.ts';
import { machineFreezer, testCaptures, testSpace } from '../../support/node-agent/capture-fixture.ts';
import { exec, type Service, sh, startDatabase, startUploads } from './services.ts';

// Runs the agent's captures and backups on large, busy volumes, without a cluster. Needs root, Docker, an image of
// PostgreSQL, restic, rsync and inotifywait.
//
//   DIRECTORY [VOLUME...]   `DIRECTORY/volumes` must be a file system with reflinks and 36 GiB. Its data is kept for the
//                           next run. The volumes are postgres-2, postgres-20 and files, or another postgres-GIGABYTES.
//   --part pauses           the pause, space and memory of each kind of capture, and a check of its data
//   --part backups          a first and a next backup and a restore, beside plain restic, pg_dump and pg_restore
//   --part fragments        the pause after writes beside a kept snapshot. It fragments the volume for later runs.

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    image: { type: 'string', default: 'postgres:17' },
    part: { type: 'string', multiple: true, default: ['pauses', 'backups'] },
    'busy-seconds': { type: 'string', default: '20' },
    rate: { type: 'string', default: '100' },
    rounds: { type: 'string', default: '3' },
  },
});
const [given, ...names] = positionals;
if (given === undefined) throw new Error('expected a directory whose subdirectory "volumes" has reflinks');
const dataDir = resolve(given);
const interruption = new AbortController();
for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => interruption.abort(new Error(`stopped by ${name}`)));
const { signal } = interruption;

const engine = new DockerEngine({ socketPath: '/var/run/docker.sock', world: realWorld });
const directories = new PodDirectories({ root: '', dataDir, runtimeDir: dataDir });
const done = async (): Promise<void> => undefined;
const node = {
  ...{ directories, commands: new HostCommands(undefined), space: testSpace(dataDir) },
  disk: { mark: done, require: done },
  removeTree: (path: string) => sh('rm -rf "$0"', path),
};
const print = (line: string) => process.stdout.write(`${line}, load ${loadavg()[0]?.toFixed(1)}\n`);
const freeBytes = (): number => statfsSync(directories.persistent).bavail * statfsSync(directories.persistent).bsize;

await using opened = new AsyncDisposableStack();
const keepBusy = () => realWorld.timers.sleep(Number(values['busy-seconds']) * 1_000, signal);

/** Real captures that pause the service. `seen` describes the last one. */
function capturesOf(service: Service) {
  const seen = { acknowledged: 0, pausedMs: 0 };
  const pod = { pod: { metadata: { name: 'service' } } as Pod, containers: new Map([['main', service.containerId]]) };
  const freezer = machineFreezer();
  const stateOf = freezer.stateOf.bind(freezer);
  // Each pause begins with this question.
  freezer.stateOf = (id) => {
    seen.acknowledged = service.acknowledged();
    return stateOf(id);
  };
  const captures = opened.use(testCaptures(dataDir, () => [pod], { engine, freezer }, node));
  async function take(request: CaptureRequest) {
    const capture = await captures.take(request);
    seen.pausedMs = capture.pausedMs;
    if (capture.consistency.isConsistent) return capture;
    await capture[Symbol.asyncDispose]();
    throw new Error(capture.consistency.reason);
  }
  return { seen, take };
}

async function pauses(name: string, service: Service): Promise<void> {
  const { seen, take } = capturesOf(service);
  const request = { directories: [name], pauseSeconds: 60, signal };
  const clones = new VolumeClones({ ...node, captures: { take }, quota: { includeFiles: done } });
  const refreshes = new RefreshCaptures({ captures: { take }, timers: realWorld.timers, signal });
  const kinds: Record<string, (stack: AsyncDisposableStack) => Promise<string>> = {
    backup: async (stack) => stack.use(await take({ ...request, hooks: true })).pathOf(name),
    async snapshot(stack) {
      const directory = '.snapshot-bench';
      stack.defer(async () => void (await node.removeTree(directories.persistentVolume(directory))));
      await clones.run({ kind: 'clone', directory, source: { directory: name, pauseSeconds: 60 } }, signal);
      return directories.persistentVolume(directory);
    },
    async 'standby refresh'(stack) {
      const reader = refreshes.read({ ...request, refreshId: realWorld.random.uuid(), isLast: true }, name);
      return stack.use(await stack.use(reader).capture).pathOf(name);
    },
  };
  for (let round = 0; round < Number(values.rounds); round += 1)
    for (const [kind, capture] of Object.entries(kinds)) {
      await keepBusy();
      await using stack = new AsyncDisposableStack();
      const [before, beginMs] = [freeBytes(), performance.now()];
      const copy = await capture(stack);
      const cost = `${((performance.now() - beginMs) / 1_000).toFixed(1)} s in all, ${formatBytes(Math.max(0, before - freeBytes()))} of space`;
      await service.check(copy, seen.acknowledged);
      const memory = formatBytes(process.resourceUsage().maxRSS * 1024);
      print(
        `${name}, ${kind}: paused ${Math.round(seen.pausedMs)} ms, ${cost}, peak memory ${memory}, all ${seen.acknowledged} writes`,
      );
    }
}

/** Each write to a shared block splits an extent, and the time of a clone grows with their number. */
async function fragments(name: string, service: Service): Promise<void> {
  const { take } = capturesOf(service);
  const request = { directories: [name], pauseSeconds: 60, signal };
  await using _kept = await take(request);
  for (let round = 1; round <= Number(values.rounds); round += 1) {
    await exec(
      service.containerId,
      "PGOPTIONS='-c synchronous_commit=off' pgbench -n -c 4 -t 5000; psql -c checkpoint",
    );
    await using capture = await take(request);
    const extents = await sh('find "$0" -size +10M -exec xfs_bmap {} + | wc -l', capture.pathOf(name));
    print(
      `${name}, ${round * 20_000} transactions beside a snapshot: paused ${Math.round(capture.pausedMs)} ms for ${extents.trim()} extents`,
    );
  }
}

/** Of this process and its children that have ended. It leaves out the containers. */
function cpuSeconds(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ')[1]?.split(' ') ?? [];
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks) / 100, 0);
}

async function timed(work: () => Promise<unknown>): Promise<string> {
  signal.throwIfAborted();
  const [beginMs, beginCpu] = [performance.now(), cpuSeconds()];
  await work();
  return `${((performance.now() - beginMs) / 1_000).toFixed(1)} s (CPU ${(cpuSeconds() - beginCpu).toFixed(1)} s)`;
}

async function backups(name: string, service: Service, isBerthFirst: boolean): Promise<void> {
  await using targets = await temporaryDirectory('grown-volumes');
  const restic = { world: realWorld, temporaryDirectory: join(targets.path, 'temporary') };
  const repository = { url: join(targets.path, 'berth'), password: 'p', credentials: {} };
  const sync = (path: string) => sh('sync -f "$0"', path);
  const tasks = new VolumeTasks({
    ...{ ...node, restic, sync, captures: capturesOf(service) },
    ...{ applyQuota: done, mounts: async () => [], runningPods: () => [] },
  });
  const plain = (command: string, ...args: readonly string[]) =>
    sh(
      `export RESTIC_PASSWORD=p RESTIC_REPOSITORY="$0/plain" RESTIC_CACHE_DIR="$0/cache"; ${command}`,
      targets.path,
      ...args,
    );
  const compare = async (step: string, berth: () => Promise<unknown>, peer: () => Promise<unknown>): Promise<void> => {
    const first = await timed(isBerthFirst ? berth : peer);
    const second = await timed(isBerthFirst ? peer : berth);
    print(`${name}, ${step}: Berth ${isBerthFirst ? first : second}, restic ${isBerthFirst ? second : first}`);
  };
  await new Repository(restic, repository, signal).create();
  await plain('restic init');
  const context = { signal, progress: () => undefined };
  const volumes = [{ claim: name, directory: name }];
  let [snapshot, bytes] = ['', 0];
  const backUp = async (): Promise<void> => {
    const task = { kind: 'backup', repository, namespace: 'bench', tags: [], volumes } as const;
    [{ snapshot, bytes }] = (await tasks.run(task, context)) as [CopiedVolume];
  };
  // restic exits with 3 if a file has vanished.
  for (const step of ['first backup', 'next backup'])
    await compare(step, backUp, () => plain('restic backup -q "$1" || [ $? = 3 ]', directories.persistentVolume(name)));
  const restored = [directories.restoreStaging('restored'), directories.persistentVolume('plain')] as const;
  await using _restored = {
    [Symbol.asyncDispose]: async () => void (await Promise.all(restored.map(node.removeTree))),
  };
  const place = { id: 'bench', namespace: 'bench', claim: name, directory: 'restored' };
  await compare(
    'restore',
    () => tasks.run({ kind: 'stage', ...place, repository, snapshot, bytes, saved: name }, context),
    () => plain('restic restore -q latest --target "$1"; sync -f "$1"', restored[1]),
  );
}

async function dump(name: string, { containerId }: Service): Promise<void> {
  const seconds = async (script: string) => (await timed(() => exec(containerId, script))).split(' (')[0];
  const dumped = await seconds('pg_dump -Fc -f /tmp/dump');
  await exec(containerId, "psql -c 'drop database if exists restored' -c 'create database restored'");
  print(`${name}: pg_dump ${dumped}, pg_restore ${await seconds('pg_restore -j 2 -d restored /tmp/dump')}`);
  await exec(containerId, "psql -c 'drop database restored'");
}

for (const name of names.length > 0 ? names : ['postgres-2', 'postgres-20', 'files']) {
  const gigabytes = Number(/^postgres-([\d.]+)$/.exec(name)?.[1]);
  if (name !== 'files' && !(gigabytes > 0)) throw new Error(`expected files or postgres-GIGABYTES, got ${name}`);
  const volume = directories.persistentVolume(name);
  await using service = await (name === 'files'
    ? startUploads(values.image, volume)
    : startDatabase(values.image, volume, gigabytes, Number(values.rate)));
  if (values.part.includes('pauses')) await pauses(name, service);
  if (values.part.includes('fragments') && name !== 'files') await fragments(name, service);
  // By default, only the smallest volume is restored, because that needs space for two more copies.
  if (!values.part.includes('backups') || (names.length === 0 && name !== 'postgres-2')) continue;
  for (let round = 0; round < Number(values.rounds); round += 1) await backups(name, service, round % 2 === 0);
  if (name !== 'files') await dump(name, service);
}
