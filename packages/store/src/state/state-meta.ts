import { decodeBase, encodeBase, type LogBase } from '@berth/raft';
import { CodecError } from '../codec/byte-reader.ts';
import { sealed, unsealed } from '../codec/checksum.ts';
import type { HistoryBreaks } from '../mvcc/history-breaks.ts';
import { type Revision, revision } from '../revision.ts';
import type { HistorySegment } from './history-segments.ts';
import { recordKeys } from './state-records.ts';

/**
 * The metadata of a state database or snapshot, stored as JSON in the same atomic batch as the changes it describes.
 */
export interface StateMeta {
  readonly clusterId: string;
  /** Last entry applied, and the membership in effect there. */
  readonly base: LogBase;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  /** The current-value records include all changes up to this revision. Later changes are only in the history. */
  readonly settledRevision: Revision;
  /** Wall time of the current revision. */
  readonly wallMs: number;
  /** When the cluster was created. */
  readonly createdMs: number;
  /** Absent in data written by earlier versions. */
  readonly breaks?: HistoryBreaks;
  /** Hash of all current keys. Loading uses it to verify that none is missing or corrupt. */
  readonly stateHash: string;
  readonly keys: number;
  /** Bytes of the kept history. */
  readonly historyBytes: number;
  /** The history segments; see `HistorySegments`. Ignored unless their sizes add up to `historyBytes`. */
  readonly eras: readonly HistorySegment[];
  /** First revision of which this database still has the history, when some of it was lost; 0 otherwise. */
  readonly historyFrom: number;
}

export interface MetaText extends Omit<StateMeta, 'base' | 'settledRevision' | 'eras'> {
  readonly settledRevision?: Revision;
  readonly eras?: readonly HistorySegment[];
  /** Base64. */
  readonly base: string;
}

export function encodeMeta(meta: StateMeta): Uint8Array {
  return sealed(recordKeys.meta, Buffer.from(JSON.stringify(metaText(meta))));
}

export function decodeMeta(record: Uint8Array): StateMeta {
  return metaOf(JSON.parse(Buffer.from(unsealed(recordKeys.meta, record)).toString()));
}

/** As plain JSON, for the head of a snapshot. */
export function metaText(meta: StateMeta): MetaText {
  return { ...meta, base: baseText(meta.base) };
}

export function metaOf(text: MetaText): StateMeta {
  return {
    ...text,
    base: baseOf(text.base),
    revision: revision(text.revision),
    compactRevision: revision(text.compactRevision),
    // Older directories and snapshots have no settled revision, because they were always fully settled.
    settledRevision: revision(text.settledRevision ?? text.revision),
    eras: text.eras ?? [],
  };
}

export function baseText(base: LogBase): string {
  return Buffer.from(encodeBase(base)).toString('base64');
}

export function baseOf(text: string): LogBase {
  const base = decodeBase(Buffer.from(text, 'base64'));
  if (base === undefined) throw new CodecError('the record of index, term and membership cannot be read');
  return base;
}
