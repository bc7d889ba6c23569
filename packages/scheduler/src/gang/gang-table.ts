import type { GangSpec } from '../pod/gang-spec.ts';
import type { PodId } from '../pod/pod-table.ts';

/** Pods that are placed together or not at all. */
export class Gang {
  readonly key: string;
  /** The number of pods that must be placed together, according to the most recently added pod. */
  size: number;
  readonly isMinimum: boolean;
  topologyKey: string | undefined;
  readonly members: Set<PodId> = new Set();
  /** The cluster version at the last attempt, or -1 to force a retry. */
  triedAt = -1;

  constructor({ isMinimum = false, key, size, topologyKey }: GangSpec) {
    this.isMinimum = isMinimum;
    this.key = key;
    this.size = size;
    this.topologyKey = topologyKey;
  }
}

/** All gangs that have a pod. */
export class GangTable {
  readonly #gangs = new Map<string, Gang>();
  readonly #byPod = new Map<PodId, Gang>();
  /** Gangs that could not be placed. */
  readonly parked: Set<Gang> = new Set();

  of(pod: PodId): Gang | undefined {
    return this.#byPod.get(pod);
  }

  join(pod: PodId, note: GangSpec): void {
    let gang = this.#gangs.get(note.key);
    if (gang === undefined) {
      gang = new Gang(note);
      this.#gangs.set(note.key, gang);
    }
    gang.size = note.size;
    gang.topologyKey = note.topologyKey;
    gang.members.add(pod);
    gang.triedAt = -1;
    this.#byPod.set(pod, gang);
  }

  leave(pod: PodId): void {
    const gang = this.#byPod.get(pod);
    if (gang === undefined) return;
    this.#byPod.delete(pod);
    gang.members.delete(pod);
    if (gang.members.size > 0) return;
    this.#gangs.delete(gang.key);
    this.parked.delete(gang);
  }
}
