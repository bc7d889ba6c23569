import { onSharedTick, type World } from '@berth/world';
import type { Retention } from '../retention.ts';
import { type Revision, revision } from '../revision.ts';
import type { Command } from '../state/command.ts';
import { readBlocks } from '../state/level-blocks.ts';
import { recordKeys } from '../state/state-records.ts';
import { StoreError } from '../store-error.ts';
import type { AppliedState } from './applied-state.ts';

export interface LeaderMaintenancePort {
  readonly world: World;
  readonly retention: Retention;
  readonly everyMs: number;
  isLeader(): boolean;
  state(): AppliedState;
  propose(command: Command): Promise<unknown>;
}

/**
 * Fractions of the size limit that remain after compaction by size. It prefers a segment boundary, because older
 * segments can be deleted without being read. Otherwise it must rewrite the last value of every key whose history is
 * dropped, so larger compactions are cheaper.
 */
const sizeLeft = { least: 0.5, target: 0.75, most: 0.875 };

/** The leader's periodic tasks: compacting old history, and making all members compare their state hashes. */
export class LeaderMaintenance {
  readonly #port: LeaderMaintenancePort;
  readonly #timer: Disposable;
  #working = false;
  #checkedRevision = 0;

  constructor(port: LeaderMaintenancePort) {
    this.#port = port;
    this.#timer = onSharedTick(port.world.timers, port.everyMs, () => void this.#round());
  }

  close(): void {
    this.#timer[Symbol.dispose]();
  }

  async #round(): Promise<void> {
    if (this.#working || !this.#port.isLeader()) return;
    this.#working = true;
    try {
      await this.#compactOld();
      await this.#compareHashes();
    } catch (error) {
      // The next round, or the next leader, tries again.
      if (!(error instanceof StoreError)) throw error;
    } finally {
      this.#working = false;
    }
  }

  async #compactOld(): Promise<void> {
    const { machine } = this.#port.state();
    const to = Math.max((await this.#byAge()) ?? 0, (await this.#bySize()) ?? 0);
    if (to > machine.space.compactRevision) await this.#port.propose({ kind: 'compact', to: revision(to) });
  }

  #byAge(): Promise<Revision | undefined> {
    const { world, retention } = this.#port;
    return this.#port.state().history.revisionAt(world.clock.wallMs() - retention.historyMs);
  }

  /** The first revision from which the history fits the size limit. */
  async #bySize(): Promise<number | undefined> {
    const { writer, machine, database } = this.#port.state();
    const { historyBytes } = this.#port.retention;
    if (writer.purging || writer.historyBytes <= historyBytes) return undefined;
    const segment = writer.segmentKeeping(historyBytes * sizeLeft.least, historyBytes * sizeLeft.most);
    if (segment !== undefined) return segment;
    let excess = writer.historyBytes - historyBytes * sizeLeft.target;
    const range = recordKeys.historyFrom(machine.space.compactRevision);
    let last: number | undefined;
    for await (const block of readBlocks(database.level, range)) {
      for (const [key, record] of block) {
        last = recordKeys.revisionOf(key);
        excess -= record.length;
        if (excess <= 0) return last;
      }
    }
    return last;
  }

  /** The command carries the hash of the previous check, which every member has recorded by then. */
  async #compareHashes(): Promise<void> {
    const { machine } = this.#port.state();
    if (machine.space.revision === this.#checkedRevision) return;
    this.#checkedRevision = machine.space.revision;
    await this.#port.propose({ kind: 'check-hash', ...machine.lastHash });
  }
}
