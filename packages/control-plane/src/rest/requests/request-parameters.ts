import { badRequest } from '@berth/api';
import { parseDurationMs, parseTime } from '@berth/api/basics';
import {
  type NodeQuestion,
  type RequestView,
  requestRecordsMax,
  requestRetentionMs,
  requestTests,
} from '@berth/api/requests';
import { type Query, queryFlag, queryInteger, queryText } from '@berth/registry';

const minuteMs = 60_000;
/** Without `until`, the time ends this far ahead, because the clock of a node may be. */
const aheadMs = 24 * 60 * minuteMs;
const recordsDefault = 100;
/** A history has the shortest of these steps that gives at most `stepsMax` of them. */
const stepMinutes = [1, 2, 5, 10, 15, 30, 60];
const stepsMax = 400;

/** Reads the query of a route. Throws a `BadRequest` that names the invalid parameter. */
export function questionOf(view: RequestView, query: Query, nowMs: number): NodeQuestion {
  const [stack, route] = [queryText(query, 'stack'), queryText(query, 'route')];
  if (stack !== undefined && !/^[\w.-]{1,63}$/.test(stack))
    throw badRequest(`stack: expected the name of a stack, got ${JSON.stringify(stack)}`);
  if (route !== undefined && !/^(?:Ingress|HTTPRoute|GRPCRoute)\/[a-z\d.-]+$/.test(route))
    throw badRequest(`route: expected Ingress/NAME, HTTPRoute/NAME or GRPCRoute/NAME, got ${JSON.stringify(route)}`);
  const [status, method, host, path, client] = ['status', 'method', 'host', 'path', 'client'].map((name) =>
    queryText(query, name),
  );
  const filter = { route, status, method, host, path, client, durationMsMin: queryInteger(query, 'durationMsMin') };
  requestTests(filter);
  const unsupported = Object.entries(filter).find(
    ([name, value]) => value !== undefined && (view === 'history' || (view === 'pages' && name !== 'route')),
  );
  if (unsupported !== undefined) throw badRequest(`${unsupported[0]}: only records and summaries have this filter`);
  const [since, until] = [timeOf(query, 'since', nowMs), timeOf(query, 'until', nowMs)];
  if (since !== undefined && until !== undefined && since >= until)
    throw badRequest(`since: expected a time before until, got ${queryText(query, 'since')}`);
  const question = { view, stack, filter, sinceMs: since ?? 0, untilMs: Math.min(until ?? Infinity, nowMs + aheadMs) };
  if (view === 'history') return { ...question, ...stepsOf(question, nowMs) };
  if (view !== 'records') return question;
  const limit = queryInteger(query, 'limit') ?? recordsDefault;
  if (limit < 0 || limit > requestRecordsMax)
    throw badRequest(`limit: expected 0 to ${requestRecordsMax}, got ${limit}`);
  return { ...question, limit, isTail: queryFlag(query, 'tail') === true };
}

function timeOf(query: Query, name: string, nowMs: number): number | undefined {
  const text = queryText(query, name);
  if (text === undefined) return undefined;
  const timeMs = parseTime(text) ?? nowMs - (parseDurationMs(text) ?? Number.NaN);
  if (Number.isNaN(timeMs))
    throw badRequest(`${name}: expected a time in RFC 3339 or a duration such as 2h, got ${JSON.stringify(text)}`);
  return Math.min(Math.max(0, Math.floor(timeMs)), nowMs + aheadMs);
}

function stepsOf(asked: NodeQuestion, nowMs: number): Pick<NodeQuestion, 'sinceMs' | 'untilMs'> & { stepMs: number } {
  const [firstMs, lastMs] = [Math.max(asked.sinceMs, nowMs - requestRetentionMs), Math.min(asked.untilMs - 1, nowMs)];
  const stepMs = minuteMs * (stepMinutes.find((minutes) => lastMs - firstMs <= stepsMax * minutes * minuteMs) ?? 60);
  const sinceMs = firstMs - (firstMs % stepMs);
  return { stepMs, sinceMs, untilMs: Math.max(sinceMs, lastMs - (lastMs % stepMs) + stepMs) };
}
