import { crc32 } from 'node:zlib';
import { type Entry, parseEntryFrame } from '@berth/raft';

/** Concatenates the frames of a batch into a buffer that can be transferred to another thread. */
export function packFrames(entries: readonly Entry[]): Uint8Array<ArrayBuffer> {
  let bytes = 0;
  for (const { frame } of entries) bytes += frame.length;
  const packed = new Uint8Array(bytes);
  let at = 0;
  for (const { frame } of entries) {
    packed.set(frame, at);
    at += frame.length;
  }
  return packed;
}

/** Unpacks entries whose frames are views of `packed`. Verifies checksums a last time before they are applied. */
export function unpackFrames(packed: Uint8Array): Entry[] {
  const entries: Entry[] = [];
  for (let at = 0; at < packed.length;) {
    const parsed = parseEntryFrame(packed, at, crc32);
    if (!parsed.ok) throw new Error(`a committed entry is corrupt: ${parsed.fault}`);
    entries.push(parsed.entry);
    at += parsed.entry.frame.length;
  }
  return entries;
}
