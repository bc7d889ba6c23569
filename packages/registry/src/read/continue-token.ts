import { type Revision, revision } from '@berth/store';

/** Where a paginated list continues. */
export interface ContinuePoint {
  /**
   * The revision of the first page. Absent in tokens returned with a 410: the rest is then read at the current
   * revision.
   */
  readonly revision?: Revision;
  /** When the first page was read, by the wall clock; only with a revision. */
  readonly sinceMs?: number;
  /** The next key, without the list's prefix, so that a token can never read outside its list. */
  readonly start: string;
}

/** Opaque to clients; may change with any release. */
export function encodeContinue(point: ContinuePoint): string {
  const { revision: rv = -1, start, sinceMs } = point;
  return Buffer.from(JSON.stringify({ v: 1, rv, start, since: sinceMs })).toString('base64url');
}

/** Undefined if the token is malformed. */
export function decodeContinue(token: string): ContinuePoint | undefined {
  let content: unknown;
  try {
    content = JSON.parse(Buffer.from(token, 'base64url').toString('utf8'));
  } catch {
    return undefined;
  }
  if (typeof content !== 'object' || content === null) return undefined;
  const { v, rv, start, since } = content as Readonly<Record<string, unknown>>;
  if (v !== 1 || typeof rv !== 'number' || typeof start !== 'string' || !isKeyText(start)) return undefined;
  if (rv === -1) return { start };
  if (!Number.isSafeInteger(rv) || rv <= 0) return undefined;
  return { revision: revision(rv), start, ...(typeof since === 'number' ? { sinceMs: since } : {}) };
}

/** Keys are ASCII without U+0000. */
function isKeyText(text: string): boolean {
  if (text === '') return false;
  for (let i = 0; i < text.length; i += 1) {
    const code = text.charCodeAt(i);
    if (code < 1 || code > 127) return false;
  }
  return true;
}
