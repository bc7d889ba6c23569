import type { Effect, Event } from '@berth/raft';
import type { FromCore } from '../link/core-messages.ts';
import type { IncomingSnapshot } from './incoming-snapshot.ts';

type SnapshotEffect = Extract<
  Effect,
  {
    kind: 'open-snapshot' | 'load-chunk' | 'close-snapshot' | 'store-chunk' | 'stage-snapshot' | 'discard-snapshot';
  }
>;

/**
 * Handles snapshot effects. The main thread, which owns the state, reads outgoing snapshots. Incoming snapshots are
 * written to a file here, and the main thread imports them while they arrive.
 */
export class SnapshotTraffic {
  readonly #incoming: IncomingSnapshot;
  readonly #post: (message: FromCore) => void;
  readonly #dispatch: (event: Event) => void;
  readonly #failed: (error: unknown) => void;
  /** Serializes file operations in request order. */
  #files: Promise<void> = Promise.resolve();

  constructor(
    incoming: IncomingSnapshot,
    port: {
      post(message: FromCore): void;
      dispatch(event: Event): void;
      failed(error: unknown): void;
    },
  ) {
    this.#incoming = incoming;
    this.#post = port.post;
    this.#dispatch = port.dispatch;
    this.#failed = port.failed;
  }

  execute(effect: SnapshotEffect): void {
    switch (effect.kind) {
      case 'open-snapshot':
      case 'load-chunk':
        this.#post(effect);
        return;
      case 'close-snapshot':
        this.#post({ kind: 'close-snapshot', snapshotId: effect.snapshotId });
        return;
      default:
        this.#files = this.#files.then(() => this.#work(effect)).catch(this.#failed);
    }
  }

  async close(): Promise<void> {
    await this.#files;
    await this.#incoming.close();
  }

  async #work(
    effect: Extract<SnapshotEffect, { kind: 'store-chunk' | 'stage-snapshot' | 'discard-snapshot' }>,
  ): Promise<void> {
    if (effect.kind === 'discard-snapshot') {
      this.#post({ kind: 'snapshot-discarded', snapshotId: effect.snapshotId });
      return await this.#incoming.discard(effect.snapshotId);
    }
    const { snapshot } = effect;
    const { snapshotId } = snapshot;
    if (effect.kind === 'stage-snapshot') {
      const file = await this.#incoming.complete(snapshotId);
      this.#post({ kind: 'stage-snapshot', snapshot, file });
      return;
    }
    const nextOffset = await this.#incoming.store(snapshot, effect.offset, effect.data, effect.checksum);
    if (nextOffset > 0)
      this.#post({ kind: 'snapshot-arriving', snapshotId, file: this.#incoming.path(snapshotId), bytes: nextOffset });
    this.#dispatch({ kind: 'chunk-stored', snapshotId, nextOffset });
  }
}
