import { isUtf8 } from 'node:buffer';

// Go sends and reads header values as UTF-8. Node.js treats each character of a value as one byte, and throws on others.

/** The value to give to Node.js so that the peer receives `text` in UTF-8. */
export function toHeaderValue(text: string): string {
  return Buffer.from(text).toString('latin1');
}

/** The text of a received value. Bytes that are not UTF-8 stay Latin-1, which is what clients in Python and JavaScript send. */
export function fromHeaderValue(value: string): string {
  const bytes = Buffer.from(value, 'latin1');
  return isUtf8(bytes) ? bytes.toString() : value;
}
