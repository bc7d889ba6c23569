import { initialHardState } from '@berth/raft';
import type { World } from '@berth/world';
import { DataDirectory, dataDirectoryId, firstStateDirectory } from '../consensus/data-directory.ts';
import { writeFirstLog, writeFirstPromises } from '../consensus/initialization.ts';
import { PromiseFile } from '../consensus/promise-file.ts';
import { AppliedState } from '../embedded/applied-state.ts';
import type { Disk } from '../host/disk.ts';
import { boundedRange } from '../key-range.ts';
import type { Revision } from '../revision.ts';
import { importSnapshot } from '../snapshot/snapshot-import.ts';
import { snapshotFile } from '../snapshot/snapshot-reading.ts';
import { startOf } from '../state/state-writer.ts';
import type { KeyRange, KeyValue, MemberAddress, Operation } from '../store.ts';
import { type Amendment, startEpoch } from './epoch-start.ts';
import { soloBase } from './solo-configuration.ts';
import { lastRestoreKey } from './stored-epoch.ts';

export interface RestoreOptions {
  readonly world: World;
  /** A snapshot file, or its content. */
  readonly snapshot: string | AsyncIterable<Uint8Array>;
  /** Default: the real disk. */
  readonly disk?: Disk;
  /** An empty directory. */
  readonly dataDirectory: string;
  /** The server that will run on it. */
  readonly member: Omit<MemberAddress, 'memberId'>;
  readonly amend?: Amendment;
}

export interface Restored {
  /** The snapshot's revision. The restored store continues far above it. */
  readonly revision: Revision;
  /** The restored values, ascending by key. */
  valuesIn(range: KeyRange): readonly KeyValue[];
}

/**
 * Creates a data directory from a snapshot: the only member of a new cluster with the old cluster ID, which other
 * members then join. A new group ID keeps members of the old cluster out. Errors are worded for the operator.
 */
export async function restoreSnapshot(options: RestoreOptions): Promise<Restored> {
  const { disk, member, snapshot, world } = options;
  const directory = new DataDirectory(options.dataDirectory, disk);
  await directory.make();
  const { promises, damaged } = await PromiseFile.read(directory.path, disk);
  if (promises !== undefined || damaged > 0)
    throw new Error(`${directory.path} already contains a member: restore the snapshot into an empty directory`);
  const pieces = typeof snapshot === 'string' ? snapshotFile(snapshot) : snapshot;
  const imported = await importSnapshot(pieces, directory.state(firstStateDirectory), disk);
  const { database, machine, meta } = imported;
  const memberId = meta.base.configuration.nextMemberId;
  const id = await dataDirectoryId(directory.path, world.random, disk);
  const base = soloBase(meta.base, { memberId, directory: id, member });
  const start = { ...startOf(imported), base };
  const state = new AppliedState(world.timers, meta.clusterId, machine, database, start, (error) => {
    throw error;
  });
  const valuesIn = (range: KeyRange): readonly KeyValue[] =>
    machine.space.present.slice(boundedRange(range), Number.POSITIVE_INFINITY);
  const record = Buffer.from(JSON.stringify({ revision: meta.revision, wallMs: meta.wallMs }));
  const changes: Operation[] = [{ kind: 'put', key: lastRestoreKey, value: record }];
  await startEpoch(state, world, { amend: options.amend, changes, cause: 'operator:restore' });
  state.persist();
  await state.close();
  await writeFirstLog(directory.log, base, firstStateDirectory, disk);
  const identity = { clusterId: meta.clusterId, groupId: world.random.uuid(), memberId, directory: id };
  const hardState = { ...initialHardState, term: base.term };
  await writeFirstPromises(
    directory.path,
    identity,
    { index: base.index, chain: 0 },
    hardState,
    firstStateDirectory,
    disk,
  );
  return { revision: meta.revision, valuesIn };
}
