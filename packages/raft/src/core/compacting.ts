import { beforeLog, type LogIndex, logIndex } from '../types/log-index.ts';
import { emit, notice } from './outbox.ts';
import type { Progress } from './progress.ts';
import type { Applying, CheckpointMark, RaftState } from './state.ts';

/** Call after entries were applied. Requests a checkpoint of the state when the log has grown enough. */
export function maybeCheckpoint(state: RaftState): void {
  const { applying, log, options } = state;
  if (applying.checkpointPending) return;
  const entries = log.appliedIndex - applying.checkpointIndex;
  if (entries === 0) return;
  if (entries < options.checkpointEntries && applying.bytesSinceCheckpoint < options.checkpointBytes) return;
  applying.checkpointPending = true;
  applying.marks.push({ index: log.appliedIndex, bytes: applying.bytesSinceCheckpoint });
  applying.bytesSinceCheckpoint = 0;
  emit(state, { kind: 'checkpoint', index: log.appliedIndex });
}

/** The state is durable up to `index`: the log before is needed only by peers that lag (rule 53). */
export function onCheckpointed(state: RaftState, index: LogIndex): void {
  const { applying, log, options } = state;
  applying.checkpointPending = false;
  // A response from before a snapshot was installed.
  if (index < applying.checkpointIndex || index > log.appliedIndex) return;
  applying.checkpointIndex = index;
  let upTo = Math.max(index - options.trailingEntries, beyondTrailingBytes(applying, options.trailingBytes));
  if (state.role.kind === 'leader') {
    for (const progress of state.role.progress.values()) upTo = Math.min(upTo, endOfUnneeded(state, progress, index));
  }
  if (upTo <= log.base.index) return;
  state.outbox.base = log.compact(logIndex(upTo));
  notice(state, { kind: 'compacted', index: log.base.index });
}

/** The last checkpoint that is followed by at least `trailingBytes` of log; 0 if none is known since the start. */
function beyondTrailingBytes({ marks }: Applying, trailingBytes: number): LogIndex {
  let bytes = 0;
  for (let at = marks.length - 1; at > 0; at--) {
    bytes += (marks[at] as CheckpointMark).bytes;
    if (bytes < trailingBytes) continue;
    marks.splice(0, at - 1);
    return (marks[0] as CheckpointMark).index;
  }
  return beforeLog;
}

/**
 * The index up to which a connected peer does not need the log: its match index, or that of the snapshot being sent.
 * The retained log is bounded, but the bound doubles whenever a snapshot is outdated before it arrives, so that even a
 * slow peer eventually catches up (rule 51).
 */
function endOfUnneeded({ options, log }: RaftState, progress: Progress, checkpoint: LogIndex): number {
  const { flow, match, contactTicks } = progress;
  const bound = checkpoint - options.maxTrailingEntries * 2 ** progress.outdatedSnapshots;
  if (flow.kind === 'snapshot') return flow.index > 0 ? Math.max(flow.index, bound) : log.lastIndex;
  if (match >= checkpoint - options.maxTrailingEntries) progress.outdatedSnapshots = 0;
  return contactTicks < options.electionTicks ? Math.max(match, bound) : log.lastIndex;
}
