import { indexAfter, type LogBase } from '@berth/raft';
import type { World } from '@berth/world';
import { PromiseFile } from '../consensus/promise-file.ts';
import type { Disk } from '../host/disk.ts';
import type { MemberAddress } from '../store.ts';
import { type Amendment, startEpoch } from './epoch-start.ts';
import { soloBase } from './solo-configuration.ts';
import {
  closeStopped,
  inspectionOf,
  type MemberInspection,
  openStopped,
  replay,
  type StoppedMember,
} from './stopped-member.ts';
import { recoveryPrefix } from './stored-epoch.ts';

export interface RecoverOptions {
  readonly world: World;
  /** The data directory of a stopped member. */
  readonly dataDirectory: string;
  /**
   * The server's new name and addresses, if it has moved. Default: those in the log. A starting server corrects them.
   */
  readonly member?: Omit<MemberAddress, 'memberId'>;
  /** Proceeds even if this member has lost acknowledged data. */
  readonly acceptLoss?: boolean;
  /** The new epoch starts above this revision, whatever the clock says. */
  readonly afterRevision?: number | undefined;
  /** Default: the real disk. */
  readonly disk?: Disk;
  readonly amend?: Amendment;
}

/**
 * Makes a stopped member the only member of its cluster, after permanent quorum loss. Everything in its log counts as
 * committed. Entries that only other members had are lost, and a new group ID keeps those members from rejoining. The
 * recovery is recorded under `recoveryPrefix`.
 */
export async function recoverMember(options: RecoverOptions): Promise<MemberInspection> {
  const { world, dataDirectory } = options;
  const opened = await openStopped(world, dataDirectory, options.disk);
  try {
    const inspection = inspectionOf(opened);
    if (inspection.storage.verdict === 'quarantined' && options.acceptLoss !== true)
      throw new Error(
        `this member has lost acknowledged data (${inspection.storage.reasons.join('; ')}): ` +
          'recover from another survivor or from a snapshot, or accept the loss',
      );
    await replay(opened);
    const { identity } = opened.promises;
    const member = options.member ?? inspection.members.find(({ memberId }) => memberId === inspection.memberId);
    if (member === undefined)
      throw new Error("the log does not contain this member's name and addresses: specify them");
    const survivor = { memberId: identity.memberId, directory: identity.directory, member };
    const base = soloBase(await recorded(opened, inspection, options), survivor);
    opened.state.position = base;
    opened.state.persist();
    await opened.state.writer.sync();
    await startNewGroup(opened, base, world.random.uuid());
    return inspection;
  } finally {
    await closeStopped(opened);
  }
}

/** Records the recovery as a transaction, at the log index after the last entry. */
async function recorded(
  { state }: StoppedMember,
  inspection: MemberInspection,
  { afterRevision, amend, world }: RecoverOptions,
): Promise<LogBase> {
  const key = `${recoveryPrefix}${String(world.clock.wallMs()).padStart(15, '0')}`;
  const value = Buffer.from(JSON.stringify(inspection));
  await startEpoch(state, world, {
    changes: [{ kind: 'put', key, value }],
    cause: 'operator:recover',
    afterRevision,
    amend,
  });
  return { ...state.position, index: indexAfter(state.position.index) };
}

/** Restarts the log after the applied state, with a new group ID. */
async function startNewGroup(
  { directory, promises, log }: StoppedMember,
  base: LogBase,
  groupId: string,
): Promise<void> {
  const { storedBase, hardStateSeq } = log.writerStart;
  const hardState = { term: log.stored.hardState.term, vote: undefined, quarantinedUpTo: undefined };
  const batch = log.database.batch();
  batch.base({ base, chain: 0, generation: storedBase.generation + 1, stateFolder: log.stateFolder });
  batch.hardState({ seq: hardStateSeq + 1, hardState });
  await batch.commit();
  const file = await PromiseFile.open(
    directory.path,
    {
      ...promises,
      identity: { ...promises.identity, groupId },
      hardState,
      hardStateSeq: hardStateSeq + 1,
      watermark: { index: base.index, chain: 0 },
      stateFolder: log.stateFolder,
    },
    directory.disk,
  );
  await file.close();
}
