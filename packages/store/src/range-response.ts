import { type BoundedRange, boundedRange } from './key-range.ts';
import type { KeySpace } from './mvcc/key-space.ts';
import type { Revision } from './revision.ts';
import type { KeyValue, RangeRequest, RangeResponse } from './store.ts';
import { StoreError } from './store-error.ts';

const noBytes = new Uint8Array(0);

/** Revision 1 is the empty store: nothing changed there. */
export const firstChange = 2;

/** Serves a range from the current state, collecting only as many keys as requested. */
export function currentRangeResponse(space: KeySpace, request: RangeRequest): RangeResponse {
  const range: BoundedRange = boundedRange(request);
  const limit = limitOf(request);
  if (request.countOnly === true)
    return { revision: space.revision, kvs: [], more: false, count: space.present.countIn(range) };
  const kvs = space.present.slice(range, limit);
  const count = kvs.length < limit ? kvs.length : space.present.countIn(range);
  return { revision: space.revision, kvs: projected(kvs, request), more: count > kvs.length, count };
}

/** Serves a range from its complete state at an old revision. The response carries that revision. */
export function pastRangeResponse(at: Revision, all: readonly KeyValue[], request: RangeRequest): RangeResponse {
  if (request.countOnly === true) return { revision: at, kvs: [], more: false, count: all.length };
  const kvs = all.slice(0, limitOf(request));
  return { revision: at, kvs: projected(kvs, request), more: all.length > kvs.length, count: all.length };
}

/** Throws `compacted` or `future-revision` for a revision that cannot be served. */
export function checkRevision(
  at: Revision,
  space: { readonly revision: Revision; readonly compactRevision: Revision },
): void {
  if (at > space.revision)
    throw new StoreError(
      'future-revision',
      `revision ${at} does not exist yet, the current revision is ${space.revision}`,
    );
  if (at < space.compactRevision)
    throw new StoreError('compacted', `revision ${at} has been compacted, history begins at ${space.compactRevision}`);
}

function limitOf(request: RangeRequest): number {
  return request.limit === undefined || request.limit === 0 ? Number.POSITIVE_INFINITY : request.limit;
}

function projected(kvs: readonly KeyValue[], request: RangeRequest): readonly KeyValue[] {
  return request.keysOnly === true ? kvs.map((kv) => ({ ...kv, value: noBytes })) : kvs;
}
