import type { Server } from 'node:http';
import { type Duplex, duplexPair } from 'node:stream';
import { ApiError, awaitsAttach, badRequest } from '@berth/api';
import { type agentV1, type ChannelSocket, channel } from '@berth/wire';
import type { World } from '@berth/world';
import type { LogChunk } from '../engine/engine.ts';
import { messageOf } from '../engine/engine-error.ts';
import type { NodeIdentity } from '../identity/node-identity.ts';
import { isRunningMember } from '../pod-model/observed-container.ts';
import type { PauseGate } from '../suspension/pause-gate.ts';
import { serveConnection } from './connection-stream.ts';
import { statusBytes } from './log-source.ts';
import { type LogTunnelOptions, openLog } from './log-tunnel.ts';
import type { NetworkDialer, PodNetwork } from './network-dialer.ts';
import { serveProcess, success } from './process-stream.ts';
import type { ServerStreams } from './server-stream.ts';

/** The keepalive interval, so that a disconnected client is noticed on an idle stream. */
const keepaliveMs = 5_000;
/** The host's network namespace, reached through PID 1. */
const machineNetwork: PodNetwork = { containerId: '', pid: 1 };

type StreamRequest = NonNullable<agentV1.OpenTunnel['request']>;

export interface StreamRequestOptions extends LogTunnelOptions {
  readonly servers: Pick<ServerStreams, 'open'>;
  readonly dialer: Pick<NetworkDialer, 'dial'>;
  readonly pages: Server;
  /** Absent on a node that pauses no containers. */
  readonly pauses?: Pick<PauseGate, 'admit'>;
  readonly sendVolume?: (client: ChannelSocket, request: agentV1.VolumeRequest) => Promise<void>;
  readonly identity: () => NodeIdentity;
  readonly world: World;
  /** Undefined when nothing of the pod runs. */
  readonly network: (uid: string) => PodNetwork | undefined;
}

/** Serves a client that waits at `serverAddress`. Any error, including `rejection`, is sent to the client. */
export async function serveStream(
  options: StreamRequestOptions,
  { tunnelId, serverAddress }: Pick<agentV1.OpenTunnel, 'tunnelId' | 'serverAddress'>,
  request: StreamRequest | undefined,
  rejection?: ApiError,
): Promise<void> {
  const { identity, log, servers, world } = options;
  let client: ChannelSocket | undefined;
  try {
    client = await servers.open(identity, serverAddress ?? '', tunnelId);
  } catch (error) {
    log.warn(
      { error: messageOf(error), server: serverAddress },
      'cannot open a stream to the server where a client is waiting',
    );
    return;
  }
  if (client === undefined) return;
  using _keepalive = world.timers.every(keepaliveMs, () => void client.send(channel.output, Buffer.alloc(0)));
  try {
    if (rejection !== undefined) throw rejection;
    if (request === undefined) throw badRequest('the agent of this node does not support this request');
    await dispatch(options, client, request);
  } catch (error) {
    log.debug({ error: messageOf(error), request: request?.$case }, 'a stream ended early');
    void client.send(channel.status, statusBytes(error));
    client.end();
  }
}

async function dispatch(options: StreamRequestOptions, client: ChannelSocket, request: StreamRequest): Promise<void> {
  const { dialer, engine } = options;
  switch (request.$case) {
    case 'exec': {
      const id = runningId(options, request.value);
      const admitted = options.pauses?.admit(id, (onStart) => engine.openExec(id, { ...request.value, onStart }));
      return serveProcess(client, admitted ?? engine.openExec(id, request.value));
    }
    case 'attach': {
      const { container, podUid } = request.value;
      const [newest] = options.members(podUid, container);
      if (newest?.state.kind === 'created' && awaitsAttach(options.find(podUid)?.pod))
        return serveProcess(client, engine.attach(newest.id, request.value));
      return serveProcess(client, engine.attach(runningId(options, request.value), request.value));
    }
    case 'connect': {
      const { atPodAddress, podUid, port } = request.value;
      if (podUid === '' && port === 0) return serveConnection(client, connectionTo(options.pages));
      const network = podUid === '' ? machineNetwork : options.network(podUid);
      if (network === undefined) throw new ApiError('NotFound', 'the pod is not running on this node');
      return serveConnection(client, await dialer.dial(network, port, atPodAddress ? network.podIp : undefined));
    }
    case 'volume':
      if (options.sendVolume === undefined) throw badRequest('this node does not serve volumes');
      return options.sendVolume(client, request.value);
    case 'logs':
      return serveLog(client, (signal) => openLog(options, request.value, signal));
    default:
      return request satisfies never;
  }
}

async function serveLog(client: ChannelSocket, open: (signal: AbortSignal) => AsyncIterable<LogChunk>): Promise<void> {
  const stop = new AbortController();
  void client.closed.then(() => stop.abort());
  const output = open(stop.signal);
  void client.send(channel.status, success);
  for await (const { stream, bytes } of output) {
    const drain = client.send(stream === 'stdout' ? channel.output : channel.errorOutput, bytes);
    if (drain !== undefined) await drain;
  }
  void client.send(channel.status, success);
  client.end();
}

/** An in-memory connection to the server. */
function connectionTo(server: Server): Duplex {
  const [near, far] = duplexPair();
  server.emit('connection', far);
  return near;
}

function runningId(
  { members }: StreamRequestOptions,
  { podUid, container }: Pick<agentV1.ExecRequest, 'podUid' | 'container'>,
): string {
  const running = members(podUid, container).find(isRunningMember);
  if (running === undefined) throw badRequest(`container "${container}" is not running`);
  return running.id;
}
