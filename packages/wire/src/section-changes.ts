import { crc32, deflateRawSync, inflateRawSync } from 'node:zlib';

/** Part of the protocol: the entries of a section fall into this many buckets, by the hash of their key. */
export const bucketCount = 256;
/** A bucket's number and its hash. */
const packedBytes = 9;
/** A shorter entry is sent whole. */
const editedLengthMin = 400;

/** Omits the buckets whose hash is 0, which are empty. */
export function packHashes(hashes: Iterable<readonly [bucket: number, hash: bigint]>): Buffer {
  const used = [...hashes].filter(([, hash]) => hash !== 0n);
  const packed = Buffer.alloc(used.length * packedBytes);
  for (const [at, [bucket, hash]] of used.entries()) {
    packed[at * packedBytes] = bucket;
    packed.writeBigUInt64BE(BigInt.asUintN(64, hash), at * packedBytes + 1);
  }
  return packed;
}

/** Adds packed hashes to those of all buckets, in place. Surplus bytes are ignored. */
export function addHashes(packed: Buffer, hashes: BigUint64Array = new BigUint64Array(bucketCount)): BigUint64Array {
  const end = Math.min(packed.length, bucketCount * packedBytes);
  for (let at = 0; at + packedBytes <= end; at += packedBytes) {
    const bucket = packed.readUInt8(at);
    hashes[bucket] = (hashes[bucket] ?? 0n) + packed.readBigUInt64BE(at + 1);
  }
  return hashes;
}

/** The JSON of an entry before and after a change; undefined where it does not exist. */
export interface EntryChange {
  readonly key: string;
  readonly before?: string | undefined;
  readonly after?: string | undefined;
}

/** New text, or a range of the earlier text. */
type Edit = string | [start: number, end: number];

/** The field `entries` of a `SectionChange`. */
export function encodeEntries(changes: readonly EntryChange[]): Buffer {
  const items = changes.map(({ key, before = '', after }) => {
    if (after === undefined) return JSON.stringify([key]);
    if (before.length < editedLengthMin) return `[${JSON.stringify(key)},${after}]`;
    return JSON.stringify([key, crc32(after), editsBetween(before, after)]);
  });
  return deflateRawSync(`[${items.join()}]`);
}

/** The new values by key; undefined for a removed entry. Throws if `known` is not what the server has edited. */
export function decodeEntries(bytes: Buffer, known: ReadonlyMap<string, unknown>): (readonly [string, unknown])[] {
  if (bytes.length === 0) return [];
  const items = JSON.parse(inflateRawSync(bytes).toString()) as [string, unknown?, Edit[]?][];
  return items.map(([key, value, edits]) => {
    if (edits === undefined) return [key, value];
    const before = JSON.stringify(known.get(key) ?? null);
    const after = edits.map((edit) => (typeof edit === 'string' ? edit : before.slice(...edit))).join('');
    if (crc32(after) !== value) throw new Error(`the entry ${key} has the checksum ${crc32(after)}, expected ${value}`);
    return [key, JSON.parse(after)];
  });
}

/** Compares the texts by their objects and addresses, so that one changed item of a long list costs only its own bytes. */
function editsBetween(before: string, after: string): readonly Edit[] {
  const pieceStart = /(?=\{|,"\d)/;
  const starts = new Map<string, number>();
  const [head, tail] = commonEnds(before, after);
  const piecesOf = (text: string): readonly string[] => text.slice(head, text.length - tail).split(pieceStart);
  let offset = head;
  for (const piece of piecesOf(before)) {
    starts.set(piece, offset);
    offset += piece.length;
  }
  const edits: Edit[] = [[0, head]];
  for (const piece of piecesOf(after)) {
    const last = edits.at(-1);
    const start = starts.get(piece);
    if (Array.isArray(last) && before.startsWith(piece, last[1])) last[1] += piece.length;
    else edits.push(start === undefined ? piece : [start, start + piece.length]);
  }
  return [...edits, [before.length - tail, before.length]];
}

/** The lengths of the text that both begin and end with. They do not overlap, and are cut where an object starts. */
function commonEnds(one: string, other: string): readonly [head: number, tail: number] {
  const most = Math.min(one.length, other.length);
  let [head, tail] = [0, 0];
  while (head < most && one.charCodeAt(head) === other.charCodeAt(head)) head++;
  head = Math.max(0, one.lastIndexOf('{', head - 1));
  while (head + tail < most && one.charCodeAt(one.length - 1 - tail) === other.charCodeAt(other.length - 1 - tail))
    tail++;
  const start = one.indexOf('{', one.length - tail);
  return [head, start < 0 ? 0 : one.length - start];
}
