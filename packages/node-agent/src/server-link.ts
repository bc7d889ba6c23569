import { barrierTimeoutMs, kubernetesVersion, previousHelloFields } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { messageOf, type World } from '@berth/world';
import type { Log } from './logging/log.ts';
import { describedNode, type NodeFacts, type NodeHealth } from './node/node-status.ts';
import type { NodeWork } from './node-work.ts';
import { type OfflineStart, offlineWaitMs } from './offline/offline-start.ts';
import type { CheckpointStore } from './session/checkpoint.ts';
import { followDrills } from './session/drill-faults.ts';
import { NodeAssignment, type NodeAssignmentOptions } from './session/node-assignment.ts';
import type { ServerPayload, ServerSession } from './session/server-session.ts';
import type { SessionClient } from './session/session-client.ts';

const protocolVersion = 1;
/** If no server has sent this node's state within this time, the agent restores it from the checkpoint. */
const syncTimeoutMs = 2000;

/** What the link needs from the machine: `host-link.ts` for a real host, a model in the cluster simulation. */
export interface LinkedMachine {
  readonly checkpoint: CheckpointStore;
  readonly assignment: Omit<NodeAssignmentOptions, 'podManager' | 'config' | 'checkpoint' | 'log' | 'onSynced'>;
  health(): NodeHealth;
  /** Called when a session begins, before its first network table, and when its server loses or regains contact. */
  readonly onSession?: () => void;
  /** Kills a container of a pod on this node. A machine without it takes no part in drills. */
  readonly killContainer?: (containerId: string) => Promise<void>;
  openTunnel(request: agentV1.OpenTunnel): void;
}

export interface ServerLinkOptions {
  /** Not started yet. The link starts it and disposes of it. */
  readonly session: SessionClient;
  /** Called when every known server has failed. */
  readonly onUnreachable: () => void;
  /** Called with the cluster's current CA bundle in PEM. */
  readonly onCaBundle: (caBundle: string) => void;
  /** Called when this node was removed from the cluster. */
  readonly onRemoved: () => void;
  /** Absent without `--offline-start`. */
  readonly offline?: OfflineStart | undefined;
  /** Called when a node that started from the disk has reached a server. */
  readonly onBackOnline?: () => void;
  readonly facts: NodeFacts;
  readonly work: Pick<NodeWork, 'podManager' | 'config' | 'reports' | 'sections' | 'drain'>;
  readonly machine: LinkedMachine;
  readonly world: World;
  readonly log: Log;
}

/** Connects the node to the control plane: applies the servers' messages and sends the node's reports. */
export function openServerLink(options: ServerLinkOptions): AsyncDisposable {
  const { session, facts, work, machine, offline, world, log, onCaBundle, onRemoved, onUnreachable } = options;
  const { podManager, config, reports } = work;
  const processId = world.random.uuid();
  const checkpoint = offline?.saved.following(machine.checkpoint) ?? machine.checkpoint;
  let awaitsFullState = false;
  const assignment = new NodeAssignment({
    podManager,
    config,
    checkpoint,
    sections: work.sections,
    savesToDisk: offline !== undefined,
    log,
    onSynced: (uids) => reports.retainOnly(uids),
    ...machine.assignment,
  });
  const dispatch = (message: ServerPayload, from: ServerSession): void => {
    work.drain.timeoutMs = barrierTimeoutMs(from.intervalFactor);
    switch (message.$case) {
      case 'openTunnel':
        machine.openTunnel(message.value);
        return;
      case 'reportPod':
        reports.repeatPod(message.value.uid);
        return;
      case 'podGone':
        reports.forgetPod(message.value.uid);
        assignment.take(message);
        return;
      case 'barrier':
        work.drain.confirmed(message.value);
        return;
      case 'sectionChange':
      case 'stateComplete':
      case 'pod':
      case 'config':
      case 'configGone':
      case 'node':
      case 'volumes':
      case 'removeFolder':
        assignment.take(message);
        return;
      case 'synced':
        if (awaitsFullState) offline?.saved.replace();
        awaitsFullState = false;
        if (offline?.end(reports) === true) options.onBackOnline?.();
        assignment.take(message);
        return;
      case 'part':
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
  stack.use(assignment);
  const { killContainer: kill } = machine;
  if (kill !== undefined) stack.use(followDrills({ sections: work.sections, session, kill, world, log }));
  stack.use(session).start({
    onUnreachable,
    onCaBundle,
    onRemoved() {
      offline?.saved.erase();
      assignment.end();
      onRemoved();
    },
    onDuplicate() {
      offline?.saved.erase();
      void assignment.yieldToDuplicate();
    },
    hello: () => ({
      nodeName: facts.name,
      processId,
      protocolVersion,
      agentVersion: kubernetesVersion.gitVersion,
      ...previousHelloFields,
      state: assignment.received.offer(),
      features: { sections: [...work.sections.names()] },
      node: Buffer.from(JSON.stringify(describedNode(facts, machine.health()))),
    }),
    onWelcome(welcome) {
      work.drain.welcomed(welcome);
      machine.onSession?.();
      assignment.begin();
      awaitsFullState = true;
    },
    // A session outlasts a partition if its server is on the same side. The leader then treats the node as lost too.
    onImpairment: () => machine.onSession?.(),
    onMessage: dispatch,
  });
  stack.use(
    world.timers.after(syncTimeoutMs, () => {
      if (!assignment.wasSynced) void assignment.restore();
    }),
  );
  const startOffline = () =>
    offline
      ?.start(assignment)
      .catch((error: unknown) => log.error({ error: messageOf(error) }, 'the offline start failed'));
  if (offline !== undefined) stack.use(world.timers.after(offlineWaitMs, () => void startOffline()));
  return stack;
}
