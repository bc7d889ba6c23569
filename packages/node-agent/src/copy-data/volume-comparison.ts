// Compares the files of one volume with its baseline, and the rows of its SQLite files.
import { randomUUID } from 'node:crypto';
import type { DataReport } from '@berth/api/databases';
import { DatabaseComparison } from './database-comparison.ts';
import type { ComparedFiles, FileChanges } from './files/file-commands.ts';
import type { ClientLimits } from './readers/client-run.ts';
import { openSqliteFiles, type VolumeRoot } from './readers/sqlite-source.ts';
import type { DatabaseSource } from './rows/catalog.ts';
import { readCatalog } from './table-reading.ts';
import { onFiles, type WorkPlace } from './work-place.ts';

export interface ComparedVolume {
  readonly claim: string;
  readonly root: VolumeRoot;
  readonly baseline: VolumeRoot;
}

export class VolumeComparison {
  readonly #volume: ComparedVolume;
  readonly #store = randomUUID();
  #changes: FileChanges | undefined;
  #sqlite: DatabaseComparison | undefined;
  #markGaps: DataReport['gaps'] = [];

  constructor(volume: ComparedVolume) {
    this.#volume = volume;
  }

  report(): readonly Partial<DataReport>[] {
    if (this.#changes === undefined) return [];
    const [{ claim }, { files, losses }] = [this.#volume, this.#changes];
    const own = { volumes: [{ claim, files, directories: [] }], losses: losses.map((each) => ({ claim, ...each })) };
    return [own, { gaps: this.#markGaps }, this.#sqlite?.report() ?? {}];
  }

  /** Nothing may have run on the baseline. */
  async compare(work: WorkPlace, files: ComparedFiles, limits: ClientLimits): Promise<void> {
    const { baseline, claim, root } = this.#volume;
    work.progress(`comparing the files of ${claim}`);
    this.#changes = await onFiles(work, this.#store, 'compare', { before: baseline.path, after: root.path, ...files });
    const { after, before, changed } = this.#changes.sqlite;
    if (changed.length === 0) return;
    // A new file may have taken the place of one that has not changed.
    const hasNew = after.some((path) => !before.includes(path));
    const wanted = (paths: readonly string[]) => paths.filter((path) => hasNew || changed.includes(path));
    await using earlier = await openSqliteFiles(work, baseline, wanted(before), limits);
    await using later = await openSqliteFiles(work, root, wanted(after), limits);
    const place = { claim, kind: 'sqlite' };
    const { databases = [], gaps } = await readCatalog(withVersions(earlier, changed), place);
    this.#markGaps = gaps;
    this.#sqlite = new DatabaseComparison(place, databases);
    await this.#sqlite.readAfter(work, withVersions(later, changed));
    const readable = databases.filter(({ problem }) => problem === undefined);
    await this.#sqlite.readBefore(work, { ...earlier, catalog: async () => readable });
  }

  /** Notes the losses that the one-off services have caused at `scripts`. The baseline must still be untouched. */
  async attribute(work: WorkPlace, scripts: VolumeRoot, limits: ClientLimits): Promise<void> {
    const trees = { before: this.#volume.baseline.path, after: scripts.path };
    if (this.#changes?.losses.some(({ count }) => count > 0))
      this.#changes = { ...this.#changes, losses: await onFiles(work, this.#store, 'attribute', trees) };
    if (this.#changes === undefined || !this.#sqlite?.losingDatabases.length) return;
    await using later = await openSqliteFiles(work, scripts, this.#changes.sqlite.changed, limits);
    await this.#sqlite.readScripts(work, later);
  }

  /** Excuses what the serving release has done to the baseline too. */
  async excuse(work: WorkPlace, limits: ClientLimits, excusesScripts: boolean): Promise<void> {
    const { baseline } = this.#volume;
    const input = { root: baseline.path, excusesScripts };
    if (this.#changes?.losses.some(({ count }) => count > 0))
      this.#changes = { ...this.#changes, losses: await onFiles(work, this.#store, 'excuse', input) };
    const paths = this.#sqlite?.losingDatabases ?? [];
    if (paths.length === 0) return;
    await using control = await openSqliteFiles(work, baseline, paths, limits);
    await this.#sqlite?.readControl(work, control, excusesScripts);
  }
}

/** The tables of a file that has not changed need not be read. */
function withVersions(source: DatabaseSource, changed: readonly string[]): DatabaseSource {
  const catalog = async () =>
    (await source.catalog()).map((database) => {
      const tables = database.tables.map((each) => ({ ...each, version: JSON.stringify([database.name, each.name]) }));
      return changed.includes(database.name) ? database : { ...database, tables };
    });
  return { ...source, catalog };
}
