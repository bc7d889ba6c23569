import type { IncomingMessage } from 'node:http';
import { type ApiError, badRequest, requestEntityTooLarge, unsupportedMediaType } from '@berth/api';
import { toApiError } from '@berth/registry';
import type { Timers } from '@berth/world';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { type ApiResponse, statusResponse } from '../../http/api-response.ts';
import { bodyMediaTypes } from '../bodies/request-body.ts';

/** Fastify's own errors, which must also reach the client as a Status. */
const frameworkErrors: Readonly<Record<string, (bodyBytesMax: number) => ApiError>> = {
  FST_ERR_CTP_BODY_TOO_LARGE: requestEntityTooLarge,
  FST_ERR_CTP_INVALID_MEDIA_TYPE: () => unsupportedMediaType(bodyMediaTypes),
  FST_ERR_CTP_INVALID_CONTENT_LENGTH: () =>
    badRequest('the length of the body does not match the Content-Length header'),
  FST_ERR_CTP_EMPTY_JSON_BODY: () => badRequest('the body must not be empty'),
  FST_ERR_CTP_INVALID_JSON_BODY: () => badRequest('the body is not valid JSON'),
  FST_ERR_BAD_URL: () => badRequest('the path is not a valid URL'),
};

export interface ErrorResponseOptions {
  readonly bodyBytesMax: number;
  readonly timers: Timers;
}

/** Sends any request failure as a Status. The cause of an internal error is logged and never sent to the client. */
export async function sendError(
  error: unknown,
  request: FastifyRequest,
  reply: FastifyReply,
  { bodyBytesMax, timers }: ErrorResponseOptions,
): Promise<FastifyReply> {
  const code = (error as { readonly code?: unknown } | null)?.code;
  const known = typeof code === 'string' ? frameworkErrors[code] : undefined;
  const apiError =
    known === undefined ? toApiError(error, request.method === 'GET' ? 'read' : 'write') : known(bodyBytesMax);
  if (apiError.reason === 'InternalError') request.log.error({ err: apiError.cause ?? error }, apiError.message);
  if (apiError.reason === 'RequestEntityTooLarge') await discardBody(request.raw, timers);
  send(reply, statusResponse(apiError));
  // Hooks may still be processing the response. Without this, Fastify tries to send a second one and logs an error.
  return reply;
}

/** Sends a response unless the handler has streamed it. Proxies must not cache API responses. */
export function send(reply: FastifyReply, response: ApiResponse): void {
  if (response.kind === 'streamed') return;
  const { code, contentType, body, headers = {} } = response;
  void reply
    .code(code)
    .headers({ 'cache-control': 'no-cache, private', 'content-type': contentType, ...headers })
    .send(body);
}

/** A client that sends more than this is disconnected. */
const discardedBytesMax = 32 << 20;
const discardingMsMax = 2_000;

/**
 * Drains the rest of a rejected body. Closing the connection while the client is writing would give it a broken pipe
 * instead of the error. Resolves when the client finishes, disconnects or reaches a limit.
 */
async function discardBody(request: IncomingMessage, timers: Timers): Promise<void> {
  if (request.readableEnded || request.destroyed) return;
  const enough = Promise.withResolvers<void>();
  using _limit = timers.after(discardingMsMax, enough.resolve);
  let discarded = 0;
  request.on('data', (chunk: Buffer) => {
    discarded += chunk.length;
    if (discarded > discardedBytesMax) enough.resolve();
  });
  for (const event of ['end', 'close', 'error']) request.once(event, () => enough.resolve());
  request.resume();
  await enough.promise;
}
