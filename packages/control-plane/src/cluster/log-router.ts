import { type ChannelEnd, channel } from '@berth/wire';
import { statusError, unreachable } from '../gateway/node-errors.ts';
import type { OpenStream } from '../http/stream-port.ts';
import type { OpenTunnel } from '../http/tunnel-port.ts';

/**
 * Streams logs over a direct connection from the agent to this server, which survives the loss of the server that holds
 * the node's session.
 */
export function logRouter(openStream: OpenStream): OpenTunnel {
  return async (nodeName, request, signal) => outputOf(nodeName, await openStream(nodeName, request, signal));
}

async function* outputOf(nodeName: string, node: ChannelEnd): AsyncGenerator<Uint8Array> {
  try {
    for await (const { bytes, channel: number } of node.messages) {
      if (number === channel.status) {
        if ((JSON.parse(bytes.toString()) as { readonly status?: string }).status === 'Success') return;
        throw statusError(bytes);
      }
      // An empty message is a keepalive.
      if (bytes.length > 0) yield bytes;
    }
    throw unreachable(nodeName, 'its agent closed the log stream unexpectedly');
  } finally {
    node.destroy();
  }
}
