import { internalError } from '@berth/api';
import { type ChannelEnd, type ChannelMessage, channel } from '@berth/wire';

/** A client of `exec` or `attach`, independent of its protocol. */
export interface StreamClient {
  /**
   * Forwards the client's input until it disconnects. `orderly`: the client closed the connection, and all of its input
   * was forwarded.
   */
  feed(node: Pick<ChannelEnd, 'send'>): Promise<'orderly' | 'lost'>;
  /**
   * Returns undefined if more can be sent immediately, otherwise a promise that resolves when the buffer has drained.
   */
  send(message: ChannelMessage): Promise<void> | undefined;
  /** Sends the final metav1.Status as JSON and closes the connection. */
  finish(status: Buffer): void;
}

const interruptedStatus = Buffer.from(
  JSON.stringify(internalError('the connection to the node was interrupted').status),
);

/** Relays between a client and a process on a node, with backpressure in both directions, until either side closes. */
export async function relayProgram(client: StreamClient, node: ChannelEnd): Promise<void> {
  const left = client
    .feed(node)
    .catch(() => 'lost')
    .then((ending) => (ending === 'orderly' ? detach(node) : node.destroy()));
  let outcome: Buffer | undefined;
  try {
    for await (const message of node.messages) {
      if (message.channel === channel.status) outcome = message.bytes;
      else {
        const drain = client.send(message);
        if (drain !== undefined) await drain;
      }
    }
  } catch {
    // The client has disconnected, or receives the error below.
  }
  client.finish(outcome ?? interruptedStatus);
  node.destroy();
  await left;
}

/** Tells the agent that the client has closed gracefully: the input is complete, and the output is no longer read. */
function detach(node: ChannelEnd): void {
  for (const number of [channel.input, channel.output]) void node.send(channel.closed, Buffer.from([number]));
  node.end();
}
