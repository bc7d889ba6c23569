import { isFields } from '../../meta/json-annotation.ts';

export interface TaskProgress {
  /** The bytes that were processed so far. */
  readonly bytes: number;
  /** From 0 to 100. */
  readonly percent: number;
}

const taskFailures = ['NoRepository', 'TargetFull'] as const;

/** The failures to which the leader reacts. Agents before 0.4.0 name none. */
export type TaskFailure = (typeof taskFailures)[number];

/** The state of a long task on a node, as its agent reports it. */
export type TaskReport =
  | { readonly state: 'running'; readonly progress?: TaskProgress; readonly text?: string }
  | { readonly state: 'done'; readonly result?: unknown }
  | { readonly state: 'failed'; readonly error: string; readonly reason?: TaskFailure };

/** Longer error messages are truncated, because they are stored. */
const errorLengthMax = 1_000;

/** The well-formed reports in a message from an agent, by task ID. */
export function taskReportsOf(message: unknown): ReadonlyMap<string, TaskReport> {
  const reports = new Map<string, TaskReport>();
  for (const [id, sent] of Object.entries(isFields(message) ? message : {})) {
    const { error, progress, reason, result, state, text } = isFields(sent)
      ? sent
      : ({} as Readonly<Record<string, unknown>>);
    if (state === 'done') reports.set(id, result === undefined ? { state } : { state, result });
    const known = taskFailures.find((each) => each === reason);
    if (state === 'failed')
      reports.set(id, { state, error: String(error).slice(0, errorLengthMax), ...(known && { reason: known }) });
    if (state !== 'running') continue;
    const { bytes, percent } = isFields(progress) ? progress : ({} as Readonly<Record<string, unknown>>);
    if (typeof text === 'string') reports.set(id, { state, text: text.slice(0, errorLengthMax) });
    else reports.set(id, isCount(bytes) && isCount(percent) ? { state, progress: { bytes, percent } } : { state });
  }
  return reports;
}

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
