import { join } from 'node:path';
import { isStateDirectory, stateDirectoryOf, stateNumber } from '../consensus/data-directory.ts';
import { type Disk, realDisk } from '../host/disk.ts';
import type { FromCore, ToCore } from '../link/core-messages.ts';
import { GrowingFile } from '../snapshot/growing-file.ts';
import { SnapshotError } from '../snapshot/snapshot-format.ts';
import { type ImportedState, importSnapshot } from '../snapshot/snapshot-import.ts';
import type { Replica } from './replica.ts';

type Arriving = Extract<FromCore, { kind: 'snapshot-arriving' }>;
type Complete = Extract<FromCore, { kind: 'stage-snapshot' }>;

/** A snapshot that is imported while it is being received. */
interface Staging {
  readonly snapshotId: number;
  readonly stateFolder: string;
  readonly file: GrowingFile;
  readonly imported: Promise<ImportedState>;
}

/** Imports an incoming snapshot into a new state directory. The core decides when to switch to it. */
export class SnapshotStaging {
  readonly #path: string;
  readonly #disk: Disk;
  readonly #damaged: (damage: string) => void;
  #highest = 0;
  #staging: Staging | undefined;
  /** Serializes message handling. */
  #working: Promise<unknown> = Promise.resolve();
  #cleanup: Promise<void> = Promise.resolve();

  /** `damaged` is called for corruption that could be salvaged. */
  constructor(path: string, damaged: (damage: string) => void, disk: Disk = realDisk) {
    this.#disk = disk;
    this.#path = path;
    this.#damaged = damaged;
  }

  /** More bytes of the snapshot have arrived. */
  async arrived({ snapshotId, file, bytes }: Arriving): Promise<void> {
    await this.#serialized(async () => (await this.#stagingOf(snapshotId, file, bytes)).file.grown(bytes));
  }

  /** Abandons the import if it is of this snapshot. */
  async discarded(snapshotId: number): Promise<void> {
    await this.#serialized(async () => {
      if (this.#staging?.snapshotId === snapshotId) this.#abandon();
    });
  }

  /** Finishes the import of a completely received snapshot. */
  async stage({ snapshot, file }: Complete, replica: Replica): Promise<ToCore> {
    const { snapshotId, base } = snapshot;
    try {
      const { stateFolder, imported: importing } = await this.#serialized(() => this.#complete(snapshotId, file));
      const imported = await importing;
      if (imported.meta.base.index !== base.index || imported.meta.base.term !== base.term) {
        await imported.database.close();
        throw new SnapshotError(
          `the snapshot is at entry ${imported.meta.base.index}, but entry ${base.index} was announced`,
        );
      }
      if (imported.salvaged !== undefined)
        this.#damaged(
          `${imported.salvaged}; the leader's snapshot contained this damage, so the history is lost on this server too`,
        );
      replica.stage(stateFolder, imported);
      return { kind: 'snapshot-staged', snapshotId, stateFolder };
    } catch (error) {
      if (!(error instanceof SnapshotError)) throw error;
      return { kind: 'snapshot-damaged', snapshotId };
    }
  }

  /** Abandons the import in progress. The next start resumes it. */
  async close(): Promise<void> {
    await this.#serialized(async () => this.#abandon());
    await this.#cleanup;
  }

  #serialized<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#working.then(work);
    this.#working = done.catch(() => undefined);
    return done;
  }

  async #complete(snapshotId: number, file: string): Promise<Staging> {
    const { size } = await this.#disk.stat(file);
    const staging = await this.#stagingOf(snapshotId, file, size);
    staging.file.complete(size);
    // The caller owns the staging from now on.
    this.#staging = undefined;
    return staging;
  }

  /**
   * Returns the import in progress. Starts a new one if there is none, the snapshot differs, or the transfer restarted.
   */
  async #stagingOf(snapshotId: number, path: string, bytes: number): Promise<Staging> {
    const present = this.#staging;
    if (present?.snapshotId === snapshotId && present.file.bytes <= bytes) return present;
    this.#abandon();
    const stateFolder = await this.#newDirectory();
    const file = new GrowingFile(path, this.#disk);
    const imported = importSnapshot(file.pieces(), join(this.#path, stateFolder), this.#disk);
    // Avoid an unhandled rejection: `stage` gets the error.
    imported.catch(() => undefined);
    this.#staging = { snapshotId, stateFolder, file, imported };
    return this.#staging;
  }

  #abandon(): void {
    const staging = this.#staging;
    if (staging === undefined) return;
    this.#staging = undefined;
    staging.file.abandon();
    this.#cleanup = Promise.all([this.#cleanup, this.#remove(staging)]).then(() => undefined);
  }

  /** A failed import cleans up after itself. An abandoned import that completed anyway is deleted here. */
  async #remove({ imported, stateFolder }: Staging): Promise<void> {
    const state = await imported.catch(() => undefined);
    if (state === undefined) return;
    await state.database.close();
    await this.#disk.rm(join(this.#path, stateFolder), { recursive: true, force: true });
  }

  /** A process never reuses a number, because an older directory may still be in the middle of deletion. */
  async #newDirectory(): Promise<string> {
    for (const name of await this.#disk.readdir(this.#path))
      if (isStateDirectory(name)) this.#highest = Math.max(this.#highest, stateNumber(name));
    this.#highest += 1;
    return stateDirectoryOf(this.#highest);
  }
}
