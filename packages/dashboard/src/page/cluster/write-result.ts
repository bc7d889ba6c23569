import { ApiError, messageOf, ServerUnreachable } from './api-request.ts';
import { pause } from './use-task.ts';

/** A write got no reply, and no lookup has found its effect. The message is complete, and says what to do. */
export class UnknownResult extends Error {}

/**
 * Whether a write that failed with this error may have been applied. Berth's own 503 is a refusal, unless it has a
 * `Retry-After`: a server that shuts down sends that also after it has proposed the write.
 */
export function isUnanswered(error: unknown): boolean {
  if (error instanceof ServerUnreachable || error instanceof UnknownResult) return true;
  if (!(error instanceof ApiError)) return false;
  if (error.code === 503) return error.reason !== 'ServiceUnavailable' || error.retryAfterSeconds !== undefined;
  return error.code === 502 || error.code === 504;
}

/** The pause before each lookup. After the last one, the result stays unknown. */
const lookupDelaysMs = [0, 500, 1_000, 2_000];

/**
 * Sends a write once. Without a reply, `lookUp` reads the object, and returns undefined or false if it does not show
 * the write. Throws the server's refusal, or `UnknownResult`.
 */
export async function confirmedWrite<T>(
  write: () => Promise<T>,
  lookUp: () => Promise<NoInfer<T> | undefined | false>,
): Promise<T> {
  try {
    return await write();
  } catch (error) {
    if (!isUnanswered(error) || error instanceof UnknownResult) throw error;
    let finding = '';
    for (const delayMs of lookupDelaysMs) {
      await pause(delayMs);
      try {
        const found = await lookUp();
        if (found !== undefined && found !== false) return found;
        finding = 'The change is not stored so far, but the request can still arrive.';
      } catch (lookupError) {
        finding = `The object could not be looked up either: ${messageOf(lookupError)}.`;
      }
    }
    throw new UnknownResult(unknownText(error, finding), { cause: error });
  }
}

/** The message for a write that has thrown. It never calls an unanswered write a failure. */
export function writeErrorText(error: unknown): string {
  return isUnanswered(error) && !(error instanceof UnknownResult) ? unknownText(error) : messageOf(error);
}

function unknownText(error: unknown, ...findings: readonly string[]): string {
  return [`The result is unknown: ${messageOf(error)}.`, ...findings, 'Check before you try again.'].join(' ');
}
