import { type FileHandle, mkdir, open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { syncDirectory } from '../codec/sync-directory.ts';
import { checkTable } from '../leveldb/table-check.ts';
import { type OpenedMachine, openMachine, StateDamage } from '../state/load-machine.ts';
import { SnapshotError } from './snapshot-format.ts';
import type { ImportedState, SnapshotImport } from './snapshot-import.ts';

/** The allowed file names. This also prevents writes outside the directory. */
const fileName = /^(CURRENT|MANIFEST-\d+|\d+\.(log|ldb|sst))$/;
const tableName = /\.(ldb|sst)$/;

/**
 * Writes the database files as they arrive; `CURRENT` comes last. They are then verified and opened as at startup,
 * because the sender's disk may be corrupt.
 */
export class FileImport implements SnapshotImport {
  readonly #directory: string;
  #name = '';
  #file: FileHandle | undefined;
  /** One file is synced and verified while the next is written. */
  #settling: Promise<void> = Promise.resolve();
  readonly #verified = new Set<string>();
  #opened: OpenedMachine | undefined;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  static async begin(directory: string): Promise<FileImport> {
    await mkdir(directory);
    return new FileImport(directory);
  }

  async record(name: string, piece: Uint8Array): Promise<void> {
    if (name !== this.#name) await this.#next(name);
    await this.#file?.writeFile(piece);
  }

  async finish(): Promise<ImportedState> {
    await this.#endFile();
    await this.#settling;
    await syncDirectory(this.#directory);
    try {
      this.#opened = await openMachine(this.#directory, this.#verified);
    } catch (error) {
      if (!(error instanceof StateDamage)) throw error;
      throw new SnapshotError(`the state in the snapshot is damaged: ${error.message}`, { cause: error });
    }
    const { database, loaded, salvaged } = this.#opened;
    if (loaded === undefined) throw new SnapshotError('the snapshot holds no state');
    return { database, ...loaded, salvaged };
  }

  async abandon(): Promise<void> {
    await this.#file?.close();
    await this.#settling.catch(() => undefined);
    await this.#opened?.database.close();
  }

  async #next(name: string): Promise<void> {
    if (!fileName.test(name)) throw new SnapshotError(`unexpected file ${JSON.stringify(name)} in the snapshot`);
    await this.#endFile();
    this.#name = name;
    this.#file = await open(join(this.#directory, name), 'ax', 0o600);
  }

  async #endFile(): Promise<void> {
    await this.#settling;
    const file = this.#file;
    this.#file = undefined;
    if (file === undefined) return;
    this.#settling = this.#settle(file, this.#name);
    // Avoid an unhandled rejection: the next `await` gets the error.
    this.#settling.catch(() => undefined);
  }

  async #settle(file: FileHandle, name: string): Promise<void> {
    try {
      await file.sync();
    } finally {
      await file.close();
    }
    if (!tableName.test(name)) return;
    const bytes = await readFile(join(this.#directory, name));
    if (checkTable(bytes, name) === undefined) this.#verified.add(name);
  }
}
