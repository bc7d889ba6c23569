import {
  emptyConfiguration,
  foundingBase,
  foundingConfiguration,
  type HardState,
  initialHardState,
  type LogBase,
  memberId,
} from '@berth/raft';
import { type Disk, realDisk } from '../host/disk.ts';
import { type DataDirectory, firstStateDirectory } from './data-directory.ts';
import { LogDatabase } from './log-database.ts';
import { type Identity, PromiseFile, type Watermark } from './promise-file.ts';

/** How an empty data directory is initialized. */
export type Initialization =
  /** The first member of a new cluster. */
  | { readonly kind: 'bootstrap'; readonly address: string }
  /** A member that was added to a cluster. It waits for the leader to contact it. */
  | { readonly kind: 'join' };

/** Creates the log first, so that a directory without promise files is known never to have been used. */
export async function initializeDirectory(
  { disk, log, path }: DataDirectory,
  identity: Identity,
  initialization: Initialization,
): Promise<void> {
  await writeFirstLog(log, initialBase(identity, initialization), firstStateDirectory, disk);
  await writeFirstPromises(path, identity, { index: 0, chain: 0 }, initialHardState, firstStateDirectory, disk);
}

/** Creates an empty log that starts at `base`. */
export async function writeFirstLog(
  directory: string,
  base: LogBase,
  stateFolder: string,
  disk: Disk = realDisk,
): Promise<void> {
  const database = await LogDatabase.open(directory, disk);
  try {
    const batch = database.batch();
    batch.base({ base, chain: 0, generation: 1, stateFolder });
    batch.hardState({ seq: 0, hardState: { ...initialHardState, term: base.term } });
    await batch.commit();
  } finally {
    await database.close();
  }
}

export async function writeFirstPromises(
  path: string,
  identity: Identity,
  watermark: Watermark,
  hardState: HardState,
  stateFolder: string,
  disk: Disk = realDisk,
): Promise<void> {
  const promises = await PromiseFile.open(
    path,
    {
      identity,
      incarnation: 0,
      hardState,
      hardStateSeq: 0,
      watermark,
      stateFolder,
    },
    disk,
  );
  await promises.close();
}

function initialBase(identity: Identity, initialization: Initialization): LogBase {
  if (initialization.kind === 'join') return foundingBase(emptyConfiguration);
  const self = {
    id: memberId(identity.memberId),
    directory: identity.directory,
    address: initialization.address,
    preferred: false,
  };
  return foundingBase(foundingConfiguration([self]));
}
