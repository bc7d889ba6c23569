import { badRequest, endOfString, parseExactJson } from '@berth/api';

const utf8 = new TextDecoder('utf-8', { fatal: true });

/**
 * What a body may hold, in JSON, YAML or protobuf. No object of the API comes near: recursion over a deeper one would end in a full stack, and one
 * with more maps, lists and values, or more keys in one map, would keep everybody else waiting.
 */
export const bodyBounds = { depth: 500, entries: 100_000, keys: 30_000 };

/** Bytes as text; 400 when they are not UTF-8. */
function decodeText(bytes: Uint8Array): string {
  try {
    return utf8.decode(bytes);
  } catch (error) {
    throw badRequest('the body is not valid UTF-8', { cause: error });
  }
}

/** The text of a JSON body; 400 when it holds more than any object. */
export function jsonText(bytes: Uint8Array): string {
  return boundedJson(decodeText(bytes));
}

export function boundedJson(text: string): string {
  const excess = excessOf(text);
  if (excess !== undefined) throw badRequest(`json parse error: the body has ${excess}`);
  return text;
}

/** Such a text as plain values; `what` says in the message what it should have been. */
export function parseJson(text: string, what: string): unknown {
  try {
    return parseExactJson(text);
  } catch (error) {
    throw badRequest(`${what}: json parse error: ${(error as Error).message}`, { cause: error });
  }
}

/** What a text has too much of, found without making anything of it. */
function excessOf(text: string): string | undefined {
  let depth = 0;
  let entries = 0;
  /** By depth: the keys that the map there has so far; less than none for a list. */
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
