import { type ApiObject, encodeObject, type Kind, type KindConversion } from '@berth/api';
import type { StoredBytes } from '../contract/stored-object.ts';
import { decodeStored } from '../contract/stored-object.ts';

/**
 * Stored bytes are immutable, so each value is converted once per version. An entry is garbage-collected with its
 * bytes.
 */
const convertedByValue = new WeakMap<Uint8Array, WeakMap<Kind, Uint8Array>>();

/**
 * Converts stored objects to the version of `kind`, keeping their order. Objects that need no conversion keep their
 * bytes.
 */
export async function convertAll<B extends StoredBytes>(kind: Kind, items: readonly B[]): Promise<readonly B[]> {
  const { conversion } = kind;
  if (conversion === undefined || items.length === 0) return items;
  if (conversion.callWebhook !== undefined) await callWebhook(kind, conversion, items);
  return items.map((item) => converted(kind, conversion, item));
}

export async function convertOne<B extends StoredBytes>(kind: Kind, item: B): Promise<B> {
  const [one] = await convertAll(kind, [item]);
  return one ?? item;
}

/** Converts synchronously; undefined if a conversion webhook must be called. */
export function convertNow<B extends StoredBytes>(kind: Kind, item: B): B | undefined {
  const { conversion } = kind;
  if (conversion === undefined) return item;
  const mustAsk = conversion.callWebhook !== undefined && known(kind, item) === undefined && isForeign(kind, item);
  return mustAsk ? undefined : converted(kind, conversion, item);
}

function converted<B extends StoredBytes>(kind: Kind, conversion: KindConversion, item: B): B {
  const value = known(kind, item) ?? keep(kind, item, conversion.toServed(decodeStored(item)));
  return value === item.value ? item : { ...item, value };
}

async function callWebhook(kind: Kind, conversion: KindConversion, items: readonly StoredBytes[]): Promise<void> {
  const foreign = items.filter((item) => known(kind, item) === undefined && isForeign(kind, item));
  for (const batch of batchesOf(foreign)) {
    const results = await conversion.callWebhook?.(batch.map(decodeStored), kind.apiVersion);
    for (const [index, answer] of (results ?? []).entries()) {
      const item = batch[index];
      if (item !== undefined) keep(kind, item, conversion.toServed(answer));
    }
  }
}

/** The maximum size of one request to a conversion webhook. The response may be ten times as large. */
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
  return convertedByValue.get(value)?.get(kind);
}

function keep(kind: Kind, item: StoredBytes, object: ApiObject): Uint8Array {
  const value = object === decodeStored(item) ? item.value : encodeObject(kind, object);
  const versions = convertedByValue.get(item.value) ?? new WeakMap<Kind, Uint8Array>();
  versions.set(kind, value);
  convertedByValue.set(item.value, versions);
  return value;
}
