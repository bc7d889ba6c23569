import type { IncomingMessage } from 'node:http';

/** Reads the whole response body from another server. Rejects if it exceeds `bytesMax`. */
export async function responseText(message: IncomingMessage, bytesMax: number): Promise<string> {
  const parts: Buffer[] = [];
  let length = 0;
  for await (const part of message as AsyncIterable<Buffer>) {
    length += part.length;
    if (length > bytesMax) throw new Error(`the response is longer than ${bytesMax} bytes`);
    parts.push(part);
  }
  return Buffer.concat(parts).toString();
}
