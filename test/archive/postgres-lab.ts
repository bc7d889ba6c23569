// A real PostgreSQL on a volume of a node, without a container. BERTH_TEST_POSTGRES names the programs of another version.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, globSync, mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory, until } from '@berth/testing';
import { realWorld, runProcess } from '@berth/world';
import { takeBase } from '../../packages/node-agent/src/archive/base-copy.ts';
import { LogRecording } from '../../packages/node-agent/src/archive/log-recording.ts';
import { PartStore, placeOfPart } from '../../packages/node-agent/src/archive/part-store.ts';
import { takePast } from '../../packages/node-agent/src/archive/past-captures.ts';
import { startClient } from '../../packages/node-agent/src/copy-data/readers/client-run.ts';
import { HostCommands } from '../../packages/node-agent/src/host/host-commands.ts';
import { removeTree } from '../../packages/node-agent/src/volume/files/remove-tree.ts';
import { PodDirectories } from '../../packages/node-agent/src/volume/pod-directories.ts';
import { hostSpace } from '../../packages/node-agent/src/volume/space/host-space.ts';

const programs = process.env['BERTH_TEST_POSTGRES'] ?? globSync('/usr/lib/postgresql/*/bin')[0];
const env = { PATH: `${programs}:${process.env['PATH']}`, LANG: 'C.UTF-8', TZ: 'UTC' };
const nobody = ['--reuid', '65534', '--regid', '65534', '--clear-groups'];
export const signal = new AbortController().signal;

interface Server extends AsyncDisposable {
  readonly sockets: string;
  sql(statements: string): Promise<string>;
  /** `SIGINT` is a clean shutdown, and `SIGQUIT` a crash. */
  stop(how?: NodeJS.Signals): Promise<void>;
}

export async function openLab() {
  const stack = new AsyncDisposableStack();
  const root = stack.use(await temporaryDirectory('archive')).path;
  chmodSync(root, 0o755);
  const directories = new PodDirectories({ root: '', dataDir: root, runtimeDir: join(root, 'run') });
  const commands = new HostCommands(undefined);
  const space = hostSpace({ commands, directories, world: realWorld, log: { warn: () => undefined } });
  const captures = { take: () => Promise.reject(new Error('the data directory is the whole volume')) };
  const ports = { captures, commands, directories, removeTree, space, world: realWorld };
  const data = directories.persistentVolume('data');
  const record = { version: 1, name: 'db', histories: [], snapshots: [] } as const;
  let store = new PartStore(ports, placeOfPart('uid', 'db'), record);
  let count = 0;
  const ownDirectory = (path: string): string => {
    mkdirSync(path, { recursive: true });
    chownSync(path, 65_534, 65_534);
    return path;
  };
  const program = (name: string, args: readonly string[], input = '') =>
    runProcess('setpriv', [...nobody, name, ...args], { env, input, timeoutMs: 120_000 });

  async function start(directory = data, ...settings: readonly string[]): Promise<Server> {
    const sockets = ownDirectory(join(root, `sockets-${++count}`));
    const options = ['listen_addresses=', 'fsync=off', 'max_prepared_transactions=2', ...settings].flatMap((each) => [
      '-c',
      each,
    ]);
    const command = ['--pdeathsig', 'KILL', ...nobody, 'postgres', '-D', directory, '-k', sockets, ...options];
    const child = spawn('setpriv', command, { env, cwd: '/', stdio: ['ignore', 'ignore', 'pipe'] });
    let errors = '';
    child.stderr.on('data', (bytes) => (errors += bytes));
    const exited = once(child, 'exit');
    const sql = async (statements: string) =>
      (await program('psql', ['-XAtq', '-vON_ERROR_STOP=1', '-Upostgres', `-h${sockets}`], statements)).trim();
    const stop = async (how: NodeJS.Signals = 'SIGQUIT') => void (child.kill(how) && (await exited));
    stack.defer(stop);
    await until(() => child.exitCode !== null || sql('select').then(Object, () => false), 50);
    if (child.exitCode !== null) throw new Error(errors);
    return { sockets, sql, stop, [Symbol.asyncDispose]: stop };
  }

  const container = {
    ...{ directory: data, command: [] },
    start: async (script: string, variables: object) => startClient(['sh', '-c', script], { ...env, ...variables }),
  };
  await program('initdb', ['-Atrust', '-NEUTF8', '--locale=C', '-Upostgres', '--wal-segsize=1', ownDirectory(data)]);
  return {
    ...{ data, ports, program, root, start },
    get store() {
      return store;
    },
    /** As a new agent does. */
    async reload(): Promise<void> {
      store = (await PartStore.load(ports, store.place)) as PartStore;
    },
    record: () => LogRecording.open(store, { container, root: '', source: data, path: '' }, ports, signal),
    takeBase: (recording: LogRecording) =>
      takeBase(ports, store, recording, { isCloned: false, makeRoom: async () => 0, signal }),
    /** Waits until the archive has the present moment. */
    async catchUp(recording: LogRecording): Promise<void> {
      const nowMs = Date.now() + 1;
      await until(() => recording.read().then(() => recording.tip.untilMs >= nowMs), 100);
      await recording.seal('always');
    },
    /** A data directory with the commits from before the moment. */
    async build(timeMs: number): Promise<string> {
      const member = { kind: 'log', timeMs, part: 'db', member: 'data', store, isCloned: false } as const;
      await using capture = await takePast(ports, { directories: ['data'], pauseSeconds: 0, signal }, [member]);
      const path = directories.persistentVolume(`copy-${++count}`);
      renameSync(capture.pathOf('data'), path);
      return path;
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

export type Lab = Awaited<ReturnType<typeof openLab>>;

/** A whole millisecond that lies after all earlier commits, and before all later ones. */
export async function moment(): Promise<number> {
  const atMs = Date.now() + 1;
  await until(() => Date.now() > atMs, 1);
  return atMs;
}

export async function queryAt(lab: Lab, timeMs: number, statements: string): Promise<string> {
  await using server = await lab.start(await lab.build(timeMs));
  return await server.sql(statements);
}
