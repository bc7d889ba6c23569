import type { World } from '@berth/world';
import { type Disk, realDisk } from '../host/disk.ts';
import type { CoreOptions, StateFound } from '../link/core-messages.ts';
import { StorageFindings, type StorageReport } from '../link/storage-report.ts';
import { DataDirectory, dataDirectoryId } from './data-directory.ts';
import { initializeDirectory } from './initialization.ts';
import { LogDatabase } from './log-database.ts';
import { type Identity, PromiseFile, type Promises } from './promise-file.ts';
import { type StartedLog, startLog } from './start-log.ts';

/** A member's data directory, verified and ready for writes. */
export interface OpenedDirectory {
  readonly directory: DataDirectory;
  readonly promises: PromiseFile;
  readonly log: StartedLog;
  readonly report: StorageReport;
}

/**
 * Opens a data directory, and initializes it if it is empty. The new incarnation is durable before this returns. Throws
 * an error worded for the operator if the directory is unusable.
 */
export async function openDirectory(
  world: World,
  options: CoreOptions,
  openState: (directory: string) => Promise<StateFound>,
  disk: Disk = realDisk,
): Promise<OpenedDirectory> {
  const directory = new DataDirectory(options.dataDirectory, disk);
  await directory.make();
  const findings = new StorageFindings();
  const promises = await readPromises(world, directory, options, findings);
  const wallMs = world.clock.wallMs();
  const log = await startLog({ directory, promises, findings, wallMs, openState });
  const { writerStart, stored } = log;
  const file = await PromiseFile.open(
    directory.path,
    {
      identity: promises.identity,
      incarnation: promises.incarnation + 1,
      hardState: stored.promiseLost
        ? { ...stored.hardState, quarantinedUpTo: stored.hardState.term }
        : stored.hardState,
      hardStateSeq: writerStart.hardStateSeq,
      watermark: { index: writerStart.chains.last, chain: writerStart.chains.at(writerStart.chains.last) },
      stateFolder: log.stateFolder,
    },
    disk,
  );
  await directory.deleteOtherStates(log.stateFolder);
  return { directory, promises: file, log, report: findings.report() };
}

async function readPromises(
  world: World,
  directory: DataDirectory,
  options: CoreOptions,
  findings: StorageFindings,
): Promise<Promises> {
  const first = await PromiseFile.read(directory.path, directory.disk);
  if (first.damaged > 0) findings.note(`${first.damaged} of the two promise files failed verification`);
  if (first.promises !== undefined) return first.promises;
  if (first.damaged > 0 || (await wasInUse(directory)))
    throw new Error(
      `the data directory ${directory.path} has lost its promise files, so this member's votes and acknowledged entries are unknown and it cannot rejoin safely. ` +
        'Remove the member from the cluster, empty the directory and join again. If the cluster has lost its quorum, recover from another surviving member or a snapshot.',
    );
  await initializeDirectory(directory, await newIdentity(world, directory, options), initializationOf(options));
  const { promises } = await PromiseFile.read(directory.path, directory.disk);
  if (promises === undefined)
    throw new Error(`the data directory ${directory.path} does not persist writes: new files could not be read back`);
  return promises;
}

function initializationOf({ initialization, address }: CoreOptions): Parameters<typeof initializeDirectory>[2] {
  return initialization?.kind === 'join' ? { kind: 'join' } : { kind: 'bootstrap', address };
}

async function newIdentity(
  world: World,
  { disk, path }: DataDirectory,
  { initialization }: CoreOptions,
): Promise<Identity> {
  if (initialization === undefined)
    throw new Error(
      `the data directory ${path} is empty: specify whether to bootstrap a new cluster or join an existing one`,
    );
  const directory = await dataDirectoryId(path, world.random, disk);
  if (initialization.kind === 'bootstrap')
    return { clusterId: world.random.uuid(), groupId: world.random.uuid(), memberId: 1, directory };
  const { clusterId, groupId, memberId } = initialization;
  return { clusterId, groupId, memberId, directory };
}

/** Whether the log holds entries or votes. An empty log without promise files is from an interrupted initialization. */
async function wasInUse(directory: DataDirectory): Promise<boolean> {
  const database = await LogDatabase.open(directory.log, directory.disk);
  try {
    const base = await database.readBase();
    if (base === undefined) return false;
    const { found: hardStates } = await database.readHardStates();
    if (base.base.index > 0 || hardStates.some(({ seq }) => seq > 0)) return true;
    for await (const _ of database.storedEntries(base.generation, base.base.index)) return true;
    return false;
  } finally {
    await database.close();
  }
}
