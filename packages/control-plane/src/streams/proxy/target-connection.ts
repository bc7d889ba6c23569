import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import type { OutboundTarget } from '../../http/outbound-port.ts';
import type { OpenStream } from '../../http/stream-port.ts';
import { NodeConnection } from '../node-connection.ts';

/** The connect timeout for an endpoint that is not a pod. */
const connectMs = 10_000;

/**
 * Connects to a proxy target, through the node's agent for pods and nodes. Aborting the signal closes the connection.
 */
export async function connectToTarget(
  openStream: OpenStream,
  { port, route }: OutboundTarget,
  signal: AbortSignal,
): Promise<Duplex> {
  if (route.kind === 'node') {
    const { nodeName, ...pod } = route;
    return new NodeConnection(await openStream(nodeName, { ...pod, kind: 'connect', port }, signal));
  }
  const socket = connect({ host: route.address, port, timeout: connectMs, signal });
  socket.once('connect', () => socket.setTimeout(0));
  socket.once('timeout', () => socket.destroy(new Error(`no response within ${connectMs / 1000} s`)));
  return socket;
}
