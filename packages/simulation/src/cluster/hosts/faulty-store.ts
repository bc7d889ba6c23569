import { type Store, StoreError, storeErrors, type WatchSink } from '@berth/store';
import type { SeededRandom } from '@berth/world';
import { cpuCostsMs, orderedDelivery, type SimProcess } from '../machine/host.ts';
import type { Environment } from './environment.ts';

/** What the store contract allows, and a remote or overloaded store does often. */
export interface StoreFaults {
  watchDelayMs: number;
  /** Watch events are held back, and delivered together at this interval. */
  watchStallMs: number;
  /** Some writes that were applied are answered with a timeout. */
  losesAnswers: boolean;
  /** Some writes are rejected without being applied. */
  rejectsWrites: boolean;
}

interface Surroundings extends Pick<Environment, 'virtual'> {
  readonly observer: Pick<Environment['observer'], 'acknowledged' | 'proposed' | 'rejected'>;
  readonly process: SimProcess;
  readonly random: SeededRandom;
}

/** The share of the writes that a fault affects. */
const affectedShare = 0.25;

/** The store as the rest of its server sees it. `faults` may change at any time. The observer sees every write. */
export function faultyStore(store: Store, faults: Readonly<StoreFaults>, surroundings: Surroundings): Store {
  const { observer, process, random, virtual } = surroundings;
  const txn: Store['txn'] = async (request) => {
    if (faults.rejectsWrites && random.chance(affectedShare)) {
      await process.world.timers.sleep(1);
      throw new StoreError('busy', 'the leader has too many uncommitted writes');
    }
    process.charge(cpuCostsMs.proposal);
    observer.proposed(request);
    const response = await store.txn(request).catch((error: unknown) => {
      if (error instanceof StoreError && storeErrors[error.code].outcome === 'not-applied') observer.rejected(request);
      throw error;
    });
    observer.acknowledged(request, response);
    if (!(faults.losesAnswers && random.chance(affectedShare))) return response;
    throw new StoreError('timeout', 'request timed out: the write may have been applied, or may still be applied');
  };
  const delayMs = (): number => {
    const { watchDelayMs, watchStallMs } = faults;
    return watchDelayMs + (watchStallMs === 0 ? 0 : watchStallMs - (virtual.nowMs % watchStallMs));
  };
  const watch: Store['watch'] = (request, sink) => {
    const send = orderedDelivery(virtual, (run) => process.deliver(run));
    const waiting: { readonly dueMs: number; readonly run: () => unknown }[] = [];
    let isOpen = true;
    const pass = (run: () => boolean): boolean => {
      if (waiting.length === 0 && delayMs() === 0) return run();
      const dueMs = Math.round(virtual.nowMs + delayMs());
      waiting.push({ dueMs, run });
      send(delayMs(), () => {
        while (isOpen && waiting[0] !== undefined && waiting[0].dueMs <= dueMs) waiting.shift()?.run();
      });
      return true;
    };
    const delayed: WatchSink = {
      events(events, revision) {
        process.charge(events.length * cpuCostsMs.watchEvent);
        return pass(() => sink.events(events, revision));
      },
      bookmark: (revision) => pass(() => sink.bookmark?.(revision) ?? true),
      end: (reason) => void pass(() => sink.end(reason) === undefined),
    };
    const watching = store.watch(request, delayed);
    return {
      [Symbol.dispose]() {
        isOpen = false;
        watching[Symbol.dispose]();
      },
    };
  };
  return {
    clusterId: store.clusterId,
    txn,
    watch,
    range: (request) => store.range(request),
    compact: (revision) => store.compact(revision),
    status: () => store.status(),
    onLeadership: (listener) => store.onLeadership(listener),
    revisionAt: (wallMs) => store.revisionAt(wallMs),
    history: (request) => store.history(request),
    [Symbol.asyncDispose]: () => store[Symbol.asyncDispose](),
  };
}
