import type { ApiObject, Stored } from '@berth/api';
import type { Revision } from '@berth/store';
import type { StoredBytes } from './stored-bytes.ts';
import { decodeStored } from './stored-object.ts';

/** A stored object. Clients receive its bytes, which are parsed only on demand. */
export class Written<T extends ApiObject = ApiObject> implements StoredBytes {
  readonly value: Uint8Array;
  readonly modRevision: Revision;

  constructor({ value, modRevision }: StoredBytes) {
    this.value = value;
    this.modRevision = modRevision;
  }

  /** The parsed object, frozen and shared between callers. */
  object(): Stored<T> {
    return decodeStored<T>(this);
  }
}
