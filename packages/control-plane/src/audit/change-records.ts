import type { ChangeRecord } from '@berth/api';
import { storageKey } from '@berth/registry';
import { type KeyValue, prefixRange, type Store } from '@berth/store';
import { holderOf } from '../fairness/shared-capacity.ts';

/**
 * Who changed which object and when, without the values. The history has one size limit for the whole cluster, so one namespace can
 * shorten it for all. These records outlast that: they are ordinary keys of the store, one for each namespace, each with its own limit.
 */

const prefix = '/berth/change-records/namespaces/';
/** Stands for objects without a namespace. No namespace has this name. */
const clusterScope = '_cluster';

/** The size limit for the record of one namespace: about 2,500 changes. */
export const recordBytesMax: number = 256 * 1024;
/** The size limit for all records. Beyond it, the largest ones are trimmed. */
export const allRecordsBytesMax: number = 16 * 1024 * 1024;

/** One change by a user, as it is stored. */
export type RecordedChange = readonly [
  revision: number,
  wallMs: number,
  type: ChangeRecord['type'],
  resource: string,
  name: string,
  user: string,
];

export function recordKey(namespace: string | undefined): string {
  return prefix + (namespace ?? clusterScope);
}

/** Reads the record of one namespace, or all records. */
export async function readRecords(
  store: Pick<Store, 'range'>,
  namespace: string | undefined,
  consistency: 'linearizable' | 'local',
): Promise<readonly KeyValue[]> {
  const range = namespace === undefined ? prefixRange(prefix) : { from: recordKey(namespace) };
  return (await store.range({ ...range, consistency: { kind: consistency } })).kvs;
}

/** Oldest first. */
export function changesIn({ value }: KeyValue): readonly RecordedChange[] {
  return JSON.parse(Buffer.from(value).toString()) as readonly RecordedChange[];
}

/** The storage key of the object that a change in a record is about. */
export function changedKey(record: KeyValue, [, , , resource, name]: RecordedChange): string {
  const namespace = record.key.slice(prefix.length);
  return storageKey({ resource }, namespace === clusterScope ? { name } : { namespace, name });
}

export function bytesOf(changes: readonly RecordedChange[]): number {
  return changes.reduce((bytes, change) => bytes + changeBytes(change), 0);
}

/** An upper bound, with the numbers and the punctuation of JSON. */
function changeBytes([, , , resource, name, user]: RecordedChange): number {
  return 56 + resource.length + name.length + user.length;
}

/** The largest size that each part may keep so that all of them fit into `total`. Smaller parts keep everything. */
export function fairLimit(sizes: readonly number[], total: number): number {
  let left = total;
  const ascending = sizes.toSorted((a, b) => a - b);
  for (const [index, size] of ascending.entries()) {
    const share = Math.floor(left / (ascending.length - index));
    if (size > share) return share;
    left -= size;
  }
  return Number.POSITIVE_INFINITY;
}

/**
 * Returns the changes that fit into `bytesMax`, oldest first. The users with the most changes are trimmed, so that one
 * user cannot displace another's. Superseded updates are dropped first, then the oldest changes.
 */
export function trimmed(changes: readonly RecordedChange[], bytesMax: number): readonly RecordedChange[] {
  const byUser = [...Map.groupBy(changes, ([, , , , , user]) => holderOf({ user })).values()];
  const limit = fairLimit(byUser.map(bytesOf), bytesMax);
  if (limit === Number.POSITIVE_INFINITY) return changes;
  const kept = new Set<RecordedChange>();
  for (const own of byUser) {
    let bytes = 0;
    for (const change of byImportance(own)) {
      bytes += changeBytes(change);
      if (bytes > limit) break;
      kept.add(change);
    }
  }
  return changes.filter((change) => kept.has(change));
}

function byImportance(changes: readonly RecordedChange[]): readonly RecordedChange[] {
  const seen = new Set<string>();
  const { latest = [], repeated = [] } = Object.groupBy(changes.toReversed(), ([, , type, resource, name]) => {
    const what = `${type} ${resource}/${name}`;
    const isRepeated = seen.has(what);
    seen.add(what);
    return isRepeated ? 'repeated' : 'latest';
  });
  return [...latest, ...repeated];
}
