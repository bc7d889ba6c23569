// Real servers without containers, each with a twin that stands for the server on the baseline.
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, globSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { baselineClaimName, type DataReport, databaseKinds } from '@berth/api/databases';
import { freePort, temporaryDirectory, until } from '@berth/testing';
import { realWorld, runProcess } from '@berth/world';
import { CopyComparison } from '../../packages/node-agent/src/copy-data/copy-comparison.ts';
import type { CopyPlaces, FoundServer } from '../../packages/node-agent/src/copy-data/copy-places.ts';
import { startClient } from '../../packages/node-agent/src/copy-data/readers/client-run.ts';
import { judgeData } from '../../packages/stack/src/copies/data-verdicts.ts';

export type Engine = 'postgresql' | 'mysql' | 'sqlite' | 'redis';

export interface LabDatabase {
  readonly directory: string;
  readonly found?: FoundServer;
  /** Runs statements in the database `shop`, and gives a line with tabs for each row. */
  run(statements: string): Promise<string>;
}

const nobody = ['--reuid', '65534', '--regid', '65534', '--clear-groups'];
const PATH = [...globSync('/usr/lib/postgresql/*/bin'), process.env['PATH'], '/usr/sbin'].join(':');

export class DatabaseLab implements AsyncDisposable {
  readonly #stack: AsyncDisposableStack;
  readonly #root: string;
  readonly #pairs = new Map<Engine, readonly [LabDatabase, LabDatabase]>();
  #runs = 0;

  private constructor(stack: AsyncDisposableStack, root: string) {
    this.#stack = stack;
    this.#root = root;
  }

  static async open(engines: readonly Engine[]): Promise<DatabaseLab> {
    const stack = new AsyncDisposableStack();
    const lab = new DatabaseLab(stack, stack.use(await temporaryDirectory('comparison')).path);
    chmodSync(lab.#root, 0o755);
    const pairOf = (engine: Engine) =>
      Promise.all([lab.#start(engine, engine), lab.#start(engine, baselineClaimName(engine))]);
    await Promise.all(engines.map(async (engine) => lab.#pairs.set(engine, await pairOf(engine))));
    return lab;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }

  copy(engine: Engine): LabDatabase {
    return this.#pairs.get(engine)?.[0] as LabDatabase;
  }

  baseline(engine: Engine): LabDatabase {
    return this.#pairs.get(engine)?.[1] as LabDatabase;
  }

  /** Gives the copy and the baseline the same data. */
  async fill(engine: Engine, statements: string): Promise<void> {
    await this.copy(engine).run(statements);
    const [from, to] = [this.copy(engine).directory, this.baseline(engine).directory];
    if (engine !== 'sqlite') await this.baseline(engine).run(statements);
    else await promisify(execFile)('sh', ['-ec', 'rm -r "$1"; cp -a "$0" "$1"', from, to]);
  }

  /** Takes the steps of a rehearsal around `release`, and around `control` if there is one. */
  async compare(engines: readonly Engine[], release: () => Promise<unknown>, control?: () => Promise<unknown>) {
    let side = 0;
    const places: CopyPlaces = {
      serversIn: async () => engines.flatMap((engine) => this.#pairs.get(engine)?.[side]?.found ?? []),
      rootOf: (directory) => ({ path: join(this.#root, directory), whileStill: (work) => work() }),
      world: realWorld,
    };
    const volumes = engines.map((claim) => ({ claim, directory: claim, baseline: baselineClaimName(claim) }));
    const directory = join(this.#root, `work-${++this.#runs}`);
    mkdirSync(directory);
    const progress: string[] = [];
    const work = {
      directory,
      signal: new AbortController().signal,
      progress: (text: string) => void progress.push(text),
    };
    await using comparison = new CopyComparison(places, {
      step: 'mark',
      namespace: 'copy',
      patienceSeconds: 120,
      volumes,
    });
    await comparison.mark(work, work.signal);
    await release();
    await comparison.after(work);
    side = 1;
    const report = await comparison.before(work);
    await control?.();
    return { progress, report: control ? await comparison.control(work) : report };
  }

  async #start(engine: Engine, claim: string): Promise<LabDatabase> {
    const directory = join(this.#root, claim);
    mkdirSync(directory, { mode: 0o700 });
    const [socket, port] = [join(directory, 'socket'), String(await freePort())];
    const env = { PATH, HOME: directory, LANG: 'C.UTF-8' };
    const client = (program: string, args: readonly string[]) => (input: string) =>
      runProcess(program, args, { env, input, timeoutMs: 120_000 });
    if (engine === 'sqlite')
      return {
        directory,
        run: client('sqlite3', [
          '-bail',
          '-cmd',
          '.timeout 60000',
          '-tabs',
          '-nullvalue',
          'NULL',
          join(directory, 'shop'),
        ]),
      };
    const psql = ['-XAtq', '-vON_ERROR_STOP=1', '-F\t', '-Pnull=NULL', '-Upostgres', `-h${directory}`, `-p${port}`];
    const mariadb = ['--no-defaults', '-NB', '--default-character-set=utf8mb4', `--socket=${socket}`];
    const setups = {
      postgresql: {
        command: [...nobody, 'postgres', '-D', directory, '-k', directory, '-p', port, '-F', '-c', 'listen_addresses='],
        create: () => client('psql', psql)('create database shop'),
        run: client('psql', [...psql, 'shop']),
      },
      mysql: {
        command: [
          ...[
            'mariadbd',
            '--no-defaults',
            `--datadir=${directory}`,
            `--socket=${socket}`,
            '--user=root',
            '--skip-networking',
          ],
          ...[
            '--skip-grant-tables',
            '--innodb-log-file-size=8M',
            '--innodb-flush-log-at-trx-commit=0',
            '--debug-no-sync',
          ],
        ],
        create: () => client('mariadb', mariadb)('create database shop'),
        run: client('mariadb', [...mariadb, 'shop']),
      },
      redis: {
        command: ['redis-server', '--bind', '127.0.0.1', '--port', port, '--dir', directory, '--requirepass', 'a "b'],
        create: () => client('redis-cli', ['-p', port, 'ping'])(''),
        run: client('redis-cli', ['-p', port, '--no-auth-warning', '-a', 'a "b']),
      },
    };
    const { command, create, run } = setups[engine];
    if (engine === 'postgresql') {
      chownSync(directory, 65_534, 65_534);
      await client('setpriv', [...nobody, 'initdb', '-Atrust', '-NEUTF8', '--locale=C', '-Upostgres', directory])('');
    }
    const server: ChildProcess = spawn('setpriv', ['--pdeathsig', 'KILL', ...command], {
      env,
      cwd: '/',
      stdio: 'ignore',
    });
    const exited = once(server, 'exit');
    this.#stack.defer(
      async () => void (server.kill(engine === 'postgresql' ? 'SIGQUIT' : 'SIGKILL') && (await exited)),
    );
    await until(
      () =>
        create().then(
          () => true,
          () => false,
        ),
      100,
    );
    const found: FoundServer = {
      ...{ command, directory, service: engine, storage: { claim, path: '' } },
      kind: databaseKinds.find(({ name }) => name === engine) as FoundServer['kind'],
      start: async (script, variables) => startClient(['sh', '-c', script], { ...env, ...variables }),
    };
    return { directory, found, run };
  }
}

/** The verdict and the report on one of the compared volumes. */
export function verdictOn(engine: Engine, whole: DataReport) {
  const own = Object.entries(whole).map(([name, list]) => [
    name,
    list.filter((each: { claim?: string }) => each.claim === engine),
  ]);
  const report: DataReport = Object.fromEntries(own);
  const result = judgeData({ report, names: new Map([[engine, engine]]), accepted: { losses: [], locks: [] } });
  return { ...result, report, text: result.lines.map(({ text }) => text).join('\n') };
}
