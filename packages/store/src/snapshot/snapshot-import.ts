import { dirname } from 'node:path';
import { type Disk, realDisk } from '../host/disk.ts';
import type { LoadedMachine } from '../state/load-machine.ts';
import type { StateDatabase } from '../state/state-database.ts';
import { FileImport } from './file-import.ts';
import { RecordImport } from './record-import.ts';
import { SnapshotError } from './snapshot-format.ts';
import { readSnapshot } from './snapshot-reading.ts';

export interface ImportedState extends LoadedMachine {
  readonly database: StateDatabase;
  /** Corruption in the sender's state that was repaired by dropping the history. */
  readonly salvaged: string | undefined;
}

/** Builds a state database from the records of one snapshot form. */
export interface SnapshotImport {
  /** See `SnapshotVisitor`. */
  record(key: string, value: Uint8Array): void | Promise<void>;
  /** Called once the snapshot has been verified. When it resolves, the state is durable and has been loaded. */
  finish(): Promise<ImportedState>;
  /** Releases the directory. May be called after `finish` has failed. */
  abandon(): Promise<void>;
}

/**
 * Imports a snapshot into a new state directory, and verifies the result by loading it. A failure leaves nothing
 * behind, and a crash leaves a directory that is not a valid state.
 */
export async function importSnapshot(
  pieces: AsyncIterable<Uint8Array>,
  directory: string,
  disk: Disk = realDisk,
): Promise<ImportedState> {
  await disk.rm(directory, { recursive: true, force: true });
  let into: SnapshotImport | undefined;
  try {
    await readSnapshot(pieces, {
      head: async ({ form }) => {
        into = form === 'files' ? await FileImport.begin(directory) : await RecordImport.begin(directory, disk);
      },
      record: (key, value) => into?.record(key, value),
    });
    if (into === undefined) throw new SnapshotError('the snapshot has no header');
    const imported = await into.finish();
    await disk.syncDirectory(dirname(directory));
    return imported;
  } catch (error) {
    await into?.abandon();
    await disk.rm(directory, { recursive: true, force: true });
    throw error;
  }
}
