// The periodic snapshots of the volumes whose log is not archived.
import { text } from 'node:stream/consumers';
import { formatBytes } from '@berth/api';
import type { World } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import { hostOutput } from '../host/host-output.ts';
import { timestampMarginMs } from '../volume/capture/capture-scripts.ts';
import { capturablePath, type VolumeCaptures } from '../volume/capture/volume-captures.ts';
import { flush } from '../volume/copy/rsync.ts';
import { renameEntry } from '../volume/files/agent-files.ts';
import type { PodDirectories } from '../volume/pod-directories.ts';
import { SpaceRefusal } from '../volume/space/volume-space.ts';
import { sharedBytes } from './archive-retention.ts';
import type { Snapshot } from './part-record.ts';
import type { PartStore } from './part-store.ts';

export interface SnapshotPorts {
  readonly captures: Pick<VolumeCaptures, 'take'>;
  readonly commands: Pick<HostCommands, 'startOnHost'>;
  readonly directories: PodDirectories;
  readonly world: Pick<World, 'clock'>;
}

export interface SnapshotVolume {
  readonly store: PartStore;
  readonly directory: string;
}

export interface SnapshotRequest {
  readonly volumes: readonly SnapshotVolume[];
  /** How long the pods of these volumes may be paused. */
  pauseSecondsFor(volumes: readonly SnapshotVolume[]): number;
  /** Resolves with the bytes that are still missing. */
  makeRoom(bytes: number): Promise<number>;
  readonly signal: AbortSignal;
}

export const snapshotIntervalMs: number = 15 * 60_000;

/**
 * Prints the number of changed entries and their KiB. An entry that vanishes counts too. It syncs first, because a write
 * through a memory map updates the times only if its page was clean.
 */
const changesScript = String.raw`sync -f "$1"
{ nice find "$1/" -xdev -newerct "$2" -printf '%k\n' 2>/dev/null || echo 0; } | awk '{ sum += $1 } END { printf "%d %.0f", NR, sum }'`;

/** Undefined if the last snapshot has the present files. Otherwise the size of those that have changed. */
async function changedBytes(ports: SnapshotPorts, { directory, store }: SnapshotVolume, signal: AbortSignal) {
  const last = store.record.snapshots.at(-1);
  const isKnown = last?.source === directory;
  const sinceMs = (isKnown ? last.takenMs : ports.world.clock.wallMs() - snapshotIntervalMs) - timestampMarginMs;
  const values = [capturablePath(ports.directories, directory), `@${(sinceMs / 1_000).toFixed(3)}`];
  const output = await text(hostOutput(ports.commands, ['sh', '-c', changesScript, 'sh', ...values], signal));
  const [count, kibibytes = 0] = output.split(' ').map(Number);
  return isKnown && count === 0 ? undefined : kibibytes * 1_024;
}

function confirm({ store }: SnapshotVolume, untilMs: number): Promise<void> {
  return store.change((record) => {
    const last = record.snapshots.at(-1);
    return last === undefined ? record : { ...record, snapshots: record.snapshots.with(-1, { ...last, untilMs }) };
  });
}

/** Gives all volumes a snapshot of one instant. Only those that have changed are captured, so idle pods are not paused. */
export async function takeSnapshots(ports: SnapshotPorts, request: SnapshotRequest): Promise<void> {
  const { captures, commands, directories, world } = ports;
  const { signal, volumes } = request;
  const changed = new Map<SnapshotVolume, number>();
  const hasFoundMore = async (): Promise<boolean> => {
    const before = changed.size;
    for (const volume of volumes.filter((each) => !changed.has(each))) {
      const bytes = await changedBytes(ports, volume, signal);
      if (bytes !== undefined) changed.set(volume, bytes);
    }
    return changed.size > before;
  };
  let instantMs = Math.floor(world.clock.wallMs());
  for (let isDue = await hasFoundMore(); isDue;) {
    const growth = [...changed].map(([{ store }, bytes]) => Math.max(0, bytes - sharedBytes(store.record)));
    const missingBytes = await request.makeRoom(growth.reduce((sum, each) => sum + each, 0));
    if (missingBytes > 0)
      throw new SpaceRefusal(`${directories.persistent} needs ${formatBytes(missingBytes)} more free space for it`);
    const own = [...changed.keys()];
    await using capture = await captures.take({
      directories: own.map(({ directory }) => directory),
      pauseSeconds: request.pauseSecondsFor(own),
      pauseSetting: 'berth.dev/backup-pause-seconds on the pod',
      signal,
    });
    if (!capture.consistency.isConsistent) throw new Error(capture.consistency.reason);
    // A volume that has changed meanwhile would not belong to the instant of the others.
    isDue = await hasFoundMore();
    if (isDue) continue;
    instantMs = Math.floor(capture.takenAtMs);
    for (const [{ directory: source, store }, changingBytes] of changed) {
      const directory = `files-${instantMs}`;
      await store.makeDirectory();
      await renameEntry(directories.own(capture.pathOf(source)), store.ownPath(directory));
      await flush(commands, store.hostPath(), signal);
      const snapshot: Snapshot = { directory, source, takenMs: instantMs, untilMs: instantMs, changingBytes };
      await store.change((record) => ({ ...record, snapshots: [...record.snapshots, snapshot] }));
    }
  }
  for (const volume of volumes) if (!changed.has(volume)) await confirm(volume, instantMs);
}
