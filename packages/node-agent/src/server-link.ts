import type { Server } from 'node:http';
import type { World } from '@berth/world';
import type { NodeIdentity } from './identity/node-identity.ts';
import type { Log } from './logging/log.ts';
import type { AskReview } from './metrics/kubelet-access.ts';
import { nodeVersion } from './node/machine-facts.ts';
import { describedNode, type NodeFacts } from './node/node-status.ts';
import type { NodeWork } from './node-work.ts';
import { isMember, isSandbox } from './pod/observed-container.ts';
import { Checkpoint } from './session/checkpoint.ts';
import type { KnownServers } from './session/known-servers.ts';
import { NodeAssignment } from './session/node-assignment.ts';
import { SessionClient } from './session/session-client.ts';
import { NetworkDialer } from './tunnel/network-dialer.ts';
import { TunnelHandler } from './tunnel/tunnel-handler.ts';
import type { RequestCertificate } from './volume/pod-certificate-manager.ts';
import type { RequestToken } from './volume/token-manager.ts';

const protocolVersion = 1;
/** Servers get this long to tell what this node has to do; then it goes on with what they said last. */
const patienceMs = 2000;

export interface ServerLinkOptions {
  readonly identity: () => NodeIdentity;
  readonly servers: KnownServers;
  /** Every known server was asked in vain. */
  readonly onUnreachable: () => void;
  /** Whom to trust from now on, PEM. */
  readonly onCaBundle: (authorities: string) => void;
  /** This node was removed from the cluster. */
  readonly onRemoved: () => void;
  readonly facts: NodeFacts;
  readonly work: NodeWork;
  /** What clients are shown who ask for the node itself. */
  readonly pages: Server;
  readonly world: World;
  readonly log: Log;
}

export interface ServerLink extends AsyncDisposable {
  readonly connected: boolean;
  notReady(): readonly string[];
  readonly issueToken: RequestToken;
  readonly requestCertificate: RequestCertificate;
  readonly issueServingCertificate: (request: string) => Promise<string>;
  readonly reviewKubeletRequest: AskReview;
}

/** Ties the node's work to the servers: what they say goes to the pods, what happens to the pods goes to them. */
export function openServerLink(options: ServerLinkOptions): ServerLink {
  const { identity, servers, facts, work, pages, world, log, onCaBundle, onRemoved, onUnreachable } = options;
  const { machine, podManager, containers, config, network, files, reports, watch, storage } = work;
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
  const dialer = new NetworkDialer({ commands: machine.commands, world });
  const tunnels = new TunnelHandler({
    engine: machine.engine,
    dialer,
    pages,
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
  const session = new SessionClient({
    identity,
    servers,
    onUnreachable,
    onCaBundle,
    onRemoved() {
      assignment.end();
      onRemoved();
    },
    onDuplicate: () => void assignment.giveWay(),
    hello: () => ({
      nodeName: facts.name,
      processId,
      protocolVersion,
      agentVersion: nodeVersion,
      opensStreams: true,
      streamsLogs: true,
      node: Buffer.from(JSON.stringify(describedNode(facts, watch.health))),
    }),
    world,
    log,
    reports,
    onWelcome: () => assignment.begin(),
    onMessage: (payload, from) => {
      if (payload.$case === 'openTunnel') tunnels.open(payload.value, from.client);
      if (payload.$case === 'reportPod') reports.repeatPod(payload.value.uid);
      if (payload.$case === 'podGone') reports.forgetPod(payload.value.uid);
      assignment.take(payload);
    },
  });
  work.onReport(() => session.flush());
  const timeout = world.timers.after(patienceMs, () => {
    if (!assignment.wasSynced) void assignment.restore();
  });
  return {
    get connected() {
      return session.connected;
    },
    notReady: () => (session.connected ? [] : [session.rejection ?? 'no server can be reached']),
    issueToken: (request) => session.issueToken(request),
    requestCertificate: (proof) => session.requestCertificate(proof),
    issueServingCertificate: (request) => session.issueServingCertificate(request),
    reviewKubeletRequest: (request) => session.reviewKubeletRequest(request),
    async [Symbol.asyncDispose]() {
      timeout[Symbol.dispose]();
      await session[Symbol.asyncDispose]();
      dialer[Symbol.dispose]();
      await checkpoint.idle();
    },
  };
}
