import type { Cluster } from '../cluster/cluster.ts';
import { failureMessage } from '../explain/failure-message.ts';
import { type PodId, podState } from '../pod/pod-table.ts';
import type { PendingQueue } from '../queue/pending-queue.ts';
import type { Refusal } from '../ranking/diagnosis.ts';
import { diagnose, notPinned } from '../ranking/diagnosis.ts';
import type { PodClass } from '../ranking/pod-class.ts';
import { GangPlacer, type GangShortfall } from './gang-placer.ts';
import type { Gang, GangTable } from './gang-table.ts';

export interface GangDependencies {
  readonly cluster: Cluster;
  readonly queue: PendingQueue;
  readonly gangs: GangTable;
  classOf(pod: PodId): PodClass;
}

/** Receives the decision for each pod of a gang. */
export interface GangSink {
  placed(pod: PodId, score: number): void;
  rejected(pod: PodId, rejection: Refusal): void;
}

/** Schedules a gang as a whole when any of its pods reaches the head of the queue. */
export class GangDecisions {
  readonly #parts: GangDependencies;
  readonly #placer: GangPlacer;

  constructor(parts: GangDependencies) {
    this.#parts = parts;
    this.#placer = new GangPlacer(parts.cluster, parts.classOf);
  }

  /** `first` is the pod that was taken from the queue. */
  decide(gang: Gang, first: PodId, sink: GangSink): void {
    const { queue, gangs, cluster } = this.#parts;
    const waiting = this.#waiting(gang);
    gangs.parked.add(gang);
    const message = this.waitOf(gang);
    if (message !== undefined) {
      cluster.pods.state[first] = podState.parked;
      sink.rejected(first, this.#rejection(first, message));
      return;
    }
    const missing = gang.isMinimum ? gang.size - (this.#present(gang) - waiting.length) : waiting.length;
    const decided = missing > 0 ? waiting : [first];
    // A pod that fits nowhere must not keep the others from reaching the minimum.
    const isUnfit = (pod: PodId): number => Number(gang.isMinimum && this.#parts.classOf(pod).best() < 0);
    const needed = decided.toSorted((a, b) => isUnfit(a) - isUnfit(b));
    const further = needed.splice(Math.max(1, missing));
    for (const pod of decided) queue.remove(pod);
    const result = this.#placer.place(gang, needed);
    gang.triedAt = cluster.version;
    if ('scores' in result) {
      if (needed.length === waiting.length) gangs.parked.delete(gang);
      for (const [at, pod] of needed.entries()) sink.placed(pod, result.scores[at] as number);
      this.#enqueue(further);
      return;
    }
    const rejection = this.#rejection(result.stuck, this.#shortfall(gang, needed, result));
    for (const pod of decided) {
      cluster.pods.state[pod] = podState.parked;
      sink.rejected(pod, rejection);
    }
  }

  /** Why no node is tried for the gang's pods. Undefined if it is complete. */
  waitOf(gang: Gang): string | undefined {
    if (this.#present(gang) >= gang.size) return undefined;
    return Number.isFinite(gang.size)
      ? `waiting for the other pods of gang "${gang.key}": it needs ${gang.size} at once`
      : `waiting for ${gang.key}, which does not exist`;
  }

  /** Requeues rejected gangs after a change that could make them fit. */
  requeue(): void {
    const { cluster, gangs } = this.#parts;
    for (const gang of gangs.parked) {
      const waiting = this.#waiting(gang);
      const shouldRetry = gang.triedAt !== cluster.version && this.#present(gang) >= gang.size;
      if (waiting.length === 0) gangs.parked.delete(gang);
      const candidates = gang.isMinimum ? waiting : waiting.slice(0, 1);
      if (!shouldRetry || candidates.every((pod) => this.#parts.classOf(pod).best() < 0)) continue;
      gangs.parked.delete(gang);
      this.#enqueue(waiting);
    }
  }

  #enqueue(pods: readonly PodId[]): void {
    const { cluster, queue } = this.#parts;
    for (const pod of pods) {
      cluster.pods.state[pod] = podState.pending;
      if (!queue.has(pod)) queue.push(pod);
    }
  }

  /** The gang's unplaced, ungated pods, in queue order. */
  #waiting(gang: Gang): readonly PodId[] {
    const { pods } = this.#parts.cluster;
    const { state } = pods;
    const waiting = [...gang.members].filter(
      (pod) => state[pod] === podState.pending || state[pod] === podState.parked,
    );
    return waiting.sort((left, right) => (pods.precedes(left, right) ? -1 : 1));
  }

  #present(gang: Gang): number {
    const { state } = this.#parts.cluster.pods;
    let present = 0;
    for (const pod of gang.members) if (state[pod] !== podState.gated) present += 1;
    return present;
  }

  #shortfall(gang: Gang, waiting: readonly PodId[], { placed }: GangShortfall): string {
    const where = gang.topologyKey === undefined ? '' : ` in one ${gang.topologyKey}`;
    return `gang "${gang.key}" needs ${waiting.length} pod(s) placed at once${where}, at most ${placed} fit`;
  }

  #rejection(pod: PodId, message: string): Refusal {
    const podClass = this.#parts.classOf(pod);
    const diagnosis = diagnose(this.#parts.cluster, podClass, notPinned);
    const isAlone = podClass.best() < 0;
    return { message: isAlone ? `${failureMessage(diagnosis)} ${message}.` : `${message}.`, diagnosis };
  }
}
