import { inspect, type Notice, type RaftState, type RaftStatus } from '@berth/raft';
import type { HistogramCounts } from '../link/histogram.ts';
import type { LogWriter } from './log-writer.ts';

/** Metrics of the consensus thread, sampled about once a second. Times are in milliseconds. */
export interface CoreMetrics {
  readonly status: RaftStatus;
  /** Notices since the start, counted by kind. Campaigns and step-downs are counted by cause. */
  readonly notices: Readonly<Record<string, number>>;
  readonly syncMs: HistogramCounts;
  readonly batchEntries: HistogramCounts;
  /** Longest delay of a tick in the last second. */
  readonly loopLagMs: number;
  /** 99th percentile of the tick delay over the last ten seconds. */
  readonly loopLagMsP99: number;
  /** Number of leadership transfers that this member started because its thread lagged. */
  readonly lagAbdications: number;
  readonly freeBytes: number;
  readonly messagesIn: number;
  readonly messagesOut: number;
  readonly messagesDropped: number;
  readonly messagesBad: number;
}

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
