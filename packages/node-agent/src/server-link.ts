import type { Server } from 'node:http';
import type { World } from '@berth/world';
import type { NodeIdentity } from './identity/node-identity.ts';
import type { Log } from './logging/log.ts';
import { nodeVersion } from './node/host-facts.ts';
import { describedNode, type NodeFacts } from './node/node-status.ts';
import type { NodeWork } from './node-work.ts';
import { isMember, isSandbox } from './pod-model/observed-container.ts';
import { Checkpoint } from './session/checkpoint.ts';
import { NodeAssignment } from './session/node-assignment.ts';
import type { ServerPayload, ServerSession } from './session/server-session.ts';
import type { SessionClient } from './session/session-client.ts';
import { NetworkDialer } from './tunnel/network-dialer.ts';
import { TunnelHandler } from './tunnel/tunnel-handler.ts';

const protocolVersion = 1;
/** If no server has sent this node's state within this time, the agent restores it from the checkpoint. */
const syncTimeoutMs = 2000;

export interface ServerLinkOptions {
  readonly identity: () => NodeIdentity;
  /** Not started yet. The link starts it and disposes of it. */
  readonly session: SessionClient;
  /** Called when every known server has failed. */
  readonly onUnreachable: () => void;
  /** Called with the cluster's current CA bundle in PEM. */
  readonly onCaBundle: (caBundle: string) => void;
  /** Called when this node was removed from the cluster. */
  readonly onRemoved: () => void;
  readonly facts: NodeFacts;
  readonly work: NodeWork;
  /** Serves the HTTP requests that a server proxies to the node itself. */
  readonly endpoints: Server;
  readonly world: World;
  readonly log: Log;
}

/** Connects the node to the control plane: applies the servers' messages and sends the node's reports. */
export function openServerLink(options: ServerLinkOptions): AsyncDisposable {
  const { identity, session, facts, work, endpoints, world, log, onCaBundle, onRemoved, onUnreachable } = options;
  const { host, podManager, containers, config, network, files, reports, watch, storage } = work;
  const processId = world.random.uuid();
  const checkpoint = new Checkpoint(work.runtimeDir);
  const assignment = new NodeAssignment({
    podManager,
    config,
    checkpoint,
    log,
    onSynced: (uids) => reports.retainOnly(uids),
    onNode: (node) => network.nodeChanged(node),
    onNetwork: (table) => network.cluster.offer(table),
    onVolumes: (volumes) => storage.disk.learn(volumes),
    onRemoveFolder: (request) => void storage.localVolumes.remove(request),
    leftovers: () => files.uids(),
  });
  const dialer = new NetworkDialer({ commands: host.commands, world });
  const tunnels = new TunnelHandler({
    engine: host.engine,
    dialer,
    pages: endpoints,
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
      return sandbox?.state.kind === 'running' ? { containerId: sandbox.id, pid: sandbox.state.pid } : undefined;
    },
  });
  const dispatch = (message: ServerPayload, from: ServerSession): void => {
    switch (message.$case) {
      case 'openTunnel':
        tunnels.open(message.value, from.client);
        return;
      case 'reportPod':
        reports.repeatPod(message.value.uid);
        return;
      case 'podGone':
        reports.forgetPod(message.value.uid);
        assignment.take(message);
        return;
      case 'pod':
      case 'config':
      case 'configGone':
      case 'node':
      case 'network':
      case 'volumes':
      case 'removeFolder':
      case 'synced':
        assignment.take(message);
        return;
      case 'welcome':
      case 'heartbeatAck':
      case 'servers':
      case 'impairment':
      case 'goodbye':
        // These messages control the session itself, and the session client has handled them.
        return;
      default:
        message satisfies never;
    }
  };

  const stack = new AsyncDisposableStack();
  stack.defer(() => checkpoint.idle());
  stack.use(dialer);
  stack.use(session).start({
    onUnreachable,
    onCaBundle,
    onRemoved() {
      assignment.end();
      onRemoved();
    },
    onDuplicate: () => void assignment.yieldToDuplicate(),
    hello: () => ({
      nodeName: facts.name,
      processId,
      protocolVersion,
      agentVersion: nodeVersion,
      opensStreams: true,
      streamsLogs: true,
      node: Buffer.from(JSON.stringify(describedNode(facts, watch.health))),
    }),
    onWelcome: () => assignment.begin(),
    onMessage: dispatch,
  });
  stack.use(
    world.timers.after(syncTimeoutMs, () => {
      if (!assignment.wasSynced) void assignment.restore();
    }),
  );
  return stack;
}
