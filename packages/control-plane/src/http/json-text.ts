import { badRequest, endOfString } from '@berth/api';
import { parseExactJson } from '@berth/api/basics';

const utf8 = new TextDecoder('utf-8', { fatal: true });

/**
 * The limits for JSON, YAML and protobuf bodies, far above any real API object. Deeper nesting would overflow the
 * stack, and more entries or keys would block the event loop.
 */
export const bodyBounds = { depth: 500, entries: 100_000, keys: 30_000 };

/** Decodes UTF-8. Throws 400 for invalid bytes. */
function decodeText(bytes: Uint8Array): string {
  try {
    return utf8.decode(bytes);
  } catch (error) {
    throw badRequest('the body is not valid UTF-8', { cause: error });
  }
}

/** Decodes a JSON body. Throws 400 if it exceeds `bodyBounds`. */
export function jsonText(bytes: Uint8Array): string {
  return boundedJson(decodeText(bytes));
}

export function boundedJson(text: string): string {
  const excess = excessOf(text);
  if (excess !== undefined) throw badRequest(`json parse error: the body has ${excess}`);
  return text;
}

/** Parses JSON text. `what` is the prefix of the error message. */
export function parseJson(text: string, what: string): unknown {
  try {
    return parseExactJson(text);
  } catch (error) {
    throw badRequest(`${what}: json parse error: ${(error as Error).message}`, { cause: error });
  }
}

/** Returns the limit that the text exceeds, if any, without parsing it. */
function excessOf(text: string): string | undefined {
  let depth = 0;
  let entries = 0;
  /** The number of keys so far in the map at each depth. Negative for a list. */
  const keys = new Int32Array(bodyBounds.depth + 1);
  for (let at = 0; at < text.length; at++) {
    switch (text.charCodeAt(at)) {
      case 0x22: // "
        at = endOfString(text, at);
        break;
      case 0x5b: // [
      case 0x7b: // {
        entries++;
        if (++depth > bodyBounds.depth) return `more than ${bodyBounds.depth} levels`;
        keys[depth] = text[at] === '{' ? 1 : -bodyBounds.entries;
        break;
      case 0x5d: // ]
      case 0x7d: // }
        depth--;
        break;
      case 0x2c: // ,
        if (++entries > bodyBounds.entries) return `more than ${bodyBounds.entries} entries`;
        keys[depth] = (keys[depth] ?? 0) + 1;
        if ((keys[depth] ?? 0) > bodyBounds.keys) return `more than ${bodyBounds.keys} keys in one map`;
        break;
      default:
        break;
    }
  }
  return undefined;
}
