import { join } from 'node:path';
import { frozenReason } from '@berth/api/backup';
import { pauseEventReason } from '@berth/api/timeline';
import { ContainerCgroups } from './cgroup/container-cgroups.ts';
import type { NodeContext } from './host-pod-ports.ts';
import type { NodeStorage } from './node-storage.ts';
import type { ContainerTable } from './pod-model/container-table.ts';
import { isMember, isRunningMember } from './pod-model/observed-container.ts';
import type { PodPorts } from './pod-model/pod-ports.ts';
import { FrozenContainers } from './suspension/frozen-containers.ts';
import { HostFreezer, type NodeFreezer } from './suspension/host-freezer.ts';
import { pausedDirectoryIn } from './suspension/leftover-pauses.ts';
import { PodSuspension, type PodSuspensionOptions } from './suspension/pod-suspension.ts';
import { startWatchdog } from './suspension/watchdog.ts';
import { VolumeCaptures } from './volume/capture/volume-captures.ts';
import { podsMounting } from './volume/copy/copy-records.ts';

interface CaptureComponents extends Required<Pick<PodSuspensionOptions, 'onChange' | 'podOf' | 'resolveCommand'>> {
  readonly containers: ContainerTable;
  readonly storage: NodeStorage;
  readonly events: PodPorts['events'];
}

/** Standby copies cause shorter pauses all the time, which no visitor notices. */
const reportedPauseMs = 1_000;

export interface NodeCaptures extends Disposable {
  readonly suspension: PodSuspension;
  readonly captures: VolumeCaptures;
  readonly cgroups: ContainerCgroups;
  readonly freezer: Pick<NodeFreezer, 'stateOf'>;
  readonly resumeFailureOf: NonNullable<PodPorts['resumeFailureOf']>;
}

/** Connects captures and the suspension of pods to this node's engine, mounts and directories. */
export function createNodeCaptures(
  { host, log, options, world }: NodeContext,
  { containers, events, onChange, podOf, resolveCommand, storage }: CaptureComponents,
): NodeCaptures {
  const { commands, directories, engine } = host;
  const hookDirectory = join(options.dataDir, 'backup-hooks');
  const membersOf = (uid: string) => containers.ofPod(uid).filter(isMember);
  const pidOf = (id: string): number | undefined => {
    const state = containers.get(id)?.state;
    return state?.kind === 'running' ? state.pid : undefined;
  };
  const cgroups = new ContainerCgroups({ commands, pidOf });
  const freezer = new HostFreezer(cgroups);
  const suspension = new PodSuspension({
    engine,
    freezer,
    podOf,
    resolveCommand,
    containersOf: (uid) =>
      new Map(
        membersOf(uid)
          .filter(isRunningMember)
          .map(({ id, identity }) => [identity.container, id]),
      ),
    ownerOf(id) {
      const container = containers.get(id);
      return container?.state.kind === 'running' ? container.identity.uid : undefined;
    },
    hookDirectory,
    pausedDirectory: pausedDirectoryIn(directories.own(options.runtimeDir)),
    startWatchdog: () => startWatchdog(options.engineSocket, hookDirectory),
    onChange,
    onPause(uid, pausedMs) {
      const pod = podOf(uid);
      if (pod === undefined || pausedMs < reportedPauseMs) return;
      const message = `Berth paused it for ${Math.round(pausedMs / 1_000)} s to copy its data`;
      events.emit(pod, { type: 'Normal', container: '', role: 'container', reason: pauseEventReason, message });
    },
    world,
    log,
  });
  const captures = new VolumeCaptures({
    commands,
    directories,
    suspension,
    nodeName: options.name,
    space: storage.space,
    gate: storage.gate,
    async usersOf(names, isHostUser) {
      const mounting = await Promise.all(names.map((name) => podsMounting(commands, directories, name)));
      const onHost = containers.uids().filter((uid) => {
        const pod = podOf(uid);
        return pod !== undefined && isHostUser?.(pod);
      });
      const uids = [...new Set([...mounting.flat(), ...onHost])];
      const members = uids.flatMap(membersOf);
      // The table learns of a start only afterwards, so a created container may already be writing.
      const isStarting = members.some(({ removed, state }) => !removed && state.kind === 'created');
      const states = members.map(({ id, state }) => id + JSON.stringify(state));
      return { uids, fingerprint: isStarting ? undefined : states.toSorted().join() };
    },
    removeTree: (path) => storage.access.run('remove', path),
    world,
    log,
  });
  const frozen = new FrozenContainers({
    ...{ cgroups, freezer, onChange, world },
    running: () =>
      containers
        .existing()
        .filter(isMember)
        .filter(isRunningMember)
        .map(({ id, identity }) => ({ id, uid: identity.uid, name: identity.container })),
    isWithinLimit: (id) => suspension.pauses.isWithinLimit(id),
    filePrefix: commands.filePrefix,
  });
  return {
    suspension,
    captures,
    cgroups,
    freezer,
    resumeFailureOf(uid) {
      const message = frozen.messageOf(uid);
      return message === undefined ? suspension.failureOf(uid) : { reason: frozenReason, message };
    },
    [Symbol.dispose]() {
      frozen[Symbol.dispose]();
      suspension[Symbol.dispose]();
    },
  };
}
