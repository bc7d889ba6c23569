import { ResponseStream, type StreamedResponse } from '../../http/response-stream.ts';
import { upgradeOf } from '../../http/upgrade.ts';
import { acceptWebSocket, isWebSocket } from '../../streams/web-socket.ts';
import { WebSocketResponse } from '../../streams/web-socket-response.ts';
import type { ApiCall } from '../api-call.ts';

export interface StreamFormat {
  readonly contentType: string;
  /** The WebSocket subprotocols, as in `acceptWebSocket`. */
  readonly protocols: readonly string[] | 'any';
  readonly messages: 'text' | 'binary';
}

/** Opens a long-running response: a streamed body, or WebSocket messages if the client requested an upgrade. */
export async function openResponse(call: ApiCall, form: StreamFormat): Promise<StreamedResponse> {
  const { reply, request, server } = call;
  const { watchBufferBytes } = server.limits;
  const upgrade = upgradeOf(request.raw);
  if (upgrade !== undefined && isWebSocket(upgrade)) {
    const accepted = await acceptWebSocket(upgrade, form.protocols, server.world.timers);
    reply.hijack();
    return new WebSocketResponse(accepted, form.messages, watchBufferBytes);
  }
  reply.hijack();
  const response = new ResponseStream(reply.raw, watchBufferBytes);
  response.open({ 'content-type': form.contentType, 'cache-control': 'no-cache, private' });
  return response;
}
