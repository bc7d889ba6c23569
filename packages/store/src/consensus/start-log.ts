import {
  emptyConfiguration,
  foundingBase,
  type HardState,
  type LogBase,
  LogSummarizer,
  type StoredState,
} from '@berth/raft';
import type { StateFound } from '../link/core-messages.ts';
import type { StorageFindings } from '../link/storage-report.ts';
import { ChainIndex } from './chain-index.ts';
import { type DataDirectory, nextStateDirectory } from './data-directory.ts';
import { LogDatabase } from './log-database.ts';
import type { LogWriterStart } from './log-writer.ts';
import { highestTerm, LogUnusable, type OpenedLog, openLog } from './open-log.ts';
import type { Promises } from './promise-file.ts';

/** A usable log: verified, reconciled with the state, and with any possible data loss recorded. */
export interface StartedLog {
  readonly database: LogDatabase;
  readonly writerStart: LogWriterStart;
  readonly stored: Omit<StoredState, 'partialSnapshot'>;
  readonly stateFolder: string;
}

export interface StartLogRequest {
  readonly directory: DataDirectory;
  readonly promises: Promises;
  readonly findings: StorageFindings;
  readonly wallMs: number;
  /** Opens and verifies the state in a directory. A corrupt state is replaced by an empty one. */
  readonly openState: (directory: string) => Promise<StateFound>;
}

/**
 * Reconciles the log with the state and drops unreliable data. The possible loss of acknowledged data is recorded
 * before the drop, so that a crash in between cannot make the member look healthy.
 */
export async function startLog(request: StartLogRequest): Promise<StartedLog> {
  const { directory, promises, findings } = request;
  let opened: OpenedLog;
  try {
    opened = await openLog(directory, promises, findings);
  } catch (error) {
    if (!(error instanceof LogUnusable)) throw error;
    findings.lost(error.cause === undefined ? error.message : `${error.message}: ${String(error.cause)}`);
    return await startWithoutLog(request);
  }
  const state = await request.openState(opened.storedBase.stateFolder).catch(async (error: unknown) => {
    await opened.database.close();
    throw error;
  });
  if (state.kind === 'whole' && state.salvaged !== undefined)
    findings.note(
      `the state was damaged (${state.salvaged}); the current values were salvaged, but this server's history is lost`,
    );
  return await reconcile(opened, state, request);
}

/** The log is lost, but the state may be intact. In that case the log restarts at the applied index. */
async function startWithoutLog(request: StartLogRequest): Promise<StartedLog> {
  const { directory, promises, findings } = request;
  const aside = await directory.setLogAside(request.wallMs);
  findings.note(`the damaged log was moved to ${aside}`);
  const state = await request.openState(promises.stateFolder);
  if (state.kind === 'damaged') findings.lost(`the state is damaged: ${state.reason}`);
  const base = state.kind === 'whole' ? state.base : emptyBase;
  const database = await LogDatabase.open(directory.log, directory.disk);
  const hardState = { ...promises.hardState, term: laterTerm(promises.hardState.term, base.term) };
  return await restartLog(
    database,
    { base, hardState, hardStateSeq: promises.hardStateSeq, generation: 1 },
    promises.stateFolder,
  );
}

async function reconcile(opened: OpenedLog, state: StateFound, request: StartLogRequest): Promise<StartedLog> {
  const { findings, promises } = request;
  const { base, stateFolder } = { ...opened.storedBase };
  const hardState: HardState = { ...opened.hardState, term: highestTerm(opened, promises) };
  const restart = { hardState, hardStateSeq: opened.hardStateSeq, generation: opened.storedBase.generation + 1 };
  const applied = state.kind === 'whole' ? state.base.index : 0;
  if (state.kind === 'damaged' && base.index === 0)
    findings.note(`the state is damaged (${state.reason}); it is rebuilt from the log, which is complete`);
  if (applied < base.index) {
    const found = state.kind === 'damaged' ? state.reason : `it ends at entry ${applied}`;
    findings.lost(`the state is lost (${found}) and the log begins only after entry ${base.index}`);
    const directory = state.kind === 'whole' ? nextStateDirectory(stateFolder) : stateFolder;
    if (state.kind === 'whole') await request.openState(directory);
    return await restartLog(opened.database, { ...restart, base: emptyBase }, directory);
  }
  if (state.kind === 'whole' && applied > opened.summary.lastIndex) {
    findings.lost(`the log ends at entry ${opened.summary.lastIndex}, but the state has applied entry ${applied}`);
    return await restartLog(opened.database, { ...restart, base: state.base }, stateFolder);
  }
  if (findings.promiseLost) await dropTail(opened, hardState);
  return {
    database: opened.database,
    writerStart: {
      storedBase: opened.storedBase,
      chains: opened.chains,
      hardStateSeq: opened.hardStateSeq + (findings.promiseLost ? 1 : 0),
      storedLast: opened.chains.last,
    },
    stored: {
      hardState,
      base,
      log: opened.summary,
      applied: applied as LogBase['index'],
      promiseLost: findings.promiseLost,
    },
    stateFolder,
  };
}

/** Deletes everything after the last valid entry, and records the quarantine in the same write. */
async function dropTail(opened: OpenedLog, hardState: HardState): Promise<void> {
  const batch = opened.database.batch();
  batch.truncate(opened.storedBase.generation, opened.chains.last + 1, opened.storedLast);
  batch.hardState({ seq: opened.hardStateSeq + 1, hardState: { ...hardState, quarantinedUpTo: hardState.term } });
  await batch.commit();
}

interface Restart {
  readonly base: LogBase;
  readonly hardState: HardState;
  readonly hardStateSeq: number;
  readonly generation: number;
}

/** An empty log after `base`, in quarantine. */
async function restartLog(database: LogDatabase, restart: Restart, stateFolder: string): Promise<StartedLog> {
  const { base, generation } = restart;
  const hardState = { ...restart.hardState, quarantinedUpTo: restart.hardState.term };
  const hardStateSeq = restart.hardStateSeq + 1;
  const storedBase = { base, chain: 0, generation, stateFolder };
  const batch = database.batch();
  batch.base(storedBase);
  batch.hardState({ seq: hardStateSeq, hardState });
  await batch.commit();
  return {
    database,
    writerStart: { storedBase, chains: new ChainIndex(base.index, 0), hardStateSeq, storedLast: base.index },
    stored: { hardState, base, log: new LogSummarizer(base).summary(), applied: base.index, promiseLost: true },
    stateFolder,
  };
}

/** The base of a member without data. Like a newly added member, it waits for the leader to send it data. */
const emptyBase: LogBase = foundingBase(emptyConfiguration);

function laterTerm(a: LogBase['term'], b: LogBase['term']): LogBase['term'] {
  return a > b ? a : b;
}
