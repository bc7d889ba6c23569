import { CodecError } from '../codec/byte-reader.ts';
import type { Disk } from '../host/disk.ts';
import { loadMachine } from '../state/load-machine.ts';
import { StateDatabase } from '../state/state-database.ts';
import { recordKeys } from '../state/state-records.ts';
import { SnapshotError } from './snapshot-format.ts';
import type { ImportedState, SnapshotImport } from './snapshot-import.ts';

type Batch = ReturnType<StateDatabase['level']['batch']>;

const batchBytesMax = 1024 * 1024;

/** Writes records into a new database. The meta record is written last and synced: without it the state is invalid. */
export class RecordImport implements SnapshotImport {
  readonly #database: StateDatabase;
  #batch: Batch;
  #bytes = 0;
  /** One batch is written while the next is filled. */
  #writing: Promise<void> = Promise.resolve();
  #meta: Uint8Array | undefined;

  private constructor(database: StateDatabase) {
    this.#database = database;
    this.#batch = database.level.batch();
  }

  static async begin(directory: string, disk: Disk): Promise<RecordImport> {
    return new RecordImport(await StateDatabase.open(directory, disk));
  }

  record(key: string, value: Uint8Array): void | Promise<void> {
    if (key === recordKeys.meta) {
      this.#meta = new Uint8Array(value);
      return undefined;
    }
    this.#batch.put(key, value);
    this.#bytes += key.length + value.length;
    return this.#bytes < batchBytesMax ? undefined : this.#flush();
  }

  async finish(): Promise<ImportedState> {
    await this.#writing;
    if (this.#meta === undefined) throw new SnapshotError('the snapshot holds no meta record');
    this.#batch.put(recordKeys.meta, this.#meta);
    await this.#batch.write({ sync: true });
    const loaded = await loadMachine(this.#database).catch(asSnapshotError);
    if (loaded === undefined) throw new SnapshotError('the snapshot holds no state');
    return { database: this.#database, ...loaded, salvaged: undefined };
  }

  async abandon(): Promise<void> {
    await this.#database.close();
  }

  async #flush(): Promise<void> {
    const full = this.#batch;
    this.#batch = this.#database.level.batch();
    this.#bytes = 0;
    await this.#writing;
    this.#writing = full.write();
    // Avoid an unhandled rejection: the next `await` gets the error.
    this.#writing.catch(() => undefined);
  }
}

/** The records arrived intact but do not form a valid state, so the sender's state was corrupt. */
function asSnapshotError(error: unknown): never {
  if (error instanceof CodecError) throw new SnapshotError(error.message, { cause: error });
  throw error;
}
