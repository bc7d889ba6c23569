import { consensusV1 } from '@berth/wire';
import { loopLagTag, messagesTag, messageTag } from './peer-frame-tags.ts';

/** A buffer whose backing store is larger by at least this much is assumed to be shared. */
const foreignBytesMin = 1024;

/**
 * Decodes a frame. Message frames are large and make up nearly all traffic, so their messages are returned as views of
 * the frame's own buffer, where the generated decoder would copy each one.
 */
export function decodePeerFrame(bytes: Buffer): consensusV1.PeerFrame {
  return decodeMessages(bytes) ?? consensusV1.PeerFrame.decode(bytes);
}

/** Returns undefined for other frames, and for message frames in a layout that this version does not send. */
function decodeMessages(bytes: Buffer): consensusV1.PeerFrame | undefined {
  const cursor = { bytes: ownMemory(bytes), at: 0 };
  if (varint(cursor) !== messagesTag) return undefined;
  if (varint(cursor) !== bytes.length - cursor.at) return undefined;
  const messages: Buffer[] = [];
  let loopLagMs = 0;
  while (cursor.at < bytes.length) {
    const tag = varint(cursor);
    const value = varint(cursor);
    if (value === undefined) return undefined;
    if (tag === loopLagTag) loopLagMs = value;
    else if (tag === messageTag && value <= bytes.length - cursor.at) {
      messages.push(cursor.bytes.subarray(cursor.at, cursor.at + value));
      cursor.at += value;
    } else return undefined;
  }
  return { frame: { $case: 'messages', value: { messages, loopLagMs } } };
}

/** Copies a small frame out of Node's buffer pool, so that long-lived messages do not retain the pool. */
function ownMemory(bytes: Buffer): Buffer {
  if (bytes.buffer.byteLength - bytes.length < foreignBytesMin) return bytes;
  const own = Buffer.allocUnsafeSlow(bytes.length);
  own.set(bytes);
  return own;
}

/** Up to 28 bits, which is more than any length here; undefined when it is longer or cut off. */
function varint(cursor: { readonly bytes: Buffer; at: number }): number | undefined {
  let value = 0;
  for (let shift = 0; shift < 28; shift += 7) {
    const byte = cursor.bytes[cursor.at];
    if (byte === undefined) return undefined;
    cursor.at += 1;
    value |= (byte & 0x7f) << shift;
    if (byte < 0x80) return value;
  }
  return undefined;
}
