// When the volumes of a namespace get their snapshots.
import { podClaims } from '@berth/api';
import { backupPauseSecondsOf } from '@berth/api/backup';
import { failureText } from '@berth/world';
import { listNames } from '../volume/files/agent-files.ts';
import { SpaceRefusal } from '../volume/space/volume-space.ts';
import { type SnapshotPorts, type SnapshotVolume, snapshotIntervalMs, takeSnapshots } from './file-snapshots.ts';
import type { PartArchiver, PartPorts } from './part-archiver.ts';

export type RoundPorts = SnapshotPorts & Pick<PartPorts, 'podsIn' | 'room' | 'withDisk'>;

/** A new volume waits this long for its first snapshot, so that its services have started. */
const firstSnapshotMs = 60_000;

interface Seen {
  readonly directory: string;
  dueMs: number;
}

export class SnapshotRounds {
  readonly #ports: RoundPorts;
  readonly #seen = new WeakMap<PartArchiver, Seen>();

  constructor(ports: RoundPorts) {
    this.#ports = ports;
  }

  /** `all` are the parts of the node. A failure is not repeated before the next round, because each attempt pauses pods. */
  async run(all: readonly PartArchiver[], signal: AbortSignal): Promise<void> {
    const wanted = all.filter((each) => each.isCloned && !each.isLogged && each.assignment.part.isLocked !== true);
    for (const [namespace, parts] of Map.groupBy(wanted, ({ assignment }) => assignment.namespace)) {
      const nowMs = this.#ports.world.clock.wallMs();
      const states: Seen[] = [];
      for (const part of parts) states.push(await this.#stateOf(part, all, signal));
      // The clock may have been set back.
      if (states.every(({ dueMs }) => nowMs < dueMs && dueMs - nowMs <= snapshotIntervalMs)) continue;
      for (const state of states) state.dueMs = (Math.floor(nowMs / snapshotIntervalMs) + 1) * snapshotIntervalMs;
      const volumes = parts.map(({ assignment, store }) => ({ store, directory: assignment.part.directory ?? '' }));
      const problem = await this.#take(namespace, volumes, signal);
      for (const part of parts) part.snapshotProblem = problem;
    }
  }

  /** A directory that a rollback or a restore has replaced gets a last snapshot, for the moments just before that. */
  async #stateOf(part: PartArchiver, all: readonly PartArchiver[], signal: AbortSignal): Promise<Seen> {
    const { directories, world } = this.#ports;
    const { assignment, store } = part;
    const { directory = '' } = assignment.part;
    const known = this.#seen.get(part);
    if (known?.directory === directory) return known;
    const { source = directory } = store.record.snapshots.at(-1) ?? {};
    const isFormer = !all.some((each) => each.assignment.part.directory === source);
    if (isFormer && (await listNames(directories.own(directories.persistent))).includes(source))
      await this.#take(assignment.namespace, [{ store, directory: source }], signal);
    const state = { directory, dueMs: world.clock.wallMs() + firstSnapshotMs };
    this.#seen.set(part, state);
    return state;
  }

  /** Resolves with the reason of a failure. */
  async #take(namespace: string, volumes: readonly SnapshotVolume[], signal: AbortSignal): Promise<string | undefined> {
    const { podsIn, room, withDisk } = this.#ports;
    const pauseSecondsFor = (own: readonly SnapshotVolume[]): number => {
      const names = own.map(({ store }) => store.record.name);
      return backupPauseSecondsOf(
        podsIn(namespace).filter((pod) => podClaims(pod).some(({ name }) => names.includes(name))),
      );
    };
    try {
      const makeRoom = (bytes: number) => room.makeRoom(bytes);
      await withDisk(() => takeSnapshots(this.#ports, { volumes, pauseSecondsFor, makeRoom, signal }));
      return undefined;
    } catch (error) {
      return error instanceof SpaceRefusal ? failureText(error) : `the last snapshot has failed: ${failureText(error)}`;
    }
  }
}
