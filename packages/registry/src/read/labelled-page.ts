import type { Kind } from '@berth/api';
import type { Consistency, Store } from '@berth/store';
import type { ObjectCache } from '../cache/object-cache.ts';
import type { ListOptions, ObjectPage, Selection } from '../contract/list.ts';
import { storageKey } from '../stored/resource-key.ts';

/** Below this size of a namespace, or if more than this share of it matches, a scan is as fast as the index. */
const scannedObjectsMin = 200;
const matchingShareMax = 0.2;

/**
 * Answers a list by label from the cache's label index. Undefined if the list needs a scan, for example because the
 * cache is behind the store or the result has more than one page.
 */
export async function labelledPage(
  { cache, store }: { readonly cache: ObjectCache; readonly store: Store },
  kind: Kind,
  { convertedTo, labelled, range, selects }: Selection,
  options: ListOptions,
  fresh: Consistency,
): Promise<ObjectPage | undefined> {
  const isCurrentState = options.continue === undefined && (options.resourceVersion ?? 0) === 0;
  if (labelled === undefined || convertedTo !== undefined || range.to === undefined || !isCurrentState)
    return undefined;
  const { labels, namespace } = labelled;
  const objects = cache.of(kind.resource);
  const count = objects.count(namespace);
  if (count < scannedObjectsMin) return undefined;
  const consistency = options.resourceVersion === 0 ? ({ kind: 'local' } as const) : fresh;
  const { revision } = await store.range({ from: range.from, consistency });
  if (cache.revision !== revision) return undefined;
  const candidates = objects.labelled(namespace, labels);
  if (candidates.length > Math.min(count * matchingShareMax, (options.limit ?? count) - 1)) return undefined;
  const keys = candidates
    .filter((object) => selects?.(object as Parameters<NonNullable<typeof selects>>[0]) !== false)
    .map(({ metadata }) => storageKey(kind, { namespace, name: metadata.name }));
  const responses = await Promise.all(
    keys.map((from) => store.range({ from, revision, consistency: { kind: 'local' } })),
  );
  return { revision, items: responses.flatMap(({ kvs }) => kvs) };
}
