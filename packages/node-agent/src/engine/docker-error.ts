import { EngineError, type EngineErrorCode } from './engine-error.ts';

interface DockerFailure {
  readonly statusCode?: number;
  readonly code?: string;
  readonly message: string;
  readonly json?: unknown;
}

const byStatus: Readonly<Record<number, EngineErrorCode>> = { 400: 'invalid', 404: 'not-found', 409: 'conflict' };
const unreachableCodes: ReadonlySet<string> = new Set(['ECONNREFUSED', 'ENOENT', 'ECONNRESET', 'EPIPE', 'EACCES']);

/**
 * Converts a dockerode error (a plain Error with untyped properties) to an `EngineError`. `during` names the operation.
 */
export function engineErrorOf(thrown: unknown, during: string): EngineError {
  if (thrown instanceof EngineError) return thrown;
  const failure = describe(thrown);
  if (failure.statusCode !== undefined) {
    const code = byStatus[failure.statusCode] ?? 'failed';
    return new EngineError(code, dockerMessage(failure), { cause: thrown });
  }
  if (failure.code !== undefined && unreachableCodes.has(failure.code)) {
    return new EngineError('unreachable', `the container engine is not responding (${failure.code}): ${during}`, {
      cause: thrown,
    });
  }
  return new EngineError('failed', `${during}: ${failure.message}`, { cause: thrown });
}

function describe(thrown: unknown): DockerFailure {
  if (!(thrown instanceof Error)) return { message: String(thrown) };
  const { statusCode, code, json } = thrown as Error & { statusCode?: unknown; code?: unknown; json?: unknown };
  return {
    message: thrown.message,
    json,
    ...(typeof statusCode === 'number' ? { statusCode } : {}),
    ...(typeof code === 'string' ? { code } : {}),
  };
}

/** The engine's message, without dockerode's prefix, such as "(HTTP code 404) no such container - ". */
function dockerMessage(failure: DockerFailure): string {
  const json = failure.json;
  if (typeof json === 'object' && json !== null && 'message' in json && typeof json.message === 'string') {
    return json.message.trim();
  }
  return failure.message.replace(/^\(HTTP code \d+\) .*? - /, '').trim();
}
