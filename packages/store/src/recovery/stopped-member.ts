import { existsSync } from 'node:fs';
import type { World } from '@berth/world';
import { DataDirectory } from '../consensus/data-directory.ts';
import { PromiseFile, type Promises } from '../consensus/promise-file.ts';
import { type StartedLog, startLog } from '../consensus/start-log.ts';
import type { AppliedState } from '../embedded/applied-state.ts';
import { Replica } from '../embedded/replica.ts';
import type { Disk } from '../host/disk.ts';
import { boundedRange } from '../key-range.ts';
import { StorageFindings, type StorageReport } from '../link/storage-report.ts';
import { memberAddress } from '../member-record.ts';
import type { Revision } from '../revision.ts';
import type { KeyRange, KeyValue, MemberAddress } from '../store.ts';

/** The state of a stopped member. The survivor with the highest (last term, last index) is the most up to date. */
export interface MemberInspection {
  readonly clusterId: string;
  readonly memberId: string;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Entries after the applied index may or may not have been acknowledged. */
  readonly appliedIndex: number;
  readonly revision: Revision;
  /** The members in the log's latest configuration, including this one. */
  readonly members: readonly MemberAddress[];
  readonly storage: StorageReport;
}

/** The parts of a member that is not running, opened and verified like at a start. */
export interface StoppedMember {
  readonly directory: DataDirectory;
  readonly promises: Promises;
  readonly findings: StorageFindings;
  readonly log: StartedLog;
  readonly replica: Replica;
  readonly state: AppliedState;
}

export async function openStopped(world: World, dataDirectory: string, disk?: Disk): Promise<StoppedMember> {
  const directory = new DataDirectory(dataDirectory, disk);
  const { promises } = await PromiseFile.read(directory.path, disk);
  if (promises === undefined) throw new Error(`${dataDirectory} does not contain readable member data`);
  const findings = new StorageFindings();
  const replica = new Replica(
    world,
    dataDirectory,
    {
      applied: () => undefined,
      outcome: () => undefined,
      stateReplaced: () => undefined,
      failed: (error) => {
        throw error;
      },
    },
    undefined,
    disk,
  );
  const openState = (directory: string): ReturnType<Replica['openState']> => replica.openState(directory);
  const log = await startLog({ directory, promises, findings, wallMs: world.clock.wallMs(), openState });
  replica.start(promises.identity.clusterId, log.stored.base);
  return { directory, promises, findings, log, replica, state: replica.state };
}

export function inspectionOf({ promises, log, state, findings }: StoppedMember): MemberInspection {
  const { base, log: summary } = log.stored;
  return {
    clusterId: promises.identity.clusterId,
    memberId: String(promises.identity.memberId),
    lastIndex: summary.lastIndex,
    lastTerm: summary.termRuns.at(-1)?.term ?? base.term,
    appliedIndex: state.position.index,
    revision: state.machine.space.revision,
    members: (summary.configurations.at(-1)?.configuration ?? base.configuration).members.map(memberAddress),
    storage: findings.report(),
  };
}

const replayBytes = 1024 * 1024;

/** Applies the log entries after the applied index. */
export async function replay({ log, state }: StoppedMember): Promise<void> {
  const { lastIndex } = log.stored.log;
  const { generation } = log.writerStart.storedBase;
  while (state.position.index < lastIndex) {
    const entries = await log.database.read(generation, state.position.index + 1, lastIndex, replayBytes);
    for (const entry of entries) state.apply(entry);
    state.persist();
    await state.writer.idle();
  }
}

export async function closeStopped({ log, replica }: StoppedMember): Promise<void> {
  await log.database.close();
  await replica.close();
}

/** Inspects the directory of a stopped member. Like a start, it verifies the files and moves corrupt parts aside. */
export async function inspectMember(world: World, dataDirectory: string): Promise<MemberInspection> {
  const opened = await openStopped(world, dataDirectory);
  try {
    return inspectionOf(opened);
  } finally {
    await closeStopped(opened);
  }
}

/**
 * Calls `read` with the applied state of a stopped member, which may lack the last entries of its log. Resolves to
 * undefined if the directory contains no member.
 */
export async function readStoppedMember<T>(
  world: World,
  dataDirectory: string,
  read: (valuesIn: (range: KeyRange) => readonly KeyValue[]) => T,
): Promise<T | undefined> {
  if (!existsSync(dataDirectory) || (await PromiseFile.read(dataDirectory)).promises === undefined) return undefined;
  const opened = await openStopped(world, dataDirectory);
  try {
    return read((range) => opened.state.machine.space.present.slice(boundedRange(range), Number.POSITIVE_INFINITY));
  } finally {
    await closeStopped(opened);
  }
}
