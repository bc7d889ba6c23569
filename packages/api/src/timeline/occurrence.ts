import type { TimelineReason } from './timeline-events.ts';

/** What the change of one object means for the stacks that it concerns. */
export interface Occurrence {
  readonly reason: TimelineReason;
  readonly text: string;
  /** RFC 3339. Default: the time of the change. */
  readonly time?: string | undefined;
  readonly endTime?: string | undefined;
  readonly service?: string;
  readonly node?: string | undefined;
  /** Repetitions with the same reason, service and cause form a series, which has the latest text. Default: the text. */
  readonly cause?: string;
}
