/** Standard base64 with padding (RFC 4648, section 4). Line breaks are ignored, as in Go's decoder. */

const lineBreaks = /[\r\n]/g;

/** Returns the error, or undefined if the text is valid. */
export function base64Error(text: string): string | undefined {
  const plain = withoutLineBreaks(text);
  const unpadded = plain.endsWith('==') ? plain.slice(0, -2) : plain.endsWith('=') ? plain.slice(0, -1) : plain;
  const foreign = unpadded.search(/[^A-Za-z0-9+/]/);
  if (foreign !== -1) return `illegal base64 data at input byte ${foreign}`;
  return plain.length % 4 === 0 ? undefined : `illegal base64 data at input byte ${plain.length}`;
}

export function base64Encode(bytes: Uint8Array): string {
  return bytes.toBase64();
}

/** Decodes a text that `base64Error` accepts. */
export function base64Decode(text: string): Uint8Array {
  return Uint8Array.fromBase64(text);
}

/** The decoded length in bytes. */
export function base64Length(text: string): number {
  const plain = withoutLineBreaks(text);
  const padding = plain.endsWith('==') ? 2 : plain.endsWith('=') ? 1 : 0;
  return Math.max(0, (plain.length / 4) * 3 - padding);
}

/** The same bytes without line breaks, and with zeros in the unused bits at the end. Strict decoders accept nothing else. */
export function canonicalBase64(text: string): string {
  const plain = withoutLineBreaks(text);
  if (!plain.endsWith('=')) return plain;
  const end = btoa(atob(plain.slice(-4)));
  return plain.endsWith(end) ? plain : plain.slice(0, -4) + end;
}

function withoutLineBreaks(text: string): string {
  return text.includes('\n') || text.includes('\r') ? text.replace(lineBreaks, '') : text;
}
