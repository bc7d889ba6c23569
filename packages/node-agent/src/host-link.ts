import type { Server } from 'node:http';
import { stoppedReason } from '@berth/api';
import type { World } from '@berth/world';
import type { NodeIdentity } from './identity/node-identity.ts';
import type { Log } from './logging/log.ts';
import type { NodeWork } from './node-work.ts';
import { isMember, isSandbox } from './pod-model/observed-container.ts';
import type { LinkedMachine } from './server-link.ts';
import { ReturnGrace } from './session/return-grace.ts';
import { NetworkDialer } from './tunnel/network-dialer.ts';
import type { StreamAddresses } from './tunnel/server-stream.ts';
import { TunnelHandler } from './tunnel/tunnel-handler.ts';
import type { CopySender } from './volume/copy/copy-sender.ts';

export interface HostLinkOptions {
  readonly identity: () => NodeIdentity;
  readonly addresses: StreamAddresses;
  readonly work: NodeWork;
  readonly checkpoint: LinkedMachine['checkpoint'];
  /** Resolves when the volume in this directory may be sent to another node. */
  readonly beforeCopy: (directory: string) => Promise<void> | undefined;
  /** Serves the HTTP requests that a server proxies to the node itself. */
  readonly endpoints: Server;
  readonly sender: Pick<CopySender, 'serve'>;
  readonly world: World;
  readonly log: Log;
}

/** The side of the server link that acts on a real host. Dispose of it after the link. */
export function openHostLink({
  identity,
  addresses,
  work,
  checkpoint,
  beforeCopy,
  endpoints,
  sender,
  world,
  log,
}: HostLinkOptions): LinkedMachine & AsyncDisposable {
  const { host, podManager, containers, network, files, watch, storage } = work;
  const dialer = new NetworkDialer({ commands: host.commands, world });
  const tunnels = new TunnelHandler({
    engine: host.engine,
    dialer,
    addresses,
    pauses: work.pauses,
    pages: endpoints,
    async sendVolume(client, request) {
      await beforeCopy(request.directory);
      await storage.gate.use(() => sender.serve(client, request));
    },
    identity,
    world,
    log,
    find: (uid) => podManager.find(uid),
    members: (uid, container) =>
      containers
        .ofPod(uid)
        .filter(isMember)
        .filter(({ identity }) => identity.container === container)
        .sort((a, b) => b.identity.attempt - a.identity.attempt),
    network(uid) {
      const sandbox = containers
        .ofPod(uid)
        .find((container) => isSandbox(container) && container.state.kind === 'running');
      if (sandbox?.state.kind !== 'running' || !isSandbox(sandbox)) return undefined;
      return { containerId: sandbox.id, pid: sandbox.state.pid, podIp: sandbox.identity.podIp };
    },
  });
  const stack = new AsyncDisposableStack();
  stack.use(dialer);
  const { nodeName } = identity();
  const grace = stack.use(
    new ReturnGrace({ nodeName, timers: world.timers, onTable: (table) => network.cluster.offer(table) }),
  );
  void grace.restore(checkpoint);
  return {
    checkpoint,
    health: () => watch.health,
    openTunnel: (request) => tunnels.open(request),
    async killContainer(containerId) {
      const container = containers.existing().find(({ id }) => id === containerId);
      if (container === undefined) throw new Error(`this node has no container ${containerId}`);
      podManager.expectKill(container.identity.uid, containerId, {
        reason: stoppedReason,
        because: 'a drill kills it',
      });
      await host.engine.signal(containerId, 'SIGKILL');
    },
    onSession: () => grace.sessionOpened(),
    assignment: {
      onNode: (node) => network.nodeChanged(node),
      onNetwork: (table) => grace.take(table),
      onVolumes: (volumes) => storage.disk.learn(volumes),
      onRemoveFolder: (request) => void storage.localVolumes.remove(request),
      leftovers: () => files.uids(),
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}
