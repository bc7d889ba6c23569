import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import { raisePriority } from '@berth/world';
import { afterAll, beforeAll, expect } from 'vitest';
import { busyLoops } from '../../system/support/busy-loops.ts';
import type { Cluster } from '../../system/support/cluster.ts';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { until } from '../../system/support/waiting.ts';
import { buildProgramsImage, removeProgramsImage } from '../rehearsals/shop-images.ts';
import { type LoadedDatabase, loadedDatabases } from './loaded-databases.ts';

export const withinMs = 600_000;

export function forEach<T>(work: (database: LoadedDatabase) => Promise<T>): Promise<readonly T[]> {
  return Promise.all(loadedDatabases.map(work));
}

interface Options {
  /** Of `berth dev up`. */
  readonly flags: readonly string[];
  fileOf(database: LoadedDatabase): object;
}

/** Runs the databases on `node-1` of a local cluster for all tests of a file, while they write and all CPUs are saturated. */
export class SaturatedDatabases {
  readonly cluster: Cluster;
  readonly resources: DisposableStack = new DisposableStack();
  readonly #directory = mkdtempSync(join(tmpdir(), 'berth-saturated-'));

  constructor({ fileOf, flags }: Options) {
    this.cluster = suiteWithCluster(async (each) => {
      await buildProgramsImage();
      await each.dev('up', '--servers', '1', '--port', '0', ...flags);
    });
    beforeAll(async () => {
      await this.cluster.kubectl.run('wait', '--for=condition=Ready', 'node', '--all', '--timeout=100s');
      for (const { name } of (await this.cluster.nodes()).slice(1)) await this.cluster.kubectl.run('cordon', name);
      await forEach((database) => this.#start(database, fileOf(database)));
      this.resources.use(busyLoops(2 * availableParallelism()));
      // After the loops, which would inherit it. The samples of the freezers must be on time.
      raisePriority();
    });
    afterAll(async () => {
      this.resources.dispose();
      rmSync(this.#directory, { recursive: true, force: true });
      await removeProgramsImage();
    });
  }

  /** Writes the stack's Compose file, and returns its path. */
  write({ stack }: LoadedDatabase, content: object): string {
    const file = join(this.#directory, stack, 'compose.yaml');
    writeFileSync(file, JSON.stringify(content));
    return file;
  }

  sql({ query, stack }: LoadedDatabase, statement: string): Promise<string> {
    return this.cluster.berth('stack', 'exec', '-T', stack, 'db', ...query, statement);
  }

  async podOf({ stack }: LoadedDatabase, service = 'db'): Promise<Pod> {
    const kubectl = this.cluster.kubectl.in(stack);
    const { items } = await kubectl.json<{ items: Pod[] }>('get', 'pods', '-l', `berth.dev/service=${service}`);
    const live = items.filter(({ metadata, status }) => !metadata.deletionTimestamp && status?.phase !== 'Failed');
    return live[0] ?? expect.unreachable(`${stack} has no pod of ${service}`);
  }

  acknowledged(database: LoadedDatabase): readonly string[] {
    return this.#linesOf(database, 'rows');
  }

  /** Resolves with the acknowledged rows, once there is a new one. */
  untilWriting(database: LoadedDatabase): Promise<readonly string[]> {
    const before = this.acknowledged(database).length;
    const [what, poll] = [`the client of ${database.stack} writes`, () => this.acknowledged(database)];
    return until({ what, withinMs, poll, condition: (rows) => rows.length > before });
  }

  async expectStored(database: LoadedDatabase, rows: readonly string[]): Promise<void> {
    const stored = new Set((await this.sql(database, 'select id from marks')).split('\n'));
    expect(rows.filter((id) => id !== '' && !stored.has(id))).toEqual([]);
  }

  /** The server has not crashed, its client still writes, and it has every acknowledged row. */
  async expectIntact(database: LoadedDatabase): Promise<void> {
    const acknowledged = await this.untilWriting(database);
    const log = await this.cluster.berth('stack', 'logs', database.stack, 'db');
    expect(log.split('\n').filter((line) => database.crash.test(line))).toEqual([]);
    await this.expectStored(database, acknowledged);
  }

  /** It has not been restarted either, and has kept its client's connection. */
  async expectUndisturbed(database: LoadedDatabase): Promise<void> {
    expect((await this.podOf(database)).status?.containerStatuses?.[0]?.restartCount).toBe(0);
    await this.expectIntact(database);
    expect(this.#linesOf(database, 'lost')).toEqual([]);
  }

  async #start(database: LoadedDatabase, content: object): Promise<void> {
    mkdirSync(this.#clientFile(database, ''), { recursive: true });
    await this.cluster.berth('stack', 'deploy', database.stack, '-c', this.write(database, content), '--no-wait');
    const poll = () => this.sql(database, database.setup);
    await until({ what: `${database.stack} has its table`, withinMs, poll, condition: () => true });
    writeFileSync(this.#clientFile(database, 'go'), '');
  }

  #clientFile({ stack }: LoadedDatabase, name: string): string {
    return join(this.#directory, stack, 'client', name);
  }

  #linesOf(database: LoadedDatabase, name: string): readonly string[] {
    const path = this.#clientFile(database, name);
    return existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : [];
  }
}
