import type { Duplex } from 'node:stream';
import { ApiError, badRequest } from '@berth/api';
import type { Query } from '@berth/registry';
import { SpdyConnection, type SpdyStream } from '@berth/wire';
import { onDemand } from '@berth/world';
import type { ApiResponse } from '../../http/api-response.ts';
import { upgradeOf } from '../../http/upgrade.ts';
import { clientPresence } from '../../streams/client-presence.ts';
import { join, NodeConnection } from '../../streams/node-connection.ts';
import { forwardByChannels, portChannelProtocols } from '../../streams/port-channels.ts';
import { nodeOf } from '../../streams/proxy/proxy-target.ts';
import { acceptSpdy } from '../../streams/spdy-acceptance.ts';
import { isWebSocket } from '../../streams/web-socket.ts';
import type { ApiCall } from '../api-call.ts';
import { podOf } from '../objects/object-handlers.ts';
import { takeNodeStream } from '../request-shares.ts';
import { acceptPodSocket, admitConnection } from './connection-request.ts';

const ws = onDemand<typeof import('ws')>(import.meta.url, 'ws');

const spdyProtocol = 'portforward.k8s.io';
/** SPDY inside of a WebSocket. */
const tunnelProtocol = `SPDY/3.1+${spdyProtocol}`;

/** Makes a connection to a port inside of the pod; rejects with an `ApiError`. */
type Dial = (port: number) => Promise<Duplex>;

/** `pods/portforward`: multiplexes any number of connections to a pod's ports over one connection to this server. */
export async function podPortForward(call: ApiCall): Promise<ApiResponse> {
  const pod = await podOf(call);
  const nodeName = nodeOf(pod);
  const podUid = pod.metadata.uid ?? '';
  const upgrade = upgradeOf(call.request.raw);
  if (upgrade === undefined) throw badRequest('Upgrade request required');
  await admitConnection(call, { kind: 'PodPortForwardOptions', ports: portsOf(call.query) });
  using presence = clientPresence(call);
  const dial: Dial = async (port) => {
    using opening = new DisposableStack();
    opening.use(takeNodeStream(call, nodeName));
    const node = await call.server.openStream(nodeName, { kind: 'connect', podUid, port }, presence.signal);
    const share = opening.move();
    return new NodeConnection(node).once('close', () => share.dispose());
  };
  if (!isWebSocket(upgrade)) {
    const socket = acceptSpdy(upgrade, [spdyProtocol]);
    call.reply.hijack();
    await forwardBySpdy(socket, dial);
    return { kind: 'streamed' };
  }
  const ports = portsOf(call.query);
  const served = [tunnelProtocol, ...(ports.length > 0 ? portChannelProtocols : [])];
  const accepted = await acceptPodSocket(call, upgrade, served);
  call.reply.hijack();
  if (accepted.protocol === tunnelProtocol) await forwardBySpdy(ws().createWebSocketStream(accepted.socket), dial);
  else {
    presence.ignoreClientClose();
    await forwardByChannels(accepted, ports, dial, call.server.world.timers);
  }
  return { kind: 'streamed' };
}

interface StreamPair {
  error?: SpdyStream;
  data?: SpdyStream;
}

/** The client opens two streams for each connection, which name the port and each other. */
async function forwardBySpdy(socket: Duplex, dial: Dial): Promise<void> {
  const pairs = new Map<string, StreamPair>();
  const connection = new SpdyConnection(socket, (stream) => {
    const { requestid = '', streamtype } = stream.headers;
    const pair = pairs.get(requestid) ?? {};
    pairs.set(requestid, pair);
    if (streamtype === 'error') pair.error = stream;
    else pair.data = stream;
    if (pair.error === undefined || pair.data === undefined) return;
    pairs.delete(requestid);
    void forward(pair.data, pair.error, dial);
  });
  await connection.ended;
}

/** Failures are reported on the error stream. */
async function forward(data: SpdyStream, errors: SpdyStream, dial: Dial): Promise<void> {
  errors.resume();
  try {
    await join(data, await dial(portOf(data.headers['port'])));
    errors.end();
  } catch (error) {
    errors.end(error instanceof ApiError ? error.message : 'the connection could not be established');
    data.destroy();
  }
}

/** `ports=80&ports=81`, or with commas. */
function portsOf({ ports = [] }: Query): readonly number[] {
  return [ports].flat().flatMap((text) => text.split(',').map(portOf));
}

function portOf(text: string | undefined): number {
  const port = Number(text);
  if (Number.isInteger(port) && port > 0 && port < 2 ** 16) return port;
  throw badRequest(`port: must be an integer from 1 to 65535, got ${JSON.stringify(text ?? '')}`);
}
