import { FieldErrorList, formatTime, invalid } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { type Query, queryFlag, queryInteger, queryText } from '@berth/registry';
import type { LogsTunnel } from '../../http/tunnel-port.ts';

/** Parses the query as Kubernetes' PodLogOptions. `nowMs` converts `sinceSeconds` into a time. */
export function logOptions(
  query: Query,
  podName: string,
  nowMs: number,
): Omit<LogsTunnel, 'kind' | 'podUid' | 'container'> {
  const errors = new FieldErrorList();
  const tailLines = atLeast(0, 'tailLines', query, errors);
  const limitBytes = atLeast(1, 'limitBytes', query, errors);
  const sinceTime = sinceOf(query, nowMs, errors);
  if (errors.errors.length > 0) throw invalid({ group: '', kind: 'PodLogOptions' }, podName, errors.errors);
  return {
    follow: queryFlag(query, 'follow') ?? false,
    previous: queryFlag(query, 'previous') ?? false,
    timestamps: queryFlag(query, 'timestamps') ?? false,
    ...(tailLines === undefined ? {} : { tailLines }),
    ...(limitBytes === undefined ? {} : { limitBytes }),
    ...(sinceTime === undefined ? {} : { sinceTime }),
  };
}

function atLeast(min: number, name: string, query: Query, errors: FieldErrorList): number | undefined {
  const value = queryInteger(query, name);
  if (value !== undefined && value < min) errors.invalid(name, value, `must be greater than or equal to ${min}`);
  return value;
}

function sinceOf(query: Query, nowMs: number, errors: FieldErrorList): string | undefined {
  const seconds = atLeast(1, 'sinceSeconds', query, errors);
  const time = queryText(query, 'sinceTime');
  if (seconds !== undefined && time !== undefined)
    errors.forbidden('', 'at most one of `sinceTime` or `sinceSeconds` may be specified');
  if (time !== undefined && parseTime(time) === undefined)
    errors.invalid('sinceTime', time, 'must be an RFC 3339 time, e.g. "2006-01-02T15:04:05Z"');
  return time ?? (seconds === undefined ? undefined : formatTime(nowMs - seconds * 1000));
}
