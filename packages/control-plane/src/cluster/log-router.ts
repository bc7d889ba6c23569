import { ApiError } from '@berth/api';
import { type ChannelEnd, channel } from '@berth/wire';
import { statusError, unreachable } from '../gateway/tunnel-broker.ts';
import type { OpenStream } from '../http/stream-port.ts';
import type { OpenTunnel } from '../http/tunnel-port.ts';

/**
 * Streams logs over a direct connection from the agent to this server, which survives the loss of the server that holds
 * the node's session. Agents of earlier versions use a tunnel through that server.
 */
export function logRouter(openStream: OpenStream, openTunnel: OpenTunnel): OpenTunnel {
  return async (nodeName, request, signal) => {
    try {
      return outputOf(nodeName, await openStream(nodeName, request, signal));
    } catch (error) {
      if (!(error instanceof ApiError) || error.reason !== 'NotImplemented') throw error;
      return await openTunnel(nodeName, request, signal);
    }
  };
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
