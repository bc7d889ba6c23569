import type { Revision } from '@berth/store';
import type { StoredBytes } from '../contract/stored-object.ts';

const text = new TextEncoder();
const metadataOpening = text.encode('"metadata":{');
const memberOpening = text.encode('{"metadata":{');
const closing = text.encode(']}\n');

/**
 * The offset of the first member of `metadata`. All values of a kind start with the same bytes
 * (`{"kind":"Pod","apiVersion":"v1","metadata":{`), so this is computed once per list.
 */
function headerLength(value: Uint8Array): number {
  const at = Buffer.from(value.buffer, value.byteOffset, Math.min(value.byteLength, 512)).indexOf(metadataOpening);
  if (at < 0) throw new Error('a stored object does not start with kind, apiVersion and metadata');
  return at + metadataOpening.length;
}

/** Splices the `resourceVersion` into the encoded object and appends a line feed, as in every JSON response. */
export function withResourceVersion({ value, modRevision }: StoredBytes): Buffer {
  return splice(value, headerLength(value), modRevision, noBytes, lineFeed);
}

/**
 * Like `withResourceVersion`, but between a prefix and a suffix, in a single copy. Used for watch events and list
 * items.
 */
export function framed(before: Uint8Array, { value, modRevision }: StoredBytes, after: Uint8Array): Buffer {
  return splice(value, headerLength(value), modRevision, before, after);
}

const noBytes = new Uint8Array(0);
const lineFeed = text.encode('\n');

function splice(value: Uint8Array, header: number, at: Revision, before: Uint8Array, after: Uint8Array): Buffer {
  const version = resourceVersionMember(at);
  const out = Buffer.allocUnsafe(before.length + value.length + version.length + after.length);
  let offset = 0;
  out.set(before, offset);
  offset += before.length;
  out.set(value.subarray(0, header), offset);
  offset += header;
  out.write(version, offset, 'latin1');
  offset += version.length;
  out.set(value.subarray(header), offset);
  out.set(after, offset + value.length - header);
  return out;
}

export interface ListHead {
  /** e.g. `PodList`. */
  readonly kind: string;
  readonly apiVersion: string;
  readonly resourceVersion: string;
  readonly continue?: string;
  readonly remainingItemCount?: number;
}

export interface ListForm {
  /** Whether each item includes its `kind` and `apiVersion`. Otherwise only the list does. */
  readonly namesKinds: boolean;
}

/** Encodes a list in one buffer: its header, then the stored items with their `resourceVersion` spliced in. */
export function listBytes(
  head: ListHead,
  items: readonly StoredBytes[],
  { namesKinds }: ListForm = { namesKinds: false },
): Buffer {
  const { kind, apiVersion, ...metadata } = head;
  const opening = text.encode(`${JSON.stringify({ kind, apiVersion, metadata }).slice(0, -1)},"items":[`);
  const versions = items.map((item) => resourceVersionMember(item.modRevision));
  const header = items[0] === undefined ? 0 : headerLength(items[0].value);
  const member = namesKinds && items[0] !== undefined ? items[0].value.subarray(0, header) : memberOpening;
  const around = member.length - header;
  let length = opening.length + closing.length + Math.max(0, items.length - 1);
  for (const [i, item] of items.entries()) length += around + item.value.length + (versions[i] as string).length;
  const out = Buffer.allocUnsafe(length);
  out.set(opening, 0);
  let offset = opening.length;
  for (const [i, { value }] of items.entries()) {
    if (i > 0) out[offset++] = 0x2c;
    out.set(member, offset);
    offset += member.length;
    offset += out.write(versions[i] as string, offset, 'latin1');
    out.set(value.subarray(header), offset);
    offset += value.length - header;
  }
  out.set(closing, offset);
  return out;
}

/** Metadata always has a name, so a comma always follows. Revision 0 means a dry run, which stored nothing. */
function resourceVersionMember(at: Revision): string {
  return at === 0 ? '' : `"resourceVersion":"${at}",`;
}
