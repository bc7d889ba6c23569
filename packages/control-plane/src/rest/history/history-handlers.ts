import { ApiError, badRequest, type ChangeRecord } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import {
  decodeStored,
  foundBytesMax,
  type HistoryChange,
  keyOf,
  type ObjectHistory,
  type ObjectName,
  type Query,
  queryInteger,
  queryText,
  type Selects,
} from '@berth/registry';
import { type KeyRange, type Revision, revision, type StoreEvent } from '@berth/store';
import { type ApiResponse, jsonBytes } from '../../http/api-response.ts';
import type { ApiCall } from '../api-call.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';
import { readConsistency } from '../read-consistency.ts';
import { reserveResponse } from '../request-shares.ts';
import { Visibility } from '../visibility.ts';
import { changeRecordOf, redacted } from './change-record.ts';
import { recordedChanges } from './recorded-history.ts';

const changesDefault = 50;
const changesMax = 500;
const apiVersion = 'berth.dev/v1';

/** `?history=true`: the changes of an object or a collection, newest first, including deleted objects. */
export async function changeHistory(call: ApiCall): Promise<ApiResponse> {
  const { path, query, scope, server } = call;
  await reserveResponse(call, foundBytesMax);
  const [labelSelector = '', fieldSelector = ''] = ['labelSelector', 'fieldSelector'].map((name) =>
    queryText(query, name),
  );
  const selectors = path.name === undefined ? { labelSelector, fieldSelector } : {};
  const { range, selects } = scope.select(selectors);
  // The scope has the name already. Any other selector needs the values.
  const isByValue =
    (selectors.labelSelector ?? '') !== '' || !/^(metadata\.name=[^,]*)?$/.test(selectors.fieldSelector ?? '');
  const filter: ChangeFilter = {
    range,
    namespace: scope.namespace,
    firstRevision: await scope.firstRevision(),
    isVisible: (key) => scope.contains(key),
    ...(isByValue && selects !== undefined ? { selects } : {}),
  };
  return whole(await changeList(server, query, filter));
}

/**
 * `?causes=true`: the last change of an object and the chain of its causes. For objects that the user may not read,
 * only the kind is shown.
 */
export async function objectCauses(call: ApiCall, name: ObjectName): Promise<ApiResponse> {
  const { kind, query, requester, scope, server } = call;
  await reserveResponse(call, foundBytesMax);
  const { until } = await boundsOf(server, query);
  if (until?.expired !== undefined) throw until.expired;
  const { origin, steps } = await server.registry.history.causes(kind, name, {
    fresh: readConsistency(query),
    after: revisionBefore(await scope.firstRevision()),
    ...(until?.revision === undefined ? {} : { before: until.revision }),
  });
  const visibility = new Visibility(server, requester, 'get');
  const items: ChangeRecord[] = [];
  let isOriginVisible = false;
  for (const step of steps) {
    await server.registry.steps.next(valueBytes(step.event));
    isOriginVisible = await visibility.isChangeVisible(keyOf(step.event), step.revision);
    items.push(isOriginVisible ? changeRecordOf(step) : redacted(changeRecordOf(step)));
  }
  return whole({ kind: 'CauseList', apiVersion, origin: isOriginVisible ? origin : { kind: origin.kind }, items });
}

export interface ChangeList {
  readonly kind: 'ChangeList';
  readonly apiVersion: string;
  /** The start of the retained history. */
  readonly oldest?: { readonly revision: number; readonly time: string };
  /** There may be more changes before this revision. Pass it as `before` to get the next page. */
  readonly before?: number;
  readonly items: readonly ChangeRecord[];
}

/** The changes that a user may see and has asked for. */
export interface ChangeFilter {
  readonly range: KeyRange;
  /** No change before this revision is shown, or searched for. */
  readonly firstRevision: Revision;
  /** The one namespace of the changes, if there is one. */
  readonly namespace: string | undefined;
  isVisible(key: string, revision: number): boolean | Promise<boolean>;
  /** Only changes of objects that match before or after the change. */
  readonly selects?: Selects;
}

/**
 * Lists changes according to the query: `limit`, `by` (writer type), `before` (revision), `since` and `until` (revision
 * or time).
 */
export async function changeList(server: HandlerDependencies, query: Query, filter: ChangeFilter): Promise<ChangeList> {
  const limit = queryInteger(query, 'limit') ?? changesDefault;
  if (limit < 1 || limit > changesMax) throw badRequest(`limit: must be between 1 and ${changesMax}, got ${limit}`);
  const { since, until } = await boundsOf(server, query);
  const by = queryText(query, 'by');
  const after = revision(Math.max(since?.revision ?? 0, revisionBefore(filter.firstRevision)));
  const search = { fresh: readConsistency(query), limit, after, ...(by === undefined ? {} : { by }) };
  const kept: Pick<ChangeList, 'before' | 'items'> =
    until?.expired === undefined
      ? await retainedChanges(server, filter, {
          ...search,
          ...(until?.revision === undefined ? {} : { before: until.revision }),
        })
      : { items: [] };
  const { compactRevision } = server.store.status();
  const includesRecords =
    kept.before === undefined && after < compactRevision && (by ?? 'user') === 'user' && filter.selects === undefined;
  const recorded: typeof kept = includesRecords
    ? await recordedChanges(server, {
        ...filter,
        after,
        before: Math.min(
          compactRevision,
          until?.revision ?? compactRevision,
          kept.items.at(-1)?.revision ?? compactRevision,
        ),
        sinceMs: since?.wallMs ?? 0,
        untilMs: until?.wallMs ?? Number.POSITIVE_INFINITY,
        limit: limit - kept.items.length,
      })
    : { items: [] };
  if (until?.expired !== undefined && recorded.items.length === 0) throw until.expired;
  const oldest = await server.registry.history.oldest(filter.firstRevision);
  const before = kept.before ?? recorded.before;
  return {
    kind: 'ChangeList',
    apiVersion,
    ...(oldest === undefined
      ? {}
      : { oldest: { revision: oldest.revision, time: new Date(oldest.wallMs).toISOString() } }),
    ...(before === undefined ? {} : { before }),
    items: [...kept.items, ...recorded.items],
  };
}

async function retainedChanges(
  { registry: { history, steps } }: HandlerDependencies,
  { range, selects, isVisible }: ChangeFilter,
  search: Omit<Parameters<ObjectHistory['changes']>[0], 'from'>,
): Promise<Pick<ChangeList, 'before' | 'items'>> {
  const wants = async ({ event, revision: at }: HistoryChange): Promise<boolean> => {
    if (!(await isVisible(keyOf(event), at))) return false;
    if (selects === undefined) return true;
    await steps.next(valueBytes(event));
    const versions = [event.previous, event.kind === 'put' ? event.kv : undefined];
    return versions.some((version) => version !== undefined && selects(decodeStored(version)));
  };
  const { changes, ...next } = await history.changes({ ...range, ...search, wants });
  const items: ChangeRecord[] = [];
  for (const change of changes) {
    await steps.next(valueBytes(change.event));
    items.push(changeRecordOf(change));
  }
  return { items, ...next };
}

/** One end of the requested period. A time before the retained history has no revision. */
interface Bound {
  readonly revision?: Revision;
  readonly wallMs?: number;
  /** The error for a read at that moment, if it is before the retained history. */
  readonly expired?: ApiError;
}

/** The revision of `until` is exclusive. */
async function boundsOf(
  { registry: { history } }: HandlerDependencies,
  query: Query,
): Promise<{ readonly since: Bound | undefined; readonly until: Bound | undefined }> {
  const fresh = readConsistency(query);
  const [since, until, before] = ['since', 'until', 'before'].map((name) => queryText(query, name));
  if (until !== undefined && before !== undefined) throw badRequest('before: cannot be combined with until');
  if (before !== undefined && !/^[0-9]{1,15}$/.test(before))
    throw badRequest(`before: must be a revision, got ${JSON.stringify(before)}`);
  const boundAt = async (text: string, offset: number): Promise<Bound> => {
    try {
      return { revision: revision((await history.moment(text, fresh)).revision + offset) };
    } catch (expired) {
      if (!(expired instanceof ApiError) || expired.reason !== 'Expired') throw expired;
      const wallMs = parseTime(text);
      return wallMs === undefined ? { revision: revision(Number(text) + offset), expired } : { wallMs, expired };
    }
  };
  const upper = before === undefined ? undefined : { revision: revision(Number(before)) };
  return {
    since: since === undefined ? undefined : await boundAt(since, 0),
    until: until === undefined ? upper : await boundAt(until, 1),
  };
}

function revisionBefore(first: Revision): Revision {
  return revision(Math.max(0, first - 1));
}

function valueBytes(event: StoreEvent): number {
  return (event.previous?.value.length ?? 0) + (event.kind === 'put' ? event.kv.value.length : 0);
}

function whole(value: unknown): ApiResponse {
  return { kind: 'whole', code: 200, contentType: 'application/json', body: jsonBytes(value) };
}
