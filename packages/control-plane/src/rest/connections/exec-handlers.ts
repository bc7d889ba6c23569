import { badRequest } from '@berth/api';
import { type Query, queryFlag, queryText } from '@berth/registry';
import type { ApiResponse } from '../../http/api-response.ts';
import type { AttachStream, ExecStream } from '../../http/stream-port.ts';
import { type Upgrade, upgradeOf } from '../../http/upgrade.ts';
import { clientPresence } from '../../streams/client-presence.ts';
import { nodeOf } from '../../streams/proxy/proxy-target.ts';
import { acceptSpdy } from '../../streams/spdy-acceptance.ts';
import { SpdyClient, type StreamType } from '../../streams/spdy-client.ts';
import { relayProgram, type StreamClient } from '../../streams/stream-client.ts';
import { isWebSocket } from '../../streams/web-socket.ts';
import { channelProtocols, WebSocketClient } from '../../streams/web-socket-client.ts';
import type { ApiCall } from '../api-call.ts';
import { podOf } from '../objects/object-handlers.ts';
import { takeNodeStream } from '../request-shares.ts';
import { acceptPodSocket, admitConnection } from './connection-request.ts';
import { execSettingsOf } from './exec-settings.ts';
import { chosenContainer } from './pod-container.ts';

/** The streams that a client requests, as in Kubernetes' PodExecOptions. */
interface RequestedStreams {
  readonly stdin: boolean;
  readonly stdout: boolean;
  readonly stderr: boolean;
  readonly tty: boolean;
}

const spdyProtocols = ['v4.channel.k8s.io'];

/** `pods/exec`: runs a command in a container and connects its streams to the client. */
export function podExec(call: ApiCall): Promise<ApiResponse> {
  const value = call.query['command'] ?? [];
  const command = typeof value === 'string' ? [value] : value;
  if (command.length === 0) throw badRequest('you must specify at least 1 command for the container');
  return serveProgram(call, { kind: 'PodExecOptions', command }, (target, requested) => ({
    kind: 'exec',
    ...target,
    ...requested,
    command,
  }));
}

/** `pods/attach`: connects the client to the streams of a container's main process. */
export function podAttach(call: ApiCall): Promise<ApiResponse> {
  return serveProgram(call, { kind: 'PodAttachOptions' }, (target, { stderr, stdin, stdout }) => ({
    kind: 'attach',
    ...target,
    stdin,
    stdout,
    stderr,
  }));
}

async function serveProgram(
  call: ApiCall,
  options: { readonly kind: string; readonly command?: readonly string[] },
  requestOf: (
    target: { readonly podUid: string; readonly container: string },
    requested: RequestedStreams,
  ) => ExecStream | AttachStream,
): Promise<ApiResponse> {
  const pod = await podOf(call);
  const container = chosenContainer(pod, queryText(call.query, 'container'));
  const requested = requestedStreamsOf(call.query);
  const upgrade = upgradeOf(call.request.raw);
  if (upgrade === undefined) throw badRequest('Upgrade request required');
  const settings = options.command && execSettingsOf(call.query, pod, container);
  await admitConnection(call, { ...options, container, ...requested, ...settings });
  const request = {
    ...requestOf({ podUid: pod.metadata.uid ?? '', container }, requested),
    ...(settings && { settings }),
  };
  using _share = takeNodeStream(call, nodeOf(pod));
  using presence = clientPresence(call);
  const node = await call.server.openStream(nodeOf(pod), request, presence.signal);
  const client = await accept(call, upgrade, requested);
  // A SPDY client can close stdin alone and wait for the result. Most WebSocket clients can only close the connection.
  if (isWebSocket(upgrade) && !presence.signal.aborted) presence.ignoreClientClose();
  await relayProgram(client, node);
  return { kind: 'streamed' };
}

/** If no stream is specified, stdout and stderr are used. With a TTY, there is no separate stderr. */
function requestedStreamsOf(query: Query): RequestedStreams {
  const stdin = queryFlag(query, 'stdin') ?? false;
  const tty = queryFlag(query, 'tty') ?? false;
  const [stdout, stderr] = [queryFlag(query, 'stdout'), queryFlag(query, 'stderr')];
  const isSilent = !stdin && stdout === undefined && stderr === undefined;
  const requested = { stdin, tty, stdout: stdout ?? isSilent, stderr: !tty && (stderr ?? isSilent) };
  if (requested.stdin || requested.stdout || requested.stderr) return requested;
  throw badRequest('you must specify at least one of stdin, stdout, stderr');
}

async function accept(call: ApiCall, upgrade: Upgrade, requested: RequestedStreams): Promise<StreamClient> {
  const { reply, server } = call;
  if (isWebSocket(upgrade)) {
    const accepted = await acceptPodSocket(call, upgrade, channelProtocols);
    reply.hijack();
    return new WebSocketClient(accepted);
  }
  const socket = acceptSpdy(upgrade, spdyProtocols);
  reply.hijack();
  const client = new SpdyClient(socket, expectedStreams(requested), server.world.timers);
  await client.open();
  return client;
}

function expectedStreams({ stderr, stdin, stdout, tty }: RequestedStreams): readonly StreamType[] {
  const wanted = { error: true, stdin, stdout, stderr, resize: tty } as const;
  return (Object.keys(wanted) as StreamType[]).filter((type) => wanted[type]);
}
