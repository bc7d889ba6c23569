import type { FastifyReply } from 'fastify';
import { toHeaderValue } from './header-text.ts';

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
