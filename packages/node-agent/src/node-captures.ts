import { join } from 'node:path';
import type { NodeContext } from './host-pod-ports.ts';
import type { NodeStorage } from './node-storage.ts';
import type { ContainerTable } from './pod-model/container-table.ts';
import { isMember, isRunningMember } from './pod-model/observed-container.ts';
import { PodSuspension, type PodSuspensionOptions } from './suspension/pod-suspension.ts';
import { startWatchdog } from './suspension/watchdog.ts';
import { VolumeCaptures } from './volume/capture/volume-captures.ts';
import { podsMounting } from './volume/copy/copy-records.ts';

interface CaptureComponents extends Pick<PodSuspensionOptions, 'onChange' | 'podOf'> {
  readonly containers: ContainerTable;
  readonly storage: NodeStorage;
}

/** Connects captures and the suspension of pods to this node's engine, mounts and directories. */
export function createNodeCaptures(
  { host, log, options, world }: NodeContext,
  { containers, onChange, podOf, storage }: CaptureComponents,
): { readonly suspension: PodSuspension; readonly captures: VolumeCaptures } {
  const { commands, directories, engine } = host;
  const hookDirectory = join(options.dataDir, 'backup-hooks');
  const membersOf = (uid: string) => containers.ofPod(uid).filter(isMember);
  const suspension = new PodSuspension({
    engine,
    podOf,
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
    pausedDirectory: join(directories.own(options.runtimeDir), 'paused'),
    startWatchdog: () => startWatchdog(options.engineSocket, hookDirectory),
    onChange,
    world,
    log,
  });
  const captures = new VolumeCaptures({
    commands,
    directories,
    suspension,
    nodeName: options.name,
    space: storage.space,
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
  return { suspension, captures };
}
