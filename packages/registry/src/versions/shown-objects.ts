import { type ApiObject, encodeObject, type Kind, type KindConversion } from '@berth/api';
import type { StoredBytes } from '../stored/stored-bytes.ts';
import { decodeStored } from '../stored/stored-object.ts';

/** Stored bytes are never written to, so what a version makes of them is made once for everybody. An entry goes with its bytes. */
const shownByValue = new WeakMap<Uint8Array, WeakMap<Kind, Uint8Array>>();

/** Stored objects as a version shows them, in their order: the same bytes where it shows them as they are. */
export async function showAll<B extends StoredBytes>(kind: Kind, items: readonly B[]): Promise<readonly B[]> {
  const { conversion } = kind;
  if (conversion === undefined || items.length === 0) return items;
  if (conversion.ask !== undefined) await askFor(kind, conversion, items);
  return items.map((item) => shown(kind, conversion, item));
}

export async function showOne<B extends StoredBytes>(kind: Kind, item: B): Promise<B> {
  const [one] = await showAll(kind, [item]);
  return one ?? item;
}

/** The same without waiting; undefined when somebody has to be asked how the object looks in this version. */
export function showNow<B extends StoredBytes>(kind: Kind, item: B): B | undefined {
  const { conversion } = kind;
  if (conversion === undefined) return item;
  const mustAsk = conversion.ask !== undefined && known(kind, item) === undefined && isForeign(kind, item);
  return mustAsk ? undefined : shown(kind, conversion, item);
}

function shown<B extends StoredBytes>(kind: Kind, conversion: KindConversion, item: B): B {
  const value = known(kind, item) ?? keep(kind, item, conversion.show(decodeStored(item)));
  return value === item.value ? item : { ...item, value };
}

async function askFor(kind: Kind, conversion: KindConversion, items: readonly StoredBytes[]): Promise<void> {
  const foreign = items.filter((item) => known(kind, item) === undefined && isForeign(kind, item));
  for (const batch of batchesOf(foreign)) {
    const answers = await conversion.ask?.(batch.map(decodeStored), kind.apiVersion);
    for (const [index, answer] of (answers ?? []).entries()) {
      const item = batch[index];
      if (item !== undefined) keep(kind, item, conversion.show(answer));
    }
  }
}

/** Stored bytes in one request to a conversion webhook. Its answer may be ten times as long. */
const conversionBatchBytes = 1024 * 1024;

function batchesOf(items: readonly StoredBytes[]): readonly (readonly StoredBytes[])[] {
  const batches: StoredBytes[][] = [];
  let bytesLeft = 0;
  for (const item of items) {
    if (item.value.length > bytesLeft) {
      batches.push([]);
      bytesLeft = conversionBatchBytes;
    }
    batches.at(-1)?.push(item);
    bytesLeft -= item.value.length;
  }
  return batches;
}

function isForeign(kind: Kind, item: StoredBytes): boolean {
  return decodeStored(item).apiVersion !== kind.apiVersion;
}

function known(kind: Kind, { value }: StoredBytes): Uint8Array | undefined {
  return shownByValue.get(value)?.get(kind);
}

function keep(kind: Kind, item: StoredBytes, object: ApiObject): Uint8Array {
  const value = object === decodeStored(item) ? item.value : encodeObject(kind, object);
  const versions = shownByValue.get(item.value) ?? new WeakMap<Kind, Uint8Array>();
  versions.set(kind, value);
  shownByValue.set(item.value, versions);
  return value;
}
