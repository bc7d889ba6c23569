/** The minimal subset of HTTP/2 (RFC 9113, sections 4 and 6) that generating unary gRPC load needs. */
export const frameTypes = {
  data: 0,
  headers: 1,
  resetStream: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
} as const;
export const flags = { acknowledged: 1, endStream: 1, endHeaders: 4 } as const;
export const settings = { headerTableSize: 1, enablePush: 2, initialWindowSize: 4 } as const;
export const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
/** The default maximum frame payload. */
export const payloadBytesMax = 16_384;
/** The default flow control window. */
export const initialWindowBytes = 65_535;
export const windowBytesMax = 2_147_483_647;

const headBytes = 9;

export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  /** A view of what was received. */
  readonly payload: Buffer;
}

/** Builds a frame whose payload is the concatenation of the parts. */
export function frame(type: number, flag: number, stream: number, ...parts: readonly Uint8Array[]): Buffer {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const bytes = Buffer.allocUnsafe(headBytes + length);
  bytes.writeUIntBE(length, 0, 3);
  bytes[3] = type;
  bytes[4] = flag;
  bytes.writeUInt32BE(stream, 5);
  let at = headBytes;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

export function settingsFrame(values: readonly (readonly [setting: number, value: number])[]): Buffer {
  const parts = values.map(([setting, value]) => {
    const bytes = Buffer.alloc(6);
    bytes.writeUInt16BE(setting);
    bytes.writeUInt32BE(value, 2);
    return bytes;
  });
  return frame(frameTypes.settings, 0, 0, ...parts);
}

/** A WINDOW_UPDATE frame. Stream 0 applies to the whole connection. */
export function windowFrame(stream: number, bytes: number): Buffer {
  const more = Buffer.alloc(4);
  more.writeUInt32BE(bytes);
  return frame(frameTypes.windowUpdate, 0, stream, more);
}

/** Splits received chunks into frames. */
export class FrameReader {
  #received: Buffer = Buffer.alloc(0);

  *read(chunk: Buffer): Generator<Frame> {
    const bytes = this.#received.length === 0 ? chunk : Buffer.concat([this.#received, chunk]);
    let at = 0;
    while (at + headBytes <= bytes.length) {
      const end = at + headBytes + bytes.readUIntBE(at, 3);
      if (end > bytes.length) break;
      const payload = bytes.subarray(at + headBytes, end);
      const [type = 0, flag = 0] = [bytes[at + 3], bytes[at + 4]];
      yield { type, flags: flag, stream: bytes.readUInt32BE(at + 5), payload };
      at = end;
    }
    this.#received = bytes.subarray(at);
  }
}

/** Encodes a header field from the static table (RFC 7541, section 6). */
export function indexedField(index: number): Buffer {
  return Buffer.of(0x80 | index);
}

/**
 * Encodes a header field without indexing. Its name may be one of the first 14 static table entries. Name and value
 * must each be under 127 bytes.
 */
export function literalField(name: string | number, value: string): Buffer {
  const known = typeof name === 'number';
  return Buffer.concat([Buffer.of(known ? name : 0), known ? Buffer.alloc(0) : text(name), text(value)]);
}

function text(value: string): Buffer {
  return Buffer.concat([Buffer.of(value.length), Buffer.from(value, 'latin1')]);
}

/** The prefix of each gRPC message: a compression flag and the length. */
export const prefixBytes = 5;

/** A message as gRPC sends it, not compressed. */
export function framed(message: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(prefixBytes + message.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, prefixBytes);
  return bytes;
}
