import { hash } from 'node:crypto';
import { bucketOf, MergedMap } from '@berth/api';
import { addHashes, agentV1, bucketCount, type EntryChange, encodeEntries, packHashes } from '@berth/wire';
import { entryDifference, type SerializedEntries } from './entry-difference.ts';

interface Bucket {
  readonly hash: bigint;
  readonly entries: Map<string, string>;
  encoded?: Buffer;
}

type Buckets = ReadonlyMap<number, Bucket>;

const noEntries: SerializedEntries = new Map();
const noBytes: Buffer = Buffer.alloc(0);
/** Beyond this many layers, their last buckets are forgotten, and made again when a session needs them. */
const rememberedLayersMax = 1_024;
/** After a longer message, the writer is released with its buffer. */
const reusedBytesMax = 65_536;

/** A new writer would allocate its buffer several times for each message. */
let idleWriter: ReturnType<typeof agentV1.ServerMessage.encode> | undefined;

export function encodeServerMessage(value: agentV1.ServerMessage): Uint8Array {
  const reused = idleWriter;
  // If the encoding throws, the writer contains a part of the message.
  idleWriter = undefined;
  const writer = agentV1.ServerMessage.encode(value, reused);
  const bytes = writer.finish();
  if (bytes.length <= reusedBytesMax) idleWriter = writer;
  return bytes;
}

/** A message as it appears in the data of parts: after its length. */
export function framed(message: agentV1.ServerMessage['message']): Buffer {
  const bytes = encodeServerMessage({ message });
  const frame = Buffer.allocUnsafe(4 + bytes.length);
  frame.set(bytes, frame.writeUInt32BE(bytes.length));
  return frame;
}

/**
 * Encodes each version of a bucket, and each difference, once for all sessions. A bucket's hash is the sum of the hashes
 * of its entries, so nodes that have only some layers of a merged map in common share the bytes of those layers.
 */
export class SectionEncoder {
  readonly #name: string;
  readonly #buckets = new WeakMap<SerializedEntries, Buckets>();
  /** By the name of the layer. Its next version keeps the buckets that have not changed. */
  readonly #lastLayers = new Map<string, SerializedEntries>();
  /** By the earlier and then the later version of a layer. */
  readonly #differences = new WeakMap<SerializedEntries, WeakMap<SerializedEntries, readonly Buffer[]>>();

  constructor(name: string) {
    this.#name = name;
  }

  /** The messages for an agent whose buckets have these packed hashes. It can keep the result of each of them. */
  *resume(current: SerializedEntries, offered: Buffer = noBytes): Generator<Buffer> {
    const layers = [...layersOf(current)].map(([name, layer]) => this.#bucketsOf(name, layer));
    const theirs = addHashes(offered);
    const own = new BigUint64Array(bucketCount);
    for (const buckets of layers) for (const [at, bucket] of buckets) own[at] = (own[at] ?? 0n) + bucket.hash;
    const differing = [...own.keys()].filter((at) => own[at] !== theirs[at]);
    const clearedBuckets = Buffer.from(differing.filter((at) => theirs[at] !== 0n));
    const clearing = { name: this.#name, clearedBuckets, hashes: noBytes, entries: noBytes };
    if (clearedBuckets.length > 0) yield framed({ $case: 'sectionChange', value: clearing });
    for (const at of differing)
      for (const bucket of layers.flatMap((buckets) => buckets.get(at) ?? [])) {
        bucket.encoded ??= this.#encode(changesBetween(noEntries, bucket.entries), new Map([[at, bucket.hash]]));
        yield bucket.encoded;
      }
  }

  /** The messages that turn `sent` into `current`; none if they are equal. */
  difference(sent: SerializedEntries, current: SerializedEntries): readonly Buffer[] {
    const [old, now] = [layersOf(sent), layersOf(current)];
    return [...new Set([...old.keys(), ...now.keys()])].flatMap((name) => {
      const [before = noEntries, after = noEntries] = [old.get(name), now.get(name)];
      if (before === after) return [];
      const known = this.#differences.get(before) ?? new WeakMap<SerializedEntries, readonly Buffer[]>();
      const messages = known.get(after) ?? this.#encodeChanges(changesBetween(before, after));
      this.#differences.set(before, known.set(after, messages));
      return messages;
    });
  }

  #encodeChanges(changes: readonly EntryChange[]): readonly Buffer[] {
    const hashes = [...byBucket(changes)].map(([at, own]) => [at, hashChange(own)] as const);
    return changes.length === 0 ? [] : [this.#encode(changes, new Map(hashes))];
  }

  #encode(changes: readonly EntryChange[], hashes: ReadonlyMap<number, bigint>): Buffer {
    const content = { hashes: packHashes(hashes), entries: encodeEntries(changes) };
    return framed({ $case: 'sectionChange', value: { name: this.#name, clearedBuckets: noBytes, ...content } });
  }

  #bucketsOf(name: string, layer: SerializedEntries): Buckets {
    const known = layer.size === 0 ? new Map() : this.#buckets.get(layer);
    if (known !== undefined) return known;
    const last = this.#lastLayers.get(name) ?? noEntries;
    const buckets = new Map(this.#buckets.get(last));
    for (const [at, changes] of byBucket(changesBetween(last, layer))) {
      const entries = new Map(buckets.get(at)?.entries);
      for (const { key, after } of changes) {
        if (after === undefined) entries.delete(key);
        else entries.set(key, after);
      }
      if (entries.size === 0) buckets.delete(at);
      else buckets.set(at, { entries, hash: (buckets.get(at)?.hash ?? 0n) + hashChange(changes) });
    }
    if (this.#lastLayers.size >= rememberedLayersMax) this.#lastLayers.clear();
    this.#lastLayers.set(name, layer);
    this.#buckets.set(layer, buckets);
    return buckets;
  }
}

function layersOf(entries: SerializedEntries): ReadonlyMap<string, SerializedEntries> {
  return entries instanceof MergedMap ? entries.parts : new Map([['', entries]]);
}

function changesBetween(before: SerializedEntries, after: SerializedEntries): readonly EntryChange[] {
  const { changed, removedKeys } = entryDifference(before, after);
  const keys = [...removedKeys, ...changed.map(({ key }) => key)];
  return keys.map((key) => ({ key, before: before.get(key), after: after.get(key) }));
}

function byBucket(changes: readonly EntryChange[]): ReadonlyMap<number, readonly EntryChange[]> {
  return Map.groupBy(changes, ({ key }) => bucketOf(key, bucketCount));
}

function hashChange(changes: readonly EntryChange[]): bigint {
  const hashOf = (key: string, json: string | undefined): bigint =>
    json === undefined ? 0n : BigInt(`0x${hash('sha256', `${key}\n${json}`).slice(0, 16)}`);
  return changes.reduce((sum, { key, before, after }) => sum + hashOf(key, after) - hashOf(key, before), 0n);
}
