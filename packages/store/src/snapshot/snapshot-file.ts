import { createReadStream } from 'node:fs';
import { open, rename, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { CodecError } from '../codec/byte-reader.ts';
import { unsealed } from '../codec/checksum.ts';
import { syncDirectory } from '../codec/sync-directory.ts';
import { memberAddress } from '../member-record.ts';
import { HashedKeyValue } from '../mvcc/hashed-key-value.ts';
import { revisionFrom } from '../mvcc/history-breaks.ts';
import { StateHash } from '../mvcc/state-hash.ts';
import type { Revision } from '../revision.ts';
import { CurrentValues } from '../state/current-values.ts';
import type { StateMeta } from '../state/state-meta.ts';
import { decodeTransaction, decodeValue, recordKeys } from '../state/state-records.ts';
import type { KeyValue, MemberAddress } from '../store.ts';
import { SnapshotError } from './snapshot-format.ts';
import { readSnapshot, readSnapshotHead, type SnapshotSummary, snapshotFile } from './snapshot-reading.ts';

/** The metadata of a snapshot. */
export interface SnapshotDescription {
  readonly clusterId: string;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  /** Wall time of its revision. */
  readonly wallMs: number;
  readonly keys: number;
  /** Last log entry it contains. */
  readonly index: number;
  readonly term: number;
  /** The members when it was taken. */
  readonly members: readonly MemberAddress[];
  readonly records: number;
  readonly bytes: number;
}

/** The metadata in a snapshot's header, without verification. */
export type SnapshotHeader = Omit<SnapshotDescription, 'records'>;

/** Writes a snapshot atomically: to a temporary file, which is synced, verified and renamed. */
export async function saveSnapshot(pieces: AsyncIterable<Uint8Array>, path: string): Promise<SnapshotDescription> {
  const partial = `${path}.partial`;
  const file = await open(partial, 'w', 0o600);
  try {
    for await (const piece of pieces) await file.writeFile(piece);
    await file.sync();
    await file.close();
    const description = await verifySnapshot(partial);
    await rename(partial, path);
    await syncDirectory(dirname(path));
    return description;
  } catch (error) {
    await file.close().catch(() => undefined);
    await rm(partial, { force: true });
    throw error;
  }
}

/** Reads and verifies a whole snapshot file: the checksums of all records, the state hash, and a contiguous history. */
export async function verifySnapshot(path: string): Promise<SnapshotDescription> {
  return (await readSnapshotState(path)).description;
}

/** Verifies a snapshot file and returns its current keys and values. */
export async function readSnapshotState(
  path: string,
): Promise<{ readonly description: SnapshotDescription; readonly kvs: readonly KeyValue[] }> {
  let verifier: SnapshotVerifier | undefined;
  const summary = await readSnapshot(snapshotFile(path), {
    head: ({ form, meta }) => {
      if (form !== 'records')
        throw new SnapshotError('this snapshot is in the format used between servers, not in the snapshot file format');
      verifier = new SnapshotVerifier(meta);
    },
    record: (key, value) => verifier?.record(key, value),
  });
  return { kvs: [...(verifier?.verify().values() ?? [])], description: describe(summary) };
}

/** Reads only the header of a snapshot file, so it is fast for any size. `verifySnapshot` checks the rest. */
export async function inspectSnapshot(path: string): Promise<SnapshotHeader> {
  const stream = createReadStream(path);
  try {
    const { meta } = await readSnapshotHead(stream);
    return header(meta, (await stat(path)).size);
  } finally {
    stream.destroy();
  }
}

function describe({ meta, records, bytes }: SnapshotSummary): SnapshotDescription {
  return { ...header(meta, bytes), records };
}

function header(meta: StateMeta, bytes: number): SnapshotHeader {
  const { clusterId, revision, compactRevision, wallMs, keys, base } = meta;
  const members = base.configuration.members.map(memberAddress);
  const { index, term } = base;
  return { clusterId, revision, compactRevision, wallMs, keys, index, term, members, bytes };
}

class SnapshotVerifier {
  readonly #meta: StateMeta;
  readonly #present: CurrentValues;
  #lastHistory: number | undefined;

  constructor(meta: StateMeta) {
    this.#meta = meta;
    this.#present = new CurrentValues(meta.settledRevision);
  }

  record(key: string, value: Uint8Array): void {
    try {
      if (key.startsWith('c')) this.#present.add(decodeValue(key, new Uint8Array(value)));
      else if (key.startsWith('p')) this.#present.find(decodeValue(key, new Uint8Array(value)));
      else if (key.startsWith('e') && this.#present.needs(recordKeys.revisionOf(key)))
        this.#present.change(decodeTransaction(key, value));
      else unsealed(key, value);
    } catch (error) {
      if (error instanceof CodecError)
        throw new SnapshotError(`record ${key} is damaged: ${error.message}`, { cause: error });
      throw error;
    }
    if (key.startsWith('e')) this.#history(recordKeys.revisionOf(key));
  }

  verify(): ReadonlyMap<string, KeyValue> {
    const { revision, keys, stateHash } = this.#meta;
    if (this.#lastHistory !== undefined && this.#lastHistory !== revision)
      throw new SnapshotError(
        `the history ends at revision ${this.#lastHistory}, but the state is at revision ${revision}`,
      );
    const kvs = this.#presentAt(revision);
    const hash = new StateHash();
    for (const kv of kvs.values()) hash.add(HashedKeyValue.of(kv));
    if (kvs.size !== keys)
      throw new SnapshotError(`the snapshot has ${kvs.size} keys, but its header declares ${keys}`);
    if (hash.digest !== stateHash) throw new SnapshotError('the state hash does not match the snapshot header');
    return kvs;
  }

  #presentAt(revision: number): ReadonlyMap<string, KeyValue> {
    try {
      return this.#present.at(revision);
    } catch (error) {
      if (error instanceof CodecError) throw new SnapshotError(error.message, { cause: error });
      throw error;
    }
  }

  #history(at: number): void {
    if (this.#lastHistory !== undefined && at !== revisionFrom(this.#meta.breaks?.gaps ?? [], this.#lastHistory + 1))
      throw new SnapshotError(`revision ${this.#lastHistory + 1} is missing from the history`);
    this.#lastHistory = at;
  }
}
