import { parseDurationMs } from '@berth/api/basics';
import {
  gapTexts,
  type RequestGaps,
  type RequestList,
  type RequestSummary,
  requestRecordsMax,
  requestsPath,
  usualPages,
} from '@berth/api/requests';
import type { World } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { localTime } from '../client/point-in-time.ts';
import { rangeOf, type TimeFlags } from '../client/time-range.ts';
import { type OutputFlags, printJson } from '../terminal/list-output.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { pageLines, RecordTable, summaryLines } from './request-tables.ts';

export interface RequestFlags extends OutputFlags, TimeFlags {
  readonly follow?: boolean;
  readonly tail?: number;
  readonly status?: string;
  readonly host?: string;
  readonly path?: string;
  readonly client?: string;
  /** Milliseconds. */
  readonly slower?: number;
  readonly summary?: boolean;
  readonly pages?: boolean;
}

/** Whose requests are shown. Without a namespace, those that belong to none. */
export interface RequestScope {
  readonly client: ApiClient;
  readonly terminal: Terminal;
  readonly world: World;
  readonly namespace: string | undefined;
  readonly stack?: string;
  /** `KIND/NAME`. */
  readonly route?: string | undefined;
  /** Rejects if the stack or route does not exist. It is asked only if nothing was found. */
  requireSite?(): Promise<unknown>;
}

const tailDefault = 100;
const summarySinceDefault = '24h';
const followIntervalMs = 1000;

/** `berth stack requests` and `berth network requests`. The exit code is 1 if the requests of a node are missing. */
export async function showRequests(scope: RequestScope, flags: RequestFlags): Promise<number> {
  rangeOf(flags, scope.world.clock.wallMs());
  const gaps = new GapReport(scope.terminal);
  const show = flags.pages ? showPages : flags.summary ? showSummary : showRecords;
  const nothing = await show(scope, flags, gaps);
  if (nothing === undefined) return gaps.exitCode;
  await scope.requireSite?.();
  scope.terminal.error(nothing);
  if (scope.namespace !== undefined && (scope.stack ?? scope.route) === undefined)
    scope.terminal.error(`Only the namespace ${scope.namespace} was searched; -n selects another.`);
  return gaps.exitCode;
}

/** Prints each gap once, also while the command follows. */
class GapReport {
  exitCode = 0;
  readonly #terminal: Terminal;
  readonly #printed = new Set<string>();

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  take(gaps: RequestGaps): void {
    if (gaps.unreachable.length > 0) this.exitCode = 1;
    for (const text of gapTexts(gaps, localTime).filter((each) => !this.#printed.has(each))) {
      this.#printed.add(text);
      this.#terminal.error(`Warning: ${text}`);
    }
  }
}

function queryOf({ route, stack }: RequestScope, { client, host, path, since, slower, status, until }: RequestFlags) {
  return { stack, route, since, until, status, host, path, client, durationMsMin: slower };
}

/** Like the other two, it resolves with a message if it has found nothing. */
async function showRecords(scope: RequestScope, flags: RequestFlags, gaps: GapReport): Promise<string | undefined> {
  const { terminal, world } = scope;
  const tail = flags.tail ?? (flags.since === undefined ? tailDefault : undefined);
  if (tail !== undefined && tail > requestRecordsMax)
    throw new Error(`--tail: expected at most ${requestRecordsMax}, got ${tail}; --since prints any number`);
  const client = flags.follow ? scope.client.withRetries(world) : scope.client;
  const table = new RecordTable(terminal);
  let paging: object = tail === undefined ? { limit: requestRecordsMax } : { tail: true, limit: tail };
  let printed = 0;
  for (let isFirst = true; ; isFirst = false) {
    const query = { ...queryOf(scope, flags), ...paging };
    const list = await client.json<RequestList>({ path: requestsPath(scope.namespace, 'records'), query });
    if (flags.output === 'json') for (const item of list.items) terminal.line(JSON.stringify(item));
    else table.print(list.items);
    gaps.take(list);
    printed += list.items.length;
    paging = { limit: requestRecordsMax, after: list.next };
    if (list.hasMore && !(isFirst && tail !== undefined)) continue;
    if (flags.follow !== true) {
      if (list.hasMore && flags.tail === undefined)
        terminal.error(`These are the last ${tail} requests. --since prints all of a time.`);
      return printed === 0 && !list.hasMore ? 'No request was found.' : undefined;
    }
    if (isFirst && printed === 0) await scope.requireSite?.();
    await world.timers.sleep(followIntervalMs);
  }
}

async function showSummary(scope: RequestScope, flags: RequestFlags, gaps: GapReport): Promise<string | undefined> {
  const { client, namespace, terminal } = scope;
  const { since = flags.until === undefined ? summarySinceDefault : undefined, until } = flags;
  const query = queryOf(scope, { ...flags, ...(since && { since }) });
  const summary = await client.json<RequestSummary>({ path: requestsPath(namespace, 'summary'), query });
  const shown = (time: string): string => (parseDurationMs(time) === undefined ? localTime(time) : `${time} ago`);
  const timeText = [since && `since ${shown(since)}`, until && `until ${shown(until)}`]
    .filter(Boolean)
    .join(' ')
    .replace(/^since (\S+) ago$/, 'in the last $1');
  if (flags.output === 'json') printJson(terminal, summary);
  else if (summary.total.requests > 0) for (const line of summaryLines(summary, timeText)) terminal.line(line);
  gaps.take(summary);
  return summary.total.requests === 0 ? `No request was found ${timeText}.` : undefined;
}

async function showPages(scope: RequestScope, flags: RequestFlags, gaps: GapReport): Promise<string | undefined> {
  const { client, namespace, route, stack, terminal } = scope;
  if (namespace === undefined) throw new Error('--pages cannot be used with --unrouted');
  const pages = await usualPages(client, { namespace, route, stack });
  if (flags.output === 'json') printJson(terminal, pages);
  else if (pages.items.length > 0) for (const line of pageLines(pages.items)) terminal.line(line);
  gaps.take(pages);
  return pages.items.length === 0
    ? 'No usual page is known. A page needs two successful GET requests without a query, cookie or credentials.'
    : undefined;
}
