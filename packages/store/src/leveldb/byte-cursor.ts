/** A LevelDB file is corrupt or has an unexpected format. */
export class LevelFormatError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'LevelFormatError';
  }
}

/** Reads LevelDB's primitive types: little-endian numbers, varints and byte strings. */
export class ByteCursor {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get left(): number {
    return this.#bytes.length - this.#at;
  }

  byte(): number {
    if (this.left === 0) throw new LevelFormatError('the data is truncated');
    return this.#bytes[this.#at++] as number;
  }

  /** A little-endian number of so many bytes. */
  fixed(length: number): number {
    let value = 0;
    for (let at = 0; at < length; at++) value += this.byte() * 256 ** at;
    return value;
  }

  varint(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 128) {
      const byte = this.#bytes[this.#at++];
      if (byte === undefined || factor > 2 ** 49) throw new LevelFormatError('a length field is damaged');
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
  }

  /** Length and bytes. */
  block(): Uint8Array {
    return this.take(this.varint());
  }

  take(length: number): Uint8Array {
    if (length > this.left) throw new LevelFormatError('the data is truncated');
    const taken = this.#bytes.subarray(this.#at, this.#at + length);
    this.#at += length;
    return taken;
  }
}

export function littleEndian(bytes: Uint8Array): number {
  return bytes.reduceRight((value, byte) => value * 256 + byte, 0);
}
