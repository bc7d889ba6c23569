import { type Mutant, mutant } from './mutant.ts';

/** Bugs in the datastore, for the cluster simulation. */
export const datastoreMutants: readonly Mutant[] = [
  mutant('B1', 'watches skip the changes that a follower receives in a snapshot', [
    'store/src/embedded/replica.ts',
    'this.watches.catchUpAll();',
    '',
  ]),
  mutant('B2', 'a write that may still be committed is reported as not applied when the leader is lost', [
    'store/src/embedded/proposer.ts',
    "if (pending.rejections === pending.attempts) this.#fail(pending, 'unavailable'",
    "this.#fail(pending, 'unavailable'",
  ]),
  mutant('B3', 'a linearizable read does not wait for the last committed entry', [
    'store/src/embedded/read-barrier.ts',
    'appliedIndex() >= index',
    'appliedIndex() >= index - 1',
  ]),
  mutant('B4', 'a watch that starts at the current revision misses that revision', [
    'store/src/watch/watch-hub.ts',
    'this.#closed || next <=',
    'this.#closed || next <',
  ]),
  mutant('B5', 'a server whose first write fails for lack of a leader never writes again', [
    'store/src/embedded/proposer.ts',
    'this.#opening = undefined;',
    'if (this.#session !== 0) this.#opening = undefined;',
  ]),
  mutant('D1', 'watches do not catch up after a snapshot replaces the state', [
    'store/src/embedded/replica.ts',
    'this.watches.catchUpAll();',
    '',
  ]),
  mutant('D2', 'a pending write is answered with the outcome of an entry of another session', [
    'store/src/embedded/proposer.ts',
    'if (session !== this.#session || session === 0) return;',
    'if (session === 0) return;',
  ]),
  mutant('D3', 'a watch that catches up becomes live one revision too early', [
    'store/src/watch/watch-hub.ts',
    'if (watcher.next > this.#history.revision) {\n        this.#catchingUp.delete(watcher);',
    'if (watcher.next >= this.#history.revision) {\n        this.#catchingUp.delete(watcher);',
  ]),
  mutant('D4', 'writes with the fence of an earlier leadership term are accepted', [
    'store/src/state/state-machine.ts',
    'fenceTerm !== undefined && fenceTerm !== term',
    'fenceTerm !== undefined && fenceTerm > term',
  ]),
  mutant('D5', 'a linearizable read does not wait until the read index is applied locally', [
    'store/src/embedded/read-barrier.ts',
    'await this.#applied(outcome, startMs + this.#port.timeoutMs - clock.monotonicMs());',
    'void this.#applied(outcome, startMs + this.#port.timeoutMs - clock.monotonicMs());',
  ]),
  mutant('P8', 'the log acknowledges entries without a sync', [
    'store/src/consensus/log-database.ts',
    'write({ sync: true })',
    'write({ sync: false })',
  ]),
];
