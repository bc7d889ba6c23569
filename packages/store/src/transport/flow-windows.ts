import { subscribe } from 'node:diagnostics_channel';
import type { ServerHttp2Session, ServerHttp2Stream } from 'node:http2';

/**
 * The HTTP/2 flow control window. The default of 64 KiB needs a window update every few appends, and limits a link with
 * a 100 ms round trip to 640 KiB/s. The window also bounds the memory that one peer can make this member hold.
 */
export const flowWindowBytes: number = 4 * 1024 * 1024;

const widened = new WeakSet<ServerHttp2Session>();

/** Enlarges the windows of all incoming HTTP/2 sessions of this thread. gRPC sets them only for its clients. */
export function widenFlowWindows(): void {
  subscribe('http2.server.stream.created', onStream);
}

function onStream(message: unknown): void {
  const { session } = (message as { readonly stream: ServerHttp2Stream }).stream;
  if (session === undefined || session.closed || widened.has(session as ServerHttp2Session)) return;
  const accepted = session as ServerHttp2Session;
  widened.add(accepted);
  accepted.setLocalWindowSize(flowWindowBytes);
  accepted.settings({ initialWindowSize: flowWindowBytes });
}
