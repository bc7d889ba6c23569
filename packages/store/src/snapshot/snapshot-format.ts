import { ByteWriter } from '../codec/byte-writer.ts';
import { type MetaText, metaOf, metaText, type StateMeta } from '../state/state-meta.ts';

/**
 * A snapshot is a byte stream: the magic, the length and JSON text of the header, the records (key length, value length,
 * key, value), the end mark, the number of records, and the SHA-256 of everything before it.
 *
 * The magic, which has the same length for all forms, identifies the form. `records` holds the records of the state
 * database and is used for snapshot files. `files` holds the pieces of the database's own files, in order and keyed by
 * file name. It is sent between members, which then need not iterate over or rebuild a database
 * (docs/internals/store.md).
 */
export type SnapshotForm = 'records' | 'files';

const encoder = new TextEncoder();
const magics: Readonly<Record<SnapshotForm, Uint8Array>> = {
  records: encoder.encode('berth snapshot 1\n'),
  files: encoder.encode('berth database 1\n'),
};
export const magicBytes: number = magics.records.length;
/** In place of a key length. */
export const endMark = 0xffffffff;
export const digestBytes = 32;
export const headBytesMax: number = 1024 * 1024;

export interface SnapshotHead {
  readonly form: SnapshotForm;
  readonly meta: StateMeta;
}

/** Magic, length and text. */
export function encodeHead({ form, meta }: SnapshotHead): Uint8Array {
  const text = encoder.encode(JSON.stringify({ meta: metaText(meta) }));
  return new ByteWriter(magicBytes + 4 + text.length).raw(magics[form]).block(text).finish();
}

/** Returns undefined for an unknown magic. */
export function formOf(magic: Uint8Array): SnapshotForm | undefined {
  const bytes = Buffer.from(magic.buffer, magic.byteOffset, magic.length);
  if (bytes.equals(magics.records)) return 'records';
  return bytes.equals(magics.files) ? 'files' : undefined;
}

/** Decodes the header text that follows the magic and the length. */
export function decodeMetaText(text: Uint8Array): StateMeta {
  const { meta } = JSON.parse(new TextDecoder().decode(text)) as { meta: MetaText };
  return metaOf(meta);
}

/** The snapshot is corrupt, incomplete or not a snapshot. */
export class SnapshotError extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'SnapshotError';
  }
}
