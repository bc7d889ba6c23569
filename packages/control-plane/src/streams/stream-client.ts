import { internalError } from '@berth/api';
import { type ChannelEnd, type ChannelMessage, channel } from '@berth/wire';

/** Who has asked for the streams of a program, whatever protocol it speaks. */
export interface StreamClient {
  /** Forwards what the client sends until it has left. `orderly`: the client closed the connection, and all of its input was forwarded. */
  feed(node: Pick<ChannelEnd, 'send'>): Promise<'orderly' | 'lost'>;
  /** Undefined when it takes more at once; otherwise a promise of when. */
  send(message: ChannelMessage): Promise<void> | undefined;
  /** Tells how it ended, a metav1.Status as JSON, and closes. */
  finish(status: Buffer): void;
}

const brokenOff = Buffer.from(JSON.stringify(internalError('the connection to the node broke off').status));

/** Ties a client to a program on a node until either is gone. Each sets the pace of the other. */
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
        const room = client.send(message);
        if (room !== undefined) await room;
      }
    }
  } catch {
    // The client has left, or is told below.
  }
  client.finish(outcome ?? brokenOff);
  node.destroy();
  await left;
}

/** Tells the agent that the client has closed in order: the input is complete, and the output is no longer read. */
function detach(node: ChannelEnd): void {
  for (const number of [channel.input, channel.output]) void node.send(channel.closed, Buffer.from([number]));
  node.end();
}
