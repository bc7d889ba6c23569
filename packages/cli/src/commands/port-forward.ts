import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Pod, Service } from '@berth/api';
import { targetPort as portOfPod } from '@berth/api/rollout';
import { resolveResource } from '@berth/client';
import { discover, pathOf } from '@berth/client/basics';
import { SpdyConnection } from '@berth/wire';
import { createWebSocketStream } from 'ws';
import type { ApiClient } from '../client/api-client.ts';
import { podOf, podPath } from '../client/pod-choice.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface PortForwardOptions {
  readonly namespace?: string;
  readonly address: string;
}

interface PortPair {
  readonly local: number;
  readonly remote: number;
}

/** `berth port-forward TARGET [LOCAL:]REMOTE...`: runs until it is interrupted. */
export async function portForward(
  client: ApiClient,
  terminal: Terminal,
  target: string,
  ports: readonly string[],
  options: PortForwardOptions,
): Promise<number> {
  const namespace = options.namespace ?? client.namespace;
  const pairs = ports.map(portPair);
  const pod = await podOf(client, terminal, namespace, target);
  const { status } = await client.json<Pod>({ path: podPath(namespace, pod) });
  if (status?.phase !== 'Running')
    throw new Error(`pod ${pod} is not running: its phase is ${status?.phase ?? 'Pending'}`);
  // A user who may not forward ports learns that now, and not from each connection.
  const trial = await openTunnel(client, podPath(namespace, pod, 'portforward'));
  trial.on('error', () => undefined).close();
  const servers = await Promise.all(
    pairs.map(async ({ local, remote }) => {
      const port = await targetPort(client, namespace, pod, target, remote);
      const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
        forward(client, podPath(namespace, pod, 'portforward'), port, socket).catch((error: Error) => {
          terminal.error(`berth: port ${remote}: ${error.message}`);
          socket.destroy();
        });
      });
      await listen(server, local, options.address);
      terminal.line(`Forwarding from ${options.address}:${(server.address() as AddressInfo).port} -> ${port}`);
      return server;
    }),
  );
  await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
  for (const server of servers) server.close();
  process.exit(0);
}

function openTunnel(client: ApiClient, path: string): ReturnType<ApiClient['webSocket']> {
  return client.webSocket({ path, query: {}, protocol: 'SPDY/3.1+portforward.k8s.io' });
}

/** Opens a separate server connection for each accepted connection, so that none blocks another. */
async function forward(client: ApiClient, path: string, port: number, local: Socket): Promise<void> {
  local.on('error', () => undefined);
  const socket = await openTunnel(client, path);
  const connection = new SpdyConnection(createWebSocketStream(socket));
  const named = { port: String(port), requestid: '0' };
  const errors = connection.open({ streamtype: 'error', ...named });
  errors.end();
  const data = connection.open({ streamtype: 'data', ...named });
  local.pipe(data).pipe(local);
  local.once('close', () => connection.destroy());
  const failure = await text(errors).catch(() => '');
  if (failure !== '') throw new Error(failure);
}

/** `80`, `8080:80`, or `:80` for a free port. */
function portPair(given: string): PortPair {
  const [first = '', second] = given.split(':');
  const remote = Number(second ?? first);
  const local = second === undefined ? remote : Number(first);
  const isPort = (port: number, least: number): boolean => Number.isInteger(port) && port >= least && port < 65_536;
  if (isPort(remote, 1) && isPort(local, 0)) return { local, remote };
  throw new Error(`expected a port as REMOTE, LOCAL:REMOTE or :REMOTE, got "${given}"`);
}

/** Maps a Service port to the target port of its pod. */
async function targetPort(
  client: ApiClient,
  namespace: string,
  pod: string,
  target: string,
  port: number,
): Promise<number> {
  const [type = '', name] = target.split('/');
  if (name === undefined) return port;
  const resource = resolveResource(await discover(client), type);
  if (resource.plural !== 'services') return port;
  const service = await client.json<Service>({ path: pathOf(resource, namespace, name) });
  const found = service.spec?.ports?.find((each) => each.port === port);
  if (found === undefined) throw new Error(`service ${name} has no port ${port}`);
  const inPod = portOfPod(await client.json<Pod>({ path: podPath(namespace, pod) }), found, service);
  if (inPod === undefined) throw new Error(`pod ${pod} has no port named ${found.targetPort}`);
  return inPod;
}

async function listen(server: Server, port: number, host: string): Promise<void> {
  server.listen(port, host);
  await once(server, 'listening');
}
