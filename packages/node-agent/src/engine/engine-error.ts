export { messageOf } from '@berth/world';
/**
 * How an engine call can fail. Callers branch on the code, never on the message.
 *
 * | code | meaning | can a retry help |
 * |---|---|---|
 * | `not-found` | no such container or image | no: list again |
 * | `conflict` | the name is taken, or the state forbids it | no: list again |
 * | `invalid` | the engine rejects the request | no: the pod must change |
 * | `start-failed` | the program cannot be run | after a back-off |
 * | `registry` | an image could not be pulled; the message is the registry's | after a back-off |
 * | `unreachable` | the engine does not respond | yes, once it is back |
 * | `failed` | any other engine error | after a back-off |
 */
export type EngineErrorCode =
  'not-found' | 'conflict' | 'invalid' | 'start-failed' | 'registry' | 'unreachable' | 'failed';

export class EngineError extends Error {
  readonly code: EngineErrorCode;

  constructor(code: EngineErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'EngineError';
    this.code = code;
  }
}

/** True when `error` says that the container or image does not exist (any more). */
export function isNotFound(error: unknown): boolean {
  return error instanceof EngineError && error.code === 'not-found';
}

/** True if the engine did not respond, so that the outcome of the call is unknown. */
export function isUnreachable(error: unknown): boolean {
  return error instanceof EngineError && error.code === 'unreachable';
}
