import type { IncomingMessage, ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import type { NodeAnswer, NodeQuestion } from '@berth/api/requests';
import { messageOf } from '@berth/world';
import type { RequestLog } from './request-log.ts';

/**
 * Answers a server's `NodeQuestion`. The headers go out at once, so that the server can tell a long search from an
 * agent that hangs. Never rejects.
 */
export async function serveRequests(
  log: Pick<RequestLog, 'answer'>,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const left = new AbortController();
  response.once('close', () => left.abort()).flushHeaders();
  const answer = await json(request)
    .then((question) => log.answer(question as NodeQuestion, left.signal))
    .catch((error: unknown): NodeAnswer => ({ fault: `cannot read its request log: ${messageOf(error)}` }));
  response.end(JSON.stringify(answer));
}
