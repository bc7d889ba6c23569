import { ApiError, badRequest, continueExpired, resourceVersionTooLarge } from '@berth/api';
import {
  type Consistency,
  type KeyRange,
  type KeyValue,
  type RangeResponse,
  type Revision,
  type Store,
  StoreError,
} from '@berth/store';
import type { ListOptions, ObjectPage, Selection } from '../contract/list.ts';
import { decodeStored } from '../contract/stored-object.ts';
import { nextKey } from '../stored/resource-key.ts';
import { convertAll } from '../versions/convert-objects.ts';
import { type ContinuePoint, decodeContinue, encodeContinue } from './continue-token.ts';

/** The number of keys read at once while scanning for selector matches. */
const scanKeys = 1_000;

/**
 * How long a continue token is valid. Kubernetes keeps 5 to 10 minutes of history. Berth keeps more, but clients expect
 * tokens to expire: a backup that takes hours would otherwise get a very old state as the current one.
 */
const pagesLifetimeMs = 480_000;

/**
 * `fresh` is the consistency to use if the options specify none. `nowMs` is the wall-clock time for paginated lists;
 * without it, continue tokens do not expire.
 */
export async function listObjects(
  store: Store,
  selection: Selection,
  options: ListOptions,
  fresh: Consistency,
  nowMs?: number,
): Promise<ObjectPage> {
  const point = continuePoint(options);
  const sinceMs = point?.sinceMs ?? nowMs;
  if (point !== undefined && nowMs !== undefined && nowMs - (point.sinceMs ?? nowMs) > pagesLifetimeMs)
    throw continueExpired(encodeContinue({ start: point.start }));
  const plan = readPlan(options, point, fresh);
  const token = (range: KeyRange, last: KeyValue, revision: Revision): string =>
    encodeContinue({
      revision,
      start: nextKey(last.key).slice(range.from.length),
      ...(sinceMs === undefined ? {} : { sinceMs }),
    });
  try {
    if (plan.exact !== undefined && (await selection.isReadableAt?.(plan.exact)) === false)
      throw new StoreError('compacted', `revision ${plan.exact} is older than the reader may see`);
    return await readPage(store, selection, options.limit, point, plan, token);
  } catch (error) {
    throw rejection(error, point, plan, store);
  }
}

/** Which state to read: the current one with the given consistency, or that of an exact revision. */
interface ReadPlan {
  readonly consistency: Consistency;
  readonly exact?: Revision;
}

/** Returns the continue token for the page after `last`. */
type TokenAfter = (range: KeyRange, last: KeyValue, revision: Revision) => string;

function readPlan(options: ListOptions, point: ContinuePoint | undefined, fresh: Consistency): ReadPlan {
  if (point !== undefined) return point.revision === undefined ? { consistency: fresh } : exactly(point.revision);
  const { resourceVersion, resourceVersionMatch, limit } = options;
  if (resourceVersion === undefined) return { consistency: fresh };
  if (resourceVersion === 0) return { consistency: { kind: 'local' } };
  const exact = resourceVersionMatch === 'Exact' || (resourceVersionMatch === undefined && limit !== undefined);
  return exact ? exactly(resourceVersion) : { consistency: { kind: 'atLeast', revision: resourceVersion } };
}

function exactly(revision: Revision): ReadPlan {
  return { consistency: { kind: 'atLeast', revision }, exact: revision };
}

async function readPage(
  store: Store,
  { range, selects, convertedTo }: Selection,
  limit: number | undefined,
  point: ContinuePoint | undefined,
  plan: ReadPlan,
  tokenAfter: TokenAfter,
): Promise<ObjectPage> {
  const rest = point === undefined ? range : { ...range, from: range.from + point.start };
  if (selects === undefined) {
    const response = await readKeys(store, rest, limit, plan);
    const { revision, kvs, more, count } = response;
    const last = kvs.at(-1);
    if (!more || last === undefined) return { revision, items: kvs };
    return { revision, items: kvs, continue: tokenAfter(range, last, revision), remaining: count - kvs.length };
  }
  const convert = async (kvs: readonly KeyValue[]): Promise<readonly KeyValue[]> =>
    convertedTo === undefined ? kvs : await convertAll(convertedTo, kvs);
  return searchPage(store, range, rest, { selects, convert }, limit ?? Number.POSITIVE_INFINITY, plan, tokenAfter);
}

interface Search {
  readonly selects: NonNullable<Selection['selects']>;
  /** Converts the objects to the version that the selector applies to, keeping their order. */
  convert(kvs: readonly KeyValue[]): Promise<readonly KeyValue[]>;
}

/** Scans until enough objects match. All reads use the revision of the first. */
async function searchPage(
  store: Store,
  range: KeyRange,
  rest: KeyRange,
  { selects, convert }: Search,
  limit: number,
  plan: ReadPlan,
  tokenAfter: TokenAfter,
): Promise<ObjectPage> {
  const items: KeyValue[] = [];
  const keysPerStep = limit === Number.POSITIVE_INFINITY ? undefined : Math.max(limit, scanKeys);
  let step = await readKeys(store, rest, keysPerStep, plan);
  const { revision } = step;
  for (;;) {
    const seen = await convert(step.kvs);
    for (const [index, kv] of step.kvs.entries()) {
      if (!selects(decodeStored(seen[index] ?? kv))) continue;
      items.push(kv);
      if (items.length < limit) continue;
      const ended = index === step.kvs.length - 1 && !step.more;
      return ended ? { revision, items } : { revision, items, continue: tokenAfter(range, kv, revision) };
    }
    const last = step.kvs.at(-1);
    if (!step.more || last === undefined) return { revision, items };
    step = await readKeys(store, { ...range, from: nextKey(last.key) }, keysPerStep, exactly(revision));
  }
}

function readKeys(store: Store, range: KeyRange, limit: number | undefined, plan: ReadPlan): Promise<RangeResponse> {
  return store.range({
    ...range,
    consistency: plan.consistency,
    ...(limit === undefined ? {} : { limit }),
    ...(plan.exact === undefined ? {} : { revision: plan.exact }),
  });
}

function continuePoint(options: ListOptions): ContinuePoint | undefined {
  if (options.continue === undefined) return undefined;
  if (options.resourceVersion !== undefined && options.resourceVersion !== 0)
    throw badRequest('specifying resource version is not allowed when using continue');
  const point = decodeContinue(options.continue);
  if (point === undefined) throw badRequest('continue key is not valid: the token was not issued by this server');
  return point;
}

function rejection(error: unknown, point: ContinuePoint | undefined, plan: ReadPlan, store: Store): unknown {
  if (!(error instanceof StoreError)) return error;
  if (error.code === 'compacted')
    return point === undefined
      ? new ApiError('Expired', 'The resourceVersion for the provided list is too old.')
      : continueExpired(encodeContinue({ start: point.start }));
  if (error.code === 'not-yet' || error.code === 'future-revision') {
    const { consistency } = plan;
    const requested = consistency.kind === 'atLeast' ? String(consistency.revision) : 'current';
    return resourceVersionTooLarge(requested, String(store.status().revision));
  }
  return error;
}
