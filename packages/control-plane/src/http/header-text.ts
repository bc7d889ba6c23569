import { isUtf8 } from 'node:buffer';
import type { FastifyReply } from 'fastify';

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

/** More warnings are not useful, and header size is limited. */
const warningsMax = 20;
const lengthMax = 400;

/** Collects warnings as `Warning` headers, which kubectl prints on its error output (RFC 7234, section 5.5). */
export function warningHeader(reply: FastifyReply): { add(message: string): void } {
  const seen = new Set<string>();
  return {
    add(message) {
      if (seen.size >= warningsMax || seen.has(message)) return;
      seen.add(message);
      const values = [...seen].map((text) => `299 - ${toHeaderValue(quoted(text.slice(0, lengthMax)))}`);
      void reply.header('warning', values);
    },
  };
}

function quoted(text: string): string {
  return `"${text.replaceAll(/\p{C}/gu, '?').replaceAll(/["\\]/g, '\\$&')}"`;
}
