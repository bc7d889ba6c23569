import { ByteReader, CodecError } from '../codec/byte-reader.ts';
import type { ByteWriter } from '../codec/byte-writer.ts';
import { unsealed, unverified } from '../codec/checksum.ts';
import { eventKey, transactionBytes } from '../mvcc/transaction.ts';
import { revision } from '../revision.ts';
import type { KeyValue, StoreEvent, Transaction } from '../store.ts';

/**
 * Keys of the state database: one letter for the kind of record, then its name. Every value is sealed with a checksum over its key
 * and itself, because table files are not verified when they are read.
 *
 * | key | value |
 * | --- | --- |
 * | `c<key>` | current value, or a reference to it in the history, as of the settled revision or later |
 * | `e<revision, 16 hex digits>` | the changes of a revision, with the previous values or references to them |
 * | `m` | metadata: applied index, revision, settled revision, state hash |
 * | `p<key>` | previous value: its history record was purged, but the retained history still refers to it |
 * | `s<session, 16 hex digits>` | results of a session |
 */
export const recordKeys = {
  meta: 'm',
  present: (key: string): string => `c${key}`,
  previous: (key: string): string => `p${key}`,
  history: (at: number): string => `e${hex(at)}`,
  session: (id: number): string => `s${hex(id)}`,
  allPresent: { gte: 'c', lt: 'd' },
  allPrevious: { gte: 'p', lt: 'q' },
  allSessions: { gte: 's', lt: 't' },
  historyFrom: (at: number): { gte: string; lt: string } => ({ gte: `e${hex(at)}`, lt: 'f' }),
  historyBetween: (from: number, to: number): { gte: string; lt: string } => ({
    gte: `e${hex(from)}`,
    lt: `e${hex(to + 1)}`,
  }),
  revisionOf: (historyKey: string): number => Number.parseInt(historyKey.slice(1), 16),
  keyOf: (presentKey: string): string => presentKey.slice(1),
  sessionOf: (sessionKey: string): number => Number.parseInt(sessionKey.slice(1), 16),
};

function hex(value: number): string {
  return value.toString(16).padStart(16, '0');
}

/** The record of one value under `recordKey`: a view of what is appended to `writer`. */
export function encodeValue(recordKey: string, kv: KeyValue, writer: ByteWriter): Uint8Array {
  const start = writer.length;
  writeNumbers(writer, kv).raw(kv.value);
  return writer.seal(recordKey, start).since(start);
}

/** Like `encodeValue`, but writes a reference if the value is in the history at `referFrom` or later. */
export function encodePresent(recordKey: string, kv: KeyValue, referFrom: number, writer: ByteWriter): Uint8Array {
  if (!storesReference(kv, referFrom)) return encodeValue(recordKey, kv, writer);
  const start = writer.length;
  writeNumbers(writer.safeInteger(referenceMark), kv);
  return writer.seal(recordKey, start).since(start);
}

/** The value is a view of the record, or a reference (see `isReference`). */
export function decodeValue(recordKey: string, record: Uint8Array): KeyValue {
  return presentValue(recordKey.slice(1), unsealed(recordKey, record));
}

/** Like `decodeValue`, of a record that is not verified: see `LatestValues`. */
export function decodeUnverified(key: string, record: Uint8Array): KeyValue {
  return presentValue(key, unverified(record));
}

function presentValue(key: string, body: Uint8Array): KeyValue {
  const reader = new ByteReader(body);
  const first = reader.safeInteger();
  const createRevision = revision(first === referenceMark ? reader.safeInteger() : first);
  const modRevision = revision(reader.safeInteger());
  const version = reader.safeInteger();
  if (first !== referenceMark) return { key, createRevision, modRevision, version, value: reader.raw(reader.left) };
  reader.end();
  return { key, createRevision, modRevision, version, value: referencePlaceholder };
}

const eventKinds = { put: 1, delete: 2 } as const;
/** How a version of a key is stored. */
const versionForms = { none: 0, whole: 1, reference: 2 } as const;
/** Marks a reference: the value is in the history at the version's revision, or in the previous-value record. */
const referencePlaceholder = new Uint8Array(0);
/** Below this a reference saves too little. */
const referenceBytesMin = 64;
/** Takes the place of the create revision, which is never 0, at the start of a value record. */
const referenceMark = 0;

/** Whether the value is to be looked up: in the history at its revision, or in the record of the previous value. */
export function isReference({ value }: KeyValue): boolean {
  return value === referencePlaceholder;
}

/** Whether to store a reference instead of the value, if references may point to `referFrom` and later. */
export function storesReference({ modRevision, value }: KeyValue, referFrom: number): boolean {
  return modRevision >= referFrom && value.length >= referenceBytesMin;
}

/**
 * Appends the sealed record of a transaction to `writer`. Previous values from `referFrom`, the start of the segment,
 * or later are stored as references.
 */
export function writeTransaction(writer: ByteWriter, transaction: Transaction, referFrom: number): void {
  const start = writer.length;
  writer.safeInteger(transaction.wallMs).text(transaction.cause).uint32(transaction.events.length);
  for (const event of transaction.events) {
    writer.byte(eventKinds[event.kind]).text(eventKey(event));
    writePrevious(writer, event.previous, referFrom);
    if (event.kind === 'put') writeVersion(writer, event.kv);
  }
  writer.seal(recordKeys.history(transaction.revision), start);
}

/** Previous values that are references must be resolved with `withPrevious`. */
export function decodeTransaction(recordKey: string, record: Uint8Array): Transaction {
  const reader = new ByteReader(unsealed(recordKey, record));
  const at = revision(recordKeys.revisionOf(recordKey));
  const wallMs = reader.safeInteger();
  const cause = reader.text();
  const events: StoreEvent[] = [];
  for (let left = reader.uint32(); left > 0; left--) {
    const kind = reader.byte();
    const key = reader.text();
    const previous = owned(readVersion(reader, key));
    if (kind === eventKinds.delete) events.push({ kind: 'delete', key, modRevision: at, previous });
    else if (kind === eventKinds.put)
      events.push({ kind: 'put', kv: present(owned(readVersion(reader, key))), previous });
    else throw new CodecError(`unknown event kind ${kind}`);
  }
  reader.end();
  return { revision: at, wallMs, cause, events, bytes: transactionBytes(events) };
}

/** The change of one key. The value is a view of the record. */
export interface Change {
  readonly key: string;
  /** Undefined: deleted. */
  readonly kv: KeyValue | undefined;
}

/**
 * A transaction's changes to the wanted keys, in order and without previous values. Not verified: see `LatestValues`.
 */
export function decodeChanges(record: Uint8Array, wanted?: (key: string) => boolean): readonly Change[] {
  return changes(unverified(record), wanted);
}

/** Like `decodeChanges`, but throws a `CodecError` if the record is corrupt. */
export function verifiedChanges(recordKey: string, record: Uint8Array): readonly Change[] {
  return changes(unsealed(recordKey, record));
}

/**
 * Counts the changes in a record without decoding keys or values. Calls `replaced` with the revision of each version
 * that they replace. Throws a `CodecError` if the record is corrupt.
 */
export function countChanges(recordKey: string, record: Uint8Array, replaced: (revision: number) => void): number {
  const reader = new ByteReader(unsealed(recordKey, record));
  reader.safeInteger();
  reader.skip(reader.uint32());
  const count = reader.uint32();
  for (let left = count; left > 0; left--) {
    const kind = reader.byte();
    reader.skip(reader.uint32());
    const form = versionForm(reader);
    if (form !== versionForms.none) {
      reader.skip(8);
      replaced(reader.safeInteger());
      reader.skip(8);
      if (form === versionForms.whole) reader.skip(reader.uint32());
    }
    if (kind === eventKinds.put) skipVersion(reader);
    else if (kind !== eventKinds.delete) throw new CodecError(`unknown event kind ${kind}`);
  }
  reader.end();
  return count;
}

function changes(body: Uint8Array, wanted: (key: string) => boolean = () => true): readonly Change[] {
  const reader = new ByteReader(body);
  reader.safeInteger();
  reader.skip(reader.uint32());
  const found: Change[] = [];
  for (let left = reader.uint32(); left > 0; left--) {
    const kind = reader.byte();
    const key = reader.text();
    skipVersion(reader);
    if (kind !== eventKinds.put && kind !== eventKinds.delete) throw new CodecError(`unknown event kind ${kind}`);
    if (!wanted(key)) {
      if (kind === eventKinds.put) skipVersion(reader);
    } else found.push({ key, kv: kind === eventKinds.put ? present(readVersion(reader, key)) : undefined });
  }
  reader.end();
  return found;
}

/** The event's previous version, if its value is a reference. */
export function referredTo(event: StoreEvent): KeyValue | undefined {
  return event.previous !== undefined && isReference(event.previous) ? event.previous : undefined;
}

/** Returns the transaction with references to previous values resolved by `lookUp`. */
export function withPrevious(transaction: Transaction, lookUp: (kv: KeyValue) => Uint8Array): Transaction {
  if (!transaction.events.some(referredTo)) return transaction;
  const events = transaction.events.map((event) => {
    const previous = referredTo(event);
    return previous === undefined ? event : { ...event, previous: { ...previous, value: lookUp(previous) } };
  });
  return { ...transaction, events, bytes: transactionBytes(events) };
}

function writePrevious(writer: ByteWriter, kv: KeyValue | undefined, referFrom: number): void {
  if (kv === undefined) writer.byte(versionForms.none);
  else if (!storesReference(kv, referFrom)) writeVersion(writer, kv);
  else writeNumbers(writer.byte(versionForms.reference), kv);
}

function writeVersion(writer: ByteWriter, kv: KeyValue): void {
  writeNumbers(writer.byte(versionForms.whole), kv).block(kv.value);
}

function skipVersion(reader: ByteReader): void {
  const form = versionForm(reader);
  if (form === versionForms.none) return;
  reader.skip(3 * 8);
  if (form === versionForms.whole) reader.skip(reader.uint32());
}

/** The value is a view. */
function readVersion(reader: ByteReader, key: string): KeyValue | undefined {
  const form = versionForm(reader);
  if (form === versionForms.none) return undefined;
  const createRevision = revision(reader.safeInteger());
  const modRevision = revision(reader.safeInteger());
  const version = reader.safeInteger();
  const value = form === versionForms.reference ? referencePlaceholder : reader.block();
  return { key, createRevision, modRevision, version, value };
}

function writeNumbers(writer: ByteWriter, { createRevision, modRevision, version }: KeyValue): ByteWriter {
  return writer.safeInteger(createRevision).safeInteger(modRevision).safeInteger(version);
}

function versionForm(reader: ByteReader): number {
  const form = reader.byte();
  if (form > versionForms.reference) throw new CodecError(`unknown form ${form} of a version`);
  return form;
}

/** Copies the value, so that it can outlive the record. */
function owned(kv: KeyValue | undefined): KeyValue | undefined {
  return kv === undefined || isReference(kv) ? kv : { ...kv, value: new Uint8Array(kv.value) };
}

function present(kv: KeyValue | undefined): KeyValue {
  if (kv === undefined || isReference(kv)) throw new CodecError('a put without a value');
  return kv;
}
