import { ApiError, badRequest, type ToldChange } from '@berth/api';
import {
  decodeStored,
  keyOf,
  type ObjectName,
  type Past,
  type PastChange,
  type Query,
  queryInteger,
  queryText,
} from '@berth/registry';
import { type Consistency, type KeyRange, type Revision, revision, type StoreEvent } from '@berth/store';
import { type Answer, jsonBytes } from './answer.ts';
import type { ApiCall } from './api-call.ts';
import { readConsistency } from './read-consistency.ts';
import type { ServerParts } from './server-parts.ts';
import { toldChange, withheld } from './told-change.ts';
import { Visibility } from './visibility.ts';

const changesDefault = 50;
const changesMax = 500;
const apiVersion = 'berth.dev/v1';

/** `?history=true`: what happened to an object or to the objects of a list, newest first, also when they are gone. */
export async function changeHistory({ path, query, scope, server }: ApiCall): Promise<Answer> {
  const [labelSelector = '', fieldSelector = ''] = ['labelSelector', 'fieldSelector'].map((name) =>
    queryText(query, name),
  );
  const { range, selects } = scope.select(path.name === undefined ? { labelSelector, fieldSelector } : {});
  const wants = async ({ event }: PastChange): Promise<boolean> => {
    if (selects === undefined) return true;
    const versions = [event.previous, event.kind === 'put' ? event.kv : undefined];
    await server.registry.steps.next(valueBytes(event));
    return versions.some((version) => version !== undefined && selects(decodeStored(version)));
  };
  return whole(await changeList(server, query, { range, firstRevision: await scope.firstRevision(), wants }));
}

/** `?causes=true`: the last change of an object, and what it followed from. Of objects that the user may not read only the kind is shown. */
export async function objectCauses(
  { kind, query, requester, scope, server }: ApiCall,
  name: ObjectName,
): Promise<Answer> {
  const { until } = await boundsOf(server, query);
  const { origin, steps } = await server.registry.past.causes(kind, name, {
    fresh: readConsistency(query),
    after: revisionBefore(await scope.firstRevision()),
    ...(until === undefined ? {} : { before: until }),
  });
  const visibility = new Visibility(server, requester, 'get');
  const items: ToldChange[] = [];
  let isOriginShown = false;
  for (const step of steps) {
    await server.registry.steps.next(valueBytes(step.event));
    isOriginShown = await visibility.showsChange(keyOf(step.event), step.revision);
    items.push(isOriginShown ? toldChange(step) : withheld(toldChange(step)));
  }
  return whole({ kind: 'CauseList', apiVersion, origin: isOriginShown ? origin : { kind: origin.kind }, items });
}

export interface ChangeList {
  readonly kind: 'ChangeList';
  readonly apiVersion: string;
  /** Where the kept history begins. */
  readonly oldest?: { readonly revision: number; readonly time: string };
  /** There may be more before this revision: ask again with `before`. */
  readonly before?: number;
  readonly items: readonly ToldChange[];
}

/** The changes that a user may see and has asked for. */
export interface ChangeFilter {
  readonly range: KeyRange;
  /** No change before this revision is shown, or searched for. */
  readonly firstRevision: Revision;
  wants(change: PastChange): Promise<boolean>;
}

/** Changes of a range as the query wants them: `limit`, `by` a kind of writer, `before` a revision, `since` and `until` a revision or time. */
export async function changeList(
  server: ServerParts,
  query: Query,
  { firstRevision, range, wants }: ChangeFilter,
): Promise<ChangeList> {
  const limit = queryInteger(query, 'limit') ?? changesDefault;
  if (limit < 1 || limit > changesMax) throw badRequest(`limit: wanted 1 to ${changesMax}, got ${limit}`);
  const { past } = server.registry;
  const { since, until } = await boundsOf(server, query);
  const by = queryText(query, 'by');
  const { before, changes } = await past.changes({
    ...range,
    fresh: readConsistency(query),
    limit,
    wants,
    after: revision(Math.max(since ?? 0, revisionBefore(firstRevision))),
    ...(by === undefined ? {} : { by }),
    ...(until === undefined ? {} : { before: until }),
  });
  const items: ToldChange[] = [];
  for (const change of changes) {
    await server.registry.steps.next(valueBytes(change.event));
    items.push(toldChange(change));
  }
  const oldest = await past.oldest(firstRevision);
  return {
    kind: 'ChangeList',
    apiVersion,
    ...(oldest === undefined
      ? {}
      : { oldest: { revision: oldest.revision, time: new Date(oldest.wallMs).toISOString() } }),
    ...(before === undefined ? {} : { before }),
    items,
  };
}

/** `until` is told as the revision before which to look. */
async function boundsOf(
  { registry: { past } }: ServerParts,
  query: Query,
): Promise<{ readonly since?: Revision; readonly until?: Revision }> {
  const fresh = readConsistency(query);
  const [since, until, before] = ['since', 'until', 'before'].map((name) => queryText(query, name));
  if (until !== undefined && before !== undefined) throw badRequest('before: goes with since, not with until');
  if (before !== undefined && !/^[0-9]{1,15}$/.test(before))
    throw badRequest(`before: wanted a revision, got ${JSON.stringify(before)}`);
  const last = until === undefined ? undefined : (await past.moment(until, fresh)).revision + 1;
  const upper = before === undefined ? last : Number(before);
  return {
    ...(since === undefined ? {} : { since: await beginningOf(past, since, fresh) }),
    ...(upper === undefined ? {} : { until: revision(upper) }),
  };
}

/** Who wants to know more than is kept is told all that is. */
async function beginningOf(past: Past, since: string, fresh: Consistency): Promise<Revision> {
  try {
    return (await past.moment(since, fresh)).revision;
  } catch (error) {
    if (error instanceof ApiError && error.reason === 'Expired') return revision(0);
    throw error;
  }
}

function revisionBefore(first: Revision): Revision {
  return revision(Math.max(0, first - 1));
}

function valueBytes(event: StoreEvent): number {
  return (event.previous?.value.length ?? 0) + (event.kind === 'put' ? event.kv.value.length : 0);
}

function whole(value: unknown): Answer {
  return { kind: 'whole', code: 200, contentType: 'application/json', body: jsonBytes(value) };
}
