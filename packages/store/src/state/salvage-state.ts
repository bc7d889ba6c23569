import { rename, rm } from 'node:fs/promises';
import { CodecError, unlessDamaged } from '../codec/byte-reader.ts';
import { ByteWriter } from '../codec/byte-writer.ts';
import { salvage } from '../leveldb/salvage.ts';
import type { KeyValue } from '../store.ts';
import { StateDatabase } from './state-database.ts';
import { decodeMeta, encodeMeta, type StateMeta } from './state-meta.ts';
import { decodeValue, encodeValue, isReference, recordKeys, verifiedChanges } from './state-records.ts';

/**
 * Rebuilds a corrupt state directory from its readable records, without the settled history. The caller must verify
 * with the state hash that the current values are complete. Throws a `CodecError` if the meta record is lost.
 */
export async function salvageState(path: string): Promise<void> {
  const record = (await salvage(path, (key) => key === recordKeys.meta)).get(recordKeys.meta);
  if (record === undefined) throw new CodecError('the meta record is lost');
  const meta = decodeMeta(record);
  const unsettled = recordKeys.historyFrom(meta.settledRevision + 1);
  const records = await salvage(
    path,
    (key) => key.startsWith('c') || key.startsWith('s') || (key >= unsettled.gte && key < unsettled.lt),
  );
  await inlineValues(path, records);
  const beside = `${path}-salvaged`;
  await rm(beside, { recursive: true, force: true });
  await write(beside, records, { ...meta, historyFrom: meta.revision + 1, historyBytes: 0, eras: [] });
  await rm(path, { recursive: true });
  await rename(beside, path);
}

/**
 * Inlines referenced values, because the history is dropped. A value that cannot be found remains a dangling reference.
 */
async function inlineValues(path: string, records: Map<string, Uint8Array>): Promise<void> {
  const references = new Map<string, KeyValue>();
  for (const [key, record] of records) {
    const kv = key.startsWith('c') ? unlessDamaged(() => decodeValue(key, record)) : undefined;
    if (kv !== undefined && isReference(kv)) references.set(kv.key, kv);
  }
  const wanted = new Set<string>();
  for (const { key, modRevision } of references.values())
    wanted.add(recordKeys.history(modRevision)).add(recordKeys.previous(key));
  const salvaged = await salvage(path, (key) => wanted.has(key));
  const inline = (kv: KeyValue | undefined): void => {
    if (kv === undefined || references.get(kv.key)?.modRevision !== kv.modRevision) return;
    const key = recordKeys.present(kv.key);
    records.set(key, encodeValue(key, kv, new ByteWriter()));
  };
  for (const [key, record] of salvaged) {
    if (key.startsWith('p')) inline(unlessDamaged(() => decodeValue(key, record)));
    else for (const { kv } of unlessDamaged(() => verifiedChanges(key, record)) ?? []) inline(kv);
  }
}

async function write(path: string, records: ReadonlyMap<string, Uint8Array>, meta: StateMeta): Promise<void> {
  const { level } = await StateDatabase.open(path);
  try {
    const batch = level.batch();
    for (const [key, value] of records) batch.put(key, value);
    batch.put(recordKeys.meta, encodeMeta(meta));
    await batch.write({ sync: true });
  } finally {
    await level.close();
  }
}
