// The comparison of one rehearsal on this node, from the mark before the release to the last excuse.
import {
  baselineClaimName,
  type DataReport,
  type DataTask,
  joinedReports,
  scriptsClaimName,
} from '@berth/api/databases';
import { type CopyPlaces, type FoundServer, limitsOf, pathsOf, placeOf, readerOf, shellOf } from './copy-places.ts';
import { DatabaseComparison } from './database-comparison.ts';
import { type LockSamples, LockWatch, serverLocks, sqliteLockSamples } from './lock-watch.ts';
import type { ClientLimits } from './readers/client-run.ts';
import { serverSource } from './readers/server-reader.ts';
import type { Database, DatabaseSource } from './rows/catalog.ts';
import { readCatalog } from './table-reading.ts';
import { VolumeComparison } from './volume-comparison.ts';
import { onFiles, type WorkPlace } from './work-place.ts';

interface MarkedServer {
  readonly server: FoundServer;
  readonly comparison: DatabaseComparison;
}

const sourceOf = (server: FoundServer, limits: ClientLimits): DatabaseSource =>
  serverSource(shellOf(server, limits), readerOf(server));

function hasSameFiles({ storage: one }: FoundServer, { storage: other }: FoundServer): boolean {
  return one?.claim === other?.claim && one?.path === other?.path;
}

/** A server that the release has renamed is found by its directory, and one that it has moved by its service. */
function successorOf(server: FoundServer, found: readonly FoundServer[]): FoundServer | undefined {
  const same = found.filter(({ kind }) => kind === server.kind);
  return same.find((each) => hasSameFiles(server, each)) ?? same.find(({ service }) => service === server.service);
}

export class CopyComparison implements AsyncDisposable {
  readonly #places: CopyPlaces;
  readonly #task: DataTask;
  readonly #servers: MarkedServer[] = [];
  readonly #volumes: ReadonlyMap<string, VolumeComparison>;
  readonly #watches: LockWatch[] = [];
  readonly #findings: Partial<DataReport>[] = [];
  #markedMs = 0;

  constructor(places: CopyPlaces, task: DataTask) {
    this.#places = places;
    this.#task = task;
    const volumes = task.volumes.flatMap(({ baseline, claim, directory }) => {
      if (baseline === undefined) return [];
      const roots = { root: places.rootOf(directory), baseline: places.rootOf(baseline) };
      return [[claim, new VolumeComparison({ claim, ...roots })] as const];
    });
    this.#volumes = new Map(volumes);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#endWatches();
  }

  /** `lasting` ends the watches of locks, which outlive this step. */
  async mark(work: WorkPlace, lasting: AbortSignal): Promise<DataReport> {
    const { rootOf, world } = this.#places;
    this.#markedMs = world.clock.wallMs();
    const limits = limitsOf(this.#places, this.#task, work.signal);
    for (const server of await this.#found()) {
      if (!this.#volumes.has(server.storage?.claim ?? '')) continue;
      const { databases = [], gaps } = await readCatalog(sourceOf(server, limits), placeOf(server));
      this.#findings.push({ gaps });
      this.#servers.push({ server, comparison: new DatabaseComparison(placeOf(server), databases) });
      if (databases.length > 0 && readerOf(server).lockProbe !== undefined) {
        const open = () => this.#locksOf(server, databases, { ...limits, signal: lasting });
        this.#watches.push(new LockWatch(placeOf(server), open, world));
      }
    }
    for (const { claim, directory } of this.#task.volumes.filter((each) => this.#volumes.has(each.claim))) {
      const { path: root } = rootOf(directory);
      const { sqlite } = await onFiles(work, '', 'survey', { root, markers: [] });
      const open = await sqliteLockSamples(root, sqlite, world.timers);
      if (sqlite.length > 0) this.#watches.push(new LockWatch({ claim, kind: 'sqlite' }, open, world));
    }
    return this.#report();
  }

  async after(work: WorkPlace, { delivered = [] }: Pick<DataTask, 'delivered'> = {}): Promise<DataReport> {
    const limits = limitsOf(this.#places, this.#task, work.signal);
    await this.#endWatches();
    const found = await this.#found();
    for (const { comparison, server } of this.#servers) {
      const own = successorOf(server, found);
      if (own === undefined) comparison.miss('no server of the new release runs on its data');
      else await comparison.readAfter(work, sourceOf(own, limits));
    }
    for (const [claim, volume] of this.#volumes) {
      const servers = this.#servers.map(({ server }) => server).filter(({ storage }) => storage?.claim === claim);
      const files = delivered.filter((each) => each.claim === claim).map(({ path }) => path);
      await volume.compare(
        work,
        { skipped: [...servers.flatMap(pathsOf), ...files], markedMs: this.#markedMs },
        limits,
      );
    }
    return this.#report();
  }

  async before(work: WorkPlace): Promise<DataReport> {
    const limits = limitsOf(this.#places, this.#task, work.signal);
    for (const { comparison, own } of await this.#onBaseline())
      if (own === undefined) comparison.miss('its server does not run on the earlier data');
      else await comparison.readBefore(work, sourceOf(own, limits));
    return this.#report();
  }

  async scripts(work: WorkPlace, { volumes }: Pick<DataTask, 'volumes'>): Promise<DataReport> {
    const limits = limitsOf(this.#places, this.#task, work.signal);
    const found = await this.#found();
    for (const { comparison, server } of this.#servers.filter((each) => each.comparison.losingDatabases.length > 0)) {
      const { claim = '', path = '' } = server.storage ?? {};
      const own = successorOf({ ...server, storage: { claim: scriptsClaimName(claim), path } }, found);
      if (own === undefined) comparison.miss('its server does not run for the one-off services');
      else await comparison.readScripts(work, sourceOf(own, limits));
    }
    for (const { claim, scripts } of volumes)
      if (scripts !== undefined) await this.#volumes.get(claim)?.attribute(work, this.#places.rootOf(scripts), limits);
    return this.#report();
  }

  async control(
    work: WorkPlace,
    { excusesScripts = false }: Pick<DataTask, 'excusesScripts'> = {},
  ): Promise<DataReport> {
    const limits = limitsOf(this.#places, this.#task, work.signal);
    for (const { comparison, own } of await this.#onBaseline())
      if (own !== undefined && comparison.losingDatabases.length > 0)
        await comparison.readControl(work, sourceOf(own, limits), excusesScripts);
    for (const volume of this.#volumes.values()) await volume.excuse(work, limits, excusesScripts);
    return this.#report();
  }

  /** The servers with changed tables, each with the one that runs on the baseline of its directory. */
  async #onBaseline(): Promise<readonly (MarkedServer & { readonly own: FoundServer | undefined })[]> {
    const found = await this.#found();
    return this.#servers
      .filter(({ comparison }) => comparison.hasChanges)
      .map((marked) => {
        const { claim = '', path } = marked.server.storage ?? {};
        const own = found.find(({ storage }) => storage?.claim === baselineClaimName(claim) && storage.path === path);
        return { ...marked, own };
      });
  }

  async *#locksOf(server: FoundServer, databases: readonly Database[], limits: ClientLimits): LockSamples {
    const [own, probe] = [successorOf(server, await this.#found()), readerOf(server).lockProbe?.(databases)];
    if (own === undefined || probe === undefined) throw new Error('its server does not run');
    // A server on other files has other tables, which the serving release does not use.
    while (!hasSameFiles(server, own)) yield [];
    yield* serverLocks(shellOf(own, limits), probe, limits);
  }

  async #endWatches(): Promise<void> {
    this.#findings.push(...(await Promise.all(this.#watches.splice(0).map((watch) => watch.end()))));
  }

  #found(): Promise<readonly FoundServer[]> {
    return this.#places.serversIn(this.#task.namespace);
  }

  #report(): DataReport {
    return joinedReports([
      ...this.#findings,
      ...[...this.#volumes.values()].flatMap((volume) => volume.report()),
      ...this.#servers.flatMap(({ comparison, server: { service } }) => [
        comparison.report(),
        { servers: [{ service, isNeeded: comparison.hasChanges }] },
      ]),
    ]);
  }
}
