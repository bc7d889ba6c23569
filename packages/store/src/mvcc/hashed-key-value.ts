import { crc32 } from 'node:zlib';
import type { Revision } from '../revision.ts';
import type { KeyValue } from '../store.ts';

/**
 * A current value with its cached checksum, which the state hash needs when the value is added and when it is removed.
 */
export class HashedKeyValue implements KeyValue {
  readonly key: string;
  readonly value: Uint8Array;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  readonly version: number;
  /**
   * Checksum of key and create revision, shared by all versions of a key. Both checksums are signed, because V8 stores
   * signed 32-bit integers unboxed.
   */
  readonly #keyChecksum: number;
  readonly #checksum: number;

  static of({ key, value, createRevision, modRevision, version }: KeyValue): HashedKeyValue {
    const keyChecksum = crc32(`${key}\u0000${createRevision}`) | 0;
    return new HashedKeyValue(key, value, createRevision, modRevision, version, keyChecksum);
  }

  private constructor(
    key: string,
    value: Uint8Array,
    createRevision: Revision,
    modRevision: Revision,
    version: number,
    keyChecksum: number,
  ) {
    this.key = key;
    this.value = value;
    this.createRevision = createRevision;
    this.modRevision = modRevision;
    this.version = version;
    this.#keyChecksum = keyChecksum;
    this.#checksum = crc32(value, keyChecksum >>> 0) | 0;
  }

  /** The version that follows. */
  next(value: Uint8Array, modRevision: Revision): HashedKeyValue {
    return new HashedKeyValue(this.key, value, this.createRevision, modRevision, this.version + 1, this.#keyChecksum);
  }

  /** CRC-32 of key, creation and value, as a signed number. */
  get checksum(): number {
    return this.#checksum;
  }
}
