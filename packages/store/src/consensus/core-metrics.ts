import { inspect, type Notice, type RaftState } from '@berth/raft';
import type { CoreMetrics } from '../link/core-messages.ts';
import type { LogWriter } from './log-writer.ts';

/** Notices whose reason is free text, which cannot be used as a label. */
const freeTextKinds: ReadonlySet<Notice['kind']> = new Set(['halted', 'bad-message']);

/** Counts notices by kind, and where there is one, by cause. */
export class NoticeCounts {
  readonly #counts = new Map<string, number>();

  add(notice: Notice): void {
    const cause = 'cause' in notice ? ` ${notice.cause}` : 'reason' in notice ? ` ${notice.reason}` : '';
    const name = freeTextKinds.has(notice.kind) ? notice.kind : `${notice.kind}${cause}`;
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }

  counts(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#counts);
  }
}

export interface MetricsSources {
  readonly state: RaftState;
  readonly notices: NoticeCounts;
  readonly writer: LogWriter;
  readonly loopLagMs: number;
  readonly loopLagMsP99: number;
  readonly lagAbdications: number;
  readonly freeBytes: number;
  readonly transport: {
    readonly messagesIn: number;
    readonly messagesOut: number;
    readonly dropped: number;
    readonly badMessages: number;
  };
}

export function coreMetrics(sources: MetricsSources): CoreMetrics {
  const { state, notices, writer, transport, ...measured } = sources;
  return {
    status: inspect(state),
    notices: notices.counts(),
    syncMs: writer.syncMs.counts(),
    batchEntries: writer.batchEntries.counts(),
    ...measured,
    messagesIn: transport.messagesIn,
    messagesOut: transport.messagesOut,
    messagesDropped: transport.dropped,
    messagesBad: transport.badMessages,
  };
}
