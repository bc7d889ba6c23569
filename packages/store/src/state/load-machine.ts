import { messageOf } from '@berth/world';
import { CodecError } from '../codec/byte-reader.ts';
import { type Disk, realDisk } from '../host/disk.ts';
import { throwIfDiskFailure } from '../leveldb/disk-failure.ts';
import { salvageState } from './salvage-state.ts';
import { StateDatabase } from './state-database.ts';
import { StateMachine } from './state-machine.ts';
import type { StateMeta } from './state-meta.ts';

export interface LoadedMachine {
  readonly machine: StateMachine;
  readonly meta: StateMeta;
  /** Keys whose current values are only in the history. */
  readonly unsettled: ReadonlySet<string>;
}

/** The state on disk is missing something or was altered. */
export class StateDamage extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'StateDamage';
  }
}

/** Another process holds the state's lock. */
export class StateInUse extends Error {
  constructor(path: string, options?: ErrorOptions) {
    super(`another process uses ${path}`, options);
    this.name = 'StateInUse';
  }
}

export interface OpenedMachine {
  readonly database: StateDatabase;
  readonly loaded: LoadedMachine | undefined;
  /** Corruption that was repaired by dropping the history. */
  readonly salvaged: string | undefined;
}

/**
 * Opens the state in a directory, creating it if needed. The files are verified before LevelDB reads them, and the
 * content afterwards. Throws `StateDamage` (with the database closed) or `StateInUse`; other errors do not indicate
 * corruption. Tables in `verified` were verified earlier.
 */
export async function openMachine(
  path: string,
  verified?: ReadonlySet<string>,
  disk: Disk = realDisk,
): Promise<OpenedMachine> {
  const { damage } = await disk.checkLevelFiles(path, verified);
  if (damage === undefined) return await openVerified(disk, path, undefined);
  try {
    await salvageState(path);
  } catch (error) {
    throwIfDiskFailure(error);
    throw new StateDamage(`${damage}; salvaging it failed: ${String(error)}`, { cause: error });
  }
  return await openVerified(disk, path, damage);
}

/** Returns undefined, without changing anything, if the files are corrupt. Throws `StateDamage` if their content is. */
export async function openIntactMachine(path: string, disk: Disk): Promise<OpenedMachine | undefined> {
  const { damage } = await disk.checkLevelFiles(path);
  return damage === undefined ? await openVerified(disk, path, undefined) : undefined;
}

async function openVerified(disk: Disk, path: string, salvaged: string | undefined): Promise<OpenedMachine> {
  const database = await open(disk, path);
  try {
    return { database, loaded: await loadMachine(database), salvaged };
  } catch (error) {
    await database.close();
    throwIfDiskFailure(error);
    throw damageOf(error);
  }
}

/**
 * Loads the state machine and verifies it against its hash. Returns undefined for an empty database. Throws a
 * `CodecError` that describes any corruption.
 */
export async function loadMachine(database: StateDatabase): Promise<LoadedMachine | undefined> {
  const loaded = await database.load();
  if (loaded === undefined) return undefined;
  const { meta, kvs, unsettled, sessions } = loaded;
  const machine = new StateMachine();
  machine.space.restore({ ...meta, kvs });
  if (machine.space.stateHash !== meta.stateHash)
    throw new CodecError(`the state hash is ${machine.space.stateHash}, expected ${meta.stateHash}`);
  for (const [id, record] of sessions) machine.sessions.restore(id, record);
  return { machine, meta, unsettled };
}

async function open(disk: Disk, path: string): Promise<StateDatabase> {
  try {
    return await StateDatabase.open(path, disk);
  } catch (error) {
    const { cause } = error as { cause?: { code?: string } };
    if (cause?.code === 'LEVEL_LOCKED') throw new StateInUse(path, { cause: error });
    throwIfDiskFailure(error);
    throw damageOf(cause ?? error);
  }
}

function damageOf(error: unknown): StateDamage {
  return new StateDamage(messageOf(error), { cause: error });
}
