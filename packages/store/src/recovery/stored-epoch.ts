import type { agentV1 } from '@berth/wire';
import { prefixRange } from '../key-range.ts';
import type { KeyRange, KeyValue, MemberAddress, Store } from '../store.ts';

/** Holds the ID and the ancestors of the current epoch, which starts at the revision of this key. */
export const epochKey = '/berth/epoch';
/** Holds the revision and the time of the snapshot that was restored last. */
export const lastRestoreKey = '/berth/last-restore';
/** Where recoveries are recorded; the value of each is the JSON of a `MemberInspection`, its key ends with the wall time. */
export const recoveryPrefix = '/berth/recoveries/';

export const epochRanges: readonly KeyRange[] = [
  { from: epochKey },
  { from: lastRestoreKey },
  prefixRange(recoveryPrefix),
];

/** Older ancestors are dropped, which changes only the wording of a refusal. */
const ancestorsMax = 16;

/** The ancestors of a child of this epoch. */
export function lineageOf({ ancestors, id }: agentV1.Epoch): string[] {
  return [id, ...ancestors].slice(0, ancestorsMax);
}

/** `records` are the values in `epochRanges`. */
export function epochOf(records: readonly KeyValue[]): agentV1.Epoch {
  const record = records.find(({ key }) => key === epochKey);
  const stored: agentV1.Epoch =
    record === undefined
      ? { id: '', ancestors: [], revision: 0 }
      : { ...JSON.parse(Buffer.from(record.value).toString()), revision: record.modRevision };
  // The commands of 0.2.0 and earlier write only the record of the recovery or restore.
  const revision = Math.max(0, ...records.map(({ modRevision }) => modRevision));
  return revision === stored.revision ? stored : { id: `revision-${revision}`, ancestors: lineageOf(stored), revision };
}

/** Needs no quorum. Undefined while the store is empty, as on a server that has just joined. */
export async function readEpoch(store: Pick<Store, 'range'>): Promise<agentV1.Epoch | undefined> {
  const found = await Promise.all(
    epochRanges.map((range) => store.range({ ...range, consistency: { kind: 'local' } })),
  );
  return found.some(({ revision }) => revision <= 1) ? undefined : epochOf(found.flatMap(({ kvs }) => kvs));
}

/** The members that the cluster had before each recovery since `sinceMs` and since its last restore. */
export async function membersBeforeRecoveries(
  store: Pick<Store, 'range'>,
  sinceMs: number,
): Promise<readonly MemberAddress[]> {
  const read = async (range: KeyRange) => (await store.range({ ...range, consistency: { kind: 'local' } })).kvs;
  const [restore] = await read({ from: lastRestoreKey });
  return (await read(prefixRange(recoveryPrefix)))
    .filter(({ modRevision }) => modRevision > (restore?.modRevision ?? 0))
    .filter(({ key }) => Number(key.slice(recoveryPrefix.length)) >= sinceMs)
    .flatMap(({ value }) => (JSON.parse(Buffer.from(value).toString()) as { members: MemberAddress[] }).members);
}
